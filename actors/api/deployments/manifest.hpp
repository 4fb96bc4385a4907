#pragma once

#include "runtime/plans/deployment_plan.hpp"

#include <boost/json/fwd.hpp>

#include <optional>
#include <string>
#include <vector>

/// The files of a deployment, with the names that their authors wrote. Stored as a blob of the
/// project: append members only.
namespace tutti::http {

inline constexpr std::size_t manifest_documents_max = 5000;

struct manifest_document {
  std::string path{};
  bool is_json = false;
  std::string text{};
  std::string source_digest{}; ///< a key of `sources`; may be empty
  // The server sets the rest.
  engine::object_kind kind = engine::object_kind::workflow;
  std::string name{};
  engine::object_action action = engine::object_action::create;
  bool is_leftover = false; ///< it is from an earlier deployment, and its file is gone
  std::vector<std::string> bundles{};
  bool uses_templates = false;
  std::string deployed_digest{}; ///< that of the workflow's `deployment_mark`
  std::string release{};         ///< whose defaults its definition has; empty for 0.6.0 and before

  /// Whether reading the text now gives the definition that was deployed.
  bool is_of_this_release() const;

  template <class Self = manifest_document>
  static constexpr auto fields() {
    using model::field;
    // Stored documents may have the number 4, which is never used again.
    return field_list(
      field(1, "path", &Self::path), field(2, "is_json", &Self::is_json),
      field(3, "text", &Self::text), field(5, "source_digest", &Self::source_digest),
      field(6, "kind", &Self::kind), field(7, "name", &Self::name),
      field(8, "action", &Self::action), field(9, "is_leftover", &Self::is_leftover),
      field(10, "bundles", &Self::bundles), field(11, "uses_templates", &Self::uses_templates),
      field(12, "deployed_digest", &Self::deployed_digest), field(13, "release", &Self::release));
  }
};

struct deployment_manifest {
  std::string project_file{};
  std::optional<model::git_info> git{};
  std::vector<manifest_document> documents{};
  ordered_map<std::string> sources{}; ///< files as they were written, by digest
  /// Paths that exist but gave no definitions, sorted. That of a directory ends with a slash.
  std::vector<std::string> ignored{};
  std::string environment_settings{}; ///< those that the documents were read with, encoded
  std::vector<std::string> environment_specific{}; ///< paths that define other workflows elsewhere

  template <class Self = deployment_manifest>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "project_file", &Self::project_file), field(2, "git", &Self::git),
                      field(3, "documents", &Self::documents), field(4, "sources", &Self::sources),
                      field(5, "ignored", &Self::ignored),
                      field(6, "environment_settings", &Self::environment_settings),
                      field(20, "environment_specific", &Self::environment_specific));
  }
};

/// Reads what a client sends.
result<deployment_manifest> read_manifest(const boost::json::value& body);

result<deployment_manifest> read_stored_manifest(const engine::row_reader& rows,
                                                 const std::string& project,
                                                 const engine::deployment& entry);

/// The stored form, without what no later deployment can need.
std::string encode_manifest(deployment_manifest manifest);

/// Equal for the same files, whatever their commit.
std::string files_digest(const deployment_manifest& manifest);

/// Turns a stored manifest into one to apply again. Only a rollback restores leftovers.
void reopen_manifest(deployment_manifest& manifest, engine::deployment_action action);

} // namespace tutti::http
