#include "runtime/engine/views/projects/slots.hpp"

#include "runtime/engine/share/project_limits.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/engine/views/why/permit_wait.hpp"

namespace tutti::engine::views {

namespace {

constexpr std::size_t dispatched_steps_read_max = 100'000;
constexpr std::size_t dispatching_runs_read_max = 2000;

/// The IDs of steps, by a run that has their definitions. One iteration stands for its whole loop.
struct dispatching_run {
  entity_id run{};
  std::vector<std::string> step_ids{};
};

result<std::int64_t> slots_of_run(const shard_reader& from, const std::string& project,
                                  const dispatching_run& found) {
  const auto loaded = TUTTI_TRY(load_run(found.run, from.of(found.run)));
  const auto& run = loaded;
  if (!run
      || charged_project_name(run->defining_workflow(), run->properties().owner,
                              run->properties().trial)
           != project)
    return std::int64_t{0};
  return std::ranges::count_if(found.step_ids, [&](const std::string& id) {
    const auto at = run->workflow->position(id);
    return at != compiled_workflow::npos && takes_project_slot(run->workflow->workflow.steps[at]);
  });
}

result<project_slots> count_dispatched_jobs(const shard_reader& from, const std::string& project,
                                            const std::set<std::string>& workflows) {
  project_slots slots;
  std::map<std::pair<std::string, std::int64_t>, dispatching_run> runs;
  std::size_t read_count = 0;
  const auto add = [&](std::string_view, const entity_id& step) {
    const auto& id = step.workflow_id;
    if (is_inline(id) || workflows.contains(id) || charged_project_name(id, {}, true) == project) {
      auto& found = runs[{id, is_inline(id) ? 0 : step.instance_id}];
      found.run = instance_entity(id, step.instance_id, step.run_id);
      found.step_ids.push_back(step.step_id);
    }
    slots.is_truncated = ++read_count == dispatched_steps_read_max
                         || runs.size() == dispatching_runs_read_max;
    return !slots.is_truncated;
  };
  const auto [begin, end] = rows::table('X');
  for (shard_no shard = 0; shard < from.shards && !slots.is_truncated; ++shard)
    TUTTI_TRY(scan_rows<entity_id>(from.rows(shard), begin, end, add));
  for (const auto& entry : runs) {
    const auto used = TUTTI_TRY(slots_of_run(from, project, entry.second));
    slots.used += used;
  }
  return slots;
}

} // namespace

result<project_slots> read_project_slots(const shard_reader& from, const model::project& project,
                                         const std::set<std::string>& workflows) {
  if (!project.limits.max_slots)
    return count_dispatched_jobs(from, project.name, workflows);
  const auto use = TUTTI_TRY(read_tag_use(from, project_slot_tag(project).name));
  return project_slots{use.used, use.waiting + use.parked};
}

} // namespace tutti::engine::views
