#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::files {

/// Copies a tree that untrusted code has written into the empty directory `target`. A file becomes
/// a hard link if `peer` has the same bytes and mode at the same path.
///
/// The copy has no inode of `source`, so a descriptor that outlives the writer cannot change it.
/// It belongs to the server's user, and only that user can write to it. Symbolic links are copied
/// and never followed; sockets and pipes are omitted.
///
/// @param peer empty, or the target of an earlier call that nothing has written to since
status copy_sharing_files(const std::string& source, const std::string& target,
                          const std::string& peer);

} // namespace tutti::files
