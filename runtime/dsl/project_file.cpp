#include "runtime/dsl/project_file.hpp"

#include "runtime/base/relative_path.hpp"
#include "runtime/dsl/document.hpp"
#include "runtime/dsl/environment_classes.hpp"
#include "runtime/dsl/project_alerts.hpp"
#include "runtime/dsl/project_calendars.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "runtime/model/projects/project.hpp"

#include <algorithm>
#include <array>

// Reads `tutti.yaml`, the file that names a project and holds what its workflows share:
// environments, alerts and calendars. Unknown keys are errors, and all mistakes are
// reported together with their positions. Limits and roles are rejected here, because an
// administrator sets them and a repository must not raise its own.
//
// `document_kind_in` tells a deployment what each other file of the directory defines.
namespace tutti::dsl {

namespace {

constexpr std::array<std::string_view, 9> project_file_keys{
  "name",       "in_place",     "exclude",
  "airflow",    "alerts",       "calendars",
  "source_url", "environments", "environment_connections"};

std::vector<std::string> read_project_patterns(const entry& item, const path& here, report& out) {
  if (item.value.kind != node_kind::list)
    out.add(item.at(), here, "expected a list of patterns, such as [tests/]");
  std::vector<std::string> patterns;
  patterns.reserve(item.value.items.size());
  for (const auto& pattern : item.value.items) {
    if (pattern.kind != node_kind::scalar || pattern.text.empty()
        || pattern.text.find('\n') != std::string::npos)
      out.add(pattern.at, path{here, patterns.size()}, "expected one pattern, as in .gitignore");
    patterns.push_back(pattern.text);
  }
  return patterns;
}

/// Rejects `environment_params`, and any `edition` but 2, which has no effect. A rollback or a
/// promotion reads a stored file, which may have them.
void read_retired_project_key(const entry& item, const path& here, bool is_stored,
                              project_file& file, report& out) {
  if (item.key.text == "edition") {
    if (!is_stored && (item.value.text != "2" || item.value.literal_text))
      out.add(item.at(), here,
              "there are no editions; remove this key, and see UPGRADING.md for the defaults that "
              "differ from edition 1");
  } else if (is_stored) {
    for (const auto& name : item.value.items)
      file.required_params.push_back(name.text);
  } else {
    const auto name = item.value.items.empty() ? "schema" : item.value.items.front().text;
    out.add(
      item.key.at, here,
      "replace this key with a class that sets each param, such as environments: {\"pr-*\": "
      "{params: {"
        + name
        + ": \"test_{env_id}\"}}}; an environment that matches no class keeps its values from "
          "'tutti env set'");
  }
}

/// Whether there is only white space, comments and document markers.
bool is_blank_project_file(std::string_view text) {
  for (std::size_t at = 0;; at = text.find_first_of("\r\n", at)) {
    at = text.find_first_not_of(" \t\r\n-.", at);
    if (at == std::string_view::npos || text[at] != '#')
      return at == std::string_view::npos;
  }
}

bool is_source_url_pattern(std::string url) {
  constexpr std::size_t url_max_bytes = 500;
  for (const std::string_view placeholder : {"{commit}", "{path}"})
    if (const auto at = url.find(placeholder); at != std::string::npos)
      url.erase(at, placeholder.size());
  return (url.starts_with("https://") || url.starts_with("http://")) && url.size() <= url_max_bytes
         && url.find_first_of("{} \t\r\n") == std::string::npos;
}

void read_project_string(const entry& item, const path& here, project_file& file, report& out) {
  const auto& text = item.value.text;
  if (item.value.kind != node_kind::scalar) {
    out.add(item.at(), here, "expected a string");
  } else if (item.key.text == "name") {
    file.name = text;
    if (const auto valid = model::check_project_name(text); !valid)
      out.add(item.at(), here, valid.error().message);
  } else if (item.key.text == "source_url") {
    file.source_url = text;
    if (!is_source_url_pattern(text))
      out.add(item.at(), here,
              "expected an HTTP or HTTPS URL, in which {commit} and {path} may each occur once");
  } else if (const auto directory = normalize_relative_path(text);
             directory && text.find_first_of("*?\\") == std::string::npos) {
    file.environment_connections = *directory + "/";
  } else {
    out.add(item.at(), here, "expected a directory below the project file, without wildcards");
  }
}

void read_project_key(const entry& item, const path& here, project_file& file, report& out) {
  const auto& key = item.key.text;
  if (key == "exclude")
    file.exclude = read_project_patterns(item, here, out);
  else if (key == "in_place")
    file.in_place = member_reader{item, here, out}.boolean().value_or(true);
  else if (key == "alerts")
    file.alerts = read_project_alerts(item, here, out);
  else if (key == "calendars")
    file.calendars = read_project_calendars(item, here, out);
  else if (key == "airflow")
    file.airflow = read_project_patterns(item, here, out);
  else if (key == "environments")
    file.environments = read_environment_classes(item, here, out);
  else if (std::ranges::count(project_file_keys, key) > 0)
    read_project_string(item, here, file, out);
  else if (key == "weight" || key == "roles" || key.starts_with("max_"))
    out.add(
      item.key.at, here,
      "administrators set limits with 'tutti project set', and roles with 'tutti role grant'");
  else
    out.add_unknown(item.key.at, here, "unknown key", key, project_file_keys);
}

} // namespace

result<project_file> read_project_file(std::string_view text, bool is_stored) {
  if (is_blank_project_file(text)) {
    report out;
    out.add({}, "the project file is empty; add the line 'project: {name: NAME}'");
    return out.to_error();
  }
  project_file file;
  const auto valid = read_document(text, "project", [&](const entry& root, report& out) {
    const path where{"project"};
    if (!root.value.find("name"))
      out.add(root.key.at, where, "the key \"name\" is required");
    for (const auto& item : root.value.entries)
      if (item.key.text == "edition" || item.key.text == "environment_params")
        read_retired_project_key(item, path{where, item.key.text}, is_stored, file, out);
      else if (item.named())
        read_project_key(item, path{where, item.key.text}, file, out);
  });
  TUTTI_TRY(valid);
  if (!file.environments.empty())
    for (const auto& param : file.environments.front().params)
      if (std::ranges::count(file.required_params, param.first) == 0)
        file.required_params.push_back(param.first);
  return file;
}

result<std::string_view> document_kind_in(std::string_view text) {
  report out;
  const auto root = load_tree(text, out);
  if (!root)
    return out.to_error();
  if (root->find("template") && is_template_document(text))
    return std::string_view{"template"};
  if (root->find("workflow") || root->find("Workflow") || root->find("tutti"))
    return std::string_view{"workflow"};
  // A source whose key `signal` or `connection` has lost its indentation is still a source.
  for (const std::string_view key : {"sink", "source", "signal", "connection", "project"})
    if (root->find(key))
      return key;
  const auto* definition = root->find("definition");
  return std::string_view{
    definition && (definition->value.find("job_type") || definition->value.find("step_type"))
      ? "template"
      : ""};
}

} // namespace tutti::dsl
