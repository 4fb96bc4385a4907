#include "tools/ctl/project/directory_scan.hpp"

#include "actors/executors/files/bundle_exclusions.hpp"
#include "runtime/dsl/yaml_tree.hpp"
#include "tools/ctl/python_kind.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>

// Walks a project's directory and classifies each file by its content: a YAML or JSON definition,
// Python with workflows, an Airflow DAG, or something to ignore. It honours `exclude` and
// `.gitignore`, and does not enter linked directories or other projects. In doubt, a damaged file
// counts as a definition, and so fails the push. If it were ignored, `--prune` would retire its
// workflow.
namespace tutti::ctl {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t scanned_max_bytes = std::size_t{16} << 20U;

/// Makes the keywords of a UTF-16 file readable, so that it is rejected instead of ignored.
std::string narrowed_text(std::string text) {
  std::erase_if(text, [](char byte) { return byte == '\0' || byte == '\xFE' || byte == '\xFF'; });
  return text;
}

/// Guesses whether a file that cannot be parsed is a definition: a known key is its first word or
/// starts a line, or it has `"workflow":` anywhere.
bool mentions_definition_key(std::string_view text) {
  constexpr std::array keys{"tutti",  "workflow", "Workflow", "definition", "connection",
                            "source", "signal",   "sink",     "template"};
  // A file of a Helm chart can start with `{{ template`.
  const auto start = text.starts_with("{{")
                       ? std::string_view{}
                       : text.substr(std::min(text.find_first_not_of("{\" \t\r\n"), text.size()));
  return text.find("\"workflow\":") != std::string_view::npos
         || std::ranges::any_of(keys, [&](const char* key) {
              return start.substr(0, start.find_first_of("\": \r\n")) == key
                     || text.find(fmt::format("\n{}:", key)) != std::string_view::npos;
            });
}

/// A damaged definition counts, because `--prune` would retire one that is ignored.
bool is_meant_as_definition(const definition_file& file) {
  // Saves parsing most files.
  if (file.text.find("\nworkflow:") != std::string::npos)
    return true;
  const auto kind = dsl::document_kind_in(file.text);
  if (!kind)
    return mentions_definition_key(narrowed_text(file.text));
  if (!kind->empty())
    return *kind != "project";
  dsl::report ignored;
  const auto root = dsl::load_tree(file.text, ignored);
  return root && std::ranges::any_of(root->entries, [](const auto& item) {
           return item.value.find("id") && item.value.find("jobs");
         });
}

bool is_python_test(const std::string& name) {
  return name.starts_with("test_") || name.ends_with("_test.py") || name == "conftest.py";
}

/// Git leaves an empty directory for a submodule that is not checked out.
bool is_missing_submodule(const fs::path& directory) {
  std::error_code unknown;
  if (!fs::is_empty(directory, unknown))
    return false;
  const auto path = fs::canonical(directory, unknown);
  for (auto above = path.parent_path(); above.has_relative_path(); above = above.parent_path())
    if (auto modules = read_definition_text(above / ".gitmodules")) {
      std::erase(modules->text, '\r');
      return modules->text.find(fmt::format("path = {}\n", path.lexically_relative(above).native()))
             != std::string::npos;
    }
  return false;
}

class directory_scanner {
public:
  directory_scanner(fs::path root, const dsl::project_file& settings)
    : root_(std::move(root)),
      detects_dags_(settings.airflow.empty()) {
    for (const auto& pattern : settings.exclude)
      excluded_.add(pattern, {});
    for (const auto& pattern : settings.airflow)
      airflow_.add(pattern, {});
  }

  /// Scans one directory and those below it.
  /// @param prefix empty, or a relative path that ends with a slash
  /// @param is_airflow the directory matches a pattern of `airflow` in the project file
  // NOLINTNEXTLINE(misc-no-recursion): as deep as the directories; links are not followed
  status visit(const std::string& prefix, bool is_airflow) {
    if (const auto rules = read_definition_text(root_ / prefix / ".gitignore"))
      git_.add(rules->text, prefix);
    std::error_code failure;
    std::vector<std::string> paths;
    for (fs::directory_iterator entry{root_ / prefix, failure}, end; !failure && entry != end;
         entry.increment(failure))
      paths.push_back(prefix + entry->path().filename().string());
    if (failure)
      return bad_request(fmt::format("directory '{}' cannot be read: {}", (root_ / prefix).native(),
                                     failure.message()));
    std::ranges::sort(paths);
    for (const auto& path : paths) {
      const auto is_directory = is_folder(root_ / path);
      if (is_skipped_silently(path, is_directory))
        continue;
      const auto name = is_directory ? path + "/" : path;
      const auto has_dags = airflow_.ignores(path, is_directory).value_or(is_airflow);
      if (is_skipped(path, is_directory))
        found_.ignored.push_back(name);
      else if (auto added = is_directory ? visit(name, has_dags) : add_file(name, has_dags); !added)
        return added;
    }
    return unit{};
  }

