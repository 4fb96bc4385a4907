#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/metrics/state.hpp"

#include <variant>

namespace tutti::engine {

using metrics_inbox = message_list<save_samples>;

result<outcome> decide(metrics_memory& memory, const message& what, const surroundings& ctx);

} // namespace tutti::engine
