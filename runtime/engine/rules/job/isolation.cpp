#include "runtime/engine/rules/job/isolation.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rules/job/pod_choice.hpp"
#include "runtime/engine/rules/job/setting_entries.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/params/coerce.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>

// Turns the params `run_as`, `sandbox` and `container` into the isolation of a job. Each requested
// feature also becomes a node label that the job needs, so a job is never sent to a node that would
// ignore its sandbox. Unknown keys and invalid values are rejected for the same reason, at the push
// if they are literals and otherwise when the attempt starts. A push also rejects a setting that
// would have no effect.
namespace tutti::engine {

namespace {

/// Empty unless the param has one of `keys`.
setting_entries entries_of_param(const model::param* given,
                                 std::initializer_list<const char*> keys) {
  auto out = entries_of_setting(given);
  if (std::none_of(keys.begin(), keys.end(), [&](const char* x) { return out.contains(x); }))
    return {};
  return out;
}

/// Likely misspellings, such as `mem`, also mark the param as a setting, so that they are rejected
/// and not ignored.
setting_entries sandbox_entries(const model::param_map& all) {
  return entries_of_param(all.find("sandbox"),
                          {"network", "memory_mb", "cpu", "pids", "memory", "mem", "cpus", "net"});
}

setting_entries container_entries(const model::param_map& all) {
  return entries_of_param(all.find("container"), {"image"});
}

template <class Number>
bool read_bounded(const std::string& text, Number least, Number most, Number& out) {
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), out);
  return failure == std::errc{} && end == text.data() + text.size() && out >= least && out <= most;
}

