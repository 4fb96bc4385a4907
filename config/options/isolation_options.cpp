#include "config/options/isolation_options.hpp"

#include "config/options/node_options.hpp"

namespace tutti::config {

std::vector<option<node_options>> isolation_lines() {
  using node = node_options;
  return {
    choice<node>("sandbox", &node::sandbox, {"auto", "on", "off"},
                 "Whether every process of a step runs in a sandbox. 'auto': behind a login, or if "
                 "'run-as' or a limit of sandboxes is set. A step can always ask for one."),
    text<node>(
      "run-as", &node::run_as, 1'000'000,
      "OWNER=ACCOUNT|ACCOUNT, separated by commas: steps run as the first account of their "
      "workflow's owner, and may name the others. '*' stands for all other owners; by "
      "default they get 'nobody'."),
    boolean<node>("sandbox-network", &node::sandbox_network,
                  "Whether sandboxes may use the network of the host."),
    text<node>("sandbox-read", &node::sandbox_read, 10'000,
               "Paths that sandboxes see read-only besides the system's, separated by commas. A "
               "last part '{owner}' stands for the owner of the workflow."),
    text<node>("sandbox-write", &node::sandbox_write, 10'000,
               "Paths that sandboxes may also write to, given in the same way."),
    text<node>("sandbox-hide", &node::sandbox_hide, 10'000,
               "Paths that sandboxes never see, besides the server's own, separated by commas."),
    bytes<node>("sandbox-memory", &node::sandbox_memory_bytes, {0, 64LL << 40},
                "Most memory of one step; 0: no limit."),
    integer<node>("sandbox-cpu-percent", &node::sandbox_cpu_percent, {0, 1'000'000},
                  "Most processor time of one step, where 100 is one core; 0: no limit."),
    integer<node>("sandbox-pids", &node::sandbox_pids, {0, 4'000'000},
                  "Most processes and threads of one step; 0: no limit."),
    text<node>("sandbox-cgroup", &node::sandbox_cgroup, 4096,
               "Folder of a cgroup v2 without processes, below which steps with limits get their "
               "groups. Empty: the server looks for one."),
    text<node>("podman", &node::podman, 4096,
               "Program that runs steps with a container image. Empty: podman, if it is in PATH. "
               "'none': none."),
    boolean<node>("container-ignore-image", &node::container_ignore_image,
                  "Without podman, steps that name a container image run as if they named none. "
                  "Without this they fail."),
  };
}

} // namespace tutti::config
