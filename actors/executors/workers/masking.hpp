#pragma once

#include "runtime/base/masker.hpp"
#include "runtime/engine/messages/worker.hpp"

namespace tutti::actors {

/// Replaces the values of secrets in all that a worker says. Notes the outputs that changed.
void mask_report(engine::worker_report& report, const masker& secrets);

} // namespace tutti::actors
