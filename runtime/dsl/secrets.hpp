#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::dsl {

/// Whether a value of the key `secrets` is meant as references: `NAME: {secret: db/password}`.
bool has_secret_references(const node& x);

/// Moves the references in `env`, `kubernetes.env` and `http.headers` of a job to its `secrets`.
/// Nothing if it has none there. `type` is the job's step type, or null.
std::optional<entry> gather_secrets(const entry& job, const model::step_types::descriptor* type,
                                    const path& where, report& out);

/// Tells the author of a param that looks like a reference how to write one. False for other
/// params.
bool hint_at_secret(const entry& param, const path& where, report& out);

} // namespace tutti::dsl
