#pragma once

namespace tutti::scenario {

/// `world::push` and `definition` read the strict format. While this object exists, they read
/// Maestro's format instead, for a test that is about that format.
class maestro_format {
public:
  maestro_format() { ++count; }

  ~maestro_format() { --count; }

  maestro_format(const maestro_format&) = delete;
  maestro_format& operator=(const maestro_format&) = delete;

  static bool is_selected() { return count > 0; }

private:
  static inline int count = 0;
};

} // namespace tutti::scenario
