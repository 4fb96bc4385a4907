#pragma once

#include "runtime/engine/messages/uses.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/state/workflow.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The secondary indexes over workflows and runs: a catalog entry per workflow, *facets* by which
/// workflows are looked up, finished runs by status and time, and the next scheduled starts. They
/// are in the shard of the workflow, and change in the same batch as the rows that they point to,
/// so there is no separate indexer that could lag. Readers merge the shards, and check each entry
/// against those rows.
namespace tutti::engine {

/// What workflows can be looked up by. Stored: never change a letter.
enum class facet : char {
  owner = 'o',
  tag = 't',
  paused = 'p',
  last_status = 's',     ///< of the newest instance that has ended, unless it succeeded
  expected = 'x',        ///< has a `due` and is started by signals alone
  signal = 'g',          ///< announces the signal, waits for it or is triggered by it
  dropped_signals = 'd', ///< has `signal_drops`
  retention_grace = 'r', ///< has a shortened retention that is not in force yet
  key_problems = 'k',    ///< has missed keys, or gaps between data intervals
  idle_triggers = 'i',   ///< see `has_idle_triggers`; since protocol 7
  /// By the result that the hook runs on. The row's value is a `rows::run_reference`.
  failed_hook = 'h',
  dataset = 'T',       ///< reads or writes a dataset of this name
  dataset_links = 'L', ///< the row's value lists them, before protocol 6
  table = 'B',         ///< writes the table that has this signal
  subworkflow = 'C',   ///< calls the workflow
  /// Has runs from before protocol 5.
  unsearchable_runs = 'U',
  credential = 'K', ///< uses a secret, or a connection with `model::connection_prefix`
  calendar = 'B',   ///< is active, and has a calendar
  job_template = 'J',
  producer = 'A',       ///< announces the signal
  uses = 'N',           ///< the row's value lists them
  truncated_uses = 'O', ///< by the kind
  // These exist for the workflows that have a row of `uses`.
  viewer = 'V',      ///< by `access::viewers_of`
  name_suffix = 'S', ///< by the `name_suffixes` of its ID and its names
  inactive = 'I',
  bare_table = 'R', ///< reads or writes a table that has this name in any schema
};

/// Part of the format.
inline constexpr std::size_t name_suffix_bytes_max = 20;

/// The index entries by which a search finds any part of a name. Only every second suffix is
/// stored, cut to `name_suffix_bytes_max` and followed by the byte before it. For `load` these are
/// `load.` and `ado`. A match of three or more bytes then starts a stored suffix at its first or
/// second byte.
std::vector<std::string> name_suffixes(std::string_view name);

/// The use of a signal before protocol 6.
struct signal_link {
  std::string signal;
  use_role role = use_role::announces;
  std::string step_id{};

  bool operator==(const signal_link&) const = default;

  template <class self = signal_link>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "signal", &self::signal), field(2, "role", &self::role),
                      field(3, "step_id", &self::step_id));
  }
};

/// What lists need of a workflow and its default version, without the size of a definition.
struct catalog_entry {
  std::string name;
  std::string renamed_to{};
  std::string owner;
  std::vector<std::string> tags;
  bool paused = false;
  bool expected = false;
  bool trial = false;
  std::string calendar_digest{};      ///< empty unless the active version has a calendar
  std::vector<std::string> viewers{}; ///< since protocol 6
  bool has_idle_triggers = false;     ///< since protocol 7
  /// Only an entry from before protocol 6 has these three. Read `workflow_uses` instead.
  std::vector<signal_link> links{};
  std::vector<std::string> subworkflows{};
  std::vector<std::string> credentials{};

  bool operator==(const catalog_entry&) const = default;

  template <class self = catalog_entry>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "name", &self::name), field(2, "owner", &self::owner),
                      field(920, "renamed_to", &self::renamed_to), field(3, "tags", &self::tags),
                      field(4, "links", &self::links), field(5, "paused", &self::paused),
                      field(6, "expected", &self::expected), field(530, "trial", &self::trial),
                      field(670, "subworkflows", &self::subworkflows),
                      field(850, "credentials", &self::credentials),
                      field(985, "calendar_digest", &self::calendar_digest),
                      field(1091, "viewers", &self::viewers),
                      field(1710, "has_idle_triggers", &self::has_idle_triggers));
  }
};

catalog_entry catalog_entry_of(const workflow_state& state, const model::workflow& definition);

/// When a run should have begun.
inline time_ms planned_start(const run_summary& run) {
  return run.planned_time != 0 ? run.planned_time : run.create_time;
}

/// A run that began this long after its planned start is indexed as late. Part of the format.
inline constexpr std::int64_t late_start_ms = 1000;

bool is_indexed_as_late(const run_summary& run);

/// The most common kind of run: a scheduled success. Such runs have their own ranges in the table
/// of finished runs, which saves the index row for their trigger.
inline bool is_routine_run(const run_summary& run) {
  return run.has_project_term && run.trigger == run_trigger::schedule
         && run.status == model::run_status::succeeded;
}

inline constexpr model::run_status end_statuses[]
  = {model::run_status::failed, model::run_status::timed_out, model::run_status::stopped,
     model::run_status::succeeded};

namespace rows {

/// The key in `finished_runs` (Y): status, flags for late and routine, end time, workflow, instance
/// and run. The value is the start time.
std::string ended_run(std::string_view workflow_id, std::int64_t instance, std::int64_t run,
                      const run_summary& summary);
/// The end time follows these prefixes. The first has no routine runs.
std::string ended_prefix(model::run_status status, bool late);
std::string routine_prefix(bool late);
/// The bytes of a key of Y in front of its time.
inline constexpr std::size_t ended_prefix_size = 3;

struct ended_key {
  model::run_status status = model::run_status::succeeded;
  time_ms end_time = 0;
  run_key run;
};

std::optional<ended_key> parse_ended_key(std::string_view key);

/// The key of the `catalog_entry`.
std::string catalog(std::string_view workflow_id);
/// The start of the empty rows of a facet with this value. The workflow ID follows.
std::string facet_prefix(facet kind, std::string_view value = {});
/// The prefix of the rows of all values that start with `value`.
std::string facet_start(facet kind, std::string_view value = {});
std::string facet_of(facet kind, std::string_view value, std::string_view workflow_id);
/// The key of the empty row for a workflow's next scheduled start.
std::string next_start(time_ms time, std::string_view workflow_id);

} // namespace rows

} // namespace tutti::engine
