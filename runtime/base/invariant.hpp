#pragma once

namespace tutti {

/// Throws `std::logic_error` with the claim and its place.
[[noreturn]] void invariant_broken(const char* claim, const char* file, int line);

/// An assertion that stays on in production. It throws instead of ending the process: an entity
/// drops the decision that broke it, logs it, and loads its state again, while others go on.
/// It is for what only a bug can make false, never for input.
inline void invariant(bool holds, const char* claim, const char* file = __builtin_FILE(),
                      int line = __builtin_LINE()) {
  if (!holds) [[unlikely]]
    invariant_broken(claim, file, line);
}

} // namespace tutti
