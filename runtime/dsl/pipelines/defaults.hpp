#pragma once

#include "runtime/dsl/jobs.hpp"

/// The key `defaults` of a workflow or loop.
namespace tutti::dsl {

inline constexpr std::string_view defaults_words[]
  = {"shell",         "env",    "working_dir", "secrets",   "retry", "timeout",      "node_labels",
     "job_memory_mb", "run_as", "sandbox",     "container", "reuse", "job_resources"};

bool is_defaults(const node& value);

/// Reports each entry that keeps a map from being defaults.
void report_invalid_defaults(const node& value, const path& where, report& out);

/// Reads the defaults, and applies them to the steps.
void read_defaults(const entry& item, const path& where, reading& in,
                   std::vector<model::step>& steps);

} // namespace tutti::dsl
