#pragma once

#include "runtime/model/calendars/business_calendar.hpp"
#include "runtime/model/param.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

/// Signals in definitions: what steps wait for and emit, what starts workflows (spec 06).
namespace tutti::model {

/// A value of a signal param: a whole number or a text. The two never match.
struct signal_value {
  std::variant<std::int64_t, std::string> v;
  param_origin origin = 0;

  using own_json = void;

  /// Signals match and join by value, whoever has supplied it.
  bool operator==(const signal_value& other) const { return v == other.v; }

  template <class self = signal_value>
  static constexpr auto fields() {
    return field_list(field(1, "v", &self::v),
                      field(110, "origin", &self::origin, emit::stored_only));
  }
};

/// Stored: append only.
enum class signal_operator : std::uint8_t {
  equal = 0,
  greater = 1,
  greater_equal = 2,
  less = 3,
  less_equal = 4,
};

/// `=`, `>`, `>=`, `<`, `<=`.
std::string_view to_string(signal_operator x);
std::optional<signal_operator> parse_signal_operator(std::string_view exact);

/// A condition with a fixed value.
struct signal_match_param {
  std::optional<signal_value> value;
  std::optional<signal_operator> op;

  bool operator==(const signal_match_param&) const = default;

  template <class self = signal_match_param>
  static constexpr auto fields() {
    return field_list(field(1, "value", &self::value), field(2, "operator", &self::op));
  }
};

/// A condition whose value is a param of type LONG or STRING. JSON needs both members.
struct signal_match_param_def {
  model::param param;
  signal_operator op = signal_operator::equal;

  using own_json = void;

  bool operator==(const signal_match_param_def&) const = default;

  template <class self = signal_match_param_def>
  static constexpr auto fields() {
    return field_list(field(1, "param", &self::param), field(2, "operator", &self::op));
  }
};

/// One signal that a step waits for.
struct signal_dependency_definition {
  std::string name;
  std::optional<ordered_map<signal_match_param_def>> match_params;
  /// `=` takes `20260105` and `2026-01-05` for one another. `wait_for` sets it.
  std::optional<bool> any_date_format{};

  bool operator==(const signal_dependency_definition&) const = default;

  template <class self = signal_dependency_definition>
  static constexpr auto fields() {
    return field_list(field(1, "name", &self::name, emit::not_empty),
                      field(2, "match_params", &self::match_params, emit::not_empty),
                      field(650, "any_date_format", &self::any_date_format, emit::not_empty));
  }
};

/// One signal that a step emits; `params` are of type LONG or STRING.
struct signal_output_definition {
  std::string name;
  std::optional<param_map> params;
  std::optional<param_map> payload;

  using own_json = void;

  bool operator==(const signal_output_definition&) const = default;

  template <class self = signal_output_definition>
  static constexpr auto fields() {
    return field_list(field(1, "name", &self::name, emit::not_empty),
                      field(2, "params", &self::params, emit::not_empty),
                      field(3, "payload", &self::payload, emit::not_empty));
  }
};

/// How a window differs from the complete period of its key. Stored. Protocol 6.
struct window_options {
  /// In periods of the key, both inclusive; absent = 0.
  std::optional<std::int64_t> from{};
  std::optional<std::int64_t> to{};
  /// Instead of `from`: the `week`, `month`, `quarter` or `year` that has `to`.
  std::optional<std::string> from_start_of{};
  std::optional<bool> gaps{};
  std::optional<bool> so_far{};
  std::optional<std::string> since{}; ///< the first date of the series
  std::optional<std::vector<std::string>> bounds{}; ///< params for the first and the last day

  bool operator==(const window_options&) const = default;

  template <class Self = window_options>
  static constexpr auto fields() {
    return field_list(field(1, "from", &Self::from), field(2, "to", &Self::to),
                      field(3, "from_start_of", &Self::from_start_of),
                      field(4, "gaps", &Self::gaps), field(5, "so_far", &Self::so_far),
                      field(6, "since", &Self::since), field(7, "bounds", &Self::bounds));
  }
};

/// What a trigger wants of one signal.
struct signal_trigger_entry {
  std::optional<ordered_map<signal_match_param>> match_params;
  std::optional<std::vector<std::string>> join_keys;
  /// Of a window: one of the `join_keys`, with the period of its key, such as `month`.
  std::optional<ordered_map<std::string>> within{};
  std::optional<window_options> window{};
  std::optional<bool> whole{}; ///< each key reads all of it, so it has no `join_keys`. Protocol 6

  bool operator==(const signal_trigger_entry&) const = default;

  template <class self = signal_trigger_entry>
  static constexpr auto fields() {
    return field_list(field(1, "match_params", &self::match_params, emit::not_empty),
                      field(2, "join_keys", &self::join_keys, emit::not_empty),
                      field(650, "within", &self::within, emit::not_empty),
                      field(975, "window", &self::window), field(976, "whole", &self::whole));
  }
};

/// Starts a run when all its signals are there (spec 06 §4).
struct signal_trigger {
  std::optional<ordered_map<signal_trigger_entry>> definitions;
  std::optional<param_map> params;
  std::optional<std::string> condition;
  std::optional<std::string> dedup_expr;
  /// Marks a trigger of `start_on`: the workflow params that get the values of the `join_keys`.
  std::optional<std::vector<std::string>> key_params{};
  /// That of the workflow, if the trigger has a window. Protocol 6.
  std::optional<business_calendar> calendar{};

  using own_json = void;

  bool operator==(const signal_trigger&) const = default;

  template <class self = signal_trigger>
  static constexpr auto fields() {
    return field_list(field(1, "definitions", &self::definitions, emit::not_empty),
                      field(2, "params", &self::params, emit::not_empty),
                      field(3, "condition", &self::condition, emit::not_empty),
                      field(4, "dedup_expr", &self::dedup_expr, emit::not_empty),
                      field(330, "key_params", &self::key_params),
                      field(977, "calendar", &self::calendar, emit::stored_only));
  }
};

} // namespace tutti::model
