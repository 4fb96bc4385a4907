#pragma once

#include "runtime/dsl/strict/owners.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The environment variables through which scripts read params and outputs.
namespace tutti::dsl::strict {

struct variable_use {
  std::string_view name;
  bool by_shell = false;   ///< written as `$name` or `${name}`
  std::string_view step{}; ///< written as `${name@step}`, which no shell understands
};

/// The variables that code reads, in shells and common script languages.
std::vector<variable_use> variables_read_by(std::string_view code);

/// Whether a shell script gives the variable another value. This is an estimate.
bool assigns_variable(std::string_view script, std::string_view name);

/// Whether a process gets the built-in param only if its `env` refers to it.
bool is_derived_date(std::string_view name);

/// Whether the owner or one around it declares the param, or it is built in.
bool is_known_param(std::string_view name, const param_owner& owner);

/// `load_orders__rows` for the output `rows` of the job `load-orders`.
std::string output_variable(std::string_view job_id, std::string_view output);

/// The jobs of a document by the names that they have in variables.
class job_variables {
public:
  job_variables(node& workflow, const reading& in);

  struct output {
    std::vector<std::string> job_ids; ///< several if the name is ambiguous
    std::string_view name;
  };

  std::optional<output> find_output(std::string_view variable) const;

  bool has_job(std::string_view id) const;

private:
  /// By the start of their variables, such as `load_orders__`.
  std::map<std::string, std::vector<std::string>, std::less<>> ids_;
};

/// A string of a job that an interpreter or a program gets as it is written.
struct code_string {
  node* value = nullptr;
  bool is_list_item = false;
  bool is_shell_code = false; ///< otherwise another language, or an argument
};

/// Empty unless the owner is a job of a type that runs code.
std::vector<code_string> code_of(const param_owner& job);

/// Whether the job may run in a pod, which gets no param that `env` does not name.
bool may_run_in_pod(const param_owner& job);

} // namespace tutti::dsl::strict
