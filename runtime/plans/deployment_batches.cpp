#include "runtime/base/invariant.hpp"
#include "runtime/engine/definition/uses.hpp"
#include "runtime/engine/entities/deployment/workflow_rules.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/plans/deployment_plan.hpp"

#include <algorithm>
#include <map>
#include <set>

// Orders the writes of a deployment into batches (decision 74). There is no transaction across
// shards, and runs can start at any point, so each intermediate state must work. The writes of a
// batch are applied in parallel, and a batch starts when the previous one is complete.
//
// `deployment_stage` lists the order: what workflows use comes before them, sources after the
// triggers that listen to them, and unused objects are retired last. Among workflows, a subworkflow
// comes before its callers.
//
// Within a stage, writes are ordered by *rank*, and each rank gets its own batches. To *retire* an
// object is to deactivate or remove it because the project no longer has it. `settings.number` is
// the number of the deployment, or 0 for batches that are not published, as old stored ones.
namespace tutti::engine {

namespace {

constexpr std::size_t deployment_batch_writes_max = 256;
constexpr std::size_t deployment_batch_bytes = std::size_t{768} << 10U;
/// Longer chains of calls are written in any order.
constexpr int ordered_call_depth_max = 16;

enum class deployment_stage : std::uint8_t {
  /// No step may find a connection without its limit.
  limits,
  dependencies,
  /// Each shard learns the deployment's number after the templates, and before any version changes.
  opening,
  /// Retires workflows and sources first, so that a renamed one never runs under both names.
  retired_starters,
  aliases,
  workflows,
  /// Tells each shard that all workflows have their new versions.
  completion,
  queued_runs,
  /// The first events of a source must find the triggers subscribed.
  subscriptions,
  sources,
  retired_dependencies,
};

/// Whether queued runs of older versions are stopped or moved. A retired workflow has no version to
/// move them to.
bool updates_queue(const project_object& object, queue_action queued) {
  return !object.outdated_runs.empty() && queued != queue_action::keep
         && (queued == queue_action::stop || object.action != object_action::retire);
}

class deployment_writes {
public:
  deployment_writes(const std::vector<project_object>& objects, const batch_settings& settings)
    : settings_(settings),
      author_(settings.author),
      now_(settings.now) {
    for (const auto& object : objects)
      if (object.kind == object_kind::workflow)
        workflows_[object.name].object = &object;
  }

  /// Notes which workflows a workflow calls. Call it for all of them before `add_definition`.
  status read_calls(const project_object& object) {
    const auto push = TUTTI_TRY(std::get<packed_push>(object.definition).unpack());
    for (const auto& used : uses_of(push.request.workflow))
      if (used.kind == use_kind::workflow)
        workflows_.at(object.name).calls.insert(used.name);
    return unit{};
  }

  /// Adds the writes of a new or changed object, and frees its definition to save memory.
  status add_definition(project_object& object) {
    for (const auto& alias : object.aliases)
      add(deployment_stage::aliases, workflow_entity(alias), set_alias{object.name});
    if (const auto* packed = std::get_if<packed_push>(&object.definition))
      write(object, TUTTI_TRY(packed->unpack()));
    else
      std::visit([&](const auto& definition) { write(object, definition); }, object.definition);
    object.definition = {};
    return unit{};
  }

  void add_publication() {
    for (const auto stage : {deployment_stage::opening, deployment_stage::completion})
      for (shard_no shard = 0; shard < settings_.shards; ++shard)
        add(stage, deployments_copy_entity(settings_.target.project, shard),
            publish_deployment{.latest = {settings_.target.full_name(), settings_.number},
                               .is_complete = stage == deployment_stage::completion,
                               .pins_runs = settings_.pins_runs,
                               .oldest_in_use = settings_.oldest_in_use});
  }

  void add_queue_update(const project_object& object) {
    add(deployment_stage::queued_runs, workflow_entity(object.name),
        update_queued_runs{.action = settings_.queued,
                           .outdated = object.outdated_runs,
                           .cause = {settings_.target.full_name(), settings_.number},
                           .caller = author_});
  }

  void add_retirement(const project_object& object) {
    const auto& name = object.name;
    constexpr auto last = deployment_stage::retired_dependencies;
    switch (object.kind) {
      case object_kind::workflow:
        add(deployment_stage::retired_starters, workflow_entity(name),
            change_activation{.version = {}, .caller = author_, .retires = true});
        break;
      case object_kind::source:
        add(deployment_stage::retired_starters, signal_entity(name),
            delete_source{.retires = settings_.number != 0});
        break;
      case object_kind::signal:
        add(last, signal_entity(name), declare_signal{});
        break;
      case object_kind::job_template:
        add(last, template_entity(name.substr(0, name.find(':'))),
            remove_job_template{name.substr(name.find(':') + 1)});
        break;
      case object_kind::connection:
        add(last, records_entity(),
            change_records{{{.table = model::connections_table, .key = name}}});
        // Rank 1 removes the limit only after the connection is gone.
        add(last, permits_entity(), limit_change(name, std::nullopt), 1);
        break;
    }
  }

