#pragma once

#include "runtime/dsl/transitions.hpp"

#include <set>
#include <string>
#include <unordered_map>
#include <vector>

/// Jobs and what they have in common with the workflow (spec 01 §15.3).
namespace tutti::dsl {

/// What the reading of one document needs everywhere.
struct reading {
  report& out;
  const template_lookup& find_template;
  std::unordered_map<std::string, place> job_ids{}; ///< of all levels
  const level_ids* level = nullptr; ///< of the level that is read; none if not all are known
  const model::param_map* workflow_params = nullptr; ///< set before any job is read
  std::unordered_set<std::string_view> mentioned{};  ///< see `mentioned_names`
  /// Signals that trigger the workflow; `name__param` may refer to one of them.
  std::unordered_set<std::string_view> trigger_signals{};
  /// The document has the root key `properties`: it gets none of the defaults of Maestro's DSL.
  bool exact = false;
  /// The document is in the strict format, and `strict::lower_document` has checked its keys.
  bool strict = false;
  /// If set, it gets the places of the shaped keys that were read as settings.
  std::set<place>* setting_keys = nullptr;
  /// The hooks of jobs, which become steps of the workflow after all others.
  std::vector<model::step> job_hooks{};
  std::size_t job_depth = 0; ///< 1 while a top-level job is read, and more inside it
  bool in_defaults = false;  ///< the job stands for a key `defaults` that is known to be a setting
};

/// Reads a whole document of either format. A strict one is rewritten.
model::workflow_create_request read_document(node& document, reading& in);

/// Reports a key that has no effect: an error in the strict format, and otherwise a hint.
void report_ignored(const entry& item, const path& where, std::string message, reading& in);

/// Members that stand in more than one kind.
std::optional<std::vector<model::tag>> read_tags(const entry& item, const path& where, report& out);

/// Reads a time whole, and rewrites it if Maestro's rule would read it in part.
/// @param keep_number seconds stay a number; Maestro's DSL makes a text of them
std::optional<model::parsable_long> read_time(const entry& item, const path& where, report& out,
                                              bool keep_number);

/// Whether a duration is written like `1M`, which Maestro reads as a minute.
bool may_mean_months(std::string_view text);
std::string months_message(std::string_view text);

/// An item of a list of jobs; nothing if it is none, which is reported.
std::optional<job> read_item(const node& item, const path& where, reading& in);

/// Hints at a key that becomes a param of a workflow (no kind) or a job, if it looks like another.
void hint_at_key(const entry& item, const path& where, std::optional<model::step_kind> kind,
                 reading& in);

/// `missing, expected a text`, and the key of the map that was probably meant to be it.
std::string missing_text(const node& map, std::string_view key, std::string_view expected);

/// Reads the jobs of one level and adds the edges of their dag; either may be absent.
/// @pre `where` is the path of the map that holds both
std::vector<model::step> read_level(const entry* jobs, const entry* dag, const path& where,
                                    reading& in);

} // namespace tutti::dsl
