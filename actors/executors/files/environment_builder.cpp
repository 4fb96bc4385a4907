#include "actors/executors/files/environment_builder.hpp"

#include "actors/executors/blobs/sha256.hpp"
#include "actors/executors/files/file_system.hpp"
#include "actors/executors/files/shared_copy.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/tree_removal.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/base/text.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

// Builds the Python environment of a step with uv. A *recipe* says what to install: a lock from the
// bundle or the definition, the pinned drivers of a data step, or extra packages. The first part of
// the file assembles a shell script for it. That script runs as a job of the process runner, in the
// owner's sandbox if there is one, because installing a package can run foreign code.
//
// `key_of` covers everything that changes the result, including the interpreter and the owner, so
// one owner's build cannot plant code in another's steps. Only drivers, which no owner chooses, are
// shared. To save disk space, a sandboxed build is copied into the cache with hard links to
// identical files of a peer (shared_copy.cpp).
namespace tutti::files {

namespace {

using lock_source = environment_recipe::source;

constexpr std::string_view build_id_prefix = "environment-";
constexpr std::size_t cache_key_chars = 24;
/// The keys of environments that may share files start with the same digits and a hyphen.
constexpr std::size_t sharing_prefix_chars = 9;
constexpr int build_timeout_minutes = 30;
constexpr int exit_code_of_timeout = 124;
constexpr int exit_code_without_uv = 78;

/// The first part of the script for drivers. If the node's Python already has the required
/// packages, it makes an environment that only runs that Python, and exits. Otherwise it sets a
/// trap that explains a failed installation. The requirements follow the five arguments of
/// `install_script`.
constexpr std::string_view driver_probe_script = R"script(
"$2" - "$@" <<'END' 2>/dev/null && exit
import importlib.metadata, os, re, shlex, sys
def numbers(version):
    return [int(part) for part in re.findall(r"\d+", version)]
for requirement in sys.argv[6:]:
    name, _, minimum = requirement.partition(">=")
    if numbers(importlib.metadata.version(name.partition("[")[0])) < numbers(minimum):
        sys.exit(1)
os.mkdir(sys.argv[3] + "/bin")
with open(sys.argv[3] + "/bin/python", "w") as file:
    file.write(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
os.chmod(file.name, 0o755)
END
uv=$1 python=$2 environment=$3
has_wheels() {
  "$uv" pip sync --offline --dry-run --python "$environment/bin/python" "$@" pylock.toml >/dev/null 2>&1
}
newest_python_with_wheels() {
  for minor in $(grep -os -e '-cp3[0-9]*-' pylock.toml | cut -c5- | tr -d - | sort -nru); do
    has_wheels --python-version "3.$minor" && echo "3.$minor" && return
  done
  return 1
}
remedy() {
  shift 5
  if ! has_wheels && supported=$(newest_python_with_wheels); then
    echo "The pinned drivers ($*) have no wheels for $("$python" --version)." \
      "Install Python $supported, and set the server option python to it" >&2
    return
  fi
  echo "The step needs the Python packages $*. The node installs them from PyPI with uv." \
    "Without uv or PyPI, install them for $python, or name a Python that has them in the" \
    "server option python; see 'tutti help drivers'" >&2
}
[ -n "$1" ] || { echo "uv is not installed on this node." >&2; remedy "$@"; exit 78; }
trap 'code=$?; [ $code = 0 ] || remedy "$@"; exit $code' EXIT
)script";

/// Lets the new environment import the packages of the node's Python. `--system-site-packages`
/// would miss the packages of a Python that is itself in a virtual environment.
constexpr std::string_view inherit_packages_script = R"script(
packages=$("$3/bin/python" -c 'import site; print(site.getsitepackages()[0])')
"$2" - > "$packages/tutti-node.pth" <<'END'
import site, sys
user = [path for path in sys.path if path == site.getusersitepackages()]
for directory in user + site.getsitepackages():
    print(f"import site; site.addsitedir({directory!a})")
END
)script";

/// Installs the step's own packages, whose names follow the five arguments of `install_script`.
constexpr std::string_view step_packages_script = R"script(
uv=$1 environment=$3 limit=$4
shift 5
exec timeout "$limit" "$uv" pip install --compile-bytecode --python "$environment/bin/python" "$@"
)script";

