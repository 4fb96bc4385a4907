#pragma once

#include <cstdint>
#include <filesystem>
#include <string_view>

namespace tutti::ctl {

enum class python_kind : std::uint8_t {
  other,
  /// Uses `tutti.workflow`.
  workflows,
  /// Has the line `# tutti: workflows`.
  marked_workflows,
  /// Airflow would load it from a DAG folder, although it does not import Airflow itself.
  possible_dags,
  dags
};

/// Decides from the source alone, because a directory may have scripts that must not be executed.
python_kind python_kind_of(std::string_view source);

/// Whether the path or a directory above it is named `dags` or has `tutti-airflow.toml`.
bool is_in_dag_folder(const std::filesystem::path& path);

} // namespace tutti::ctl
