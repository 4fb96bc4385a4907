#pragma once

#include "runtime/dsl/conversion/pasted_values.hpp"
#include "runtime/dsl/strict/shell_quoting.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::dsl::conversion {

/// Stands for a reference in a script.
inline constexpr char reference_mark = '\x01';

/// A script as its shell got it, with one `reference_mark` for each pasted value. It knows where a
/// variable has the same effect as a pasted value; everything else is an obstacle.
class pasted_script {
public:
  explicit pasted_script(std::string text);

  const std::string& text() const { return text_; }

  strict::quoting quoting_at(std::size_t at) const { return quoting_[at]; }

  /// Why a variable cannot replace the mark at this position; empty if it can.
  std::string_view obstacle_at(std::size_t at, const pasted_values& values) const;

  /// Whether it runs code that it does not show, which can set any variable.
  bool runs_other_code() const { return runs_other_code_; }

private:
  std::string_view obstacle_in_word(std::size_t at, const pasted_values& values) const;
  std::string_view obstacle_in_here_document(std::size_t at, const pasted_values& values) const;

  std::string text_;
  std::vector<strict::quoting> quoting_;
  std::string unquoted_; ///< with `_` for all that is quoted, and spaces for comments
  bool runs_other_code_ = false;
};

} // namespace tutti::dsl::conversion
