#pragma once

#include "runtime/engine/index/datasets.hpp"
#include "runtime/engine/views/survey/reader.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace tutti::engine::views::survey {

struct check_result {
  model::data_check check{};
  run_name run{};
  std::string step_id{};
  time_ms time = 0;
};

/// What the catalog shows of one workflow. Each part is read once, when it is first needed.
class workflow_data {
public:
  /// @param reads counts the rows that it reads
  /// @pre `read.entry(id)` exists
  workflow_data(reader& read, std::string id, std::size_t& reads);

  const std::vector<dataset_link>& datasets() const { return datasets_; }

  /// Null if it has none.
  const known_run* last_run() const { return runs_.empty() ? nullptr : &runs_.front(); }

  /// The signals that stand for what a step writes: its own, or else those of the steps downstream
  /// that write nothing themselves.
  std::set<std::string> signals_after(const std::string& step_id);

  /// For each step outside loops, the newest results among the recent instances.
  const std::vector<check_result>& checks();

private:
  const std::vector<model::step>& steps();
  void add_checks(const std::string& step_id);

  reader& read_;
  std::string id_;
  std::size_t& reads_;
  std::vector<dataset_link> datasets_;
  std::vector<known_run> runs_;
  std::optional<model::workflow> definition_;
  std::optional<std::vector<check_result>> checks_;
};

} // namespace tutti::engine::views::survey
