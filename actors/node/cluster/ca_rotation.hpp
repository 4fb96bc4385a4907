#pragma once

#include "actors/api/system/safety_responses.hpp"
#include "runtime/base/error.hpp"

/// The CA of members and the CA of clients, which rotate together. For threads that may wait.
namespace tutti::actors {

class node;

result<http::authority_response> describe_authorities(node& owner);

/// Replaces each CA that has not reached `generation`, so a repeated call finishes an interrupted
/// one. The members and ports then switch by themselves.
status rotate_authorities(node& owner, std::uint64_t generation, std::int64_t overlap_ms);

} // namespace tutti::actors
