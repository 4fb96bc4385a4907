#pragma once

#include "runtime/engine/messages/intervals.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// Operations on whole sets. Their cost follows the number of intervals, not of members.
namespace tutti::engine {

/// `first..last`; empty if `last < first`.
interval_set set_between(std::int64_t first, std::int64_t last);

interval_set set_union(const interval_set& a, const interval_set& b);
interval_set set_intersection(const interval_set& a, const interval_set& b);
interval_set set_difference(const interval_set& a, const interval_set& b);

/// At most `count` members in ascending order, after the `skip` lowest.
std::vector<std::int64_t> set_members(const interval_set& x, std::int64_t skip, std::int64_t count);

/// Adds the iterations that the bits of a chunk stand for.
void add_chunk_bits(interval_set& to, std::int64_t chunk, std::uint64_t bits);

/// The stored form, which `interval_set::load` reads.
std::string set_bytes(const interval_set& x);

} // namespace tutti::engine
