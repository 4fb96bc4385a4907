#pragma once

#include "runtime/engine/index/datasets.hpp"
#include "runtime/engine/views/sources/sources.hpp"
#include "runtime/engine/views/survey/reader.hpp"

#include <map>
#include <string>
#include <vector>

/// The part of lineage that datasets and sources add.
namespace tutti::engine::views::survey {

enum class node_kind : std::uint8_t {
  signal,
  workflow,
  dataset,
  source, ///< named by its signal
};

std::string_view to_string(node_kind kind);

struct lineage_node {
  node_kind kind = node_kind::signal;
  std::string name{};
  std::string name_space{}; ///< of a dataset

  bool is_signal() const { return kind == node_kind::signal; }

  /// `signal:NAME`, `dataset:NAMESPACE/NAME`.
  std::string id() const;
};

struct data_edge {
  lineage_node from{};
  lineage_node to{};
  std::string_view kind{}; ///< `reads`, `writes`, `watches`, `announces` or `calls`
  std::string step_id{};
  time_ms time = 0;
};

class data_lineage {
public:
  explicit data_lineage(reader& read) : read_(read) {}

  /// The edges in both directions that have a dataset or a source at one end.
  std::vector<data_edge> edges_of(const lineage_node& node);

  /// The datasets that have this name, or this namespace and name joined by a slash.
  std::vector<lineage_node> find_datasets(const std::string& name);

  const std::vector<source_view>& sources();

  /// Null if the signal has no source that the caller may see.
  const source_view* source(const std::string& signal);

  /// The fields of a dataset or a source.
  json::object describe(const lineage_node& node);

  bool incomplete() const { return incomplete_; }

private:
  const dataset_links& links_of(const std::string& workflow_id);
  std::vector<data_edge> edges_by_dataset_name(const std::string& name);
  /// Adds the files that steps write to a watched directory.
  void add_watched_files(const source_view& source, std::vector<data_edge>& edges);

  reader& read_;
  std::map<std::string, dataset_links> links_;
  std::optional<std::vector<source_view>> sources_;
  bool incomplete_ = false;
};

} // namespace tutti::engine::views::survey
