#pragma once

#include "runtime/model/job_template.hpp"
#include "runtime/model/validate.hpp"

namespace tutti::http {

/// Checks a pushed job template. The result lacks its author and its time.
result<model::job_template> template_from_body(model::job_template_create_request body,
                                               const model::limits& limits);

} // namespace tutti::http
