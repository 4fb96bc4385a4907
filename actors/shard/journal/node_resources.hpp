#pragma once

#include "runtime/base/error.hpp"

#include <optional>

namespace tutti::actors {

/// What keepers need to know of disk and memory. Any thread; cheap enough for each request.
class node_resources {
public:
  virtual ~node_resources() = default;

  /// Why the disk has no room for new work, if so. Work that has begun goes on.
  virtual std::optional<error> disk_shortage() = 0;
  /// A client stops or deletes something: space that was held back for this may be used now.
  virtual void on_cleanup() = 0;
  /// Whether the process is near its limit of memory.
  virtual bool memory_is_short() = 0;
};

} // namespace tutti::actors
