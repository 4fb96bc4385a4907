#pragma once

#include "runtime/engine/views/partitions/event_finder.hpp"

#include <map>
#include <vector>

namespace tutti::engine::views::survey {

/// A partition that has triggered a run, or that one of its top-level steps has waited for.
struct run_input {
  partition_ref partition{};
  /// Events after this time have not been seen by the run.
  time_ms read_time = 0;
};

struct run_inputs {
  std::vector<run_input> inputs{};
  /// Equal for instances that do the same work: they have the same inputs and run params.
  std::string identity{};
  /// The date that the run was started for; else the first date among its inputs, or their first
  /// key.
  std::string key{};
};

/// Finds the inputs of the runs of one workflow.
class input_reader {
public:
  explicit input_reader(reader& read) : read_(read) {}

  /// A subworkflow's run has none, because only its parent can restart it.
  run_inputs of(const known_run& run);

private:
  const model::workflow* definition(const run_spec& spec);
  std::vector<run_spec> specs_up_to(const run_name& run);
  void add_dependencies(const model::step& step, const std::vector<run_spec>& specs,
                        std::vector<run_input>& inputs);

  reader& read_;
  std::map<std::int64_t, std::optional<model::workflow_version>> versions_;
};

} // namespace tutti::engine::views::survey
