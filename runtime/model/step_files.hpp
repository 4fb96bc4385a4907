#pragma once

#include "runtime/base/ordered_map.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The files that a job receives and leaves behind. Steps can run on different machines, so they
/// pass files through the blob store. `job_files` says what a node must provide and collect, and
/// `job_file_report` is its result. An attempt keeps only the names and digests. Stored and sent:
/// append only.
namespace tutti::model {

/// What a node must provide before a job starts, and store after it.
struct job_files {
  std::string bundle{};               ///< SHA-256; empty if the step has none
  ordered_map<std::string> inputs{};  ///< `STEP/PATH`, by the path in the working directory
  std::vector<std::string> outputs{}; ///< files, directories and patterns
  /// Paths that downstream steps read, so that the job fails without them.
  std::vector<std::string> required_outputs{};
  /// The text of a `pylock.toml`. It takes precedence over the one in the bundle.
  std::string python_lock{};
  std::string bundle_workflow_id{}; ///< that has the bundle; empty for the workflow of the step

  bool operator==(const job_files&) const = default;

  template <class Self = job_files>
  static constexpr auto fields() {
    return field_list(field(1, "bundle", &Self::bundle), field(2, "inputs", &Self::inputs),
                      field(3, "outputs", &Self::outputs),
                      field(4, "required_outputs", &Self::required_outputs),
                      field(5, "python_lock", &Self::python_lock),
                      field(530, "bundle_workflow_id", &Self::bundle_workflow_id));
  }
};

/// Every kind except `output` is an attachment.
enum class file_kind : std::uint8_t {
  output = 0,
  file = 1,
  markdown = 2,
  image = 3,
  link = 4,
  notebook = 5,
};

/// A file of an attempt. Its content is a blob of the instance around all loops.
struct step_file {
  std::string name{};
  file_kind kind = file_kind::output;
  std::string sha256{}; ///< empty for a link
  std::int64_t size = 0;
  std::string link{};
  bool executable = false;

  bool operator==(const step_file&) const = default;

  template <class Self = step_file>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "kind", &Self::kind),
                      field(3, "sha256", &Self::sha256), field(4, "size", &Self::size),
                      field(5, "link", &Self::link), field(6, "executable", &Self::executable));
  }
};

/// Why a job's files or its environment made the attempt fail.
enum class file_failure : std::uint8_t {
  none = 0,
  invalid_files = 1,     ///< a retry would fail in the same way
  missing_output = 2,    ///< retried like a failure of the job
  environment_build = 3, ///< the same
  store_unavailable = 4, ///< a platform failure
};

struct job_file_report {
  std::vector<step_file> files{};
  std::vector<std::string> warnings{};
  file_failure failure = file_failure::none;
  std::string message{}; ///< of the failure
  /// The first of the `warnings` about an output file or an attachment that was not stored.
  std::string lost_output{};
  /// Only executors of release 0.6.0 send this. It counts as `lost_output`.
  std::string tolerated_loss{};

  bool operator==(const job_file_report&) const = default;

  template <class Self = job_file_report>
  static constexpr auto fields() {
    return field_list(field(1, "files", &Self::files), field(2, "warnings", &Self::warnings),
                      field(3, "failure", &Self::failure), field(4, "message", &Self::message),
                      field(1035, "lost_output", &Self::lost_output),
                      field(1036, "tolerated_loss", &Self::tolerated_loss));
  }
};

} // namespace tutti::model
