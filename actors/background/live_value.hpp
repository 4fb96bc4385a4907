#pragma once

#include <atomic>
#include <memory>
#include <vector>

namespace tutti {

/// An immutable value that one thread at a time replaces while others read it without a lock.
/// Copies share it. Pointers to replaced versions stay valid, so the owner bounds their number.
template <class T>
class live_value {
public:
  live_value() = default;

  template <class Version>
  live_value(std::shared_ptr<Version> first) { // NOLINT(*-explicit-*): it stands in for a pointer
    replace(std::move(first));
  }

  void replace(std::shared_ptr<const T> next) {
    state_->current = state_->versions.emplace_back(std::move(next)).get();
  }

  /// Only for the thread that replaces.
  std::size_t version_count() const { return state_->versions.size(); }

  /// Null before the first version.
  const T* get() const { return state_->current; }

  const T* operator->() const { return get(); }

  const T& operator*() const { return *get(); }

  explicit operator bool() const { return get() != nullptr; }

private:
  struct state {
    std::atomic<const T*> current{nullptr};
    std::vector<std::shared_ptr<const T>> versions;
  };

  std::shared_ptr<state> state_ = std::make_shared<state>();
};

} // namespace tutti
