#include "config/options/isolation_options.hpp"

#include "config/options/node_options.hpp"

namespace tutti::config {

std::vector<scoped_option<node_options>> isolation_lines() {
  using node = node_options;
  return {
    {scope::node,
     choice<node>(
       "sandbox", &node::sandbox, {"auto", "on", "off"},
       "Whether all step processes run in a sandbox. 'auto': if authentication is enabled, or "
       "'run-as' or a sandbox limit is set. A step can always request a sandbox.")},
    {scope::node,
     text<node>("run-as", &node::run_as, 1'000'000,
                "Comma-separated entries OWNER=ACCOUNT|ACCOUNT that map workflow owners to system "
                "accounts. Steps run as the first account and may request the others. '*' matches "
                "all other owners, who default to 'nobody'.")},
    {scope::node, boolean<node>("sandbox-network", &node::sandbox_network,
                                "Allow sandboxes to use the host network.")},
    {scope::node,
     text<node>("sandbox-read", &node::sandbox_read, 10'000,
                "Comma-separated paths to mount read-only in sandboxes, in addition to the system "
                "directories. A final component '{owner}' is replaced by the workflow's owner.")},
    {scope::node,
     text<node>(
       "sandbox-write", &node::sandbox_write, 10'000,
       "Comma-separated paths to mount writable in sandboxes, in the format of 'sandbox-read'.")},
    {scope::node,
     text<node>(
       "sandbox-hide", &node::sandbox_hide, 10'000,
       "Comma-separated paths to hide from sandboxes, in addition to the server's own files.")},
    {scope::node, bytes<node>("sandbox-memory", &node::sandbox_memory_bytes, {0, 64LL << 40},
                              "Memory limit per step. 0: unlimited. Without the option, the "
                              "sandboxes of clusters and executors default to 90% of the memory.")},
    {scope::node, integer<node>("sandbox-cpu-percent", &node::sandbox_cpu_percent, {0, 1'000'000},
                                "CPU limit per step, where 100 is one core. 0: unlimited.")},
    {scope::node,
     integer<node>("sandbox-pids", &node::sandbox_pids, {0, 4'000'000},
                   "Maximum number of processes and threads per step. 0: unlimited. Without the "
                   "option, the sandboxes of clusters and executors default to 4096.")},
    {scope::machine, text<node>("sandbox-cgroup", &node::sandbox_cgroup, 4096,
                                "Directory of a cgroup v2 that has no processes. Steps with limits "
                                "get child cgroups in it. Empty: detected automatically.")},
    {scope::node, text<node>("podman", &node::podman, 4096,
                             "Program that runs steps with a container image. Empty: podman, if it "
                             "is in PATH. 'none': disable containers.")},
    {scope::node, boolean<node>("container-ignore-image", &node::container_ignore_image,
                                "If podman is unavailable, run steps that specify a container "
                                "image without the image. Otherwise such steps fail.")},
  };
}

} // namespace tutti::config
