#include "storage/journal/shard_write.hpp"

#include <bit>
#include <string_view>
#include <utility>

namespace tutti::storage {

void keep_last_changes(std::vector<row_op>& rows) {
  // A hash table with open addressing, at most half full. An outdated change loses its key.
  std::vector<row_op*> latest(std::bit_ceil(2 * rows.size()));
  const auto mask = latest.size() - 1;
  for (auto& row : rows) {
    if (row.what == row_op::kind::erase_range || row.key.empty())
      continue;
    auto slot = std::hash<std::string_view>{}(row.key) & mask;
    while (latest[slot] && latest[slot]->key != row.key)
      slot = (slot + 1) & mask;
    if (auto* outdated = std::exchange(latest[slot], &row))
      outdated->key.clear();
  }
  std::erase_if(rows, [](const row_op& row) {
    return row.what != row_op::kind::erase_range && row.key.empty();
  });
}

std::size_t byte_count(const std::vector<shard_write>& parts) {
  // Keys of entries, rows and positions, and the framing of the batch.
  constexpr std::size_t entry_overhead = 32;
  constexpr std::size_t row_overhead = 16;
  constexpr std::size_t part_overhead = 128;
  std::size_t size = 0;
  for (const auto& part : parts) {
    size += part_overhead;
    for (const auto& entry : part.append)
      size += entry.data.size() + entry_overhead;
    for (const auto& op : part.apply)
      size += op.key.size() + op.value.size() + row_overhead;
  }
  return size;
}

std::optional<term_no> appended_term(const std::vector<shard_write>& parts, std::size_t count,
                                     shard_id shard, log_index at) {
  for (auto i = count; i > 0; --i) {
    const auto& part = parts[i - 1];
    if (part.shard == shard && !part.append.empty() && at >= part.append.front().index
        && at <= part.append.back().index)
      return part.append[at - part.append.front().index].term;
  }
  return std::nullopt;
}

} // namespace tutti::storage
