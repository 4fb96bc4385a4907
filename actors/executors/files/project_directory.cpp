#include "actors/executors/files/project_directory.hpp"

#include "actors/executors/files/bundle_archive.hpp"
#include "actors/executors/files/env_file.hpp"
#include "actors/executors/files/file_system.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/model/projects/project.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <mutex>

namespace tutti::files {

namespace {

constexpr std::size_t project_settings_bytes_max = 1 << 20;
constexpr std::size_t linked_entries_max = 200'000;

using optional_sandbox = std::optional<worker::sandbox_plan>;

bool give_descriptor(int descriptor, const optional_sandbox& sandbox) {
  return !sandbox || sandbox->uid < 0
         || ::fchown(descriptor, static_cast<uid_t>(sandbox->uid), static_cast<gid_t>(sandbox->gid))
              == 0;
}

/// Steps control the entries below `root`, and may be running, so no link is followed.
status write_kept_file(const std::string& root, const std::filesystem::path& name,
                       std::string_view content, mode_t mode, const optional_sandbox& sandbox) {
  constexpr auto staged = ".tutti-push";
  const auto failure = [&] {
    return worker::io_error("Cannot write " + name.string() + " into " + root, errno);
  };
  auto parent = TUTTI_TRY(open_directory(root));
  for (const auto& part : name.parent_path()) {
    const auto is_new = ::mkdirat(parent.get(), part.c_str(), 0755) == 0;
    parent = open_beneath(parent.get(), part, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (!parent || (is_new && !give_descriptor(parent.get(), sandbox)))
      return failure();
  }
  ::unlinkat(parent.get(), staged, 0);
  const auto file = TUTTI_TRY(create_file(parent.get(), staged, mode));
  if (::write(file.get(), content.data(), content.size()) != std::ssize(content)
      || !give_descriptor(file.get(), sandbox) || ::fsync(file.get()) != 0
      || ::renameat(parent.get(), staged, parent.get(), name.filename().c_str()) != 0)
    return failure();
  return unit{};
}

/// Whether `name` is a regular file with exactly this content.
bool has_kept_content(int root, const std::string& name, std::string_view content) {
  const auto file = open_beneath(root, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  struct stat info = {};
  if (!file || ::fstat(file.get(), &info) != 0 || !S_ISREG(info.st_mode))
    return false;
  std::array<char, 16'384> piece{};
  for (;;) {
    const auto size = ::read(file.get(), piece.data(), piece.size());
    if (size <= 0)
      return size == 0 && content.empty();
    if (!content.starts_with(std::string_view{piece.data(), static_cast<std::size_t>(size)}))
      return false;
    content.remove_prefix(static_cast<std::size_t>(size));
  }
}

error kept_files_conflict(const std::string& directory, std::vector<std::string> names) {
  constexpr std::size_t named_max = 20;
  std::ranges::sort(names);
  if (names.size() > named_max) {
    names.resize(named_max);
    names.emplace_back("...");
  }
  return {ec::precondition_failed,
          fmt::format("Both a push and the project's steps have changed {}, so the step did not "
                      "start. To keep the server's file, add its name to .tuttiignore and deploy "
                      "again. To use the pushed file, move the server's file out of {} and restart "
                      "the run",
                      fmt::join(names, ", "), directory)};
}

/// The files of the bundle that differ from those in `pushed`, which has a copy of each file as it
/// was last pushed. Fails if writing one would replace content that no push has written.
result<std::vector<std::string>> files_to_update(const std::string& bundle,
                                                 const std::string& directory,
                                                 const std::string& pushed) {
  namespace fs = std::filesystem;
  const auto kept = TUTTI_TRY(open_directory(directory));
  std::vector<std::string> names;
  std::vector<std::string> conflicts;
  std::error_code failure;
  for (fs::recursive_directory_iterator entry{bundle, failure};
       !failure && entry != fs::recursive_directory_iterator{}; entry.increment(failure)) {
    const auto name = entry->path().lexically_relative(bundle);
    std::error_code unknown;
    if (name == ".tutti" || name.filename() == "__pycache__")
      entry.disable_recursion_pending();
    if (!entry->is_regular_file(unknown))
      continue;
    const auto content = TUTTI_TRY(read_small_file(entry->path(), bundle_unpacked_max_bytes));
    const auto before = read_small_file(pushed / name, bundle_unpacked_max_bytes);
    if (before && *before == content)
      continue;
    const auto is_absent = !open_beneath(kept.get(), name, O_PATH | O_NOFOLLOW) && errno == ENOENT;
    const auto loses_nothing = is_absent || (before && has_kept_content(kept.get(), name, *before))
                               || has_kept_content(kept.get(), name, content);
    (loses_nothing ? names : conflicts).push_back(name);
  }
  if (failure)
    return worker::io_error("Cannot copy the bundle into " + directory, failure.value());
  if (!conflicts.empty())
    return kept_files_conflict(directory, std::move(conflicts));
  return names;
}

status copy_changed_files(const std::filesystem::path& bundle, const std::string& directory,
                          const std::string& pushed, const optional_sandbox& sandbox) {
  namespace fs = std::filesystem;
  const auto names = TUTTI_TRY(files_to_update(bundle, directory, pushed));
  for (const auto& name : names) {
    const auto content = TUTTI_TRY(read_small_file(bundle / name, bundle_unpacked_max_bytes));
    std::error_code unknown;
    const auto is_program
      = (fs::status(bundle / name, unknown).permissions() & fs::perms::owner_exec)
        != fs::perms::none;
    TUTTI_TRY(write_kept_file(directory, name, content, is_program ? 0755 : 0644, sandbox));
    TUTTI_TRY(write_kept_file(pushed, name, content, 0600, {}));
  }
  return unit{};
}

} // namespace

project_directory find_project_directory(const project_directory_options& options,
                                         std::string_view owner, const std::string& bundle) {
  if (!options.in_place.empty() && bundle.empty())
    return {options.in_place, options.in_place, true};
  // Any other bundle has its data, and runs as on every server.
  if (!options.in_place.empty()) {
    std::ifstream paths{bundle + "/" + in_place_bundle_file};
    project_directory found{.is_in_place = true};
    if (std::getline(paths, found.start, '\0') && std::getline(paths, found.root, '\0'))
      return found;
  }
  const auto project = model::project_of_owner(owner);
  // The tasks of an Airflow DAG share files in their own way.
  if (!project || std::ranges::count(options.kept_projects, *project) == 0
      || ::access((bundle + "/.tutti/own-import-path").c_str(), F_OK) == 0)
    return {};
  const auto root = options.kept_root + "/" + std::string{*project} + "/files";
  return {root, root, false};
}

status add_user_variables(const project_directory_options& options, worker::job_spec& spec) {
  auto variables = spec.sandbox ? variable_list{} : options.variables;
  std::string names;
  const auto text = read_small_file(options.in_place + "/.env", project_settings_bytes_max);
  if (!text && text.error().code == ec::too_large)
    return text.error();
  auto of_file = TUTTI_TRY(parse_env_file(text ? *text : "", options.variables));
  for (auto& variable : of_file)
    if (!variable.first.starts_with("TUTTI_")
        && std::ranges::count(options.variables, variable.first, &variable_list::value_type::first)
             == 0) {
      names += variable.first + " ";
      variables.push_back(std::move(variable));
    }
  variables.emplace_back("TUTTI_ENV_FILE_NAMES", names);
  spec.env.insert(spec.env.begin(), variables.begin(), variables.end());
  return unit{};
}

status update_kept_directory(const std::string& directory, const std::string& bundle,
                             const optional_sandbox& sandbox) {
  static std::mutex mutex;
  const std::scoped_lock guard{mutex};
  const auto project = std::filesystem::path{directory}.parent_path();
  std::error_code failure;
  std::filesystem::create_directories(project / "pushed", failure);
  if (::mkdir(directory.c_str(), 0755) == 0
      && !give_descriptor(TUTTI_TRY(open_directory(directory)).get(), sandbox))
    return worker::io_error("Cannot give " + directory + " to the step's user", errno);
  // The path of an unpacked bundle identifies its content.
  const auto last = read_small_file(project / "last-bundle", project_settings_bytes_max);
  if (bundle.empty() || (last && *last == bundle))
    return unit{};
  TUTTI_TRY(copy_changed_files(bundle, directory, project / "pushed", sandbox));
  return write_kept_file(project, "last-bundle", bundle, 0600, {});
}

status link_project_entries(const std::string& source, const std::string& target,
                            const std::string& directory, const std::vector<std::string>& outputs) {
  namespace fs = std::filesystem;
  std::error_code failure;
  std::size_t count = 0;
  for (fs::recursive_directory_iterator entry{source, fs::directory_options::skip_permission_denied,
                                              failure};
       !failure && entry != fs::recursive_directory_iterator{}; entry.increment(failure)) {
    if (++count > linked_entries_max)
      return error{ec::too_large, "The output files search too many files; use a subdirectory"};
    const std::string name = entry->path().lexically_relative(source);
    const auto is_output = std::ranges::any_of(outputs, [&](const std::string& pattern) {
      return pattern == name || matches_path(pattern, name);
    });
    const auto may_have_outputs = std::ranges::any_of(outputs, [&](const std::string& pattern) {
      return is_at_or_below(pattern, name)
             || (may_match_below(pattern, name) && !name.starts_with('.'));
    });
    std::error_code ignored; // An input file has the name.
    const auto path = fs::path{directory} / name;
    if (!is_output && fs::is_directory(entry->symlink_status(ignored))
        && (fs::exists(path, ignored) ? fs::is_directory(path, ignored) : may_have_outputs)) {
      fs::create_directory(path, ignored);
      continue;
    }
    entry.disable_recursion_pending();
    if (!is_output)
      fs::create_symlink(fs::path{target} / name, path, ignored);
  }
  if (failure)
    return worker::io_error("Cannot list the files of " + source, failure.value());
  return unit{};
}

} // namespace tutti::files
