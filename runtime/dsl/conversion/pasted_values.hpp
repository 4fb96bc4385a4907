#pragma once

#include "runtime/dsl/strict/owners.hpp"

#include <deque>
#include <string>
#include <string_view>
#include <vector>

/// What a file says about the values that its references paste.
namespace tutti::dsl::conversion {

struct pasted_values {
  /// Each value, or each of its parts if it has references itself.
  std::vector<std::string> texts;
  /// False if a value comes from an output, an expression or a signal.
  bool is_complete = true;
};

pasted_values values_of(std::string_view name, const strict::param_owner& job);

/// Declares params so that `values_of` understands them. It must outlive their owners.
class value_declarations {
public:
  void declare_param(const entry& param, strict::param_owner& owner);

  /// The values of a loop param are the items of its list.
  void declare_loop_param(const entry& param, bool is_range, strict::param_owner& loop);

  /// Triggers can set params, whether or not the workflow declares them.
  /// @pre the other params of the workflow are declared
  void declare_triggers(strict::param_owner& workflow);

private:
  node value_of(const entry& param) const;
  void add(std::string_view name, node value, strict::param_owner& owner);

  std::deque<node> values_;
};

} // namespace tutti::dsl::conversion
