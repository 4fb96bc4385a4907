#pragma once

#include "actors/executors/process/isolation/host_view.hpp"
#include "runtime/engine/rules/job/run_as.hpp"
#include "runtime/model/job_needs.hpp"

#include <map>
#include <memory>
#include <optional>

namespace tutti::actors {

/// What this node can do to isolate jobs, found out at its start, and what it does to each.
class node_isolation {
public:
  /// Tries out sandboxes and logs what the machine does not allow. Fails if the options are wrong,
  /// or demand what it does not allow.
  static result<std::shared_ptr<const node_isolation>> open(const config::node_options& options,
                                                            const std::string& step_binary);

  /// See `model::node_feature`.
  std::vector<std::string> features() const;

  /// For `engine_options::run_as`.
  std::shared_ptr<const engine::run_as_policy> policy() const;

  /// Nothing: the job runs on the bare host. `cluster_has_login` may become true while the node
  /// runs.
  result<std::optional<worker::sandbox_plan>> plan(const model::job_isolation& job,
                                                   bool cluster_has_login) const;

  /// Whether `plan` looks up a user, a home or a folder of the owner, which may take long.
  bool plan_may_wait(const model::job_isolation& job, bool cluster_has_login) const;

  /// Fails if all jobs need a sandbox, and one that worked at the start no longer does. It waits
  /// for a process.
  status retest_sandbox(const std::string& step_binary, bool cluster_has_login) const;

  /// The limit of a sandbox for which neither the step nor an option sets one, in MB for the
  /// controller `memory`. 0: none.
  std::int64_t default_limit(const std::string& controller) const;

private:
  status read_rules();
  /// Derives from the options which features are required, and whether every step gets a sandbox.
  status choose_mode(bool has_login);
  void choose_default_limits(const config::node_options& options);
  void probe_sandboxes(const std::string& step_binary);
  void probe_podman(const std::string& step_binary);
  /// Fails if a required feature is missing, and logs the other missing ones.
  status report(bool has_login) const;
  bool runs_in_image(const model::job_isolation& job) const;
  bool is_isolated(const model::job_isolation& job, bool cluster_has_login) const;
  /// Starts a plan with the job's user. Only a root server can switch users; any other server still
  /// checks the `run-as` rules, but runs the job as itself.
  result<worker::sandbox_plan> user_of(const model::job_isolation& job) const;
  void add_image(const std::string& image, worker::sandbox_plan& plan) const;
  status add_limits(const model::job_isolation& job, worker::sandbox_plan& plan) const;

  config::isolation_options options_;
  bool is_root_ = false;
  bool isolates_all_ = false;
  /// Features without which the node does not start.
  std::vector<std::string> demanded_;
  /// The features that do not work here, each with the reason.
  std::map<std::string, std::string> lacking_;
  engine::run_as_rules rules_;
  /// The users that the `run-as` rules name, looked up once at startup.
  std::map<std::string, worker::sandbox_plan> users_;
  /// For each cgroup controller (memory, cpu, pids), where the cgroups of jobs are created.
  std::map<std::string, worker::cgroup_limit> cgroups_;
  /// By controller. Unlike the options, they are no maximum, and apply only where cgroups work.
  std::map<std::string, std::int64_t> default_limits_;
  host_view view_;
  std::string podman_;
  std::vector<std::string> podman_env_;
  std::string runc_;
};

} // namespace tutti::actors
