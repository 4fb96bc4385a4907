#include "actors/api/deployments/manifest.hpp"

#include "actors/api/deployments/source_link.hpp"
#include "actors/api/version.hpp"
#include "actors/executors/blobs/sha256.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/stored.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

// Reads, stores and reopens the *manifest* of a deployment: the project file, the text of all
// definitions, and the Git commit. A client sends it as JSON, which is checked strictly. The server
// adds what it did with each document, and stores the result as a blob. Rollbacks and promotions
// apply a stored manifest again, so they deploy exactly the earlier files and need no checkout. A
// *leftover* is a document of an earlier deployment whose file is gone.
namespace tutti::http {

namespace {

struct manifest_field {
  std::string_view name;
  boost::json::kind kind = boost::json::kind::string;
  bool is_required = false;
};

status check_manifest_fields(const boost::json::value& value, std::string_view where,
                             std::initializer_list<manifest_field> known) {
  if (!value.is_object())
    return bad_request(fmt::format("{} must be an object", where));
  for (const auto& field : value.get_object()) {
    const std::string_view key = field.key();
    const auto* found = std::ranges::find(known, key, &manifest_field::name);
    if (found == known.end())
      return bad_request(fmt::format("{} has the unknown field [{:.100}]", where, key));
    if (found->kind != field.value().kind())
      return bad_request(fmt::format("{}.{} must have the type {}", where, key,
                                     std::string_view{to_string(found->kind)}));
  }
  for (const auto& field : known)
    if (field.is_required && !value.get_object().contains(field.name))
      return bad_request(fmt::format("{} requires the field [{}]", where, field.name));
  return unit{};
}

std::string manifest_string(const boost::json::value& object, std::string_view name) {
  return std::string{object.at(name).get_string()};
}

result<model::git_info> read_manifest_git(const boost::json::value& value) {
  using boost::json::kind;
  constexpr std::size_t git_max_bytes = 2048;
  const auto ok = check_manifest_fields(value, "manifest.git",
                                        {{"origin"},
                                         {"branch"},
                                         {"sha"},
                                         {"path"},
                                         {"author"},
                                         {"timestamp", kind::int64},
                                         {"uncommitted_changes", kind::bool_}});
  auto git = ok ? model::from_json<model::git_info>(value) : ok.error();
  if (git && git->origin)
    git->origin = origin_without_credentials(*git->origin);
  if (git && model::json_text(*git).size() > git_max_bytes)
    return bad_request(fmt::format("manifest.git has more than {} bytes", git_max_bytes));
  return git;
}

result<manifest_document> read_manifest_document(const boost::json::value& value,
                                                 const std::string& where) {
  using boost::json::kind;
  TUTTI_TRY(check_manifest_fields(value, where,
                                  {{"path", kind::string, true},
                                   {"format", kind::string, true},
                                   {"text", kind::string, true},
                                   {"pins", kind::array}}));
  const auto path = manifest_string(value, "path");
  const auto format = manifest_string(value, "format");
  if (normalize_relative_path(path) != path)
    return bad_request(where
                       + ".path must be a path below the project file, such as flows/daily.yaml");
  if (format != "yaml" && format != "json")
    return bad_request(where + ".format must be yaml or json");
  return manifest_document{.path = path,
                           .is_json = format == "json",
                           .text = manifest_string(value, "text"),
                           .release = actors::program_version};
}

/// Attaches the source files, such as the Python file that generated a workflow, to the documents
/// with the same path. A source that is too large is left out without an error.
status read_manifest_sources(const boost::json::object& sources, deployment_manifest& manifest) {
  // Each version stores its source, and one file can generate a thousand workflows.
  constexpr std::size_t copies_max_bytes = std::size_t{4} << 20U;
  std::multimap<std::string_view, manifest_document*> by_path;
  for (auto& document : manifest.documents)
    by_path.emplace(document.path, &document);
  for (const auto& source : sources) {
    const std::string_view path = source.key();
    const auto* text = source.value().if_string();
    if (!text)
      return bad_request(fmt::format("manifest.sources[{:.100}] must be a string", path));
    if (text->size() > dsl::size_limit || text->size() * by_path.count(path) > copies_max_bytes)
      continue;
    const auto digest = blobs::sha256_hex(text->subview());
    manifest.sources.set(digest, std::string{*text});
    for (auto [at, end] = by_path.equal_range(path); at != end; ++at)
      at->second->source_digest = digest;
  }
  return unit{};
}

result<std::vector<std::string>> read_manifest_paths(const boost::json::value& body,
                                                     std::string_view name) {
  std::vector<std::string> sorted;
  if (const auto* paths = body.get_object().if_contains(name))
    for (const auto& path : paths->get_array()) {
      if (!path.is_string())
        return bad_request(fmt::format("manifest.{} must be a list of paths", name));
      sorted.emplace_back(path.get_string());
    }
  std::ranges::sort(sorted);
  return sorted;
}

/// Whether this is a leftover whose object no longer exists after the deployment.
bool is_removed_leftover(const manifest_document& document) {
  return document.is_leftover
         && (document.action == engine::object_action::retire
             || document.action == engine::object_action::skip);
}

} // namespace

bool manifest_document::is_of_this_release() const {
  return release == actors::program_version;
}

result<deployment_manifest> read_manifest(const boost::json::value& body) {
  using boost::json::kind;
  TUTTI_TRY(check_manifest_fields(body, "manifest",
                                  {{"project_file", kind::string, true},
                                   {"documents", kind::array, true},
                                   {"git", kind::object},
                                   {"ignored", kind::array},
                                   {"environment_specific", kind::array},
                                   {"sources", kind::object}}));
  deployment_manifest manifest{.project_file = manifest_string(body, "project_file")};
  const auto& documents = body.at("documents").get_array();
  if (documents.size() > manifest_documents_max)
    return error{
      ec::too_large,
      fmt::format("the manifest has {} documents, and the limit is {}; split the project",
                  documents.size(), manifest_documents_max)};
  for (const auto& value : documents) {
    auto document = TUTTI_TRY(read_manifest_document(
      value, fmt::format("manifest.documents[{}]", manifest.documents.size())));
    manifest.documents.push_back(std::move(document));
  }
  if (const auto* value = body.get_object().if_contains("git");
      value && !value->get_object().empty()) {
    manifest.git = TUTTI_TRY(read_manifest_git(*value));
  }
  manifest.ignored = TUTTI_TRY(read_manifest_paths(body, "ignored"));
  manifest.environment_specific = TUTTI_TRY(read_manifest_paths(body, "environment_specific"));
  if (const auto* sources = body.get_object().if_contains("sources"))
    TUTTI_TRY(read_manifest_sources(sources->get_object(), manifest));
  return manifest;
}

result<deployment_manifest> read_stored_manifest(const engine::row_reader& rows,
                                                 const std::string& project,
                                                 const engine::deployment& entry) {
  // Number 0 stands for a target without any deployment.
  if (entry.number == 0)
    return deployment_manifest{};
  const auto bytes = engine::read_project_blob(rows, project, entry.manifest);
  return bytes ? model::decode<deployment_manifest>(*bytes) : bytes.error();
}

std::string encode_manifest(deployment_manifest manifest) {
  std::set<std::string> used_sources;
  for (auto& document : manifest.documents) {
    if (is_removed_leftover(document))
      document.text.clear();
    else
      used_sources.insert(document.source_digest);
  }
  manifest.sources.erase_if(
    [&](const auto& source) { return !used_sources.contains(source.first); });
  return model::encode(manifest);
}

std::string files_digest(const deployment_manifest& manifest) {
  blobs::sha256_hasher hasher;
  hasher.add(manifest.project_file);
  for (const auto& document : manifest.documents)
    if (!document.is_leftover) {
      hasher.add(
        fmt::format("\n{}\n{}\n{}\n", document.path, document.source_digest, document.text.size()));
      hasher.add(document.text);
    }
  return hasher.finish();
}

void reopen_manifest(deployment_manifest& manifest, engine::deployment_action action) {
  std::erase_if(manifest.documents, [&](const auto& document) {
    return action == engine::deployment_action::rollback ? is_removed_leftover(document)
                                                         : document.is_leftover;
  });
  if (action == engine::deployment_action::rollback)
    manifest.ignored.clear();
  // Reset each action to `create`; the comparison with the server finds the real one.
  for (auto& document : manifest.documents)
    document.action = engine::object_action::create;
}

} // namespace tutti::http
