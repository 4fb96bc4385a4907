#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <random>

namespace tutti::sim {

/// What a server outside makes of the call of an HTTP step: mostly an answer, of any kind.
engine::http_answered random_answer(const engine::call_http& what, std::mt19937_64& random);

} // namespace tutti::sim
