#pragma once

#include "runtime/dsl/jobs.hpp"
#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::dsl {

/// Reads the keys of one job, `item.value`. @pre that is a map, and `where` its path
job read_job(model::step_kind kind, const entry& item, const path& where, reading& in);

/// The step type of a plain job, which may come from a job template. May be null.
const model::step_types::descriptor* type_of_job(const node& job, const reading& in);

} // namespace tutti::dsl
