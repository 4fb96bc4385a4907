#include "actors/executors/process/isolation/node_isolation.hpp"

#include "actors/executors/process/isolation/cgroup_parents.hpp"
#include "actors/executors/process/isolation/system_users.hpp"
#include "actors/executors/process/kernel_files.hpp"
#include "actors/executors/process/supervisor_process.hpp"
#include "config/options/cluster_options.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/reason.hpp"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>

// This directory decides how a job is isolated: its user, its view of the host and its cgroups. The
// result is a `sandbox_plan`, which the supervisor (tools/step) carries out.
//
// This file decides how each process step is isolated on this node: whether it gets a sandbox or a
// container, as which user it runs, and with which limits. At startup, `open` tries each feature
// (sandboxes, users, network isolation, cgroups and images), because only a real attempt shows what
// the kernel permits. The features that work become labels of the node, so jobs are placed where
// their needs can be met.
//
// Isolation is never weakened silently. If the options demand a missing feature, the node does not
// start. With authentication, all steps get a sandbox unless `sandbox` is `off`, because otherwise
// whoever edits a workflow would have the server's privileges. `plan` produces the `sandbox_plan`
// that tools/step carries out.
namespace tutti::actors {

namespace {

namespace feature = model::node_feature;

/// One resource limit of a job. `requested` is what the job asks for, and `most` is the maximum
/// that the server option named `option` allows. In both, 0 means no limit.
struct limit_terms {
  const char* controller;
  const char* feature;
  const char* option;
  const char* unit;
  std::int64_t requested;
  std::int64_t most;
};

std::array<limit_terms, 3> terms_of(const config::isolation_options& options,
                                    const model::job_isolation& job) {
  constexpr std::int64_t megabyte = 1 << 20;
  return {{{"memory", feature::memory, "sandbox-memory", " MB", job.memory_mb,
            (options.sandbox_memory_bytes + megabyte - 1) / megabyte},
           {"cpu", feature::cpu, "sandbox-cpu-percent", " thousandths of a core", job.cpu_millis,
            options.sandbox_cpu_percent * 10},
           {"pids", feature::pids, "sandbox-pids", " processes", job.pids, options.sandbox_pids}}};
}

/// The name of a feature for messages: its node label without the common prefix.
std::string feature_words(const std::string& label) {
  return label.substr(feature::prefix.size());
}

/// Completes the error for a feature that the machine lacks. Empty unless it is a limit.
std::string limit_remedy(const config::isolation_options& options, const std::string& label) {
  for (const auto& terms : terms_of(options, {}))
    if (label == terms.feature)
      return std::string{". Run the server with its systemd unit, name a cgroup that it may use "
                         "in sandbox-cgroup, or set "}
             + terms.option + " to 0";
  return {};
}

std::string server_variable(const char* name) {
  const auto* value = std::getenv(name); // NOLINT(concurrency-mt-unsafe): nobody changes them
  return value ? value : "";
}

/// The absolute path of a program, searched in the server's PATH unless `name` has a slash. Empty
/// if it is not found.
std::string locate_program(const std::string& name) {
  const auto is_path = name.find('/') != std::string::npos;
  std::error_code failure;
  for (const auto& folder : split_list(is_path ? "." : server_variable("PATH"), ':'))
    if (const auto path = std::filesystem::absolute(folder, failure) / name;
        ::access(path.c_str(), X_OK) == 0)
      return path;
  return {};
}

/// The path of runc, if Podman must use it instead of its default runtime crun; otherwise empty.
/// crun refuses machines that have controllers in both cgroup v1 and v2.
std::string runc_if_needed() {
  const auto mixed = worker::read_kernel_file("/sys/fs/cgroup/unified/cgroup.controllers");
  return mixed.size() > 1 || locate_program("crun").empty() ? locate_program("runc") : "";
}

/// Runs a trivial command under `plan`, to find out whether the machine permits that plan.
status try_sandbox(const std::string& step_binary, std::vector<std::string> argv,
                   worker::sandbox_plan plan) {
  if (::geteuid() == 0)
    plan.uid = plan.gid = engine::nobody_id;
  return worker::probe_order(step_binary, {.step_uuid = "probe-" + std::to_string(::getpid()),
                                           .argv = std::move(argv),
                                           .env = {},
                                           .working_dir = "/",
                                           .sandbox = std::move(plan)});
}

/// Marks a denial, such as a limit above the maximum, as a failure of the step's own request.
error refusal_of_step(const error& why) {
  if (why.code != ec::forbidden)
    return {why.code, why.message};
  return with_reason({why.code, model::isolation_refusal + why.message},
                     failure_reason::isolation_unavailable);
}

} // namespace

result<std::shared_ptr<const node_isolation>>
node_isolation::open(const config::node_options& options, const std::string& step_binary) {
  auto view = TUTTI_TRY(host_view::make(options, step_binary));
  const auto has_login = config::asks_for_login(options);
  node_isolation made;
  made.options_ = options;
  made.is_root_ = ::geteuid() == 0;
  made.view_ = std::move(view);
  for (const auto& done : {made.read_rules(), made.choose_mode(has_login)})
    TUTTI_TRY(done);
  // The job of a pod never has a sandbox, and a cluster's monitoring would report the attempts.
  if (!options.is_pod()) {
    made.choose_default_limits(options);
    made.probe_sandboxes(step_binary);
    made.probe_podman(step_binary);
  }
  TUTTI_TRY(made.report(has_login));
  return std::make_shared<const node_isolation>(std::move(made));
}

status node_isolation::read_rules() {
  rules_ = TUTTI_TRY(engine::parse_run_as_rules(options_.run_as));
  for (auto& [owner, accounts] : rules_)
    for (auto& account : accounts) {
      if (account.uid >= 0 || account.name == engine::owner_placeholder)
        continue;
      auto user = look_up_user(account, owner);
      if (!user)
        return bad_request("run-as, rule for '" + owner + "': " + user.error().message);
      account.uid = user->uid;
      account.gid = user->gid;
      users_[account.name] = std::move(*user);
    }
  return unit{};
}

status node_isolation::choose_mode(bool has_login) {
  if (!options_.sandbox_cgroup.empty() && !options_.sandbox_cgroup.starts_with('/'))
    return bad_request("sandbox-cgroup is '" + options_.sandbox_cgroup
                       + "', it must be an absolute path");
  if (is_root_ && !options_.run_as.empty())
    demanded_.emplace_back(feature::users);
  if (!options_.sandbox_network)
    demanded_.emplace_back(feature::network);
  for (const auto& terms : terms_of(options_, {}))
    if (terms.most > 0)
      demanded_.emplace_back(terms.feature);
  if (options_.sandbox == "off" && !demanded_.empty())
    return bad_request("sandbox is off, but other options ask for "
                       + feature_words(demanded_.front()) + ", which only a sandbox gives");
  if (options_.sandbox == "on")
    demanded_.emplace_back(feature::sandbox);
  isolates_all_ = options_.sandbox != "off"
                  && (has_login || !demanded_.empty() || !options_.run_as.empty());
  return unit{};
}

/// Keeps one step from taking down a machine that is shared. An executor learns only from its
/// member whether it must isolate all steps.
void node_isolation::choose_default_limits(const config::node_options& options) {
  constexpr std::int64_t pids_default = 4096;
  constexpr std::int64_t memory_percent = 90;
  const auto applies = options.is_executor() ? options.sandbox != "off"
                                             : isolates_all_ && config::is_cluster_member(options);
  if (applies && !config::is_given(options, "sandbox-pids"))
    default_limits_["pids"] = pids_default;
  if (applies && !config::is_given(options, "sandbox-memory"))
    default_limits_["memory"] = (config::memory_of_machine() >> 20) * memory_percent / 100;
}

std::int64_t node_isolation::default_limit(const std::string& controller) const {
  const auto found = default_limits_.find(controller);
  return found == default_limits_.end() ? 0 : found->second;
}

/// Finds out which sandbox features work, and records the others in `lacking_`. A node that does
/// not isolate all steps tries only the plain sandbox, and assumes the same result for the network
/// and the limits without a default. It therefore creates no cgroup that no step may need.
void node_isolation::probe_sandboxes(const std::string& step_binary) {
  constexpr std::int64_t trial_limit = 100;
  const auto trial = [&](bool network, std::vector<worker::cgroup_limit> limits) {
    worker::sandbox_plan plan{.network = network, .limits = std::move(limits)};
    view_.fill(plan, {});
    return try_sandbox(step_binary, {"/bin/sh", "-c", ":"}, std::move(plan));
  };
  const auto note = [&](const char* label, const status& tried) {
    if (!tried)
      lacking_[label] = tried.error().message;
  };
  const auto plain = trial(true, {});
  const auto thorough = plain && isolates_all_;
  note(feature::sandbox, plain);
  note(feature::users,
       is_root_ ? plain
                : error{ec::io, "the server is not root, so all steps run as its own user"});
  note(feature::network, thorough ? trial(false, {}) : plain);
  for (const auto& terms : terms_of(options_, {})) {
    auto limit = find_cgroup_parent(terms.controller, options_.sandbox_cgroup);
    if (!limit) {
      note(terms.feature, limit.error());
      continue;
    }
    limit->value = terms.most > 0 ? terms.most : trial_limit;
    const auto is_tried = thorough || (plain && default_limits_.contains(terms.controller));
    note(terms.feature, is_tried ? trial(true, {*limit}) : plain);
    cgroups_[terms.controller] = std::move(*limit);
  }
  for (const auto& terms : terms_of(options_, {}))
    if (lacking_.contains(terms.feature))
      default_limits_.erase(terms.controller);
}

status node_isolation::retest_sandbox(const std::string& step_binary,
                                      bool cluster_has_login) const {
  if (lacking_.contains(feature::sandbox) || !is_isolated({}, cluster_has_login))
    return unit{};
  worker::sandbox_plan plan{.network = options_.sandbox_network};
  view_.fill(plan, {});
  TUTTI_TRY(add_limits({}, plan));
  return try_sandbox(step_binary, {"/bin/sh", "-c", ":"}, std::move(plan));
}

void node_isolation::probe_podman(const std::string& step_binary) {
  for (const auto* name :
       {"PATH", "HOME", "USER", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME", "XDG_DATA_HOME",
        "CONTAINERS_CONF", "CONTAINERS_STORAGE_CONF", "CONTAINERS_REGISTRIES_CONF",
        "REGISTRY_AUTH_FILE", "HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"})
    if (const auto value = server_variable(name); !value.empty())
      podman_env_.push_back(name + ("=" + value));
  const auto name = options_.podman.empty() ? "podman" : options_.podman;
  podman_ = name == "none" ? "" : locate_program(name);
  runc_ = is_root_ && !podman_.empty() ? runc_if_needed() : "";
  worker::sandbox_plan plan;
  add_image(worker::empty_image, plan);
  status works = unit{};
  if (podman_.empty())
    works = error{ec::io,
                  name == "none" ? "the option podman is none" : name + " is not installed"};
  else if (isolates_all_ || !options_.podman.empty())
    works = try_sandbox(step_binary, {"/proc/self/exe", worker::probe_flag}, std::move(plan));
  if (!works)
    lacking_[feature::images] = works.error().message;
}

void node_isolation::add_image(const std::string& image, worker::sandbox_plan& plan) const {
  plan.image = image;
  plan.podman = podman_;
  plan.podman_env = podman_env_;
  plan.runc = runc_;
}

status node_isolation::report(bool has_login) const {
  for (const auto& label : demanded_)
    if (lacking_.contains(label))
      return bad_request("the options ask for " + feature_words(label)
                         + ", which this machine does not allow: " + lacking_.at(label)
                         + limit_remedy(options_, label));
  if (!isolates_all_) {
    // One quiet line: most such nodes never get a step that asks for any of it.
    std::string all;
    for (const auto& [label, why] : lacking_)
      all.append(all.empty() ? "" : "; ").append(feature_words(label)).append(": ").append(why);
    if (!all.empty())
      log::info("isolation-unavailable", {{"why", all}});
    if (has_login)
      log::warning(
        "steps-not-isolated",
        {{"why", "sandbox is off, so whoever may edit a workflow has all rights of the server"}});
    return unit{};
  }
  for (const auto& [label, why] : lacking_)
    log::write(label == feature::images ? log::level::info : log::level::warning,
               "isolation-unavailable", {{"what", feature_words(label)}, {"why", why}});
  if (lacking_.contains(feature::sandbox))
    log::error(
      "no-local-steps",
      {{"why",
        "this node cannot isolate processes and runs none, unless the option sandbox is off"}});
  return unit{};
}

std::vector<std::string> node_isolation::features() const {
  std::vector<std::string> all;
  for (const std::string label : feature::all)
    if (!lacking_.contains(label) || (label == feature::images && options_.container_ignore_image))
      all.push_back(label);
  return all;
}

std::shared_ptr<const engine::run_as_policy> node_isolation::policy() const {
  if (!isolates_all_ && options_.run_as.empty())
    return nullptr;
  engine::run_as_policy made{rules_, demanded_};
  if (isolates_all_)
    made.features.emplace_back(feature::sandbox);
  return std::make_shared<const engine::run_as_policy>(std::move(made));
}

bool node_isolation::runs_in_image(const model::job_isolation& job) const {
  return !job.image.empty() && !lacking_.contains(feature::images);
}

bool node_isolation::is_isolated(const model::job_isolation& job, bool cluster_has_login) const {
  return runs_in_image(job) || job.sandbox || isolates_all_
         || (cluster_has_login && options_.sandbox != "off");
}

result<worker::sandbox_plan> node_isolation::user_of(const model::job_isolation& job) const {
  if (!is_root_ && options_.run_as.empty())
    return worker::sandbox_plan{};
  const auto account = TUTTI_TRY(engine::choose_account(rules_, job.owner, job.run_as));
  if (!is_root_)
    return worker::sandbox_plan{};
  const auto known = users_.find(account.name);
  return known != users_.end() ? known->second : look_up_user(account, job.owner);
}

status node_isolation::add_limits(const model::job_isolation& job,
                                  worker::sandbox_plan& plan) const {
  for (const auto& terms : terms_of(options_, job)) {
    if (terms.most > 0 && terms.requested > terms.most)
      return error{ec::forbidden, "it asks for " + std::to_string(terms.requested) + terms.unit
                                    + ", and the option " + terms.option + " of the server allows "
                                    + std::to_string(terms.most)};
    const auto fallback = terms.most > 0 ? terms.most : default_limit(terms.controller);
    const auto value = terms.requested > 0 ? terms.requested : fallback;
    if (value == 0)
      continue;
    if (lacking_.contains(terms.feature))
      return error{ec::io, lacking_.at(terms.feature)};
    plan.limits.emplace_back(cgroups_.at(terms.controller)).value = value;
  }
  return unit{};
}

result<std::optional<worker::sandbox_plan>> node_isolation::plan(const model::job_isolation& job,
                                                                 bool cluster_has_login) const {
  const auto in_image = runs_in_image(job);
  if (!job.image.empty() && !in_image && !options_.container_ignore_image)
    return error{ec::io, lacking_.at(feature::images)};
  if (!is_isolated(job, cluster_has_login))
    return std::optional<worker::sandbox_plan>{};
  auto made = user_of(job);
  if (auto limited = made ? add_limits(job, *made) : made.error(); !limited)
    return refusal_of_step(limited.error());
  made->network = options_.sandbox_network && !job.no_network;
  if (in_image)
    add_image(job.image, *made);
  view_.fill(*made, job.owner);
  return std::optional{std::move(*made)};
}

bool node_isolation::plan_may_wait(const model::job_isolation& job, bool cluster_has_login) const {
  if (!is_isolated(job, cluster_has_login))
    return false;
  if (view_.has_owner_shares())
    return true;
  const auto account = engine::choose_account(rules_, job.owner, job.run_as);
  if (!is_root_ || !account)
    return false;
  // A user that was looked up at startup is slow only through its home directory. Any other account
  // needs a lookup unless its rule gives the numeric ID.
  const auto known = users_.find(account->name);
  return known != users_.end() ? !known->second.home.empty() : account->uid < 0;
}

} // namespace tutti::actors
