#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tutti {

/// A map with text keys that keeps the order of insertion, as the API's objects do. Keys are
/// unique. Small maps are searched linearly. Large ones have a hash index, so that code which looks
/// up each key of its input stays linear. Iterators may change values, but neither keys nor their
/// order.
template <class V>
class ordered_map {
public:
  using value_type = std::pair<std::string, V>;
  using container = std::vector<value_type>;

  ordered_map() = default;

  ordered_map(std::initializer_list<value_type> items) : items_(items) { rebuild_index(); }

  auto begin() { return items_.begin(); }

  auto end() { return items_.end(); }

  auto begin() const { return items_.begin(); }

  auto end() const { return items_.end(); }

  std::size_t size() const { return items_.size(); }

  bool empty() const { return items_.empty(); }

  void clear() {
    slots_.clear();
    items_.clear();
  }

  void reserve(std::size_t n) { items_.reserve(n); }

  V* find(std::string_view key) {
    if (!slots_.empty()) {
      const auto position = slot_of(key);
      return position == 0 ? nullptr : &items_[position - 1].second;
    }
    for (auto& x : items_)
      if (x.first == key)
        return &x.second;
    return nullptr;
  }

  const V* find(std::string_view key) const { return const_cast<ordered_map*>(this)->find(key); }

  bool contains(std::string_view key) const { return find(key) != nullptr; }

  /// Replaces the value in place, or appends.
  V& set(std::string key, V value) {
    if (auto* old = find(key)) {
      *old = std::move(value);
      return *old;
    }
    items_.emplace_back(std::move(key), std::move(value));
    return index_last();
  }

  /// Appends without looking. @pre `!contains(key)`
  V& append(std::string key, V value = {}) {
    items_.emplace_back(std::move(key), std::move(value));
    return index_last();
  }

  V& operator[](std::string_view key) {
    if (auto* old = find(key))
      return *old;
    items_.emplace_back(std::string{key}, V{});
    return index_last();
  }

  /// Takes linear time; for many keys use `erase_if`.
  bool erase(std::string_view key) {
    auto i = std::find_if(items_.begin(), items_.end(), [&](auto& x) { return x.first == key; });
    if (i == items_.end())
      return false;
    items_.erase(i);
    rebuild_index();
    return true;
  }

  template <class Predicate>
  void erase_if(Predicate unwanted) {
    if (std::erase_if(items_, unwanted) > 0)
      rebuild_index();
  }

  void sort_by_key() {
    std::sort(items_.begin(), items_.end(),
              [](const auto& a, const auto& b) { return a.first < b.first; });
    rebuild_index();
  }

  bool operator==(const ordered_map& other) const { return items_ == other.items_; }

private:
  static constexpr std::size_t unindexed_max = 64;

  /// The slot that has the key, or the free one where it belongs.
  std::uint32_t& slot_of(std::string_view key) {
    auto at = std::hash<std::string_view>{}(key) % slots_.size();
    while (slots_[at] != 0 && items_[slots_[at] - 1].first != key)
      at = (at + 1) % slots_.size();
    return slots_[at];
  }

  void add_to_index(std::size_t at) {
    if (auto& slot = slot_of(items_[at].first); slot == 0)
      slot = static_cast<std::uint32_t>(at + 1);
  }

  V& index_last() {
    if (items_.size() * 2 <= slots_.size())
      add_to_index(items_.size() - 1);
    else if (items_.size() > unindexed_max)
      rebuild_index();
    return items_.back().second;
  }

  void rebuild_index() {
    slots_.clear();
    if (items_.size() <= unindexed_max)
      return;
    slots_.resize(items_.size() * 4);
    for (std::size_t at = 0; at < items_.size(); ++at)
      add_to_index(at);
  }

  /// Open addressing, at most half full: positions in `items_` from 1; 0 = free. It comes first, so
  /// that a map nested in `items_` is still alive while it is moved over this one.
  std::vector<std::uint32_t> slots_;
  container items_;
};

} // namespace tutti
