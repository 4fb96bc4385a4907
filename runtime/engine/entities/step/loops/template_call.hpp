#pragma once

#include "runtime/engine/entities/step/step_attempt.hpp"

/// What the step of a template does besides running its jobs, as the one iteration of a while.
namespace tutti::engine {

/// Makes the template's outputs params of the step. Errors: they are too large.
status take_template_outputs(step_attempt attempt);

/// For a template in Maestro's form. A finding fails a strict step, and is noted in any other.
status report_ignored_template_settings(step_attempt attempt,
                                        const std::vector<std::string>& findings);

} // namespace tutti::engine
