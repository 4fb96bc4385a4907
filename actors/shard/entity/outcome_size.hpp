#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <cstddef>
#include <string>
#include <vector>

/// How much an outcome adds to an entry of the log, at most.
namespace tutti::actors {

/// What the row of a message takes beside its stored form, in the outbox or as a pending one.
inline constexpr std::size_t message_row_overhead = 32;

/// `stored_sends` are the stored forms of its messages. All count, since one inside the shard
/// becomes a row, too, if it is not handled in time.
std::size_t outcome_bytes(const engine::entity_id& who, const engine::outcome& what,
                          const std::vector<std::string>& stored_sends);

/// The part of `outcome_bytes` that is never written, as a later change of the same row follows.
std::size_t overwritten_bytes(const engine::outcome& what);

} // namespace tutti::actors
