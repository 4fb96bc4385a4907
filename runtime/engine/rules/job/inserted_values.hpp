#pragma once

#include "runtime/engine/rules/params/param_rules.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// A string of a step, split into what its author has written and what its references insert.
namespace tutti::engine {

struct inserted_value {
  std::string name;
  std::string text;
  /// A caller has supplied special characters, and `open_params` does not admit them.
  bool is_unchecked = false;
  std::string plain{};  ///< `text`, but a number such as `1_000` without its spelling
  std::string suffix{}; ///< what the author has written up to the next reference
};

struct split_text {
  std::string prefix; ///< what the author has written before the first reference
  std::vector<inserted_value> values;
};

/// @param own the evaluated params of the step
result<split_text> split_at_references(std::string_view written, const model::param_map& own,
                                       const step_scope& in);

/// An entry of a map param before its evaluation. Nothing if it is absent or an expression.
std::optional<model::value> written_entry(const model::param_map& params, std::string_view map,
                                          std::string_view key);

/// The error for an unchecked value that Maestro's format would paste into `place`.
error unchecked_value_error(const inserted_value& value, std::string_view place,
                            std::string_view remedy);

/// Fails if an unchecked value is pasted into a script, where it could run as code.
status check_pasted_code(const model::param_map& evaluated, const step_scope& in);

} // namespace tutti::engine
