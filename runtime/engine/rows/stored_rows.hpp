#pragma once

#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/engine/rows/codec.hpp"
#include "runtime/model/job_template.hpp"

// The large values that both rows and messages hold. Include this in place of `stored.hpp` where
// one of them is read or written. The state of an entity declares its codec in its own header.
TUTTI_DECLARE_CODEC(engine::loop_spec)
TUTTI_DECLARE_CODEC(engine::run_spec)
TUTTI_DECLARE_CODEC(model::job_template)
TUTTI_DECLARE_CODEC(model::workflow)
TUTTI_DECLARE_CODEC(model::workflow_version)

namespace tutti::model {

extern template std::string encode<param_map>(const param_map&);
extern template result<param_map> decode<param_map>(std::string_view);

} // namespace tutti::model
