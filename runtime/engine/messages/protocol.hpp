#pragma once

#include "runtime/base/error.hpp"
#include "runtime/engine/messages/message.hpp"

#include <cstdint>

namespace tutti::engine {

/// The messages, tables and stored fields that are new since 0.6.0. Older ones need no gate: no
/// node serves at a protocol below `cluster::spoken.min`.
inline constexpr std::uint64_t protocol_8 = 8;

struct surroundings;

/// Whether all nodes of the cluster speak this protocol, so that its forms may be stored and sent.
bool all_speak(std::uint64_t protocol, const surroundings& around);

/// What a client is told whose request needs a newer protocol.
error not_all_know();

} // namespace tutti::engine
