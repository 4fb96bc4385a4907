#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"
#include "tools/ctl/document_kinds.hpp"
#include "tools/ctl/output/diagnostics.hpp"

#include <boost/json/fwd.hpp>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::ctl {

struct invocation;

/// An archive of code, which is uploaded to the workflow before its definition is pushed.
struct code_bundle {
  std::string sha256{};
  std::shared_ptr<const std::string> bytes{};
  /// What was packed and what was left out; may be empty.
  std::string summary{};
  /// The absolute path of the directory. The names below are relative to it.
  std::string root{};
  /// As in `files::packed_bundle`.
  std::vector<std::string> untracked{};
  std::vector<std::string> undecided{};
  /// The files that the definition names, if any file is untracked or undecided.
  std::set<std::string> named{};
  bool is_untracked_reported = false;
};

/// Lets many definitions share a bundle that is packed or read once.
using bundle_cache = std::map<std::string, code_bundle>;

/// A place in a JSON definition for the version of a workflow that is pushed before it.
struct version_pin {
  std::string pointer;
  std::string workflow_id;
};

/// A workflow definition as its author wrote it.
struct definition_file {
  std::string name;
  std::string text;
  /// Else it is YAML.
  bool json = false;
  /// Why a file that it names could not be put in.
  std::optional<error> incomplete{};
  /// The Python SDK has generated the text.
  bool traced = false;
  std::vector<code_bundle> bundles{};
  std::vector<version_pin> pins{};
  /// The content of the file, if `text` has script files or bundles put in; else empty.
  std::string written{};
  /// Only if it is traced: the warnings that the Python SDK has printed.
  std::vector<std::string> strict_warnings{};
  /// The same Python file gives another definition for production.
  bool is_environment_specific = false;

  std::string_view content_type() const;

  /// Null if it defines a workflow.
  const document_kind* kind() const;
};

/// The definitions of one argument, in the order in which to push them. A Python file can have
/// several; the main workflow is the last.
struct definition_set {
  std::vector<definition_file> files{};
  bool reads_environment = false; ///< Python code has read TUTTI_ENV
  /// If there is no single main workflow: the names that `FILE:NAME` can select.
  std::vector<std::string> choices{};
};

/// Reads a file, or standard input for `-`. JSON is what is named so, or begins with a brace.
/// Scripts that YAML names are read from beside it, and become a part of the text.
/// Directories that it names as `bundle` are packed, and replaced by their digests.
result<definition_file> read_definition(const invocation& call, const std::string& name);

/// The same, but the text stays as it is written.
result<definition_file> read_definition_text(const std::string& name);

/// Puts the scripts and bundles into the text of a file. Prints the files that a bundle lacks
/// because Git does not track them.
void complete_definition(const invocation& call, definition_file& file, bundle_cache& bundles);

/// Whether the word names a file rather than a workflow on the server. A directory often has the
/// name of its workflow, so it counts only if it is written as a path.
bool names_file(const std::string& word);

/// The definitions in a folder and those below it, sorted: files that end with `.yaml`, `.yml` or
/// `.json`, in folders that are not hidden. `ec::bad_request` where there are none.
result<std::vector<std::string>> definitions_in(const std::string& folder);

bool is_folder(const std::string& name);

/// The definition as a model; `ec::bad_request` with its mistakes in `details`.
result<model::workflow_create_request> read_request(const definition_file& file);

struct findings {
  /// What is wrong, as far as it can be told without a server: all that a server with the default
  /// limits and no job templates refuses.
  std::vector<diagnostic> mistakes;
  /// As in `hints_of`.
  std::vector<diagnostic> hints;
};

findings examine(const definition_file& file);

/// What is legal in a YAML definition but hardly meant, with line and column each.
std::vector<diagnostic> hints_of(const definition_file& file);

/// The findings of a refusal, with their lines.
std::vector<diagnostic> mistakes_of(const definition_file& file, const error& refusal);

/// The workflow in the JSON form, whatever job templates it names; null if it cannot be read.
boost::json::value workflow_of(const definition_file& file);

} // namespace tutti::ctl