  directory_contents finish() && {
    // Files that only may have DAGs count only if at least one is sure to have them.
    if (detects_dags_ && !has_dags_) {
      found_.ignored.insert(found_.ignored.end(), found_.dag_files.begin(), found_.dag_files.end());
      found_.dag_files.clear();
    }
    return std::move(found_);
  }

private:
  /// Whether the path is not even listed as ignored. Hidden names are skipped, unless a negated
  /// pattern of `exclude` includes them.
  bool is_skipped_silently(const fs::path& path, bool is_directory) const {
    constexpr std::array extensions{".yaml", ".yml", ".json", ".py"};
    if (!is_directory && std::ranges::count(extensions, path.extension().string()) == 0)
      return true;
    const auto name = path.filename().string();
    return excluded_.ignores(path.native(), is_directory).value_or(name.starts_with('.'))
           || name == "__pycache__" || name == "node_modules"
           || (is_directory && exclusions_.is_installation(root_ / path));
  }

  /// Whether the path is listed as ignored without being read. A negated pattern of `exclude` takes
  /// precedence over `.gitignore`.
  bool is_skipped(const std::string& path, bool is_directory) const {
    std::error_code unknown;
    if (excluded_.ignores(path, is_directory) != false && git_.ignores(path, is_directory) == true)
      return true;
    const auto location = root_ / path;
    if (is_directory)
      return fs::is_symlink(location, unknown) || is_project_directory(location)
             || is_missing_submodule(location);
    return fs::is_other(location, unknown)
           || (fs::file_size(location, unknown) > scanned_max_bytes && !unknown);
  }

  status add_file(const std::string& path, bool is_airflow) {
    auto file = TUTTI_TRY(read_definition_text(root_ / path));
    if (path.ends_with(".py"))
      list_for_python(path, python_kind_of(narrowed_text(file.text)), is_airflow).push_back(path);
    else if (is_meant_as_definition(file) && !is_data_document(file.text, path.ends_with(".json")))
      found_.documents.push_back(std::move(file));
    else if (path != dsl::project_file_name)
      found_.ignored.push_back(path);
    return unit{};
  }

  std::vector<std::string>& list_for_python(const fs::path& path, python_kind kind,
                                            bool is_airflow) {
    if (kind == python_kind::marked_workflows)
      return found_.python_files;
    if (kind == python_kind::workflows)
      return is_python_test(path.filename()) ? found_.ignored : found_.python_files;
    if (kind == python_kind::other || !(detects_dags_ || is_airflow))
      return found_.ignored;
    has_dags_ = has_dags_ || kind == python_kind::dags || is_in_dag_folder(root_ / path);
    return found_.dag_files;
  }

  fs::path root_;
  bool detects_dags_; ///< the project file has no `airflow` patterns, so DAGs are found by content
  bool has_dags_ = false;
  files::ignore_rules excluded_;
  files::ignore_rules airflow_;
  files::ignore_rules git_;
  files::bundle_exclusions exclusions_;
  directory_contents found_;
};

} // namespace

bool is_project_directory(const fs::path& directory) {
  const auto path = directory / dsl::project_file_name;
  if (std::error_code unknown; directory.empty() || !fs::is_regular_file(path, unknown))
    return false;
  const auto file = read_definition_text(path);
  const auto kind = file ? dsl::document_kind_in(file->text) : file.error();
  return !kind || kind->empty() || *kind == "project";
}

result<directory_contents> scan_directory(const fs::path& directory,
                                          const dsl::project_file& settings) {
  directory_scanner scanner{directory, settings};
  TUTTI_TRY(scanner.visit({}, false));
  return std::move(scanner).finish();
}

} // namespace tutti::ctl
