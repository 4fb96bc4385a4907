#include "actors/executors/blobs/sha256.hpp"
#include "actors/executors/files/data_drivers.hpp"
#include "actors/executors/files/file_system.hpp"
#include "actors/executors/files/staging_runner.hpp"
#include "actors/executors/files/work_directory.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/tree_removal.hpp"
#include "runtime/base/log.hpp"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

// Stages a job before its process starts, as a chain of continuations: the bundle, the SDK from
// that bundle, the Python environment, the owner's cache directory, and the working directory with
// the input files. All but the last come from a `directory_cache`, and stay pinned until the job
// ends. A job that waits for another's build holds no thread.
//
// The cache keys are the isolation between jobs: a bundle is keyed by its workflow, and the SDK and
// the cache directory by their owner. Staging can take minutes, so the launch checks again that the
// job is not canceled and that its lease is fresh. Otherwise it could start after another node has
// taken over the step.
namespace tutti::files {

namespace {

/// Makes a cached directory visible to the job, and returns the path that the job sees.
std::string expose(worker::job_spec& spec, const cached_directory& directory,
                   const char* sandbox_path, bool writable = false) {
  if (!spec.sandbox)
    return directory.path;
  spec.sandbox->mounts.push_back({directory.path, sandbox_path, writable});
  return sandbox_path;
}

/// Makes the project's directory visible to the job, and returns the path at which the job starts
/// there. A sandbox hides the data directory, which has the kept ones.
std::string expose_project(worker::job_spec& spec, const project_directory& project) {
  const auto is_moved = spec.sandbox && !project.is_in_place;
  const auto root = is_moved ? "/step/project" : project.root;
  if (spec.sandbox)
    spec.sandbox->mounts.push_back({project.root, root, true});
  spec.env.emplace_back("TUTTI_PROJECT_DIR", root);
  return is_moved ? root : project.start;
}

/// A later variable replaces an earlier one of the same name.
void activate_environment(worker::job_spec& spec, const std::string& path) {
  auto variables = worker::runner_options{}.base_env;
  variables.insert(variables.end(), spec.env.begin(), spec.env.end());
  const auto search_path = std::find_if(variables.rbegin(), variables.rend(),
                                        [](const auto& item) { return item.first == "PATH"; });
  spec.env.emplace_back("VIRTUAL_ENV", path);
  spec.env.emplace_back("PATH", fmt::format("{}/bin:{}", path, search_path->second));
}

/// A data step gets an environment with its drivers, unless it has an interpreter or a lock that
/// provides them.
void add_drivers(worker::job_spec& spec, std::optional<environment_recipe>& recipe) {
  auto drivers = drivers_of(spec);
  if (!drivers || !spec.python)
    return;
  auto& preload = spec.python->preload;
  preload.insert(preload.end(), drivers->modules.begin(), drivers->modules.end());
  if (!spec.interpreter.empty() || (recipe && lock_has_drivers(recipe->lock, *drivers)))
    return;
  recipe = environment_recipe{.from = environment_recipe::source::drivers,
                              .lock = lock_of(*drivers),
                              .requirements = drivers->requirements};
}

/// The SDK marks the bundles that prefer the server's virtual environment to the node's Python.
/// A sandbox does not see that environment.
bool prefers_active_environment(const worker::job_spec& spec, const cache_pin& bundle) {
  return bundle && !spec.sandbox && (!spec.python || spec.interpreter.empty())
         && std::ranges::none_of(spec.env,
                                 [](const auto& item) { return item.first == "VIRTUAL_ENV"; })
         && ::access((bundle->path + "/.tutti/active-environment").c_str(), F_OK) == 0;
}

void add_step_packages(const worker::job_spec& spec, std::optional<environment_recipe>& recipe) {
  if (!spec.python || spec.python->packages.empty())
    return;
  if (!recipe)
    recipe = environment_recipe{.from = environment_recipe::source::node_python};
  recipe->packages = spec.python->packages;
}

/// A step that has a home or a cache directory of its own may expect files there.
bool needs_step_cache(const worker::job_spec& spec) {
  const auto names_directory = [](const auto& variable) {
    return variable.first == "HOME" || variable.first == "XDG_CACHE_HOME";
  };
  return spec.python && (!spec.sandbox || spec.sandbox->home.empty())
         && std::ranges::none_of(spec.env, names_directory);
}

} // namespace

void staging_runner::stage_bundle(const job_ptr& one) {
  constexpr std::size_t key_chars = 24;
  const auto request = one->spec.staging;
  const auto& digest = request->files.bundle;
  if (digest.empty())
    return stage_environment(one);
  // The bundle may be stored under another workflow than the one that runs the job.
  const auto& lender = request->files.bundle_workflow_id;
  const auto& workflow_id = lender.empty() ? request->scope.workflow_id : lender;
  // The key includes the workflow, so that knowing a digest does not open another workflow's code.
  // It includes the boot ID, so the files need no sync: a power failure changes the key.
  const auto key = blobs::sha256_hex(fmt::format("project {} {} {}", boot_id_, digest, workflow_id))
                     .substr(0, key_chars);
  // Outside a sandbox, a step can write to the bundle. Once it has been changed, the cache admits
  // no further instances to it, and each of those unpacks its own copy.
  const auto instance = fmt::format("{} {}", request->scope.workflow_id,
                                    request->scope.instance_id);
  const auto own_key = fmt::format("{}-{}", key, blobs::sha256_hex(instance).substr(0, key_chars));
  one->has_own_bundle = (bundles_.find(key) && !bundles_.admits(key, instance))
                        || bundles_.find(own_key);
  bundles_.acquire(
    one->has_own_bundle ? own_key : key,
    [&](const std::string& directory, const directory_cache::completion& done) {
      if (one->has_own_bundle)
        log::warning("bundle-changed-by-step", {{"workflow", workflow_id}});
      done(transfer_for(nullptr).unpack(workflow_id, digest, directory, bundle_part::project));
    },
    [this, one, workflow_id, instance](const result<cache_pin>& unpacked) {
      if (!unpacked)
        return fail(one, unpacked.error());
      one->bundle = *unpacked;
      // Registers the instance that has caused the build.
      bundles_.admits(one->bundle->key, instance);
      deps_.call_aside([this, one, workflow_id] { stage_sdk(one, workflow_id); });
    });
}

/// Provides the SDK that the bundle carries, if any. It is cached by its own digest, so that an
/// owner's bundles share one copy.
void staging_runner::stage_sdk(const job_ptr& one, const std::string& workflow_id) {
  constexpr std::size_t digest_chars = 64;
  const auto path = fmt::format("{}/{}", one->bundle->path, bundle_sdk_digest_file);
  if (::access(path.c_str(), F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR))
    return stage_environment(one);
  const auto digest = read_small_file(path, digest_chars);
  if (!digest)
    return fail(one, digest.error());
  const auto request = one->spec.staging;
  const auto key = blobs::sha256_hex(fmt::format("sdk {:?} {}", request->isolation.owner, *digest))
                     .substr(0, digest_chars / 2);
  one->sdk = bundles_.find(key);
  if (one->sdk)
    return stage_environment(one);
  bundles_.acquire(
    key,
    [&](const std::string& directory, const directory_cache::completion& done) {
      const auto unpacked = transfer_for(nullptr).unpack(workflow_id, request->files.bundle,
                                                         directory, bundle_part::sdk);
      // Warm parents that are started after a reboot import from the same directory.
      done(unpacked ? sync_tree(directory) : unpacked);
    },
    [this, one](const result<cache_pin>& unpacked) {
      if (!unpacked)
        return fail(one, unpacked.error());
      one->sdk = *unpacked;
      deps_.call_aside([this, one] { stage_environment(one); });
    });
}

void staging_runner::stage_environment(const job_ptr& one) {
  const auto request = one->spec.staging;
  const auto& sandbox = one->spec.sandbox;
  one->project = find_project_directory(deps_.projects, request->isolation.owner,
                                        one->bundle ? one->bundle->path : "");
  if (one->project.is_in_place)
    if (const auto added = add_user_variables(deps_.projects, one->spec); !added)
      return fail(one, added.error());
  if (sandbox && !sandbox->image.empty())
    // A container image brings its own Python.
    return start(one);
  auto found = find_recipe(request->files.python_lock, one->bundle);
  if (!found)
    return on_environment(one, found.error());
  add_drivers(one->spec, *found);
  // The *active* environment is the virtual environment that the server was started in. It is used
  // only without a lock. With step packages, it becomes the base of a new environment.
  const auto& active = deps_.tools.active_environment;
  const auto uses_active = !*found && !active.empty()
                           && prefers_active_environment(one->spec, one->bundle);
  add_step_packages(one->spec, *found);
  if (uses_active && !*found)
    activate_environment(one->spec, active);
  if (!*found)
    return stage_step_cache(one);
  auto& recipe = **found;
  recipe.owner = request->isolation.owner;
  recipe.sandbox = sandbox;
  recipe.python = uses_active ? active + "/bin/python" : "";
  const auto key = builder_.key_of(recipe);
  if (const auto ready = environments_.find(key))
    return on_environment(one, ready);
  if (sandbox) {
    // The step's own limits, and `network: false`, are not meant for the installation.
    auto planned = deps_.plan_sandbox(
      {.owner = recipe.owner, .run_as = request->isolation.run_as, .sandbox = true});
    if (!planned)
      return on_environment(one, planned.error());
    recipe.sandbox = std::move(*planned);
  }
  {
    const std::scoped_lock guard{mutex_};
    if (one->canceled)
      return;
    one->awaits_environment = true;
    deps_.on_preparing(one->uuid);
  }
  environments_.acquire(
    key,
    [&](const std::string& directory, directory_cache::completion done) {
      builder_.build(recipe, directory, std::move(done));
    },
    [this, one](const result<cache_pin>& built) {
      deps_.call_aside([this, one, built] { on_environment(one, built); });
    });
}

void staging_runner::on_environment(const job_ptr& one, const result<cache_pin>& built) {
  if (!built)
    return fail(one, {built.error().code,
                      "Cannot build the Python environment: " + built.error().message});
  one->environment = *built;
  stage_step_cache(one);
}

void staging_runner::stage_step_cache(const job_ptr& one) {
  constexpr std::size_t key_chars = 24;
  if (!one->bundle || !needs_step_cache(one->spec))
    return start(one);
  const auto& sandbox = one->spec.sandbox;
  const auto uid = sandbox ? sandbox->uid : -1;
  const auto gid = sandbox ? sandbox->gid : -1;
  // What a sandboxed step has written never reaches a step outside a sandbox.
  const auto key = blobs::sha256_hex(
    fmt::format("{:?} {} {}", one->spec.staging->isolation.owner, sandbox.has_value(), uid));
  step_caches_.acquire(
    key.substr(0, key_chars),
    [&](const std::string& directory, const directory_cache::completion& done) {
      if (uid >= 0
          && ::chown(directory.c_str(), static_cast<uid_t>(uid), static_cast<gid_t>(gid)) != 0)
        return done(worker::io_error("Cannot give the cache directory to the step's user", errno));
      done(unit{});
    },
    [this, one](const result<cache_pin>& made) {
      if (!made)
        return fail(one, made.error());
      one->step_cache = *made;
      start(one);
    });
}

status staging_runner::fill_work_dir(const job_ptr& one) {
  const auto& request = *one->spec.staging;
  const auto transfer = transfer_for(one);
  result<engine::views::located_inputs> inputs = engine::views::located_inputs{};
  const auto locate = [&] {
    inputs = deps_.locate_inputs(request);
    return inputs ? status{unit{}} : inputs.error();
  };
  auto done = request.files.inputs.empty() ? unit{} : transfer.with_retries(locate);
  TUTTI_TRY(done);
  auto& spec = one->spec;
  const auto& project = one->project;
  const auto has_inputs = !inputs->files.empty() || !inputs->directories.empty();
  if (!project.root.empty() && !project.is_in_place)
    TUTTI_TRY(
      update_kept_directory(project.root, one->bundle ? one->bundle->path : "", spec.sandbox));
  const auto start = project.root.empty() ? "" : expose_project(spec, project);
  const auto uses_project = !start.empty() && spec.working_dir.empty();
  // Input files must not replace those of the project, so their job gets a directory of links.
  if (uses_project && !has_inputs && claim_outputs(*one)) {
    spec.working_dir = start;
    spec.env.emplace_back("PWD", start);
    return unit{};
  }
  const auto copies_bundle = one->bundle && request.copies_bundle && !uses_project;
  if (!copies_bundle && !has_inputs && !uses_project)
    return unit{};
  const auto parent = staging_dir();
  one->work_dir = fmt::format("{}/{}.{}", parent, one->uuid, ++staged_count_);
  ::mkdir(parent.c_str(), 0700);
  if (::mkdir(one->work_dir.c_str(), 0700) != 0)
    return worker::io_error("Cannot create the step's working directory", errno);
  done = transfer.download(*inputs, one->work_dir);
  if (done && uses_project)
    done = link_project_entries(project.start, start, one->work_dir, one->plan.outputs);
  if (done && copies_bundle)
    done = copy_bundle(one->bundle->path, one->work_dir);
  if (done && copies_bundle && one->sdk)
    done = copy_bundle(one->sdk->path, one->work_dir);
  return done && one->spec.sandbox ? give_to_user(one->work_dir, *one->spec.sandbox) : done;
}

/// Parallel iterations write their output files under the same names, and each must store its own.
bool staging_runner::claim_outputs(job& one) {
  const std::scoped_lock guard{mutex_};
  const auto& outputs = one.plan.outputs;
  for (const auto& [uuid, other] : jobs_)
    if (other->plan.output_directory == one.project.start
        && std::ranges::find_first_of(outputs, other->plan.outputs) != outputs.end())
      return false;
  one.plan.output_directory = one.project.start;
  return true;
}

void staging_runner::start(const job_ptr& one) {
  auto done = fill_work_dir(one);
  auto& spec = one->spec;
  if (one->bundle) {
    // A bundle for `in-place` has only Python code.
    spec.env.emplace_back("TUTTI_BUNDLE", one->project.is_in_place && !spec.python
                                            ? one->project.root
                                            : expose(spec, *one->bundle, sandbox_bundle_path));
    one->plan.bundle_key = one->bundle->key;
    if (spec.python)
      spec.python->bundle = one->bundle->path;
  }
  if (one->sdk && spec.python) {
    spec.python->sdk_directory = fmt::format("{}/{}", expose(spec, *one->sdk, "/step/sdk"),
                                             bundle_library_directory);
    one->plan.sdk_key = one->sdk->key;
  }
  if (one->environment) {
    activate_environment(spec, expose(spec, *one->environment, sandbox_environment_path));
    one->plan.environment_key = one->environment->key;
  }
  if (one->step_cache) {
    spec.env.emplace_back("XDG_CACHE_HOME", expose(spec, *one->step_cache, "/step/cache", true));
    one->plan.step_cache_key = one->step_cache->key;
  }
  spec.staged_work_dir = one->work_dir;
  spec.file_plan = encode_file_plan(one->plan);
  if (done)
    done = launch_staged(*one);
  if (!done)
    fail(one, done.error());
}

status staging_runner::launch_staged(job& one) {
  // The lock is held during the launch, so that `attach` and `terminate` always find the job either
  // in staging or in the process runner.
  const std::scoped_lock guard{mutex_};
  if (one.canceled || stopping_)
    return error{ec::unavailable, "The job was canceled"};
  if (one.lease_ms != 0) {
    // The supervisor counts the lease from the launch, so subtract what has passed since the last
    // renewal. With less than half of the lease left, the job does not start.
    const auto unconfirmed_ms = (clock::now() - one.lease_renewed) / std::chrono::milliseconds{1};
    if (unconfirmed_ms > one.lease_ms / 2)
      return error{ec::unavailable,
                   "The node lost contact with the cluster while it prepared the step's files"};
    one.spec.limits.lease_ms -= unconfirmed_ms;
  }
  auto launched = deps_.runner->launch(std::exchange(one.spec, {}));
  if (launched) {
    one.state = phase::running;
    one.awaits_environment = false;
  }
  return launched;
}

void staging_runner::fail(const job_ptr& one, const error& cause) {
  using model::file_failure;
  if (!one->work_dir.empty())
    (void)worker::remove_tree(one->work_dir);
  const std::scoped_lock guard{mutex_};
  if (one->canceled || stopping_)
    return;
  jobs_.erase(one->uuid);
  const auto retryable = cause.code == ec::unprocessable ? file_failure::environment_build
                                                         : file_failure::store_unavailable;
  deps_.on_event(one->uuid,
                 worker::job_ended{{.how = worker::job_result::outcome::refused_to_start,
                                    .message = cause.message}},
                 {.files = {.failure = is_permanent(cause) ? file_failure::invalid_files
                                                           : retryable,
                            .message = cause.message}});
}

} // namespace tutti::files