/// Replaces the new environment if its Python does not meet `requires-python` of the file `$lock`.
/// The oldest version that the lock allows comes first, because its packages have wheels for that.
/// A download is stored inside the environment, which is all that a sandbox sees.
constexpr std::string_view locked_python_script = R"script(
uv=$1
required=$(sed -n "/^\[/q; s/^requires-python *= *[\"']\([<>=~!][^\"']*\).*/\1/p" "$lock")
oldest=$required$(echo "$required" | sed -n 's/.*[>~]= *\(3\.[0-9][0-9]*\).*/,==\1.*/p')
find_python() { PATH=$TUTTI_SERVER_PATH:$PATH "$uv" python find --no-project "$@" 2>/dev/null; }
if [ -n "$required" ] && ! [ "$(VIRTUAL_ENV=$3 find_python "$required")" -ef "$3/bin/python" ]; then
  own=$("$3/bin/python" --version)
  find "$3" -mindepth 1 -delete
  python=$(find_python --system "$oldest" || find_python --system "$required" || {
    export UV_PYTHON_INSTALL_DIR="$3/.python" UV_PYTHON_DOWNLOADS="${TUTTI_PYTHON_DOWNLOADS:-manual}"
    timeout "$4" "$uv" python install --no-bin "$oldest" >&2 && find_python --system "$oldest"
  }) || {
    echo "The project needs Python $required, but the node has $own and cannot download another." \
      "Install that version in the server's PATH, or write the node's version into" \
      ".python-version and requires-python, and push again" >&2
    exit 1
  }
  "$uv" venv --quiet --no-project --allow-existing --python "$python" "$3"
fi
)script";

/// The script that creates the environment and installs the lock. Its arguments are `$1` uv, `$2`
/// Python, `$3` the environment, `$4` the time limit, and `$5` the directory of the lock. A
/// supplied lock is passed in the job's params file, which need not contain JSON.
std::string install_script(lock_source from) {
  std::string start = R"(set -e
"$1" venv --quiet --no-project --python "$2" "$3"
)";
  if (from == lock_source::node_python)
    return start + std::string{inherit_packages_script};
  if (from != lock_source::supplied_lock)
    start += fmt::format("lock=$5/{}{}",
                         from == lock_source::bundled_lock ? "pylock.toml" : "uv.lock",
                         locked_python_script);
  if (from == lock_source::bundled_project)
    return start + R"(UV_PROJECT_ENVIRONMENT="$3" exec timeout "$4" "$1" sync --frozen --no-dev \
  --no-install-project --no-editable --compile-bytecode --python "$3/bin/python" --project "$5"
)";
  return start + (from == lock_source::supplied_lock ? "cp \"$TUTTI_PARAMS\" pylock.toml\n" : "")
         + R"(exec timeout "$4" "$1" pip sync --allow-empty-requirements --compile-bytecode \
  --python "$3/bin/python" "$5/pylock.toml"
)";
}

/// The whole script for a recipe. The installation ends with `exec`, so it runs in a subshell where
/// further commands or the trap must follow it.
std::string build_script(const environment_recipe& recipe) {
  if (!recipe.packages.empty())
    return fmt::format("set -e\n({}){}", install_script(recipe.from), step_packages_script);
  if (recipe.from != lock_source::drivers)
    return install_script(recipe.from);
  return fmt::format("{}({})\n", driver_probe_script, install_script(lock_source::supplied_lock));
}

/// Whether the lock installs something from the bundle, other than the project itself.
bool installs_from_bundle(std::string_view lock) {
  for (const std::string_view key : {"path", "directory", "editable"})
    for (auto at = lock.find(key); at != std::string_view::npos; at = lock.find(key, at + 1)) {
      const auto rest = trimmed(lock.substr(at + key.size()), " \t");
      if (rest.starts_with('=') && (key != "editable" || !rest.starts_with("= \".\"")))
        return true;
    }
  return false;
}

std::string last_error_lines(const worker::process_runner& runner, const std::string& job_id,
                             std::int64_t size) {
  constexpr std::int64_t max_bytes = 2000;
  const auto offset = std::max<std::int64_t>(0, size - max_bytes);
  const auto log = runner.read_log(job_id, "stderr", offset, max_bytes);
  if (!log)
    return {};
  const std::string_view text = log->data;
  return std::string{trimmed(offset == 0 ? text : text.substr(text.find('\n') + 1))};
}

/// Where a sandboxed build writes before it is copied to `directory`. It lacks the marker of a
/// complete cache entry, so the cache removes it after a crash.
std::string sandbox_build_directory(const std::string& directory) {
  return directory + "-build";
}

} // namespace

