#include "actors/executors/process/python/warm_pool.hpp"

#include "actors/executors/process/tree_removal.hpp"
#include "runtime/base/md5.hpp"

#include <algorithm>
#include <random>

// This directory is the daemon's side of starting Python steps: the launcher, and the choice of
// which warm parents to start, reuse and end. tools/step/warm_parent.cpp is the supervisor's side.
//
// This file is the entry point for warm starts of Python steps. A *warm parent* is an interpreter
// that has imported libraries and forks a process for each job, which saves most of a short step's
// time. `claim` chooses the parent's modules and derives its key, `take` hands out an idle parent
// with that key, and `keep` takes it back after the job. With `reuse`, the steps of one run share a
// fork, a *session*, but only if they have the same secrets.
//
// Terms: a *family* is all jobs whose parents differ only in their modules. A *recipe* says how to
// start one parent without a job, and its *key* is the family plus the modules. A *branch* is a
// parent that another parent has forked, and that has imported more libraries. A *transient* recipe
// is unlikely to be used by a second run, for example because its `env` contains a date, so it is
// neither stored nor renewed.
//
// `tidy` also starts parents from their recipes, one at a time, so that the first job after a
// restart or an expiry is warm too. All of this is an optimization: a job without a parent starts
// its own.
namespace tutti::worker {

namespace {

constexpr std::int64_t warm_tidy_interval_ms = 1000;
constexpr std::int64_t parent_startup_poll_ms = 20;
/// The age at which a parent's successor is started. It leaves five minutes for the imports.
constexpr std::int64_t parent_renewal_age_ms = warm_parent_age_max_ms - 300'000;
/// The delay before a lost parent is replaced. On a busy node, the next job replaces it sooner.
constexpr std::int64_t parent_replacement_delay_ms = 10'000;

std::int64_t warm_clock_ms() {
  return supervisor_pool::clock::now().time_since_epoch() / std::chrono::milliseconds{1};
}

std::string new_session_salt() {
  std::random_device source;
  std::string salt;
  for (int part = 0; part < 4; ++part)
    salt.append(std::to_string(source())).append(" ");
  return salt;
}

/// The secrets that steps must have in common to share a session, because an interpreter remembers
/// them. The step token is left out, since each attempt has its own.
std::string secrets_of_session(const job_secrets& secrets) {
  job_secrets shared{.variables = secrets.variables, .files = secrets.files};
  std::erase_if(shared.variables, [](const auto& secret) { return secret.first == "TUTTI_TOKEN"; });
  return encode(shared);
}

} // namespace

warm_pool::warm_pool(const runner_options& options, supervisor_pool& supervisors)
  : options_(options),
    supervisors_(supervisors),
    idle_(options.python),
    recipes_(options.python.warm_directory,
             package_digest(options.python.package) + options.python.node_settings),
    salt_(new_session_salt()) {
  if (options.python.warm_max > 0)
    recipes_.load(warm_clock_ms());
}

warm_claim warm_pool::claim(job_spec& spec, const python_job& job) {
  warm_claim made{.job_modules = job.preload, .run = job.run, .is_last_of_run = job.is_last_of_run};
  if (!spec.warm)
    return made;
  auto& warm = *spec.warm;
  const auto family = warm_family(spec);
  if (job.reuse && !job.run.empty()) {
    made.session = warm.session
      = md5_hex(salt_ + family + job.run + "\n" + job.bundle + secrets_of_session(spec.secrets));
    // A limit of 0 ends the session after this job.
    warm.session_memory_bytes = job.is_last_of_run ? 0 : options_.python.warm_memory_bytes;
  }
  // A waiting session fixes the parent. So does a list that the launcher has already set.
  if (const auto* waiting = idle_.find_session(made.session))
    warm.parent_modules = waiting->claim.parent_modules;
  else if (warm.parent_modules.empty())
    warm.parent_modules = allows_branches(spec.sandbox)
                            ? root_modules(job.preload)
                            : choose_parent_modules(job.preload, idle_.modules_of(family),
                                                    recipes_.modules_of(family));
  made.parent_modules = warm.parent_modules;
  made.key = recipe_key(family, warm.parent_modules);
  auto* recipe = recipes_.find(made.key);
  if (recipe == nullptr)
    recipe = &recipes_.add(made.key,
                           {.family = family,
                            .order = recipe_order(spec, options_),
                            .only_run = job.run,
                            .is_transient = recipes_.has_changing_families(job.run, family)});
  // A second run uses the recipe, which is therefore worth keeping.
  if (recipe->only_run != job.run) {
    recipe->only_run.clear();
    recipe->is_transient = false;
  }
  recipe->used_ms = warm_clock_ms();
  if (allows_branches(spec.sandbox)) {
    made.branch = libraries_in(job.preload);
    remember_branches(*recipe, job.preload);
  }
  return made;
}

bool warm_pool::should_wait(const warm_claim& claim,
                            std::optional<busy_parents::waiting_job>& job) {
  if (claim.key.empty() || !claim.session.empty())
    return false;
  const auto now = warm_clock_ms();
  if (!job)
    job = {now, now};
  std::optional<std::size_t> idle_count;
  if (const auto* idle = idle_.find_best(claim))
    idle_count = imported_count(idle->claim.parent_branches, claim.branch);
  return busy_.should_wait(*job, claim.key, claim.branch, idle_count, now);
}

std::optional<supervisor_process> warm_pool::take(warm_claim& claim) {
  if (claim.is_last_of_run && idle_.find_session(claim.session) == nullptr)
    idle_.end_sessions_of(claim.run);
  auto parent = claim.key.empty() ? std::nullopt : idle_.take(claim, warm_clock_ms());
  claim.parent_branches = with_module_list(parent ? parent->claim.parent_branches : module_list{},
                                           claim.branch);
  // Record the parent as busy, so that other jobs may wait for it. That is pointless for a session,
  // which keeps its parent, and for a new parent, which takes longer than a job may wait.
  if (parent && claim.session.empty())
    claim.busy_number = busy_.add(claim.key, claim.parent_branches, warm_clock_ms());
  return parent ? std::optional{std::move(parent->process)} : std::nullopt;
}

void warm_pool::keep(supervisor_process process, const warm_claim& claim, const warm_state& state) {
  add_idle(
    {.process = std::move(process), .claim = claim, .state = state, .used_ms = warm_clock_ms()});
  if (state.import_us > 0)
    plan_larger_parent(claim, state.import_us);
}

void warm_pool::on_job_ended(const warm_claim& claim) {
  busy_.remove(claim.busy_number);
  if (claim.is_last_of_run)
    idle_.end_sessions_of(claim.run);
  // The job has not returned its parent, and no other is idle. Plan a replacement.
  if (auto* recipe = recipes_.find(claim.key); recipe && recipe->saved_ms && !idle_.has(claim.key))
    recipe->start_ms = warm_clock_ms() + parent_replacement_delay_ms;
}

/// Adds an idle parent, schedules its successor, and evicts parents that exceed the limits.
void warm_pool::add_idle(idle_parent parent) {
  const auto now = warm_clock_ms();
  parent.created_ms = now - parent.state.age_ms;
  if (auto* recipe = recipes_.find(parent.claim.key)) {
    recipe->is_planned = false;
    recipe->used_ms = parent.used_ms;
    parent.is_transient = recipe->is_transient;
    if (recipe->is_transient) {
      recipe->start_ms = parent_recipe::never;
    } else {
      const auto renewal = parent.created_ms + parent_renewal_age_ms;
      recipe->start_ms
        = recipe->start_ms == parent_recipe::never ? renewal : std::max(recipe->start_ms, renewal);
      recipes_.save(parent.claim.key, *recipe, now);
    }
  }
  idle_.add(std::move(parent));
  // An idle supervisor exits when its link is closed.
  while (const auto excess = idle_.take_excess()) {
    supervisors_.expect_exit(excess->process.pid);
    // A transient recipe starts no parent, and stays to recognize a second run.
    if (!excess->is_transient && !idle_.has(excess->claim.key))
      recipes_.remove(excess->claim.key);
  }
}

/// A job has spent `import_us` on modules that its parent lacks. Schedules a parent that has them,
/// after one slow import or once many small ones add up. With branches, that is not needed.
void warm_pool::plan_larger_parent(const warm_claim& claim, std::int64_t import_us) {
  constexpr std::int64_t slow_import_us = 300'000;
  const auto* smaller = recipes_.find(claim.key);
  if (smaller == nullptr || allows_branches(smaller->order.sandbox))
    return;
  const auto now = warm_clock_ms();
  auto modules = larger_parent_modules(claim.job_modules, claim.parent_modules,
                                       recipes_.modules_of(smaller->family));
  const auto key = recipe_key(smaller->family, modules);
  if (key == claim.key || (startup_ && key == startup_key_))
    return;
  imports_.add(key, import_us, now);
  if (!imports_.take_if_worth_a_parent(key, now) && import_us < slow_import_us)
    return;
  tidy_ms_ = now;
  // The larger parent is known, but the job did not get one, so start one more.
  if (auto* known = recipes_.find(key)) {
    known->start_ms = known->used_ms = now;
    return;
  }
  auto& larger = recipes_.add(key, {.family = smaller->family,
                                    .order = smaller->order,
                                    .used_ms = now,
                                    .start_ms = now,
                                    .is_planned = true,
                                    .only_run = smaller->only_run,
                                    .is_transient = smaller->is_transient});
  larger.order.warm->parent_modules = std::move(modules);
}

void warm_pool::tidy() {
  const auto now = warm_clock_ms();
  if (now < tidy_ms_)
    return;
  if (startup_ && startup_->poll())
    finish_startup();
  for (const auto& expired : idle_.take_expired(now)) {
    supervisors_.expect_exit(expired.process.pid);
    // The next start may have been scheduled by the age of a younger parent that has been lost
    // since. With no idle parent left, start one soon.
    if (auto* recipe = recipes_.find(expired.claim.key);
        recipe && !recipe->is_transient && !idle_.has(expired.claim.key))
      recipe->start_ms = std::min(recipe->start_ms, now + parent_replacement_delay_ms);
  }
  recipes_.remove_unused_since(now - options_.python.warm_idle_ms);
  if (!startup_)
    start_due_parent();
  tidy_ms_ = now + (startup_ ? parent_startup_poll_ms : warm_tidy_interval_ms);
}

supervisor_pool::clock::time_point warm_pool::next_tidy() const {
  using time_point = supervisor_pool::clock::time_point;
  if (idle_.size() == 0 && recipes_.empty() && !startup_)
    return time_point::max();
  return time_point{std::chrono::milliseconds{tidy_ms_}};
}

void warm_pool::start_due_parent() {
  startup_key_ = recipes_.next_due(warm_clock_ms());
  const auto* recipe = recipes_.find(startup_key_);
  if (recipe == nullptr)
    return;
  if (auto started = parent_startup::start(recipe->order, options_))
    startup_ = std::move(*started);
  else
    recipes_.remove(startup_key_);
}

/// A start that has failed is not retried. The next job starts the parent, and shows the error.
void warm_pool::finish_startup() {
  auto startup = *std::exchange(startup_, std::nullopt);
  (void)remove_tree(startup.directory);
  if (const auto* recipe = recipes_.find(startup_key_); recipe && startup.state)
    return add_idle(
      {.process = std::move(startup.process),
       .claim = {.key = startup_key_,
                 .parent_modules = recipe->order.warm->parent_modules,
                 .parent_branches = with_module_list(recipe->order.warm->job_modules,
                                                     recipe->order.warm->parent_modules)},
       .state = *startup.state,
       .used_ms = recipe->used_ms});
  supervisors_.expect_exit(startup.process.pid);
  recipes_.remove(startup_key_);
}

} // namespace tutti::worker
