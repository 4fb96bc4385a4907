#include "tools/codec/job_events.hpp"

#include "runtime/model/json/tagged.hpp"

namespace tutti::model {

template <>
struct json_enum<action_entity> {
  static std::optional<action_entity> parse(std::string_view text) {
    return parse_action_entity(text);
  }
};

std::true_type own_writer(const notification_job*);
std::true_type own_writer(const job_event*);
json::value write_json(const job_event& x);
bool read_json(json_reader& in, const json_place& at, const json::value& x, job_event& out);

namespace {

constexpr std::array<std::string_view, 4> action_entity_names{"WORKFLOW", "STEP", "FLOW", "TASK"};

constexpr type_names<std::variant_size_v<decltype(job_event::v)>> job_types{
  "START_WORKFLOW",           "TERMINATE_THEN_RUN",      "INSTANCE_ACTION", "STEP_INSTANCE_UPDATE",
  "WORKFLOW_INSTANCE_UPDATE", "WORKFLOW_VERSION_UPDATE", "NOTIFICATION",    "DELETE_WORKFLOW"};

} // namespace

std::string_view to_string(action_entity x) {
  return name_in(action_entity_names, x);
}

std::optional<action_entity> parse_action_entity(std::string_view exact) {
  return find_exact<action_entity>(action_entity_names, exact);
}

json::value write_json(const notification_job& x) {
  json::object out;
  if (!x.event.empty())
    out["event"] = write_json(x.event.front());
  return out;
}

bool read_json(json_reader& in, const json_place& at, const json::value& x, notification_job& out) {
  for (const auto& member : x.get_object()) {
    const json_place here{at, key_of(member)};
    if (key_of(member) == "event") {
      if (!member.value().is_null()
          && !read_json(in, here, member.value(), out.event.emplace_back()))
        return false;
    } else if (key_of(member) != type_member && !in.unknown(here, {"event", type_member})) {
      return false;
    }
  }
  return true;
}

json::value write_json(const job_event& x) {
  return write_tagged(x.v, job_types);
}

bool read_json(json_reader& in, const json_place& at, const json::value& x, job_event& out) {
  if (!read_tagged(in, at, x, out.v, job_types))
    return false;
  if (auto* job = std::get_if<delete_workflow_job>(&out.v))
    if (!x.get_object().contains("timestamp"))
      job->timestamp = in.rules.now;
  return true;
}

TUTTI_JSON_TYPE(job_event);
TUTTI_JSON_TYPE(run_key);
TUTTI_JSON_TYPE(run_change_record);

} // namespace tutti::model
