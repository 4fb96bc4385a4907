#pragma once

#include "actors/executors/process/job.hpp"
#include "runtime/base/error.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::worker {

/// spec.json: all the supervisor needs to know. Strings are bytes without NUL. Append only.
struct step_order {
  std::string step_uuid;
  std::vector<std::string> argv;
  /// "NAME=value", complete.
  std::vector<std::string> env;
  std::string working_dir;
  std::int64_t grace_ms = 0;
  job_limits limits{};
  /// When and in which boot the order was written, so that the file can serve as the start mark.
  /// The first release wrote neither.
  std::int64_t time = 0;
  std::string boot_id{};
  /// The folder has served another attempt, so only its new name has yet to reach the disk.
  bool reused_folder = false;
  std::optional<sandbox_plan> sandbox{};
  /// The job must not start before its `job_secrets` have come over the link.
  bool has_secrets = false;
  /// For a later daemon, and for the devices of a sandbox.
  job_allocation allocated{};
  /// If set, `argv` starts a warm parent, which forks the job.
  std::optional<warm_start> warm{};
  /// For a later daemon; see `job_spec`.
  std::string file_plan{};
  /// Replaces `argv` if its program does not exist. Only the job's own process can tell, because a
  /// sandbox or a container has other files than the host.
  std::vector<std::string> fallback_argv{};
};

/// Where the job finds its secret files. It is in memory.
std::string secret_folder(const step_order& order);

/// `tutti-step --probe FD` tries the order in that file, and appends `probe_passed` or the reason.
inline constexpr char probe_flag[] = "--probe";
inline constexpr char probe_passed[] = "ok";

/// started.json: written before the job starts.
struct start_mark {
  std::int64_t time = 0;
  /// After a reboot nothing of the job can be left.
  std::string boot_id;
};

/// result.json: the end as the supervisor, or whoever took its place, saw it. Append only.
struct job_report {
  /// Without the outputs, which are merged from the two below when the result is delivered.
  job_result result;
  /// Text between the output tokens, if the job printed some.
  std::optional<std::string> token_text{};
  bool token_text_too_large = false;
  /// Bound of the outputs as delivered, see job_limits.
  std::int64_t output_max_chars = job_limits{}.output_max_chars;
  /// The attempt. After a power cut a reused folder may show the result of its previous one.
  std::string step_uuid{};
  /// The content of the output file, empty if there is none. Absent: the daemon reads the file.
  std::optional<std::string> file_text{};

  /// Allows four bytes a character, and some blanks around.
  std::size_t output_max_bytes() const {
    return static_cast<std::size_t>(output_max_chars) * 4 + 4096;
  }
};

/// Largest spec.json and result.json that are written and read.
inline constexpr std::size_t spec_max_bytes = 8 << 20;
inline constexpr std::size_t report_max_bytes = 32 << 20;

/// A job that ends sooner is quick: its result and logs are not synced, and its folder is reused.
inline constexpr std::int64_t quick_job_ms = 1000;

bool was_quick(const job_result& ended);

std::string encode(const step_order& order);
std::string encode(const start_mark& mark);
std::string encode(const job_report& report);
std::string encode(const job_secrets& secrets);

result<step_order> decode_order(std::string_view text);
result<start_mark> decode_mark(std::string_view text);
result<job_report> decode_report(std::string_view text);
result<job_secrets> decode_secrets(std::string_view text);

std::string_view to_string(job_result::outcome how);

/// Changes with each boot of the machine; empty if unknown.
std::string read_boot_id();

/// Milliseconds since the epoch.
std::int64_t now_ms();

} // namespace tutti::worker
