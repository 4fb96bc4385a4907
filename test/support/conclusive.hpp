#pragma once

#include <doctest/doctest.h>

namespace tutti::test {

/// Repeats a real-time experiment that a stalled machine can spoil. `attempt` returns false,
/// without asserting, if it observed such a stall. The case fails if no attempt is conclusive.
template <class Attempt>
void repeat_until_conclusive(Attempt attempt) {
  constexpr int attempts_max = 10;
  for (int count = 0; count < attempts_max; ++count)
    if (attempt())
      return;
  FAIL("the machine stalled in each of " << attempts_max << " attempts");
}

} // namespace tutti::test
