#pragma once

#include "runtime/dsl/yaml_tree.hpp"

namespace tutti::dsl::strict {

/// Rewrites the unquoted values of a workflow so that steps get them as they are written. Reports a
/// value for which that is impossible.
void keep_written_scalars(node& workflow, report& out);

/// An integer such as `010`, which is 8 for YAML and 10 for its author.
bool is_ambiguous_octal(const node& value);

void reject_octal(const node& value, const path& where, report& out);

} // namespace tutti::dsl::strict
