#include "runtime/model/events.hpp"
#include "runtime/model/json/tagged.hpp"

namespace tutti::model {

namespace {

constexpr type_names<std::variant_size_v<decltype(event::v)>> event_types{
  "STEP_INSTANCE_STATUS_CHANGE_EVENT",  "WORKFLOW_INSTANCE_STATUS_CHANGE_EVENT",
  "WORKFLOW_DEFINITION_CHANGE_EVENT",   "WORKFLOW_VERSION_CHANGE_EVENT",
  "WORKFLOW_PROPERTIES_CHANGE_EVENT",   "WORKFLOW_ACTIVATION_CHANGE_EVENT",
  "WORKFLOW_DEACTIVATION_CHANGE_EVENT", "WORKFLOW_DELETION_CHANGE_EVENT"};

} // namespace

json::value write_json(const event& x) {
  return write_tagged(x.v, event_types);
}

bool read_json(json_reader& in, const json_place& at, const json::value& x, event& out) {
  return read_tagged(in, at, x, out.v, event_types);
}

TUTTI_JSON_TYPE(event);
TUTTI_JSON_TYPE(status_change_record);

} // namespace tutti::model