  std::vector<deployment_batch> take_batches() {
    std::vector<deployment_batch> batches;
    for (auto& stage : stages_) {
      // Starting at the limit makes each stage and rank open a new batch.
      auto bytes = deployment_batch_bytes;
      for (auto& one : stage.second) {
        if (bytes >= deployment_batch_bytes
            || batches.back().writes.size() == deployment_batch_writes_max) {
          batches.emplace_back();
          bytes = 0;
        }
        bytes += one.request.size();
        batches.back().writes.push_back(std::move(one));
      }
    }
    return batches;
  }

private:
  struct ranked_workflow {
    const project_object* object = nullptr;
    std::optional<int> rank{};
    std::set<std::string> calls{};
  };

  template <class Request>
  void add(deployment_stage stage, const entity_id& to, Request request, int rank = 0) {
    auto bytes = encode_envelope({to, make_message(std::move(request))});
    bytes.shrink_to_fit();
    stages_[{stage, rank}].push_back(
      deployment_write{.to = to, .request = std::move(bytes), .number = settings_.number});
  }

  /// The rank of a workflow, which is above those of the workflows that it calls, unless the calls
  /// form a cycle. Returns -1 for a workflow that this deployment does not write.
  int rank_of(const std::string& id, int depth) {
    const auto found = workflows_.find(id);
    if (found == workflows_.end() || !found->second.object->is_written()
        || depth > ordered_call_depth_max)
      return -1;
    auto& [object, rank, calls] = found->second;
    if (!rank) {
      // Setting a rank before the recursion ends cycles.
      rank = 0;
      for (const auto& child : calls) {
        const auto below = rank_of(child, depth + 1);
        rank = std::max(*rank, std::min(below + 1, ordered_call_depth_max));
      }
    }
    return *rank;
  }

  static void write(const project_object& /*object*/, const auto& /*other*/) {}

  void write(const project_object& object, push_definition push) {
    const auto rank = rank_of(object.name, 0);
    if (push.request.workflow.signal_triggers)
      add(deployment_stage::subscriptions, triggers_entity(object.name), await_triggers{});
    push.author.name = author_;
    add(deployment_stage::workflows, workflow_entity(object.name), std::move(push), rank);
  }

  void write(const project_object& /*object*/, model::job_template value) {
    value.metadata->version_author = model::user{author_, {}, false};
    value.metadata->create_time = now_;
    const auto to = template_entity(value.definition->job_type);
    add(deployment_stage::dependencies, to, put_job_template{std::move(value)});
  }

  void write(const project_object& object, model::connection value) {
    const auto* present = std::get_if<model::connection>(&object.present);
    value.version = present ? present->version + 1 : 1;
    value.modify_time = now_;
    value.modified_by = author_;
    add(deployment_stage::limits, permits_entity(), limit_change(object.name, value.max_steps));
    add(
      deployment_stage::dependencies, records_entity(),
      change_records{
        {{.table = model::connections_table, .key = object.name, .value = model::encode(value)}}});
  }

  void write(const project_object& object, model::signal_declaration value) {
    value.author = author_;
    add(deployment_stage::dependencies, signal_entity(object.name),
        declare_signal{std::move(value)});
  }

  void write(const project_object& object, model::source value) {
    value.modified_by = author_;
    add(deployment_stage::sources, signal_entity(object.name), put_source{std::move(value)});
  }

  change_tag_permit limit_change(const std::string& connection,
                                 std::optional<std::int64_t> limit) const {
    change_tag_permit change;
    change.request.tag = std::string{model::connection_prefix} + connection;
    change.request.max_allowed
      = static_cast<decltype(change.request.max_allowed)>(limit.value_or(0));
    change.remove = !limit;
    change.author.name = author_;
    return change;
  }

  const batch_settings& settings_;
  const std::string& author_;
  time_ms now_;
  std::map<std::string, ranked_workflow> workflows_;
  std::map<std::pair<deployment_stage, int>, std::vector<deployment_write>> stages_;
};

} // namespace

bool has_writes(const std::vector<project_object>& objects, queue_action queued) {
  return std::ranges::any_of(objects, [&](const auto& object) {
    return object.is_written() || object.action == object_action::retire
           || updates_queue(object, queued);
  });
}

result<std::vector<deployment_batch>> deployment_batches(std::vector<project_object> objects,
                                                         const batch_settings& settings) {
  invariant(settings.number != 0 || settings.queued == queue_action::keep,
            "only a published deployment changes queued runs");
  deployment_writes writes{objects, settings};
  for (const auto& object : objects)
    if (object.kind == object_kind::workflow && object.is_written())
      TUTTI_TRY(writes.read_calls(object));
  for (auto& object : objects) {
    if (object.is_written())
      TUTTI_TRY(writes.add_definition(object));
    else if (object.action == object_action::retire)
      writes.add_retirement(object);
    if (updates_queue(object, settings.queued))
      writes.add_queue_update(object);
  }
  if (settings.number != 0)
    writes.add_publication();
  return writes.take_batches();
}

} // namespace tutti::engine
