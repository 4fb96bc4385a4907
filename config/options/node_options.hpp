#pragma once

#include "config/options/backup_options.hpp"
#include "config/options/blob_options.hpp"
#include "config/options/executor_options.hpp"
#include "config/options/isolation_options.hpp"
#include "config/options/login_options.hpp"
#include "config/options/mail_options.hpp"
#include "config/options/memory_plan.hpp"
#include "config/options/option.hpp"
#include "runtime/base/limits.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::config {

/// Two for each processor core of this machine, within the bounds of `process-slots`.
std::int64_t process_slots_of_machine();
std::int64_t cpus_of_machine();
/// All memory of the machine, or of the container.
std::int64_t memory_of_machine();
std::int64_t warm_memory_of_machine();

/// What an operator can set for one node, the program `tuttid`. Components get their own
/// small struct from it, never the whole.
struct node_options : workflow_limits,
                      executor_options,
                      isolation_options,
                      login_options,
                      mail_options,
                      blob_options,
                      backup_options {
  /// No option: the names of those that the command line, the environment or the file has.
  std::vector<std::string> given{};
  std::string data;
  endpoint http{"127.0.0.1", 8080};
  std::string config;
  std::string secret_key_file{};
  std::string restricted_step_types{};
  std::string owner_weights{};
  std::int64_t priority_aging_ms = 300'000;
  std::int64_t step_token_lifetime_ms = 900'000;
  std::string step_server{};
  std::string public_url{};
  std::string identity_issuer{};
  std::int64_t identity_token_max_lifetime_ms = 86'400'000;
  std::int64_t identity_key_rotation_ms = 604'800'000;
  /// No option: an API is about to listen for this node, so jobs may wait for its port.
  bool serves_api = false;
  /// `auto`, `all` or `off`.
  std::string audit = "auto";
  std::int64_t audit_retention_ms = 365LL * 86'400'000;
  std::int64_t audit_max_bytes = 1LL << 30;

  std::string log_level = "info";
  std::string log_file;

  /// Names, `*.example.com` or `*`, separated by commas.
  std::string http_allowed_hosts;
  std::string http_path_prefix{};
  std::int64_t http_threads = 2;
  std::int64_t http_connections_max = 10'000;
  std::int64_t request_body_max = 4LL << 20;
  std::int64_t in_flight_requests_max = 4096;
  std::int64_t drain_timeout_ms = 30'000;
  std::string outbound_proxy{};
  std::string outbound_proxy_auth_file{};
  std::string outbound_no_proxy{};

  std::int64_t shards = 64;
  /// 0: one for each core.
  std::int64_t workers = 0;
  std::string default_params;
  std::string environment = "test";
  std::int64_t timers_in_memory = plan_memory(memory_of_machine()).timers_per_shard;
  std::int64_t entities_in_memory = plan_memory(memory_of_machine()).entities;
  std::int64_t passivate_after_ms = policy::passivate_after_ms;

  std::int64_t run_retention_ms = 0; ///< 0 = permanently
  std::int64_t failed_run_retention_ms = 0;
  std::int64_t retention_grace_ms = 86'400'000;
  std::int64_t runs_kept_max = 0;
  std::int64_t runs_kept_min = 0;

  std::int64_t process_slots = process_slots_of_machine();
  std::int64_t process_memory_bytes = memory_of_machine();
  std::int64_t process_cpus = cpus_of_machine();
  std::string gpu_devices{};
  std::int64_t step_log_max_bytes = 16LL << 20;
  std::int64_t step_log_retention_ms = 0; ///< 0 = as long as their run
  std::int64_t orphan_grace_ms = 600'000;
  /// No options: the umask and the soft limit of descriptors (0: not known) that the server was
  /// started with. It changes its own, and jobs get these.
  std::int64_t job_umask = 077;
  std::int64_t job_open_files = 0;
  std::string python = "python3";
  std::int64_t warm_processes = 256;
  std::int64_t warm_memory_bytes = warm_memory_of_machine();
  std::int64_t warm_idle_timeout_ms = 93'600'000;
  std::int64_t driver_memory_bytes = 2 * warm_memory_of_machine();
  std::string papermill = "papermill";
  bool notebook_ignore_image = false;
  std::string uv = "uv";
  std::string step_variables{};
  std::string in_place{};
  bool local_server = false;
  std::string keep_project_files{};
  std::int64_t environment_cache_bytes = std::int64_t{20} << 30U;
  std::int64_t result_storage_timeout_ms = 12LL * 3'600'000;
  std::int64_t bundle_cache_bytes = std::int64_t{2} << 30U;

  /// URL; empty: that of the pod's own cluster, if there is one; `none`: none.
  std::string kubernetes_api;
  std::string kubernetes_namespace;
  std::string kubernetes_token_file;
  std::string kubernetes_ca_file;
  std::string kubernetes_pod_template;
  std::string kubernetes_pod_fields = "default";
  /// Empty: there are no executor pods.
  std::string kubernetes_executor_image{};
  std::string kubernetes_executor_join{};
  std::int64_t kubernetes_start_timeout_ms = 900'000;
  std::int64_t kubernetes_schedule_timeout_ms = 0;

  /// Names, `*.example.com` or `*`, separated by commas.
  std::string http_step_hosts;
  std::int64_t http_step_connect_timeout_ms = 30'000;
  std::int64_t http_step_timeout_ms = 30'000;
  std::int64_t http_step_answer_max = 1LL << 20;
  std::int64_t http_step_calls_max = 512;
  std::int64_t http_step_calls_per_host = 64;
  std::int64_t http_step_queue_max = 20'000;

  std::int64_t node_id = 1;
  /// `HOST:PORT` of the links to other nodes; empty: this node is alone, or as it was before.
  std::string listen;
  /// `IP:PORT` of the links of services; empty: none.
  std::string service_listen{};
  /// `HOST[:PORT]` at which other nodes reach `listen`; empty: `listen` itself.
  std::string advertise{};
  /// `HOST:PORT` of the links of members, separated by commas.
  std::string join;
  std::int64_t join_timeout_ms = 60'000;
  bool init_cluster = false;
  /// `none` or `production`; see safety_rules.hpp.
  std::string profile = "none";
  bool hold_upgrade = false;
  std::string zone{};
  std::string token;
  std::string token_file;
  std::string cluster_name = "tutti";
  /// `key=value`, separated by commas.
  std::string labels;
  bool insecure = false;
  /// No option: a test program sets it, to speak no newer protocol, as an earlier release does. 0:
  /// as new as it can.
  std::uint64_t protocol_max = 0;
  /// No option: the node lowers it to fit its limit of open files.
  std::size_t accepted_links_max = 256;
  std::int64_t link_silence_ms = 2'000;
  std::int64_t replicas = 3;
  std::int64_t dead_after_ms = 600'000;
  std::int64_t raft_heartbeat_ms = 100;
  std::int64_t raft_election_timeout_ms = 700;
  std::int64_t raft_log_entries = 10'000;

  std::int64_t write_buffer_bytes = plan_memory(memory_of_machine()).write_buffer_bytes;
  std::int64_t block_cache_bytes = plan_memory(memory_of_machine()).block_cache_bytes;
  std::int64_t reserve_disk_bytes = 256LL << 20;
};

/// Every option of a node, once.
const std::vector<option<node_options>>& node_table();

/// Whether the operator has set the option on this node, even if to its default.
bool is_given(const node_options& options, std::string_view name);

/// Whether a value is a URL with a login or a query. The query of an S3 location has no secrets.
bool may_contain_password(const std::string& value);

/// `http_allowed_hosts` as a list, in lower case.
std::vector<std::string> http_allowed_hosts_of(const node_options& options);

/// `labels` as a list.
std::vector<std::string> labels_of(const node_options& options);

/// `gpu_devices` as a sorted list.
result<std::vector<std::int64_t>> gpus_of(const node_options& options);

/// `http_step_hosts` as a list, in lower case.
std::vector<std::string> http_step_hosts_of(const node_options& options);

/// `token`, or what `token_file` holds. Only a node that joins asks, so the file may go afterwards.
result<std::string> token_of(const node_options& options);

/// Checks what no single option can check.
status validate(const node_options& options);

} // namespace tutti::config