std::string interpreter_identity(const std::string& python) {
  const auto defaults = worker::runner_options{}.base_env;
  const auto search_path = std::find_if(defaults.begin(), defaults.end(),
                                        [](const auto& item) { return item.first == "PATH"; });
  std::error_code failure;
  for (const auto& directory : split_list(search_path->second, ':'))
    if (auto real = std::filesystem::canonical(std::filesystem::path{directory} / python, failure);
        !failure)
      return real;
  return python;
}

std::string active_environment_of_server(const std::string& python_option) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const auto* variable = std::getenv("VIRTUAL_ENV");
  const std::string path = variable != nullptr && python_option == "python3" ? variable : "";
  return path.starts_with('/') && ::access((path + "/bin/python").c_str(), X_OK) == 0 ? path : "";
}

result<std::optional<environment_recipe>> find_recipe(const std::string& supplied_lock,
                                                      const cache_pin& bundle) {
  constexpr std::size_t lock_max_bytes = 16 << 20;
  if (!supplied_lock.empty())
    return std::optional{environment_recipe{.lock = supplied_lock}};
  if (!bundle)
    return std::optional<environment_recipe>{};
  for (const auto& [name, from] : {std::pair{"/pylock.toml", lock_source::bundled_lock},
                                   std::pair{"/uv.lock", lock_source::bundled_project}}) {
    auto lock = read_small_file(bundle->path + name, lock_max_bytes);
    if (lock)
      return std::optional{
        environment_recipe{.from = from, .lock = std::move(*lock), .bundle = bundle}};
    if (lock.error().code != ec::not_found)
      return lock.error();
  }
  return std::optional<environment_recipe>{};
}

std::string environment_builder::key_of(const environment_recipe& recipe) const {
  const auto uses_bundle = recipe.bundle && installs_from_bundle(recipe.lock);
  // An instance's private copy of a bundle has the key `BUNDLE-INSTANCE`. All copies are unpacked
  // from the same archive, so only the first part counts.
  const auto bundle_key = uses_bundle ? recipe.bundle->key.substr(0, recipe.bundle->key.find('-'))
                                      : "";
  const auto& python = recipe.python.empty() ? tools_.python : recipe.python;
  // Virtual environments of one interpreter have the same identity, but not the same packages.
  const auto probed_python
    = recipe.from == lock_source::drivers || recipe.from == lock_source::node_python ? python : "";
  // All owners share the environments of drivers, because none of them chooses what is installed.
  // The key still has the user ID, because the account that builds an environment could change it.
  const auto owner = recipe.from == lock_source::drivers ? "" : recipe.owner;
  const auto content = fmt::format("{}{:?} {:?} {}", fmt::join(recipe.packages, ";"),
                                   interpreter_identity(python) + probed_python, bundle_key,
                                   recipe.lock);
  auto key = blobs::sha256_hex(fmt::format("{:?} {} {} {}", owner, recipe.sandbox.has_value(),
                                           recipe.sandbox ? recipe.sandbox->uid : -1, content))
               .substr(0, cache_key_chars);
  // The prefix, a hash of the content alone, lets `finish` find an environment to share files with.
  // Outside a sandbox, a step can write to its environment, so nothing is shared there.
  if (!recipe.sandbox)
    return key;
  return fmt::format("{}-{}", blobs::sha256_hex(content).substr(0, sharing_prefix_chars - 1), key);
}

