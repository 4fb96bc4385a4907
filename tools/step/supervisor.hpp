#pragma once

#include "actors/executors/process/job_cgroups.hpp"
#include "actors/executors/process/last_line.hpp"
#include "actors/executors/process/log_segments.hpp"
#include "actors/executors/process/output_scanner.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/step_files.hpp"
#include "runtime/base/masker.hpp"
#include "tools/step/background_processes.hpp"
#include "tools/step/daemon_link.hpp"
#include "tools/step/external_id.hpp"
#include "tools/step/job_start.hpp"
#include "tools/step/mask_file.hpp"
#include "tools/step/park_file.hpp"
#include "tools/step/warm_parent.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace tutti::step {

/// Lives as long as one job: runs it, keeps its logs, ends it on request or when no daemon
/// cares any more, leaves nothing of it behind, and writes down how it ended.
/// @pre the run folder is the working directory; this process has one thread and is a subreaper
class supervisor {
public:
  enum class ending : std::uint8_t {
    /// The result is neither written nor handed over.
    failed,
    done,
    /// Done, and this process is fit for another job.
    idle,
  };

  /// `lock` is that of the folder; `signals` is a signalfd for SIGCHLD, SIGTERM and SIGINT.
  supervisor(const worker::run_folder& folder, worker::unique_fd lock, worker::step_order order,
             worker::job_secrets secrets, daemon_link& link, warm_parent& warm, int signals);

  /// Returns when nothing of the job runs. `said` came together with the order to run it.
  ending run(const daemon_words& said);

private:
  using clock = std::chrono::steady_clock;
  using time_point = clock::time_point;

  status start();
  status mark_start() const;
  void refuse(const std::string& why, std::string_view reason = {});

  // -- while the job runs ---------------------------------------------------------------
  void wait_for_something();
  int wait_ms() const;
  void take_signals();
  void interrupt();
  void reap();
  bool is_job_reaper() const;
  bool awaits_background() const;
  void on_first_process_ended();
  void take_wait_status(int how);
  void take_warm_report();
  worker::job_cgroups cgroups() const;
  void read_log(worker::unique_fd& from, masker& mask, worker::segment_writer& into,
                worker::last_line& end, int rounds);
  void obey(const daemon_words& said);
  void stay_reachable();
  void watch_deadlines();
  void take_memory_alarm();
  void watch_memory();
  void terminate(std::int64_t grace_ms, const std::string& why);
  void kill_all();
  void report_start();
  void watch_external_id();
  void watch_park_file();
  bool update_masks();

  // -- at the end -----------------------------------------------------------------------
  void drain_logs();
  void complete_result();
  void take_late_signals();
  void take_init_report();
  void complete_warm_result();
  std::string report() const;
  ending deliver();

  const worker::run_folder& folder_;
  worker::unique_fd lock_;
  worker::step_order order_;
  worker::job_secrets secrets_;
  masker out_mask_;
  masker err_mask_;
  daemon_link& link_;
  warm_parent& warm_;
  int signals_;
  running_job job_;
  worker::segment_writer out_log_;
  worker::segment_writer err_log_;
  worker::output_scanner scanner_;
  worker::last_line out_end_;
  worker::last_line err_end_;
  external_id_file external_id_{folder_, secrets_};
  park_file park_file_{folder_, order_.env};
  mask_file mask_file_{folder_, secrets_};
  background_processes background_{order_};
  worker::job_result result_;

  /// The first process of the job is gone; others may be left, unless they are awaited.
  bool first_ended_ = false;
  bool nothing_left_ = false;
  /// When patience with a job that shall end is over.
  std::optional<time_point> kill_at_{};
  std::optional<time_point> killing_since_{};
  std::optional<time_point> alone_since_{};
  bool out_of_touch_ = false;
  /// A signal that the daemon did not order has stopped the job, whose result is then worthless.
  bool interrupted_ = false;
  /// The job was terminated for a fault of its own, so it fails even if it exits with 0.
  bool broke_contract_ = false;
  /// Until then the kernel may yet kill a process after an alarm for memory.
  time_point memory_kill_by_{};
  /// This process was told to stop, or has children that it could not kill.
  bool spent_ = false;
  std::int64_t cpu_us_ = 0;
  /// A quick job needs neither a report of its start nor a socket.
  time_point report_start_at_ = time_point::max();
  time_point listen_at_ = time_point::max();
  time_point kept_alive_ = clock::now(); ///< by the daemon
};

} // namespace tutti::step
