#include "config/options/node_options.hpp"

#include "config/options/cluster_options.hpp"
#include "config/options/machine.hpp"
#include "config/options/owner_weights.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <fstream>

namespace tutti::config {

namespace {

using self = node_options;
using lines = std::vector<option<self>>;

constexpr bounds process_slots_bounds{1, 10'000};
constexpr std::int64_t kb = 1LL << 10;
constexpr std::int64_t mb = 1LL << 20;
constexpr std::int64_t gb = 1LL << 30;
constexpr std::int64_t second = 1000;
constexpr std::int64_t hour = 3600 * second;
constexpr std::int64_t day = 24 * hour;

lines top_lines() {
  auto config = path("config", &self::config, "TOML configuration file to read.");
  config.in_file = false;
  return {
    path("data", &self::data, "Data directory, which holds all persistent state. Required."),
    endpoint_at("http", &self::http,
                "Address of the HTTP API and the web UI. Port 0 selects a free port."),
    std::move(config),
  };
}

lines log_lines() {
  return {
    choice("log-level", &self::log_level, {"error", "warning", "info", "debug"},
           "Minimum severity of log messages."),
    path("log-file", &self::log_file, "File to write the server log to. Empty: standard error."),
  };
}

lines server_lines() {
  return {
    text("http-allowed-hosts", &self::http_allowed_hosts, 10'000,
         "Comma-separated host names that clients and browsers may use to reach the API. "
         "'*.example.com' matches all subdomains, '*' any host. IP addresses and 'localhost' are "
         "always allowed."),
    integer("http-threads", &self::http_threads, {1, 64},
            "Number of threads for API connections. Four times as many threads, and at least 8, "
            "handle requests."),
    integer("http-connections-max", &self::http_connections_max, {1, 1'000'000},
            "Maximum number of idle or waiting connections, lowered if the open file limit "
            "requires it. Above the limit, only health checks and short requests are served."),
    bytes("request-body-max", &self::request_body_max, {64 * kb, gb},
          "Maximum size of a request body."),
    integer("in-flight-requests-max", &self::in_flight_requests_max, {1, 1'000'000},
            "Maximum number of concurrent requests, excluding health checks and waiting clients. "
            "Further requests are rejected with a retryable error."),
    duration("drain-timeout", &self::drain_timeout_ms, {0, 7 * 24 * hour},
             "Time allowed for requests to finish during shutdown. The step processes of a member "
             "keep running. An executor waits this long for its steps; see drain-stops-steps."),
    text("outbound-proxy", &self::outbound_proxy, 1000,
         "URL of an HTTP proxy for the OpenID Connect issuer, HTTP steps and webhooks. Empty: no "
         "proxy. The variables http_proxy and https_proxy are ignored."),
    path("outbound-proxy-auth-file", &self::outbound_proxy_auth_file,
         "File that contains USER:PASSWORD for 'outbound-proxy'."),
    text("outbound-no-proxy", &self::outbound_no_proxy, 10'000,
         "Comma-separated hosts that bypass 'outbound-proxy': names, IP addresses or "
         "'*.example.com'. Loopback addresses always bypass it."),
  };
}

lines login_lines() {
  return {
    choice<self>("login", &self::login, {"auto", "required", "none"},
                 "Authentication mode. 'required': callers must log in. 'none': anyone who can "
                 "reach the API has full access. 'auto': required if an authentication method is "
                 "configured or authentication was enabled before. See docs/operate/login.md."),
    text<self>("speak-for-others", &self::speak_for_others, 10'000,
               "Comma-separated users who may name another user in the 'user' header."),
    duration<self>("session-lifetime", &self::session_lifetime_ms, {second, 90 * day},
                   "Lifetime of a browser session, and of a 'tutti login' through OpenID Connect."),
    choice<self>(
      "missing-groups", &self::missing_groups, {"keep", "clear"},
      "Whether a login without the groups claim or header keeps or clears the groups that the "
      "user's workflows run with. Use 'clear' if the issuer or proxy omits an empty list."),
    path<self>("tls-cert", &self::tls_cert,
               "PEM file with the certificate chain of the API. If set, the API accepts only "
               "HTTPS. The file is reloaded when it changes."),
    path<self>("tls-key", &self::tls_key, "PEM file with the private key for 'tls-cert'."),
    path<self>("tls-ca", &self::tls_ca,
               "PEM file with the CA that issues 'tls-cert', if the chain omits it. Steps trust "
               "this CA, so they keep working after a certificate renewal."),
    path<self>("tls-client-ca", &self::tls_client_ca,
               "PEM file with the CAs that are trusted for client certificate authentication. The "
               "CN is the user name, and each O is a group."),
    text<self>("oidc-issuer", &self::oidc_issuer, 1000, "URL of the OpenID Connect issuer."),
    text<self>("oidc-client-id", &self::oidc_client_id, 1000,
               "Client ID registered for Tutti at the issuer."),
    path<self>("oidc-client-secret-file", &self::oidc_client_secret_file,
               "File that contains the client secret. Leave empty for a public client."),
    text<self>("oidc-audience", &self::oidc_audience, 2000,
               "Comma-separated token audiences to accept in addition to the client ID."),
    text<self>("oidc-scopes", &self::oidc_scopes, 1000,
               "Space-separated scopes to request at login."),
    text<self>("oidc-user-claim", &self::oidc_user_claim, 200,
               "Claim that contains the user name. Choose a claim that users cannot edit."),
    text<self>("oidc-groups-claim", &self::oidc_groups_claim, 200,
               "Claim that contains the user's groups. Write 'a.b' for a nested claim."),
    text<self>("oidc-required-claims", &self::oidc_required_claims, 10'000,
               "Comma-separated claims that a token must have, such as 'hd=example.com, "
               "groups=data|ops'. Empty: any account at the issuer can log in."),
    boolean<self>("oidc-require-verified-email", &self::oidc_require_verified_email,
                  "Require 'email_verified' when the 'email' claim is used as the user name or as "
                  "a required claim."),
    path<self>("oidc-ca-file", &self::oidc_ca_file,
               "PEM file with the CA of the issuer's certificate. Empty: the system CAs."),
    duration<self>("oidc-clock-skew", &self::oidc_clock_skew_ms, {0, hour},
                   "Allowed clock skew between the issuer and this node."),
    text<self>("trusted-proxies", &self::trusted_proxies, 10'000,
               "Comma-separated reverse proxies that are trusted to authenticate users: IP "
               "addresses, networks such as 10.1.0.0/24, or 'cert:NAME' for a client certificate."),
    text<self>("proxy-user-header", &self::proxy_user_header, 100,
               "Header in which a trusted proxy sends the user name."),
    text<self>("proxy-groups-header", &self::proxy_groups_header, 100,
               "Header in which a trusted proxy sends the user's groups. Empty: groups from "
               "proxies are ignored."),
  };
}

lines security_lines() {
  return {
    path("secret-key-file", &self::secret_key_file,
         "File with the encryption keys for secrets. Must be the same on all nodes. Empty: the "
         "systemd credential 'secret-key'. See docs/guide/secrets.md."),
    text("restricted-step-types", &self::restricted_step_types, 10'000,
         "Comma-separated worker types that a workflow may use only if its owner has the 'view' "
         "role on step-type:NAME. A name may end in '*'. Applies with authentication enabled."),
    duration("step-token-lifetime", &self::step_token_lifetime_ms, {second, day},
             "Validity of a step token for other systems. Tutti itself accepts the token for as "
             "long as the step runs."),
    text("step-server", &self::step_server, 1000,
         "API URL that steps receive as $TUTTI_SERVER. Empty: the member that starts the step."),
    text("identity-issuer", &self::identity_issuer, 1000,
         "URL under which other systems reach this server's /.well-known/ documents. Enables "
         "OpenID Connect tokens for steps. Must be the same on all nodes."),
    duration("identity-token-max-lifetime", &self::identity_token_max_lifetime_ms,
             {second, 120 * day},
             "Longest validity of an identity token. A step's timeout shortens it."),
    duration("identity-key-rotation", &self::identity_key_rotation_ms, {second, 365 * day},
             "How long a node signs identity tokens with one key."),
    choice<self>("audit", &self::audit, {"auto", "all", "off"},
                 "What the audit log records. 'auto': all changes and denied requests with "
                 "authentication enabled, otherwise only administration and secrets."),
    duration("audit-retention", &self::audit_retention_ms, {0, 3650 * day},
             "Retention period of audit log entries. 0s: unlimited."),
    bytes("audit-max-bytes", &self::audit_max_bytes, {64 * kb, 1024 * gb},
          "Maximum size of the audit log. The oldest entries are deleted first."),
  };
}

lines engine_lines() {
  return {
    integer("shards", &self::shards, {1, 1024},
            "Number of shards that runs are distributed over. Cannot be changed after the data "
            "directory is created."),
    integer("workers", &self::workers, {0, 1024},
            "Number of scheduler threads. 0: one per CPU core."),
    integer<self>("steps-max", &self::steps_max, {1, 100'000},
                  "Maximum number of steps in a definition, including nested steps but not "
                  "hooks."),
    bytes<self>("definition-max-bytes", &self::definition_max_bytes, {kb, 64 * mb},
                "Maximum size of a definition as compact JSON. With over 100 steps, it may have a "
                "hundredth of that for each step, up to 2.56KB each and 3.75MB in all. "
                "'request-body-max' also applies."),
    boolean<self>("strict-push", &self::strict_push,
                  "Reject a definition that has a cycle inside a loop or a syntax error in an "
                  "expression when it is pushed, instead of failing its runs."),
    integer<self>("params-max-chars", &self::params_max_chars, {1000, 100'000'000},
                  "Maximum total length of the evaluated parameters of a run, in characters."),
    path("default-params", &self::default_params,
         "YAML file with default parameters for all workflows or steps, which extend or override "
         "the built-in ones. See docs/operate/node.md."),
    integer<self>("foreach-iterations-max", &self::foreach_iterations_max, {1, 100'000'000},
                  "Maximum number of iterations of a foreach step."),
    integer<self>("foreach-concurrency-max", &self::foreach_concurrency_max, {1, 100'000},
                  "Maximum number of concurrent iterations of a foreach step."),
    integer<self>("step-concurrency", &self::default_step_concurrency, {0, 1000},
                  "Maximum number of concurrent steps of a workflow that does not set "
                  "'step_concurrency'. 0: unlimited."),
    text("owner-weights", &self::owner_weights, 100'000,
         "Shares of owners whose steps wait with the same priority, such as 'ana=3,bo=2'. Other "
         "owners have weight 1. Use the same value on all nodes."),
    duration("priority-aging", &self::priority_aging_ms, {1000, 86'400'000},
             "After this wait, steps that higher priorities hold back get one start in ten."),
    integer<self>("queued-starts-max", &self::queued_starts_max, {1, 100'000'000},
                  "Maximum number of queued runs. Further start requests are rejected."),
    integer<self>("leaf-steps-max", &self::leaf_steps_max, {1, 1'000'000'000},
                  "Maximum number of leaf steps in an instance, including its loops and "
                  "subworkflows. An instance that exceeds it is stopped."),
    integer<self>("nesting-depth-max", &self::depth_max, {2, 100},
                  "Maximum nesting depth of loops."),
    integer<self>("run-params-max", &self::run_params_max, {0, 10'000},
                  "Maximum number of run parameters in a start or restart request."),
    text("environment", &self::environment, 100,
         "Value that 'params.getExecutionEnvironment()' returns in expressions."),
    integer("timers-in-memory", &self::timers_in_memory, {16, 1'000'000},
            "Number of timers per shard to keep in memory. Later timers stay on disk. The default "
            "is one per 2 MB of memory, at most 4096."),
    integer("entities-in-memory", &self::entities_in_memory, {1000, 10'000'000},
            "Number of workflows, runs and steps to keep in memory across all shards. Above it, "
            "idle ones are evicted. Due work is delayed while a third as many messages are in "
            "flight. The default is 16 per MB of memory, at most 24000."),
    duration("passivate-after", &self::passivate_after_ms, {second, day},
             "Idle time after which a run is evicted from memory until its next event."),
    duration("run-retention", &self::run_retention_ms, {0, 3650 * day},
             "Retention period of finished runs, unless the workflow sets its own. 0s: unlimited."),
    duration("failed-run-retention", &self::failed_run_retention_ms, {0, 3650 * day},
             "Minimum retention period of failed and timed-out runs. Takes precedence over "
             "'run-retention' and 'runs-kept-max'."),
    duration("retention-grace", &self::retention_grace_ms, {0, 365 * day},
             "Delay before a workflow's shortened retention takes effect. The change can be undone "
             "during this time."),
    integer("runs-kept-max", &self::runs_kept_max, {0, 1'000'000'000},
            "Maximum number of finished runs to keep per workflow. The oldest are deleted first. "
            "0: unlimited."),
    integer("runs-kept-min", &self::runs_kept_min, {0, 1'000'000'000},
            "Number of most recent finished runs to keep per workflow, regardless of age."),
    duration<self>("signal-retention", &self::signal_retention_ms, {0, 3650 * day},
                   "Retention period of signal events. The ten most recent events of each signal "
                   "are always kept. 0s: unlimited."),
    duration<self>("partition-retention", &self::partition_retention_ms, {0, 3650 * day},
                   "Retention period of what a workflow has done for a date or key, from its last "
                   "change. It is also kept while its latest run exists. 0s: unlimited."),
  };
}

// The members of a cluster refuse more.
constexpr std::size_t labels_max = 32;
constexpr std::size_t label_chars_max = 128;

lines process_lines() {
  return {
    integer(
      "process-slots", &self::process_slots, {0, process_slots_bounds.max},
      "Maximum number of concurrent step processes on this node, plus two for hooks only. The "
      "default is two per CPU core. 0: this member runs no step processes."),
    bytes("process-memory", &self::process_memory_bytes, {mb, 64 * 1024 * gb},
          "Total memory that steps can reserve with 'job_memory_mb'. The default is all memory of "
          "the machine."),
    bytes("step-log-max-bytes", &self::step_log_max_bytes, {64 * kb, 64 * gb},
          "Maximum log size per attempt and output stream. Of a longer log, the start and the end "
          "are kept."),
    duration("step-log-retention", &self::step_log_retention_ms, {day, 3650 * day},
             "Retention period of the logs and results of finished attempts, in whole days."),
    duration("orphan-grace", &self::orphan_grace_ms, {0, hour},
             "Time that a step process keeps running while tuttid is down. After that, its "
             "supervisor terminates it."),
    text("python", &self::python, 4096,
         "Interpreter of Python steps that have no environment of their own. A plain name is "
         "looked up in the step's PATH."),
    integer("warm-processes", &self::warm_processes, {0, process_slots_bounds.max},
            "Maximum number of idle Python processes that are kept for warm starts. 0 disables "
            "warm starts."),
    bytes("warm-memory", &self::warm_memory_bytes, {mb, 1024 * gb},
          "Maximum memory of the idle Python processes that are kept for warm starts and reuse. "
          "The default is an eighth of the machine's memory, and at least 512MB."),
    duration("warm-idle-timeout", &self::warm_idle_timeout_ms, {second, 32 * day},
             "Time that an idle Python process is kept for warm starts."),
    text("step-variables", &self::step_variables, 4000,
         "Comma-separated names of this node's environment variables that its steps inherit, such "
         "as AWS_ROLE_ARN or AIRFLOW_*. Their values are not masked."),
    text("uv", &self::uv, 4096,
         "Program that builds Python environments. A plain name is looked up next to tuttid, and "
         "then in PATH. For the name uv, the bundled tutti-uv comes before PATH."),
    bytes("environment-cache", &self::environment_cache_bytes, {0, 1024 * gb},
          "Disk space for Python environments, and as much again for the cache directories of "
          "Python steps. The least recently used ones are removed first."),
    duration(
      "result-storage-timeout", &self::result_storage_timeout_ms, {0, 7 * 24 * hour},
      "Time that a step which has succeeded keeps its files and logs while the blob store is "
      "unavailable. After that, the attempt fails, or only the end of its log is kept."),
    bytes("bundle-cache", &self::bundle_cache_bytes, {0, 1024 * gb},
          "Disk space for unpacked bundles. The least recently used ones are removed first."),
    text("papermill", &self::papermill, 4096,
         "Program that runs notebooks when Kubernetes is not configured. A plain name is looked up "
         "in PATH."),
    boolean("notebook-ignore-image", &self::notebook_ignore_image,
            "When Kubernetes is not configured, run notebook steps that specify a container image "
            "on the host, as the server's user. Otherwise such steps fail."),
  };
}

lines kubernetes_lines() {
  return {
    text("kubernetes-api", &self::kubernetes_api, 300,
         "URL of the Kubernetes API for the pods of steps. Empty: the in-cluster API "
         "if tuttid runs in a pod with a service account. 'none': disable Kubernetes."),
    text("kubernetes-namespace", &self::kubernetes_namespace, 63,
         "Namespace in which pods are created. Empty: the namespace of the service account, or "
         "'default'."),
    path("kubernetes-token-file", &self::kubernetes_token_file,
         "File with the bearer token for the Kubernetes API, read for each request. Empty: the "
         "token of the service account, if the in-cluster API is used."),
    path("kubernetes-ca-file", &self::kubernetes_ca_file,
         "PEM file with the CA of the Kubernetes API's certificate. Empty: the CA of the service "
         "account, or the system CAs."),
    path("kubernetes-pod-template", &self::kubernetes_pod_template,
         "YAML file with a partial Pod manifest that is merged into every pod."),
    text("kubernetes-pod-fields", &self::kubernetes_pod_fields, 4000,
         "Comma-separated pod fields that a step may set in kubernetes.pod, such as "
         "default,spec.volumes.configMap. 'default' allows placement, resources, emptyDir volumes "
         "and reduced privileges."),
    text("kubernetes-executor-image", &self::kubernetes_executor_image, 512,
         "Tutti's own image, from which an init container copies the executor into the pod of a "
         "step. Empty: Shell, Python and data steps cannot run in pods. See docs/guide/pods.md."),
    text("kubernetes-executor-join", &self::kubernetes_executor_join, 4000,
         "Comma-separated HOST:PORT addresses at which the pods of steps reach 'executor-listen' "
         "of the members, or one Service in front of them."),
    duration("kubernetes-start-timeout", &self::kubernetes_start_timeout_ms, {second, day},
             "Time that a scheduled pod has to pull its images and connect its executor. After "
             "that, the pod is deleted and the attempt is a platform failure."),
  };
}

lines mail_lines() {
  return {
    text<self>("smtp-relay", &self::smtp_relay, 1000,
               "SMTP server for mail hooks that name none: smtp://HOST:PORT, or smtps://HOST:PORT "
               "for implicit TLS. Empty: mail is passed to 'sendmail'."),
    choice<self>("smtp-tls", &self::smtp_tls, {"auto", "required", "none"},
                 "Whether to use STARTTLS with smtp:// relays. 'auto': if the relay offers it; it "
                 "is required for authentication unless the relay is on loopback."),
    path<self>("smtp-ca-file", &self::smtp_ca_file,
               "PEM file with the CA that signed the certificate of a relay. Empty: the CAs of the "
               "system."),
    text<self>("smtp-user", &self::smtp_user, 1000,
               "User name for authentication at 'smtp-relay'."),
    path<self>("smtp-password-file", &self::smtp_password_file,
               "File that contains the password of 'smtp-user', read for each message."),
    text<self>("smtp-hosts", &self::smtp_hosts, 10'000,
               "Comma-separated relays that a hook may specify: names, IP addresses, "
               "'*.example.com', or '*' for any host. 'smtp-relay' is always allowed."),
    text<self>("mail-from", &self::mail_from, 1000,
               "Default sender address of mail hooks. Empty: tutti@HOSTNAME."),
    text<self>("sendmail", &self::sendmail, 4096,
               "Program that sends mail if there is no relay. It runs as a process of the hook."),
  };
}

lines http_step_lines() {
  return {
    text("http-step-hosts", &self::http_step_hosts, 10'000,
         "Comma-separated hosts that HTTP steps and sinks may call: names, IP addresses, "
         "'*.example.com' for all subdomains, or '*' for any host. A host that resolves to this "
         "machine must be listed explicitly, for example as 'localhost'. Empty: HTTP steps fail."),
    duration("http-step-connect-timeout", &self::http_step_connect_timeout_ms, {10, hour},
             "Connection timeout of an HTTP step."),
    duration("http-step-timeout", &self::http_step_timeout_ms, {10, hour},
             "Timeout of a complete request of an HTTP step. A request that times out is retried "
             "as a new attempt."),
    bytes("http-step-answer-max", &self::http_step_answer_max, {kb, 16 * mb},
          "Maximum response size of an HTTP step. 'params-max-chars' also applies."),
    integer("http-step-calls-max", &self::http_step_calls_max, {1, 10'000},
            "Maximum number of concurrent HTTP step requests per node. One eighth is reserved for "
            "hosts with no request in flight."),
    integer("http-step-calls-per-host", &self::http_step_calls_per_host, {1, 10'000},
            "Maximum number of concurrent HTTP step requests from a node to one host and port. One "
            "eighth is reserved for workflows and loops with no request in flight."),
    integer("http-step-queue-max", &self::http_step_queue_max, {0, 1'000'000},
            "Maximum number of queued HTTP step requests per node, at most half of them for one "
            "host. Further steps retry once a second."),
  };
}

lines cluster_lines() {
  auto init = boolean("init-cluster", &self::init_cluster,
                      "Create a new cluster in the data directory and exit, unless a node in "
                      "'join' is running. Run it once, on one node.");
  init.in_file = false;
  return {
    integer("node-id", &self::node_id, {1, 1'000'000'000},
            "Permanent ID of this node. Cannot be changed after the data directory is created. A "
            "node that joins a cluster is assigned one."),
    text("listen", &self::listen, 300,
         "IP:PORT on which this node listens for other nodes. Set it to create or join a cluster; "
         "it is saved in the data directory. Empty: single-node mode."),
    text("service-listen", &self::service_listen, 300,
         "IP:PORT on which services connect with the client library, over mutual TLS. Empty: "
         "disabled."),
    text("advertise", &self::advertise, 300,
         "HOST or HOST:PORT at which other nodes reach this node, if that is not 'listen'. HOST "
         "may be a DNS name. With it, 'listen' may be 0.0.0.0:PORT."),
    text("join", &self::join, 20'000,
         "Comma-separated HOST:PORT of cluster members; may include this node. A node with an "
         "empty data directory joins through them with 'token', and never creates a cluster. A "
         "member uses them to find nodes whose addresses have changed."),
    duration("join-timeout", &self::join_timeout_ms, {0, day},
             "How long a new node tries to join before it exits. 0s: indefinitely, also while "
             "'token-file' is missing or the cluster rejects the node."),
    std::move(init),
    text("zone", &self::zone, 63,
         "Failure domain of this node, such as an availability zone or a rack. The replicas of a "
         "shard are placed in different zones. Same as the label zone=NAME."),
    text("token", &self::token, 200, "Join token, created by 'tutti node token'."),
    path("token-file", &self::token_file,
         "File that contains the join token, instead of 'token'. Read only when the node joins."),
    text("cluster-name", &self::cluster_name, 64,
         "Name of a new cluster: letters, digits and '-'."),
    text(
      "labels", &self::labels, 2000,
      "Comma-separated node labels (KEY=VALUE or NAME) that steps can select with 'node_labels'."),
    boolean("insecure", &self::insecure,
            "Disable TLS between nodes. Only for nodes on the same machine. Cannot be changed "
            "after the cluster is created."),
    duration("link-silence", &self::link_silence_ms, {200, 100 * second},
             "Time without a message after which another node is considered unreachable."),
    integer("replicas", &self::replicas, {1, 7},
            "Number of replicas of each shard in a new cluster. An even number is rounded down to "
            "an odd one. Change it later with 'tutti cluster set'."),
    duration("dead-after", &self::dead_after_ms, {second, 30 * day},
             "Time after which the replicas of an unreachable node are rebuilt on other nodes. "
             "Applies to a new cluster; change it later with 'tutti cluster set'."),
    duration("raft-heartbeat", &self::raft_heartbeat_ms, {10, 10 * second},
             "Interval between heartbeats from a shard's leader to its followers."),
    duration("raft-election-timeout", &self::raft_election_timeout_ms, {50, 100 * second},
             "Minimum time without a heartbeat before a follower starts a leader election."),
    integer("raft-log-entries", &self::raft_log_entries, {100, 10'000'000},
            "Number of log entries per shard to keep for lagging replicas. A replica that lags "
            "further receives a snapshot."),
  };
}

lines backup_lines() {
  return {
    text<self>("backup-to", &self::backup_to, 4096,
               "Location for continuous backup: an absolute path, or 's3://BUCKET/PREFIX'. Of the "
               "reachable nodes that have this option, the one with the lowest number takes the "
               "backups. Empty: no continuous backup."),
    duration<self>("backup-interval", &self::backup_interval_ms, {second, day},
                   "Time between two backups."),
    duration<self>("backup-retention", &self::backup_retention_ms, {second, 3650 * day},
                   "Minimum time for which backups are kept. They are deleted after about twice "
                   "this time."),
    integer<self>("backup-concurrency", &self::backup_concurrency, {1, backup_concurrency_max},
                  "Maximum number of files that a backup copies at a time."),
  };
}

lines storage_lines() {
  return {
    bytes("write-buffer-bytes", &self::write_buffer_bytes, {mb, 64 * gb},
          "Size of the RocksDB write buffer. The default is 1/16 of the memory, at most 64MB."),
    bytes("block-cache-bytes", &self::block_cache_bytes, {mb, 1024 * gb},
          "Size of the RocksDB block cache. The default is 1/16 of the memory up to 64MB, or 1/512 "
          "up to 4GB if that is larger."),
    bytes("reserve-disk-bytes", &self::reserve_disk_bytes, {0, mb * gb},
          "Free disk space below which the node rejects new work. Running work, deletion and "
          "retention continue. 0 also disables the inode check."),
    text<self>("blob-store", &self::blob_store, 4096,
               "Where the values and files of runs are stored: a directory, or "
               "'s3://BUCKET/PREFIX'. All nodes of a cluster must share it. Empty: the data "
               "directory."),
    text<self>("s3-endpoint", &self::s3_endpoint, 1000,
               "URL of an S3-compatible service, such as MinIO. Empty: $AWS_ENDPOINT_URL, or "
               "Amazon S3."),
    text<self>("s3-region", &self::s3_region, 100,
               "Region of the bucket. Empty: $AWS_REGION, $AWS_DEFAULT_REGION or 'us-east-1'."),
    path<self>("s3-credentials-file", &self::s3_credentials_file,
               "File with the S3 access key, in the format of '~/.aws/credentials'. Empty: "
               "$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY."),
    path<self>("s3-ca-file", &self::s3_ca_file,
               "PEM file with the CAs to trust for S3. Empty: the CAs of the system."),
    choice<self>("s3-identity", &self::s3_identity,
                 {"keys", "web-identity", "container", "instance"},
                 "Source of the S3 credentials. 'keys': an access key. 'web-identity': a role that "
                 "is assumed with a token file. 'container': the role of an ECS task or EKS pod. "
                 "'instance': the role of the EC2 instance."),
    text<self>("s3-identity-endpoint", &self::s3_identity_endpoint, 1000,
               "URL of the service that issues the credentials of 's3-identity'. Empty: the one "
               "that the AWS SDKs use."),
    choice<self>("s3-encryption", &self::s3_encryption,
                 {"default", "AES256", "aws:kms", "aws:kms:dsse"},
                 "Server-side encryption of the objects that this node writes. 'default': that of "
                 "the bucket."),
    text<self>("s3-kms-key", &self::s3_kms_key, 2048,
               "ID, ARN or alias of the KMS key for 's3-encryption'. Empty: the AWS managed key."),
  };
}

} // namespace

std::int64_t process_slots_of_machine() {
  const auto cores = own_machine_share().cores;
  return std::clamp(2 * cores, process_slots_bounds.min, process_slots_bounds.max);
}

std::int64_t warm_memory_of_machine() {
  return std::clamp(memory_of_machine() / 8 / mb * mb, 512 * mb, 1024 * gb);
}

std::int64_t memory_of_machine() {
  return own_machine_share().memory_bytes;
}

namespace {

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> out;
  for (std::size_t at = 0; at < text.size();) {
    auto end = std::min(text.find(',', at), text.size());
    if (end > at)
      out.push_back(text.substr(at, end - at));
    at = end + 1;
  }
  return out;
}

/// What would fail only after the node has joined.
status validate_listen(const node_options& options) {
  const auto where = read_endpoint(options.listen);
  if (!where)
    return unit{};
  const auto host = where->host.substr(0, where->host.find('%'));
  in6_addr parsed{};
  if (::inet_pton(AF_INET, host.c_str(), &parsed) != 1
      && ::inet_pton(AF_INET6, host.c_str(), &parsed) != 1)
    return error{ec::bad_request,
                 "listen is '" + options.listen
                   + "': expected an IP address of this host, such as 10.0.0.1:7070, not a name"};
  const auto& api = options.http;
  if (api.port == where->port
      && (api.host == host || is_wildcard(api.host)
          || (api.host == "localhost" && host == "127.0.0.1")))
    return error{ec::bad_request,
                 "listen is '" + options.listen
                   + "', which 'http' also uses; choose a different port for each"};
  return unit{};
}

/// `*`, `*.example.com`, a name, or an address.
bool is_host(std::string_view text) {
  if (text == "*")
    return true;
  if (text.starts_with("*."))
    text.remove_prefix(2);
  constexpr std::string_view others = "*/@[]?# ";
  // Two colons at least make an IPv6 address, one would begin a port.
  return !text.empty() && text.find_first_of(others) == std::string_view::npos
         && std::count(text.begin(), text.end(), ':') != 1;
}

} // namespace

std::vector<std::string> http_allowed_hosts_of(const node_options& options) {
  auto out = split(options.http_allowed_hosts);
  for (auto& host : out)
    host = lower(trimmed(host));
  return out;
}

std::vector<std::string> labels_of(const node_options& options) {
  auto labels = split(options.labels);
  if (const auto zone = "zone=" + options.zone;
      !options.zone.empty() && std::ranges::count(labels, zone) == 0)
    labels.push_back(zone);
  return labels;
}

std::vector<std::string> http_step_hosts_of(const node_options& options) {
  auto out = split(options.http_step_hosts);
  for (auto& host : out)
    for (auto& c : host)
      c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  return out;
}

result<std::string> token_of(const node_options& options) {
  if (options.token_file.empty())
    return options.token;
  std::ifstream in{options.token_file, std::ios::binary};
  std::string content(kb, '\0');
  in.read(content.data(), kb);
  if (!in.eof())
    return error{ec::bad_request, "--token-file " + options.token_file
                                    + (in ? " is too long for a token" : " cannot be read")};
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; content.starts_with(bom))
    content.erase(0, bom.size());
  return std::string{trimmed(content)};
}

const std::vector<option<node_options>>& node_table() {
  static const lines table = [] {
    lines all = top_lines();
    add_section(all, "log", log_lines());
    add_section(all, "server", server_lines());
    add_section(all, "auth", login_lines());
    add_section(all, "security", security_lines());
    add_section(all, "engine", engine_lines());
    add_section(all, "process", process_lines());
    add_section(all, "http-steps", http_step_lines());
    add_section(all, "mail", mail_lines());
    add_section(all, "isolation", isolation_lines());
    add_section(all, "kubernetes", kubernetes_lines());
    add_section(all, "cluster", cluster_lines());
    add_section(all, "executors", executor_lines());
    add_section(all, "storage", storage_lines());
    add_section(all, "backup", backup_lines());
    return all;
  }();
  return table;
}

status validate(const node_options& options) {
  if (options.data.empty())
    return error{ec::bad_request, "data is not set: set the data directory with --data DIR, "
                                  "TUTTI_DATA=DIR or 'data' in the file of --config"};
  if (options.is_executor())
    return validate_executor(options);
  for (auto ok : {validate_login(options), validate_mail(options), validate_backup(options),
                  validate_blobs(options, is_s3_url(options.backup_to)), validate_cluster(options),
                  validate_executor_port(options)})
    if (!ok)
      return ok;
  if (const auto weights = parse_owner_weights(options.owner_weights); !weights)
    return weights.error();
  auto is_place = [](const std::string& text) {
    auto where = read_endpoint(text);
    return where && where->port != 0;
  };
  if (!options.listen.empty() && !is_place(options.listen))
    return error{ec::bad_request, "listen is '" + options.listen
                                    + "'; expected a HOST:PORT that other nodes can reach"};
  if (const auto where = read_endpoint(options.listen);
      where && is_wildcard(where->host) && options.advertise.empty())
    return error{ec::bad_request, "listen is '" + options.listen
                                    + "', which other nodes cannot connect to; set the address at "
                                      "which they reach this node, or add 'advertise'"};
  if (!options.service_listen.empty() && !is_place(options.service_listen))
    return bad_request("service-listen is '" + options.service_listen + "'; expected IP:PORT");
  if (auto ok = validate_listen(options); !ok)
    return ok;
  if (!options.join.empty() && options.listen.empty())
    return error{ec::bad_request,
                 "join requires 'listen', so that the members can reach this node"};
  if (!options.token.empty() && !options.token_file.empty())
    return error{ec::bad_request, "token and token-file are both set; remove one"};
  if (!(options.token.empty() && options.token_file.empty()) && options.join.empty())
    return error{ec::bad_request, "a token requires 'join'; set it to the address of a cluster "
                                  "member, or remove the token to start a new cluster"};
  const auto labels = labels_of(options);
  if (labels.size() > labels_max)
    return error{ec::bad_request, "labels has " + std::to_string(labels.size())
                                    + " labels, at most " + std::to_string(labels_max)
                                    + " are allowed"};
  for (auto& label : labels)
    if (label.size() > label_chars_max)
      return error{ec::bad_request, "labels has '" + label.substr(0, label_chars_max)
                                      + "…', a label has at most " + std::to_string(label_chars_max)
                                      + " characters"};
  for (auto& host : http_allowed_hosts_of(options))
    if (!is_host(host))
      return error{ec::bad_request, "http-allowed-hosts has '" + host
                                      + "'; expected a host without scheme, port or path, such as "
                                        "tutti.example.com, *.example.com or *"};
  for (const auto& host : split_list(options.outbound_no_proxy))
    if (!is_host(host) || host.starts_with('.'))
      return bad_request("outbound-no-proxy has '" + host
                         + "'; expected a host without scheme, port or network size, such as "
                           "api.example.com, *.example.com or 10.0.0.1");
  for (auto& host : http_step_hosts_of(options))
    if (!is_host(host))
      return error{ec::bad_request, "http-step-hosts has '" + host
                                      + "'; expected a host without scheme, port or path, such as "
                                        "api.example.com, *.example.com or *"};
  if (const auto& api = options.kubernetes_api;
      !api.empty() && api != "none" && !api.starts_with("https://") && !api.starts_with("http://"))
    return error{ec::bad_request, "kubernetes-api is '" + api
                                    + "'; expected a URL such as https://10.0.0.1:6443, or none"};
  if (options.raft_election_timeout_ms < 3 * options.raft_heartbeat_ms)
    return error{ec::bad_request,
                 "raft-election-timeout must be at least three times raft-heartbeat, or a single "
                 "lost heartbeat starts a leader election"};
  return unit{};
}

} // namespace tutti::config
