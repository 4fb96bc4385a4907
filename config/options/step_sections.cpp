#include "config/options/sections.hpp"
#include "runtime/base/job_allocation.hpp"

// Declares the server options for executing steps: processes and Python, Kubernetes, mail and HTTP
// steps. Each row has an option's scope (whether it belongs to one node, or is a setting that the
// cluster shares; see scope.hpp), its name, its member of `node_options`, its bounds and its help.
// Flags, the configuration file, `--help`, cluster settings and the reference page are all derived
// from these rows, so they cannot disagree.
namespace tutti::config::sections {

// NOLINTNEXTLINE(readability-function-size): a table without logic
lines process_lines() {
  return {
    {scope::machine,
     integer("process-slots", &self::process_slots, {0, process_slots_bounds.max},
             "Maximum number of concurrent step processes on this node, plus two for hooks only. "
             "The default is two per CPU core. 0: this member runs no step processes.")},
    {scope::machine,
     bytes("process-memory", &self::process_memory_bytes, {mb, gb * 64 * 1024},
           "Total memory that steps can reserve. The default is all memory of the machine.")},
    {scope::machine,
     integer("process-cpus", &self::process_cpus, {1, node_cpus_max},
             "Total CPUs that steps can reserve. The default is all CPU cores of the machine.")},
    {scope::machine,
     text("gpu-devices", &self::gpu_devices, 1000,
          "Comma-separated numbers of the GPUs that steps can reserve, as nvidia-smi shows them, "
          "such as 0,1. If set, other steps see no GPU. See docs/guide/resources.md.")},
    {scope::node, bytes("step-log-max-bytes", &self::step_log_max_bytes, {64 * kb, 64 * gb},
                        "Maximum log size per attempt and output stream. Of a longer log, the "
                        "start and the end are kept.")},
    {scope::retention,
     duration("step-log-retention", &self::step_log_retention_ms, {0, 3650 * day},
              "Retention period of the logs and results of finished attempts on a member, in whole "
              "days. It also applies to the copies of these logs in blob-store. If it is set, a "
              "nearly full disk also deletes the oldest logs. 0s: as long as their run.")},
    {scope::node, duration("orphan-grace", &self::orphan_grace_ms, {0, hour},
                           "Time that a step process keeps running while tuttid is down. After "
                           "that, its supervisor terminates it. In a cluster and on executors, "
                           "executor-lease also applies.")},
    {scope::node,
     text("python", &self::python, 4096,
          "Interpreter of Python steps that have no environment of their own. A plain name is "
          "looked up in the step's PATH. With the default, Python workflows use the "
          "virtual environment that the server was started in, if any.")},
    {scope::node, integer("warm-processes", &self::warm_processes, {0, process_slots_bounds.max},
                          "Maximum number of idle Python processes that are kept for warm starts. "
                          "0 disables warm starts.")},
    {scope::machine,
     bytes("warm-memory", &self::warm_memory_bytes, {mb, 1024 * gb},
           "Maximum memory of the idle Python processes that are kept for warm starts and reuse. "
           "The default is an eighth of the machine's memory, and at least 512MB.")},
    {scope::node, duration("warm-idle-timeout", &self::warm_idle_timeout_ms, {second, 32 * day},
                           "Time that an idle Python process is kept for warm starts.")},
    {scope::machine, bytes("driver-memory", &self::driver_memory_bytes, {0, 2048 * gb},
                           "Maximum memory of the processes that wait without a slot, such as "
                           "dynamic workflows and sensors. One that does not fit is replayed. The "
                           "default is a quarter of the machine's memory, and at least 1GB.")},
    {scope::node, text("step-variables", &self::step_variables, 4000,
                       "Comma-separated names of this node's environment variables that its steps "
                       "inherit, such as AWS_ROLE_ARN or AIRFLOW_*. Their values are not masked.")},
    {scope::machine,
     text("keep-project-files", &self::keep_project_files, 4000,
          "Comma-separated names of projects, such as sales or sales@staging, whose steps share a "
          "directory that is kept between runs. Only for a single server. See "
          "docs/reference/files.md.")},
    {scope::machine,
     text("in-place", &self::in_place, 4096,
          "Directory in which steps run, with the server's variables and those of its .env. Set "
          "by 'tutti dev'. Only for a single server without authentication.")},
    {scope::machine,
     boolean("local-server", &self::local_server,
             "The server has one user. Unless that user logs in, the web UI asks for no name, and "
             "hides Cluster and Administration. Set by 'tutti dev' and 'tutti run FILE'.")},
    {scope::node,
     text("uv", &self::uv, 4096,
          "Program that builds Python environments. A plain name is looked up next to tuttid, and "
          "then in PATH. For the name uv, the bundled tutti-uv comes before PATH.")},
    {scope::machine,
     bytes("environment-cache", &self::environment_cache_bytes, {0, 1024 * gb},
           "Disk space for Python environments, and as much again for the cache directories of "
           "Python steps. The least recently used ones are removed first.")},
    {scope::node,
     duration(
       "result-storage-timeout", &self::result_storage_timeout_ms, {0, hour * 24 * 7},
       "Time that a step which has succeeded keeps its files and logs while the blob store is "
       "unavailable. After that, the attempt fails, or only the end of its log is kept.")},
    {scope::machine,
     bytes("bundle-cache", &self::bundle_cache_bytes, {0, 1024 * gb},
           "Disk space for unpacked bundles. The least recently used ones are removed first.")},
    {scope::node, text("papermill", &self::papermill, 4096,
                       "Program that runs notebooks when Kubernetes is not configured. A plain "
                       "name is looked up in PATH.")},
    {scope::node,
     boolean("notebook-ignore-image", &self::notebook_ignore_image,
             "When Kubernetes is not configured, run notebook steps that specify a container image "
             "on the host, as the server's user. Otherwise such steps fail.")},
  };
}

lines kubernetes_lines() {
  return {
    {scope::node,
     text("kubernetes-api", &self::kubernetes_api, 300,
          "URL of the Kubernetes API for the pods of steps. Empty: the in-cluster API if tuttid "
          "runs in a pod with a service account. 'none': disable Kubernetes.")},
    {scope::node, text("kubernetes-namespace", &self::kubernetes_namespace, 63,
                       "Namespace in which pods are created. Empty: the namespace of the service "
                       "account, or 'default'.")},
    {scope::node, path("kubernetes-token-file", &self::kubernetes_token_file,
                       "File with the bearer token for the Kubernetes API, read for each request. "
                       "Empty: the token of the service account, if the in-cluster API is used.")},
    {scope::node, path("kubernetes-ca-file", &self::kubernetes_ca_file,
                       "PEM file with the CA of the Kubernetes API's certificate. Empty: the CA of "
                       "the service account, or the system CAs.")},
    {scope::node, path("kubernetes-pod-template", &self::kubernetes_pod_template,
                       "YAML file with a partial Pod manifest that is merged into every pod.")},
    {scope::flag_only, text("kubernetes-pod-fields", &self::kubernetes_pod_fields, 4000,
                            "Comma-separated pod fields that a step may set in kubernetes.pod, "
                            "such as default,spec.volumes.configMap. 'default' allows placement, "
                            "resources, emptyDir volumes and reduced privileges.")},
    {scope::node,
     text("kubernetes-executor-image", &self::kubernetes_executor_image, 512,
          "Tutti's own image, from which an init container copies the executor into the pod of a "
          "step. Empty: Shell, Python and data steps cannot run in pods. See "
          "docs/integrations/kubernetes.md.")},
    {scope::node, text("kubernetes-executor-join", &self::kubernetes_executor_join, 4000,
                       "Comma-separated HOST:PORT addresses at which the pods of steps reach "
                       "'executor-listen' of the members, or one Service in front of them.")},
    {scope::cluster,
     duration("kubernetes-start-timeout", &self::kubernetes_start_timeout_ms, {second, day},
              "Time that a scheduled pod has to pull its images and connect its executor. After "
              "that, the pod is deleted and the attempt is a platform failure.")},
    {scope::cluster,
     duration("kubernetes-schedule-timeout", &self::kubernetes_schedule_timeout_ms, {0, 10 * day},
              "Time that an executor pod may wait for quota or a Kubernetes node. After that, its "
              "step fails without retries. 0: until its run times out.")},
  };
}

lines mail_lines() {
  return {
    {scope::flag_only,
     text<self>("smtp-relay", &self::smtp_relay, 1000,
                "SMTP server for mail hooks that name none: smtp://HOST:PORT, or smtps://HOST:PORT "
                "for implicit TLS. Empty: mail is passed to 'sendmail'.")},
    {scope::flag_only,
     choice<self>("smtp-tls", &self::smtp_tls, {"auto", "required", "none"},
                  "Whether to use STARTTLS with smtp:// relays. 'auto': if the relay offers it; it "
                  "is required for authentication unless the relay is on loopback.")},
    {scope::node, path<self>("smtp-ca-file", &self::smtp_ca_file,
                             "PEM file with the CA that signed the certificate of a relay. Empty: "
                             "the CAs of the system.")},
    {scope::node, text<self>("smtp-user", &self::smtp_user, 1000,
                             "User name for authentication at 'smtp-relay'.")},
    {scope::node,
     path<self>("smtp-password-file", &self::smtp_password_file,
                "File that contains the password of 'smtp-user', read for each message.")},
    {scope::cluster,
     text<self>("smtp-hosts", &self::smtp_hosts, 10'000,
                "Comma-separated relays that a hook may specify: names, IP addresses, "
                "'*.example.com', or '*' for any host. 'smtp-relay' is always allowed.")},
    {scope::live, text<self>("mail-from", &self::mail_from, 1000,
                             "Default sender address of mail hooks. Empty: tutti@HOSTNAME.")},
    {scope::node,
     text<self>("sendmail", &self::sendmail, 4096,
                "Program that sends mail if there is no relay. It runs as a process of the hook.")},
  };
}

lines http_step_lines() {
  return {
    {scope::flag_only,
     text(
       "http-step-hosts", &self::http_step_hosts, 10'000,
       "Comma-separated hosts that HTTP steps and sinks may call: names, IP addresses, "
       "'*.example.com' for all subdomains, or '*' for any host. A host that resolves to this "
       "machine must be listed explicitly, for example as 'localhost'. Empty: HTTP steps fail.")},
    {scope::cluster, duration("http-step-connect-timeout", &self::http_step_connect_timeout_ms,
                              {10, hour}, "Connection timeout of an HTTP step.")},
    {scope::cluster, duration("http-step-timeout", &self::http_step_timeout_ms, {10, hour},
                              "Timeout of a complete request of an HTTP step. A request that times "
                              "out is retried as a new attempt.")},
    {scope::cluster,
     bytes("http-step-answer-max", &self::http_step_answer_max, {kb, 16 * mb},
           "Maximum response size of an HTTP step. 'params-max-chars' also applies.")},
    {scope::node, integer("http-step-calls-max", &self::http_step_calls_max, {1, 10'000},
                          "Maximum number of concurrent HTTP step requests per node. One eighth is "
                          "reserved for hosts with no request in flight.")},
    {scope::node,
     integer("http-step-calls-per-host", &self::http_step_calls_per_host, {1, 10'000},
             "Maximum number of concurrent HTTP step requests from a node to one host and port. "
             "One eighth is reserved for workflows and loops with no request in flight.")},
    {scope::node, integer("http-step-queue-max", &self::http_step_queue_max, {0, 1'000'000},
                          "Maximum number of queued HTTP step requests per node, at most half of "
                          "them for one host. Further steps retry once a second.")},
  };
}

} // namespace tutti::config::sections
