#include "tools/ctl/definition_file.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/workflows/definition_advice.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "actors/executors/files/bundle_packing.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "config/options/node_options.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/dsl/document.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/json_forms/expansion.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/dsl/script_files.hpp"
#include "runtime/model/json.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/untracked_files.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <system_error>
#include <utility>

namespace tutti::ctl {

namespace {

bool has_ending(std::string_view name, std::string_view ending) {
  return name.size() > ending.size() && name.substr(name.size() - ending.size()) == ending;
}

bool begins_with_brace(std::string_view text) {
  const auto first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && text[first] == '{';
}

/// YAML in the flow style starts with a brace too, and can even be valid JSON.
bool is_json_format(std::string_view name, std::string_view text) {
  if (!begins_with_brace(text))
    return has_ending(name, ".json");
  if (!has_ending(name, ".yaml") && !has_ending(name, ".yml"))
    return true;
  const auto document = model::parse_text(text);
  if (!document)
    return false;
  const auto* workflow = document->as_object().if_contains("workflow");
  const auto* keys = workflow != nullptr ? workflow->if_object() : nullptr;
  return keys == nullptr || keys->contains("steps") || !keys->contains("jobs");
}

std::string_view yaml_in(const definition_file& file) {
  return file.json ? std::string_view{} : file.text;
}

result<model::workflow_create_request> read(const definition_file& file,
                                            std::vector<dsl::mistake>* hints,
                                            const dsl::template_lookup& templates = {}) {
  if (file.incomplete)
    return *file.incomplete;
  if (!file.json)
    return http::read_yaml_definition(file.text, templates, hints);
  auto request = model::parse_text(file.text);
  if (!request)
    return request.error();
  return dsl::read_json_workflow(*std::move(request), hints, templates);
}

/// Reads one byte more than a document may have, at most.
result<std::string> read_script(const std::filesystem::path& name) {
  std::error_code why;
  if (!std::filesystem::is_regular_file(name, why))
    return bad_request("file '" + name.string() + "' does not exist");
  std::ifstream in{name, std::ios::binary};
  std::string text(dsl::size_limit + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!in.is_open() || in.bad())
    return bad_request("file '" + name.string() + "' cannot be read");
  text.resize(static_cast<std::size_t>(in.gcount()));
  return text;
}

/// @param directory the path as the definition has it
result<code_bundle> pack_code_bundle(const invocation& call, const std::filesystem::path& root,
                                     const std::string& directory,
                                     const std::set<std::string>& named) {
  auto packed = files::pack_bundle(root, bundle_target_of(call), named);
  if (!packed)
    return packed.error();
  auto summary = "bundle " + directory + ": "
                 + counted(static_cast<std::int64_t>(packed->file_count), "file") + ", "
                 + size_text(std::ssize(packed->bytes));
  if (!packed->left_out.empty())
    summary += "; left out as possible credentials or environments: ";
  for (const auto& name : packed->left_out)
    summary.append(name).append(&name == &packed->left_out.back()
                                  ? ". To include one, add the line !NAME to .tuttiignore"
                                  : ", ");
  return code_bundle{.sha256 = packed->sha256,
                     .bytes = std::make_shared<const std::string>(std::move(packed->bytes)),
                     .summary = std::move(summary),
                     .root = root.native(),
                     .untracked = std::move(packed->untracked),
                     .undecided = std::move(packed->undecided)};
}

/// Packs a directory, which is relative to the file. @returns the digest
result<std::string> add_bundle(const invocation& call, definition_file& file,
                               const std::string& directory, bundle_cache& bundles) {
  const auto path = std::filesystem::path{file.name}.parent_path() / directory;
  std::error_code missing;
  const auto root = std::filesystem::canonical(path, missing);
  if (missing)
    return error{ec::not_found, "there is no directory " + path.string()};
  auto* bundle = &bundles[root.native()];
  if (!bundle->bytes)
    *bundle = TUTTI_TRY(pack_code_bundle(call, root, directory, {}));
  std::set<std::string> named;
  if (!bundle->untracked.empty() || !bundle->undecided.empty())
    named = named_files(file.text, std::filesystem::current_path(missing) / file.name, root);
  // Only a definition that names an untracked file needs a bundle of its own.
  auto key = root.native();
  for (const auto& name : bundle->untracked)
    if (named.contains(name))
      key.append(1, '\0').append(name);
  bundle = &bundles[key];
  if (!bundle->bytes)
    *bundle = TUTTI_TRY(pack_code_bundle(call, root, directory, named));
  if (!bundle->untracked.empty() && !std::exchange(bundle->is_untracked_reported, true))
    call.err() << "tutti: bundle "
               << one_line(directory + ": " + untracked_notice(bundle->untracked)) << "\n";
  file.bundles.emplace_back(*bundle).named = std::move(named);
  return bundle->sha256;
}

bool is_definition_name(std::string_view name) {
  for (auto ending : {".yaml", ".yml", ".json"})
    if (has_ending(name, ending))
      return true;
  return false;
}

std::vector<diagnostic> hint_texts(const definition_file& file,
                                   const result<model::workflow_create_request>& request,
                                   const std::vector<dsl::mistake>& hints) {
  return http::located_hints(request ? &*request : nullptr, hints, yaml_in(file),
                             *actors::process_language());
}

/// What is wrong with what was read, or why it was not.
std::optional<error> judged(const result<model::workflow_create_request>& request) {
  if (!request)
    return request.error();
  auto verdict = http::judge_push(*request, model::limits{}, *actors::process_language(),
                                  wall_clock_ms());
  return verdict.invalid ? verdict.invalid : verdict.unfit;
}

/// The cause of a failed validation without details, if the definition exceeds the default size
/// limit.
std::optional<std::string> size_mistake_of(const definition_file& file, const error& refusal) {
  if (refusal.code != ec::bad_request || !refusal.details.empty())
    return std::nullopt;
  const auto request = read(file, nullptr, http::assume_template);
  return request ? http::size_mistake(*request, workflow_limits{}.definition_max_bytes)
                 : std::nullopt;
}

} // namespace

std::string_view definition_file::content_type() const {
  return json ? "application/json" : "application/yaml";
}

const document_kind* definition_file::kind() const {
  return document_kind_of(text);
}

result<definition_file> read_definition_text(const std::string& name) {
  definition_file file{name, {}, false};
  std::ostringstream text;
  if (name == "-") {
    text << std::cin.rdbuf();
  } else {
    std::error_code why;
    if (!std::filesystem::exists(name, why))
      return error{ec::bad_request, "file '" + name + "' does not exist"};
    std::ifstream in{name, std::ios::binary};
    if (std::filesystem::is_directory(name, why) || !in)
      return error{ec::bad_request, "file '" + name + "' cannot be read"};
    text << in.rdbuf();
  }
  file.text = text.str();
  if (file.text.starts_with("\xEF\xBB\xBF"))
    file.text.erase(0, 3);
  if (auto yaml = dsl::strict_document_in_json(file.text))
    file.text = *std::move(yaml);
  else
    file.json = is_json_format(name, file.text);
  return file;
}

result<definition_file> read_definition(const invocation& call, const std::string& name) {
  auto file = read_definition_text(name);
  if (!file)
    return file;
  if (name.ends_with(dsl::project_file_name) && dsl::has_root_key(file->text, "project"))
    return bad_request("'" + name + "' is a project file; name its directory instead");
  bundle_cache bundles;
  complete_definition(call, *file, bundles);
  return file;
}

void complete_definition(const invocation& call, definition_file& file, bundle_cache& bundles) {
  // Parsing would be most of the time that the push of a large project takes.
  const auto mentions = [&](const char* key) { return file.text.find(key) != std::string::npos; };
  if (file.json || !(mentions("file") || mentions("bundle")))
    return;
  if (const auto* kind = file.kind(); kind && kind->key != "template")
    return;
  auto whole = dsl::inline_script_files(file.text, [&](const std::string& script) {
    return read_script(std::filesystem::path{file.name}.parent_path() / script);
  });
  if (whole)
    whole = dsl::resolve_bundles(*whole, [&](const std::string& directory) {
      return add_bundle(call, file, directory, bundles);
    });
  if (!whole)
    file.incomplete = whole.error();
  else if (*whole != file.text)
    file.written = std::exchange(file.text, *std::move(whole));
}

bool is_folder(const std::string& name) {
  std::error_code why;
  return std::filesystem::is_directory(name, why);
}

result<std::vector<std::string>> definitions_in(const std::string& folder) {
  namespace fs = std::filesystem;
  std::vector<std::string> names;
  std::error_code why;
  for (fs::recursive_directory_iterator i{folder, why}, end; !why && i != end; i.increment(why)) {
    const auto name = i->path().filename().string();
    std::error_code unknown;
    if (name.starts_with('.') && i->is_directory(unknown))
      i.disable_recursion_pending();
    else if (is_definition_name(name) && i->is_regular_file(unknown))
      names.push_back(i->path().string());
  }
  if (why)
    return error{ec::bad_request, "directory '" + folder + "' cannot be read: " + why.message()};
  if (names.empty())
    return error{ec::bad_request, "directory '" + folder + "' has no .yaml, .yml or .json files"};
  std::sort(names.begin(), names.end());
  return names;
}

bool names_file(const std::string& word) {
  std::error_code why;
  // `etl.py` is also a valid workflow id.
  if (const auto python = python_file_of(word); python && *python != word)
    return true;
  return is_definition_name(word) || word == "-" || word.find('/') != std::string::npos
         || word == "." || word == ".."
         || (std::filesystem::exists(word, why) && !is_folder(word));
}

result<model::workflow_create_request> read_request(const definition_file& file) {
  return read(file, nullptr);
}

findings examine(const definition_file& file) {
  if (const auto* kind = file.kind()) {
    const auto valid = file.incomplete ? *file.incomplete : kind->check(file.text);
    return {valid ? std::vector<diagnostic>{} : mistakes_of(file, valid.error()), {}};
  }
  std::vector<dsl::mistake> hints;
  const auto request = read(file, &hints);
  const auto refusal = judged(request);
  return {refusal ? mistakes_of(file, *refusal) : std::vector<diagnostic>{},
          hint_texts(file, request, hints)};
}

std::vector<diagnostic> hints_of(const definition_file& file) {
  std::vector<dsl::mistake> hints;
  const auto request = read(file, &hints, http::assume_template);
  return hint_texts(file, request, hints);
}

std::vector<diagnostic> mistakes_of(const definition_file& file, const error& refusal) {
  const auto request = read(file, nullptr, http::assume_template);
  if (auto size = size_mistake_of(file, refusal))
    return diagnostics_of({*size});
  // The first thing that a newcomer's definition lacks.
  if (refusal.reason == error_reason::owner_required)
    return diagnostics_of({std::string{"a new workflow needs an owner; add "}
                           + (file.json ? R"("properties": {"owner": "NAME"} beside "workflow")"
                                        : "the line 'owner: NAME' below 'workflow:'")});
  return http::located_errors(request ? &*request : nullptr, refusal, yaml_in(file));
}

boost::json::value workflow_of(const definition_file& file) {
  const auto request = read(file, nullptr, http::assume_template);
  return request ? model::to_json(request->workflow) : boost::json::value{};
}

} // namespace tutti::ctl
