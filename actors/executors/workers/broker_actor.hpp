#pragma once

#include "actors/executors/workers/dispatcher.hpp"
#include "actors/executors/workers/job_broker.hpp"

#include <caf/fwd.hpp>

#include <memory>

namespace tutti::actors {

/// Call `stop` before the system ends.
std::shared_ptr<job_broker> spawn_broker(caf::actor_system& system, broker_deps deps);

} // namespace tutti::actors
