#pragma once

#include "runtime/model/artifact.hpp"
#include "runtime/model/signal.hpp"

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tutti::model {

/// A table or a file, named as in OpenLineage. Stored.
struct dataset {
  std::string name_space{};
  std::string name{};

  auto operator<=>(const dataset&) const = default;

  template <class Self = dataset>
  static constexpr auto fields() {
    return field_list(field(1, "namespace", &Self::name_space), field(2, "name", &Self::name));
  }
};

/// What a step says about a dataset. Stored; protocol 5 has only the first two fields.
struct reported_dataset {
  std::string name_space{};
  std::string name{};
  std::string table{}; ///< its signal; empty if it has none
  std::string description{};
  std::optional<std::vector<dataset>> inputs{}; ///< of a write; absent if they are unknown
  std::optional<signal_values> partition{};     ///< of a write; absent = that of the run
  bool is_checked = false;

  dataset id() const { return {.name_space = name_space, .name = name}; }

  bool operator==(const reported_dataset&) const = default;

  template <class Self = reported_dataset>
  static constexpr auto fields() {
    return field_list(field(1, "namespace", &Self::name_space), field(2, "name", &Self::name),
                      field(960, "table", &Self::table),
                      field(961, "description", &Self::description),
                      field(962, "inputs", &Self::inputs),
                      field(963, "partition", &Self::partition),
                      field(964, "is_checked", &Self::is_checked));
  }
};

/// The worst first. Stored: append only.
enum class check_status : std::uint8_t {
  failed = 0,
  warned = 1,
  passed = 2,
};

inline constexpr std::array<std::string_view, 3> check_status_names{"failed", "warned", "passed"};

/// Stored.
struct data_check {
  std::string name{};
  check_status status = check_status::passed;
  std::string message{};
  bool is_whole = false; ///< it covers the whole dataset, and not one partition

  bool operator==(const data_check&) const = default;

  template <class Self = data_check>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "status", &Self::status),
                      field(3, "message", &Self::message), field(4, "is_whole", &Self::is_whole));
  }
};

/// The artifact `tutti_data`. Entries without a valid name or status are left out.
struct data_report {
  static constexpr std::size_t datasets_max = 10'000;
  /// Of all entries, each counted whenever the report refers to it.
  static constexpr std::size_t bytes_max = std::size_t{4} << 20U;

  std::vector<reported_dataset> reads{}; ///< with all other inputs and checked datasets
  std::vector<reported_dataset> writes{};
  /// A check that names no dataset is about each write. Without any, it has the empty key.
  std::map<dataset, std::vector<data_check>> checks{};
  bool is_truncated = false;
};

/// Nothing without that artifact.
std::optional<data_report> data_report_of(const std::optional<artifact_map>& artifacts);

/// A count in that artifact, such as `row_count`. Nothing unless it is a non-negative integer.
std::optional<std::int64_t> data_count_of(const std::optional<artifact_map>& artifacts,
                                          std::string_view name);

} // namespace tutti::model