/// `given` is absent for a value that only a run knows. Only the key is checked then.
status read_sandbox_entry(const std::string& key, const std::optional<std::string>& given,
                          model::job_isolation& out) {
  const auto text = given.value_or("");
  const auto expect = [&](bool fits, const char* what) -> status {
    if (fits || !given)
      return unit{};
    return bad_request("sandbox." + key + " is [" + text + "]; expected " + what);
  };
  if (key == "network") {
    out.no_network = lower(text) == "false";
    return expect(out.no_network || lower(text) == "true", "true or false");
  }
  if (key == "memory_mb")
    return expect(read_bounded<std::int64_t>(text, 4, 64'000'000, out.memory_mb),
                  "an integer from 4 to 64000000");
  if (key == "pids")
    return expect(read_bounded<std::int64_t>(text, 1, 4'000'000, out.pids),
                  "an integer from 1 to 4000000");
  if (key != "cpu")
    return bad_request("sandbox has the unknown key [" + key
                       + "]; expected network, memory_mb, cpu or pids");
  double cores = 0;
  const auto fits = read_bounded(text, 0.01, 10'000.0, cores);
  out.cpu_millis = fits ? std::lround(cores * 1000) : 0;
  return expect(fits, "a number of cores from 0.01 to 10000");
}

/// Whether the text names an image in a registry. Podman also accepts transports such as
/// `dir:PATH`, which would read the host's files.
bool is_image_name(std::string_view text) {
  constexpr std::size_t chars_max = 512;
  const auto is_alphanumeric = [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z');
  };
  const auto fits = [&](char c) {
    return is_alphanumeric(c) || std::string_view{"._-/:@"}.find(c) != std::string_view::npos;
  };
  const auto transports = {"atomic:",        "containers-storage:",
                           "dir:",           "docker-archive:",
                           "docker-daemon:", "oci:",
                           "oci-archive:",   "ostree:",
                           "sif:",           "tarball:"};
  return !text.empty() && text.size() <= chars_max && is_alphanumeric(text.front())
         && std::all_of(text.begin(), text.end(), fits) && text.find(":/") == std::string_view::npos
         && std::none_of(transports.begin(), transports.end(),
                         [&](const char* x) { return text.starts_with(x); });
}

status read_isolation(const model::param_map& all, model::job_isolation& out) {
  for (const auto& [key, text] : sandbox_entries(all)) {
    out.sandbox = true;
    TUTTI_TRY(read_sandbox_entry(key, text, out));
  }
  for (const auto& [key, text] : container_entries(all)) {
    if (key != "image")
      return bad_request(
        "container has the unknown key [" + key
        + "]; expected only image. Put command, env and sandbox next to container");
    if (text && !is_image_name(*text))
      return bad_request("container.image is [" + *text
                         + "]; expected a name such as registry.example.com/etl:1.2");
    out.image = text.value_or("");
  }
  return unit{};
}

void ask_for_features(launch_job& job, const run_as_policy* policy) {
  namespace feature = model::node_feature;
  const auto& x = job.isolation;
  auto& labels = job.needs.labels;
  const auto ask = [&](bool wanted, const std::string& label) {
    if (wanted && !std::binary_search(labels.begin(), labels.end(), label))
      labels.insert(std::lower_bound(labels.begin(), labels.end(), label), label);
  };
  ask(x.sandbox, feature::sandbox);
  ask(x.no_network, feature::network);
  ask(x.memory_mb > 0, feature::memory);
  ask(x.cpu_millis > 0, feature::cpu);
  ask(x.pids > 0, feature::pids);
  ask(!x.image.empty(), feature::images);
  if (policy)
    for (const auto& label : policy->features)
      ask(true, label);
}

bool has_isolation_maps(const model::param_map& all) {
  return !sandbox_entries(all).empty() || !container_entries(all).empty();
}

std::string written_account(const std::optional<model::param_map>& all) {
  const auto* account = all ? all->find("run_as") : nullptr;
  if (account == nullptr)
    return {};
  // The text of an expression is no account, and is refused as such.
  return account->literal ? params::to_text(*account->literal) : account->expression.value_or("");
}

/// What keeps the server from running the step as the account. Empty if nothing does.
std::string_view account_obstacle(const model::step& step, const std::string& name,
                                  const engine_options& options) {
  namespace types = model::step_types;
  // For Maestro, `run_as` is an ordinary param.
  const auto is_maestro_step = (step.type == model::step_type::notebook
                                || step.type == model::step_type::kubernetes)
                               && types::find_strict_code(step) == nullptr;
  const auto is_pod = options.kubernetes && pod_kind_of(step) != pod_kind::none;
  if (name.empty() || is_maestro_step || !(is_pod || types::runs_process(step.type)))
    return {};
  if (is_pod)
    return options.run_as ? "" : "pods get an account only with the server option run-as; set it";
  if (std::ranges::count(options.server_account, name) > 0)
    return {};
  if (!options.may_switch_users)
    return "only root can switch users; run the server as root with the option run-as";
  return options.run_as || (step.params && has_isolation_maps(*step.params))
           ? ""
           : "the server runs it as its own user; set the server option run-as";
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_inapplicable_accounts(const std::vector<model::step>& steps, const std::string& outer,
                               const engine_options& options, std::vector<std::string>& out) {
  for (const auto& step : steps) {
    const auto own = written_account(step.params);
    const auto& name = own.empty() ? outer : own;
    if (step.steps)
      add_inapplicable_accounts(*step.steps, name, options, out);
    else if (const auto obstacle = account_obstacle(step, name, options); !obstacle.empty())
      out.push_back(fmt::format(
        "step [{}], [run_as]: the step cannot run as [{}], because {}, or remove run_as",
        std::string_view{step.id}, name, obstacle));
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_misplaced_isolation(const std::vector<model::step>& steps, bool is_requested,
                             std::vector<std::string>& out) {
  for (const auto& step : steps) {
    const auto has_own = step.params && has_isolation_maps(*step.params);
    if (step.steps)
      add_misplaced_isolation(*step.steps, is_requested || has_own, out);
    else if (is_requested && !has_own && model::step_types::runs_process(step.type)
             && !(step.params
                  && (step.params->contains("sandbox") || step.params->contains("container"))))
      out.push_back(fmt::format(
        "step [{}]: sandbox and container do not apply as params of the workflow or of a loop; "
        "write them on the job or under defaults, or rename the param",
        std::string_view{step.id}));
  }
}

} // namespace

std::string run_as_of(const model::workflow& definition) {
  return written_account(definition.params);
}

std::string run_as_of(const step_memory& memory) {
  const auto* given = memory.params ? memory.params->find("run_as") : nullptr;
  auto own = given && given->evaluated_result ? params::to_text(*given->evaluated_result) : "";
  return own.empty() ? memory.run->properties().run_as : own;
}

result<std::string> isolate(launch_job& job, const step_memory& memory,
                            const run_as_policy* policy) {
  auto& isolation_request = job.isolation;
  isolation_request.owner = memory.run->properties().owner;
  // A pod is itself the step's sandbox, and already runs under the step's account.
  if (memory.state.executor_pod)
    return std::string{!policy && !run_as_of(memory).empty()
                         ? "run_as has no effect on a pod without the server option run-as"
                         : ""};
  isolation_request.run_as = run_as_of(memory);
  TUTTI_TRY(memory.params ? read_isolation(*memory.params, isolation_request) : unit{});
  // The step can request a sandbox itself, or the operator's policy can impose one.
  const auto asks_itself = isolation_request.sandbox || !isolation_request.image.empty();
  isolation_request.sandbox = isolation_request.sandbox || (policy && !policy->features.empty());
  if (asks_itself || policy)
    ask_for_features(job, policy);
  if (!asks_itself && !isolation_request.sandbox && !isolation_request.run_as.empty())
    return std::string{"run_as has no effect without the server option run-as, so the step runs "
                       "as the server's account"};
  return std::string{};
}

result<account> pod_account(const step_memory& memory, const run_as_policy& policy) {
  const auto& owner = memory.run->properties().owner;
  auto chosen = choose_account(policy.rules, owner, run_as_of(memory));
  if (chosen && chosen->uid < 0)
    return error{
      ec::forbidden,
      "a pod cannot run as {owner}; the option run-as of the server must name an account for ["
        + owner + "]"};
  return chosen;
}

std::vector<std::string> inapplicable_accounts(const model::workflow& definition,
                                               const engine_options& options) {
  std::vector<std::string> out;
  if (!options.local_server)
    add_inapplicable_accounts(definition.steps, run_as_of(definition), options, out);
  return out;
}

std::vector<std::string> misplaced_isolation(const model::workflow& definition) {
  std::vector<std::string> out;
  add_misplaced_isolation(definition.steps,
                          definition.params && has_isolation_maps(*definition.params), out);
  return out;
}

status check_isolation(const model::step& step) {
  model::job_isolation unused;
  const auto is_process = model::step_types::runs_process(step.type);
  return is_process && step.params ? read_isolation(*step.params, unused) : unit{};
}

} // namespace tutti::engine
