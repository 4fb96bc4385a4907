#pragma once

#include "runtime/engine/run/spec.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/engine/step/state.hpp"
#include "runtime/engine/workflow/state.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/stored.hpp"

/// `encode` and `decode` of the large rows. Each takes the compiler seconds, so `stored_rows.cpp`
/// alone makes them; include this in place of `stored.hpp` where one of them is read or written.
///
/// Their fields are made there, too: messages and answers hold some of them.
#define TUTTI_LARGE_STRUCTS(row)                                                                   \
  row(engine::loop_spec) row(engine::run_spec) row(engine::run_state) row(engine::run_summary)     \
    row(engine::step_state) row(engine::workflow_state) row(model::job_template)                   \
      row(model::workflow) row(model::workflow_version)

#define TUTTI_MADE_ELSEWHERE(type)                                                                 \
  extern template std::string encode<type>(const type&);                                           \
  extern template result<type> decode<type>(std::string_view);

#define TUTTI_FIELDS_MADE_ELSEWHERE(type)                                                          \
  extern template void store_fields<type>(byte_writer&, const type&);                              \
  extern template void load_fields<type>(byte_reader&, type&);

namespace tutti::model {

TUTTI_LARGE_STRUCTS(TUTTI_FIELDS_MADE_ELSEWHERE)
TUTTI_LARGE_STRUCTS(TUTTI_MADE_ELSEWHERE)
TUTTI_MADE_ELSEWHERE(param_map)

} // namespace tutti::model

#undef TUTTI_MADE_ELSEWHERE
#undef TUTTI_FIELDS_MADE_ELSEWHERE
