#include "runtime/plans/deployment_plan.hpp"

#include "runtime/base/md5.hpp"
#include "runtime/engine/entities/deployment/workflow_rules.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/engine/entities/signal/declarations.hpp"
#include "runtime/engine/entities/signal/source/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/plans/deployment_capacity.hpp"

#include <fmt/format.h>

#include <array>

// Decides for each object in a project's files whether a deployment creates it, updates it, or
// leaves it unchanged, so that deploying the same files again writes nothing. A workflow is
// compared by a digest that its last deployment has stored. Other objects are compared by
// content, without the fields that the server sets.
//
// A workflow or source of another owner is rejected instead of taken over, and is never retired.
//
// A workflow's *mark* (`workflow_state::deployed`) has the version and digest of its last
// deployment. To *retire* an object is to take it out of service because its file is gone.
namespace tutti::engine {

namespace {

/// A definition without what the server adds to it.
struct authored_content {
  std::string operator()(const auto& /*other*/) const { return {}; }

  std::string operator()(model::job_template value) const {
    value.revision = 0;
    if (value.metadata) {
      value.metadata->version_author.reset();
      value.metadata->git_info.reset();
      value.metadata->create_time = 0;
    }
    return model::encode(value);
  }

  std::string operator()(model::connection value) const {
    value.version = value.modify_time = 0;
    value.modified_by.clear();
    return model::encode(value);
  }

  std::string operator()(model::signal_declaration value) const {
    value.create_time = value.update_time = 0;
    value.author.clear();
    return model::encode(value);
  }

  std::string operator()(model::source value) const {
    value.version = value.create_time = value.modify_time = 0;
    value.modified_by.clear();
    return model::encode(value);
  }
};

template <class Row, class Convert = std::identity>
result<object_definition> definition_in_row(const result<std::optional<Row>>& row,
                                            Convert convert = {}) {
  TUTTI_TRY(row);
  return *row ? object_definition{std::invoke(convert, **row)} : object_definition{};
}

result<std::optional<model::connection>> read_connection_row(const shard_reader& from,
                                                             const std::string& name) {
  const auto row = read_row<record>(from.of(records_entity()),
                                    rows::record_key(model::connections_table, name));
  if (row && !*row)
    return std::optional<model::connection>{};
  auto connection = TUTTI_TRY(row ? model::decode<model::connection>((*row)->value) : row.error());
  return std::optional{std::move(connection)};
}

result<object_definition> read_present_object(const shard_reader& from,
                                              const project_object& object) {
  const auto& name = object.name;
  if (object.kind == object_kind::connection)
    return definition_in_row(read_connection_row(from, name));
  if (object.kind == object_kind::signal)
    return definition_in_row(read_declaration(from.of(signal_entity(name)), name));
  if (object.kind == object_kind::source)
    return definition_in_row(read_source_state(from.of(signal_entity(name)), name),
                             &source_state::definition);
  const auto colon = name.find(':');
  return definition_in_row(
    views::templates_of(from)(name.substr(0, colon), name.substr(colon + 1)));
}

class object_comparison {
public:
  object_comparison(const shard_reader& from, const deployment_target& target)
    : from_(from),
      target_(target),
      owner_(model::project_owner(target.full_name())) {}

  status compare_workflow(project_object& object) const {
    const auto row = TUTTI_TRY(read_row<workflow_state>(from_.of(workflow_entity(object.name)),
                                                        rows::workflow(object.name)));
    const auto state = row.value_or(workflow_state{});
    const auto& mark = state.deployed;
    const std::string owner = state.snapshot.properties.owner.value_or(model::user{}).name;
    // The file is gone. There is nothing to retire unless this project has deployed the workflow.
    if (!object.is_written()) {
      if (!mark || mark->is_retired || owner != owner_)
        object.action = object_action::skip;
      return unit{};
    }
    auto& packed = std::get<packed_push>(object.definition);
    auto push = packed.unpack();
    if (!push) {
      object.refusal = push.error();
      return unit{};
    }
    packed.deployed.mark.digest = digest_of(*push);
    if (state.latest_version == 0)
      return unit{};
    check_owner(object, "workflow", owner);
    // Someone has pushed a version since the last deployment.
    const auto is_overwritten = mark && mark->version != state.latest_version;
    if (mark && !mark->is_retired && !is_overwritten
        && mark->digest == packed.deployed.mark.digest) {
      object.action = object_action::unchanged;
      return unit{};
    }
    object.action = object_action::update;
    if (is_overwritten)
      object.warnings.push_back(fmt::format(
        "this replaces version {}, which was pushed outside a deployment", state.latest_version));
    if (push->request.is_active && !is_active_when_deployed(state, true))
      object.warnings.emplace_back("the workflow was deactivated, and stays inactive");
    return unit{};
  }

  status compare_other(project_object& object) const {
    object.present = TUTTI_TRY(read_present_object(from_, object));
    const auto exists = !std::holds_alternative<std::monostate>(object.present);
    const auto* source = std::get_if<model::source>(&object.present);
    if (!object.is_written()) {
      if (!exists || (source && source->owner != owner_))
        object.action = object_action::skip;
    } else if (exists) {
      if (source)
        check_owner(object, "source", source->owner);
      const auto is_same = std::visit(authored_content{}, object.present)
                           == std::visit(authored_content{}, object.definition);
      object.action = is_same ? object_action::unchanged : object_action::update;
    }
    return unit{};
  }

private:
  static std::string digest_of(push_definition& push) {
    push.request.git_info.reset();
    // The digest is over JSON, which, unlike the stored form, stays the same when a release adds a
    // field. An upgrade therefore does not make every workflow look changed.
    auto content = fmt::format("{}\n{}\n{}", model::json_text(push.request),
                               push.deployed->mark.path, push.source ? push.source->text : "");
    if (const auto& environment = push.request.workflow.environment)
      content += model::encode(*environment);
    return md5_hex(content);
  }

  void check_owner(project_object& object, std::string_view kind, const std::string& owner) const {
    if (owner != owner_)
      object.refusal = bad_request(fmt::format(
        "{} [{}] belongs to [{}]; move it into the project first, with: tutti project move {} {}",
        kind, object.name, owner, target_.project,
        object.name + (object.kind == object_kind::source ? " --source" : "")));
  }

  const shard_reader& from_;
  const deployment_target& target_;
  std::string owner_;
};

} // namespace

packed_push::packed_push(const push_definition& push)
  : deployed(push.deployed.value()),
    bytes_(model::encode(push)) {
  bytes_.shrink_to_fit();
}

result<push_definition> packed_push::unpack() const {
  auto push = model::decode<push_definition>(bytes_);
  if (!push)
    return bad_request("the definition is nested too deeply to be stored");
  push->deployed = deployed;
  return push;
}

std::string_view to_string(object_kind kind) {
  constexpr std::array names{"workflow", "template", "connection", "signal", "source"};
  return names.at(static_cast<std::size_t>(kind));
}

status compare_objects(const shard_reader& from, const deployment_target& target,
                       std::vector<project_object>& objects) {
  object_comparison comparison{from, target};
  for (auto& object : objects) {
    if (object.action == object_action::skip || object.action == object_action::unchanged)
      continue;
    TUTTI_TRY(object.kind == object_kind::workflow ? comparison.compare_workflow(object)
                                                   : comparison.compare_other(object));
  }

  return check_deployment_capacity(from, objects);
}

} // namespace tutti::engine
