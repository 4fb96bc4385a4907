#include "runtime/engine/rows/stored_rows.hpp"

TUTTI_DEFINE_CODEC(engine::loop_spec)
TUTTI_DEFINE_CODEC(engine::run_spec)
TUTTI_DEFINE_CODEC(model::job_template)
TUTTI_DEFINE_CODEC(model::workflow)
TUTTI_DEFINE_CODEC(model::workflow_version)

namespace tutti::model {

template std::string encode<param_map>(const param_map&);
template result<param_map> decode<param_map>(std::string_view);

} // namespace tutti::model
