#pragma once

#include <cstddef>

namespace tutti::engine {

/// Bounds what one decision does of a long job, in items and in bytes. An item is counted after it
/// was done, so each slice makes progress however large its first item is.
class slice_budget {
public:
  static constexpr std::size_t bytes_max = std::size_t{1} << 20U;

  explicit slice_budget(std::size_t items_max) : items_max_(items_max) {}

  bool has_room() const { return items_ < items_max_ && bytes_ < bytes_max; }

  /// Counts one item; whether another may follow.
  bool spend(std::size_t bytes) {
    ++items_;
    bytes_ += bytes;
    return has_room();
  }

private:
  std::size_t items_max_;
  std::size_t items_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace tutti::engine
