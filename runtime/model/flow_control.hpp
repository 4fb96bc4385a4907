#pragma once

#include "runtime/model/kept_form.hpp"

#include <optional>
#include <string>
#include <vector>

/// The settings that delay starts. Stored: append only. Protocol 6.
namespace tutti::model {

struct signal_trigger;
struct step;
struct workflow;
struct workflow_create_request;

/// An entry of the field `limits` of a step.
struct step_limit {
  std::string name{};               ///< the steps of a project with the same name share the limit
  std::optional<std::string> key{}; ///< params with commas; each value has its own limit
  std::optional<std::int64_t> concurrency{};
  std::optional<std::int64_t> per_minute{};

  bool operator==(const step_limit&) const = default;

  template <class Self = step_limit>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "key", &Self::key),
                      field(3, "concurrency", &Self::concurrency),
                      field(4, "per_minute", &Self::per_minute));
  }
};

/// How many runs of a workflow may run at a time for each value of some params. Protocol 7.
struct run_limit {
  std::string key{};                         ///< params with commas
  std::optional<std::int64_t> concurrency{}; ///< default: 1

  bool operator==(const run_limit&) const = default;

  template <class Self = run_limit>
  static constexpr auto fields() {
    return field_list(field(1, "key", &Self::key), field(2, "concurrency", &Self::concurrency));
  }
};

/// How long a key of `start_on` waits for further events.
struct quiet_period {
  std::optional<parsable_long> duration{};
  std::optional<parsable_long> max_wait{}; ///< after the first event; default: ten durations

  /// Both are 0 if the value is invalid.
  std::int64_t duration_ms() const;
  std::int64_t max_wait_ms() const;

  bool operator==(const quiet_period&) const = default;

  template <class Self = quiet_period>
  static constexpr auto fields() {
    return field_list(field(1, "duration", &Self::duration), field(2, "max_wait", &Self::max_wait));
  }
};

std::vector<std::string> limit_key_params(std::string_view key);

std::optional<std::string> limits_violation(const step& definition);

/// Steps with the same limit must agree on its numbers, and on whether it has a key.
std::optional<std::string> limits_conflict(const workflow& definition);

std::optional<std::string> run_limit_violation(const workflow_create_request& request);

std::optional<std::string> quiet_period_violation(const workflow& definition);

/// Whether `hold_triggers` applies to the trigger: it comes from `start_on`, and has no keys,
/// params or conditions. A trigger with keys needs no holding, since it merges the events of a key.
bool can_hold_events(const signal_trigger& trigger);

/// Whether the events of those triggers are collected until a run can start.
bool batches_events(const workflow& definition);

std::optional<std::string> hold_triggers_violation(const workflow& definition);

std::optional<std::string> drop_events_violation(const workflow& definition);

} // namespace tutti::model