result<worker::job_spec> environment_builder::make_job(const environment_recipe& recipe,
                                                       const std::string& directory) const {
  auto uv = tools_.find_uv();
  if (!uv && recipe.from != lock_source::drivers)
    return error{ec::precondition_failed,
                 "uv is not installed on this node. Install it in the server's PATH, or set the "
                 "server option uv"};
  auto environment = directory;
  auto lock_directory = recipe.bundle ? recipe.bundle->path : ".";
  worker::job_spec job;
  job.sandbox = recipe.sandbox;
  if (auto& plan = job.sandbox) {
    const auto output = sandbox_build_directory(directory);
    if (::mkdir(output.c_str(), 0700) != 0 || ::chmod(output.c_str(), 0755) != 0)
      return worker::io_error("cannot create " + output, errno);
    if (plan->uid >= 0
        && ::chown(output.c_str(), static_cast<uid_t>(plan->uid), static_cast<gid_t>(plan->gid))
             != 0)
      return worker::io_error("cannot give " + output + " to the step's user", errno);
    if (uv) {
      plan->mounts.push_back({*uv, "/step/uv", false});
      *uv = plan->mounts.back().target;
    }
    environment = sandbox_environment_path;
    plan->mounts.push_back({output, environment, true});
    if (recipe.bundle) {
      lock_directory = sandbox_bundle_path;
      plan->mounts.push_back({recipe.bundle->path, lock_directory, false});
    }
  }
  job.step_uuid = fmt::format("{}{}", build_id_prefix, last_component(directory));
  job.script = build_script(recipe);
  job.argv = {uv.value_or(""), recipe.python.empty() ? tools_.python : recipe.python, environment,
              fmt::format("{}m", build_timeout_minutes), lock_directory};
  job.argv.insert(job.argv.end(), recipe.requirements.begin(), recipe.requirements.end());
  job.argv.insert(job.argv.end(), recipe.packages.begin(), recipe.packages.end());
  job.params_json = recipe.bundle ? "" : recipe.lock;
  job.env = tools_.variables;
  if (!recipe.packages.empty())
    job.env.insert(job.env.end(), tools_.index_variables.begin(), tools_.index_variables.end());
  job.env.insert(job.env.end(), {{"UV_CACHE_DIR", "uv-cache"},
                                 {"UV_LINK_MODE", job.sandbox ? "copy" : "hardlink"},
                                 {"UV_PYTHON_DOWNLOADS", "never"},
                                 {"UV_NO_PROGRESS", "1"},
                                 {"UV_PREVIEW_FEATURES", "pylock"},
                                 {"NO_COLOR", "1"}});
  // By default, bytecode is valid only for the modification time of its source, which sharing
  // changes.
  if (job.sandbox)
    job.env.emplace_back("PYC_INVALIDATION_MODE", "UNCHECKED_HASH");
  job.limits.umask = 022;
  // Stop the build when the server exits: the next server would not know what it is for.
  job.limits.orphan_grace_ms = 0;
  job.grace_ms = 0;
  return job;
}

void environment_builder::build(const environment_recipe& recipe, const std::string& directory,
                                directory_cache::completion done) {
  auto job = make_job(recipe, directory);
  if (!job)
    return finish({{}, directory, nullptr, std::move(done)}, job.error());
  log::info("environment-build-started", {{"owner", recipe.owner}, {"directory", directory}});
  {
    const std::scoped_lock guard{mutex_};
    queued_.push_back({std::move(*job), directory, recipe.bundle, std::move(done)});
  }
  start_next();
}

void environment_builder::start_next() {
  std::unique_lock guard{mutex_};
  while (!queued_.empty() && running_.size() < environment_builds_max) {
    auto next = std::move(queued_.front());
    queued_.pop_front();
    const auto job_id = next.job.step_uuid;
    const auto launched = runner_->launch(next.job);
    if (launched) {
      running_.emplace(job_id, std::move(next));
      continue;
    }
    guard.unlock();
    finish(next, launched);
    guard.lock();
  }
}

bool environment_builder::is_build(const std::string& job_id) {
  return job_id.starts_with(build_id_prefix);
}

void environment_builder::on_ended(const std::string& job_id, const worker::job_result& outcome) {
  std::unique_lock guard{mutex_};
  const auto build = running_.extract(job_id);
  guard.unlock();
  start_next();
  if (build)
    finish(build.mapped(), judge(build.mapped(), outcome));
  // If this fails, the directory is removed later with the other old run directories.
  (void)runner_->erase(job_id);
}

void environment_builder::finish(const pending_build& build, status built) {
  const auto output = sandbox_build_directory(build.directory);
  std::unique_lock guard{copy_mutex_, std::defer_lock};
  if (built && build.job.sandbox) {
    guard.lock();
    const std::string name{last_component(build.directory)};
    const auto peer = cache_.find_by_prefix(name.substr(0, sharing_prefix_chars));
    built = copy_sharing_files(output, build.directory, peer ? peer->path : "");
  }
  // If this fails, the directory is removed at the next start of the node.
  (void)worker::remove_tree(output);
  // Sync before the cache marks the entry as complete. Otherwise a power failure could leave a
  // marked entry with empty files.
  build.done(built ? sync_tree(build.directory) : built);
}

status environment_builder::judge(const pending_build& build,
                                  const worker::job_result& outcome) const {
  if (outcome.how != worker::job_result::outcome::exited)
    return error{ec::unavailable, "its build did not finish. " + outcome.message};
  if (outcome.exit_code == exit_code_of_timeout)
    return error{ec::unprocessable,
                 fmt::format("uv did not finish within {} minutes", build_timeout_minutes)};
  if (outcome.exit_code != 0)
    return error{outcome.exit_code == exit_code_without_uv ? ec::precondition_failed
                                                           : ec::unprocessable,
                 last_error_lines(*runner_, build.job.step_uuid, outcome.stderr_bytes)};
  return unit{};
}

} // namespace tutti::files
