#pragma once

#include "runtime/base/error.hpp"
#include "runtime/base/masker.hpp"

#include <string>
#include <vector>

/// A job attaches a file by writing it into `out/`, which it knows as `$TUTTI_ATTACHMENTS`.
namespace tutti::worker {

/// The sorted names in an open `out/`, without hidden files and those that Tutti reads itself.
/// Fails if the directory is unreadable or has too many entries.
result<std::vector<std::string>> attachment_names(int directory);

/// Replaces secrets in all attachments except raster images. Removes one that cannot be masked.
/// @pre no process of the job is left
void mask_attachments(int run_folder, const masker& secrets);

} // namespace tutti::worker
