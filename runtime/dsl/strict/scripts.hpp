#pragma once

#include "runtime/dsl/strict/variables.hpp"

#include <map>
#include <set>
#include <string>

namespace tutti::dsl::strict {

/// Makes the code of jobs reach its interpreter as written, with the variables that it reads.
class script_lowering {
public:
  script_lowering(node& workflow, const reading& in) : jobs_(workflow, in), out_(in.out) {}

  /// @pre the params of the job and its parents are declared
  void lower(const param_owner& job);

private:
  /// The reference that gives a variable its value; empty if it needs none.
  std::string source_of(const variable_use& use, const code_string& code, const param_owner& job);
  void check_expansion(const variable_use& use, const code_string& code, const param_owner& job);
  void warn_about_unset(const code_string& code, const param_owner& job,
                        std::set<std::string_view> known);
  void warn_if_unassigned(const variable_use& use, const code_string& code, const param_owner& job);
  void add_variables(const std::map<std::string, std::string>& sources, const param_owner& job);

  job_variables jobs_;
  report& out_;
  std::size_t searches_left_ = 200; ///< each one reads a whole script and many names
};

} // namespace tutti::dsl::strict
