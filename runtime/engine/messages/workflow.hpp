#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/precondition.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/instance.hpp"
#include "runtime/model/requests.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// Changes of a workflow that are no runs: properties, tags, unblocking, deletion. Part of
/// `message` (message.hpp), whose rules hold here too.
namespace tutti::engine {

/// A client's change of properties (spec 05 §2.3).
struct change_properties {
  static constexpr message_traits traits{.name = "change_properties", .protocol = 1};

  model::workflow_properties_update_request request;
  model::user author;
  bool skip_retention_grace = false;
  std::optional<workflow_precondition> expected{};

  template <class self = change_properties>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &self::request), field(2, "author", &self::author),
                      field(135, "skip_retention_grace", &self::skip_retention_grace),
                      field(501, "expected", &self::expected));
  }
};

/// Adds or replaces a tag of the properties, or removes one (spec 05 §2.4, §2.5).
struct change_tag {
  static constexpr message_traits traits{.name = "change_tag", .protocol = 1};

  std::optional<model::tag> tag; ///< none: the one called `name` goes
  std::string name;
  model::user author;
  std::optional<workflow_precondition> expected{};

  template <class self = change_tag>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "tag", &self::tag), field(2, "name", &self::name),
                      field(3, "author", &self::author), field(501, "expected", &self::expected));
  }
};

/// Failed runs stand in nobody's way any more (spec 04d §7).
struct unblock_runs {
  static constexpr message_traits traits{.name = "unblock_runs", .protocol = 1, .idempotent = true};

  std::int64_t instance_id = 0; ///< 0 = all failed runs of the workflow
  std::int64_t run_id = 0;      ///< 0 = the latest
  std::string caller;

  template <class self = unblock_runs>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instance_id", &self::instance_id),
                      field(2, "run_id", &self::run_id), field(3, "caller", &self::caller));
  }
};

/// Stored: append only.
enum class annotation_kind : std::uint8_t {
  note = 0,
  acknowledge = 1,
  unacknowledge = 2,
};

/// A client changes the note of a run, or whether its failure is acknowledged.
struct annotate_run {
  static constexpr message_traits traits{.name = "annotate_run", .protocol = 4, .idempotent = true};

  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  annotation_kind kind = annotation_kind::note;
  std::string text{}; ///< of a note; empty removes it
  std::string caller{};

  template <class Self = annotate_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instance_id", &Self::instance_id),
                      field(2, "run_id", &Self::run_id), field(3, "kind", &Self::kind),
                      field(4, "text", &Self::text), field(5, "caller", &Self::caller));
  }
};

/// The text from which a version was made, as its author wrote it. Stored.
struct version_source {
  std::string language{}; ///< `yaml` or `python`
  std::string name{};     ///< of the file; may be empty
  std::string text{};

  template <class Self = version_source>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "language", &Self::language), field(2, "name", &Self::name),
                      field(3, "text", &Self::text));
  }
};

/// To a run: an entry for its timeline.
struct note_run {
  static constexpr message_traits traits{.name = "note_run", .protocol = 1};

  model::timeline_event event;

  template <class self = note_run>
  static constexpr auto fields() {
    return field_list(model::field(1, "event", &self::event));
  }
};

/// A client's order to delete a workflow with everything that belongs to it (spec 05 §2.6).
struct delete_workflow {
  static constexpr message_traits traits{.name = "delete_workflow", .protocol = 1};

  std::string caller;
  std::optional<workflow_precondition> expected{};

  template <class self = delete_workflow>
  static constexpr auto fields() {
    return field_list(model::field(1, "caller", &self::caller),
                      model::field(501, "expected", &self::expected));
  }
};

/// The workflow orders its rows in one shard to be deleted.
struct purge_shard {
  static constexpr message_traits traits{.name = "purge_shard", .protocol = 1};

  std::int64_t internal_id = 0; ///< of the workflow that is gone: part of its inline ids

  template <class self = purge_shard>
  static constexpr auto fields() {
    return field_list(model::field(1, "internal_id", &self::internal_id));
  }
};

/// Nothing of the workflow is left in the shard.
struct shard_purged {
  static constexpr message_traits traits{.name = "shard_purged", .protocol = 1};

  std::int64_t internal_id = 0;

  template <class self = shard_purged>
  static constexpr auto fields() {
    return field_list(model::field(1, "internal_id", &self::internal_id));
  }
};

/// Sets or deletes an entry in the state store of a workflow. The response is a `workflow_acted`
/// with the version of the entry.
struct change_state_entry {
  static constexpr message_traits traits{.name = "change_state_entry", .protocol = 5};

  std::string key{};
  std::string value_json{};                       ///< empty = delete
  std::int64_t ttl_ms = 0;                        ///< 0 = it does not expire
  std::optional<std::int64_t> expected_version{}; ///< 0 = the key must be absent

  bool is_idempotent() const { return !expected_version; }

  template <class Self = change_state_entry>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "key", &Self::key), field(2, "value_json", &Self::value_json),
                      field(3, "ttl_ms", &Self::ttl_ms),
                      field(4, "expected_version", &Self::expected_version));
  }
};

} // namespace tutti::engine
