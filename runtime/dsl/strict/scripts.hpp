#pragma once

#include "runtime/dsl/strict/variables.hpp"

#include <map>
#include <set>
#include <string>

namespace tutti::dsl::strict {

/// Makes the code of jobs reach its interpreter as written, with the outputs that it names. The
/// engine passes all params.
class script_lowering {
public:
  script_lowering(node& workflow, const reading& in) : jobs_(workflow, in), out_(in.out) {}

  /// @pre the params of the job and its parents are declared
  void lower(const param_owner& job);

private:
  /// What gives a variable its value.
  struct source {
    std::string reference;
    std::string expression; ///< with a default; empty unless each use of the variable has one
  };

  using source_map = std::map<std::string, source>;

  void add_outputs(const code_string& code, const param_owner& job, source_map& sources);
  void add_variables(const source_map& sources, const param_owner& job);

  job_variables jobs_;
  report& out_;
  std::size_t searches_left_ = 200; ///< each one reads a whole script and many names
};

} // namespace tutti::dsl::strict
