#pragma once

#include "runtime/base/error.hpp"
#include "runtime/engine/messages/message.hpp"

#include <cstdint>

namespace tutti::engine {

/// From this protocol on steps may ask for permits. Older nodes start them without.
inline constexpr std::uint64_t permits_protocol = 2;
/// Iterations may begin again while their loop runs, and there may be breakpoints.
inline constexpr std::uint64_t actions_protocol = 2;
/// There are signals, so jobs may announce some.
inline constexpr std::uint64_t signals_protocol = 2;
/// Schedules and censuses are entities, and ended runs expire.
inline constexpr std::uint64_t retention_protocol = 3;
/// The messages, tables and stored fields that are new since 0.2.0.
inline constexpr std::uint64_t protocol_4 = 4;
/// What is new since 0.3.0.
inline constexpr std::uint64_t protocol_5 = 5;

struct surroundings;

/// Whether all nodes of the cluster speak this protocol, so that its forms may be stored and sent.
bool all_speak(std::uint64_t protocol, const surroundings& around);

/// What a client is told whose request needs a newer protocol.
error not_all_know();

} // namespace tutti::engine
