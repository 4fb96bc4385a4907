#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/blob.hpp"

#include <string_view>

/// The names of blobs, and the errors that mention them.
namespace tutti::blobs {

/// Checks names that become parts of keys and paths.
status check_blob_scope(const model::blob_scope& scope);
status check_blob_name(const model::blob_scope& scope, std::string_view sha256);

/// `WORKFLOW/INSTANCE`, where the objects of a scope are.
std::string object_directory(const model::blob_scope& scope);

error blob_not_found(const model::blob_scope& scope, std::string_view sha256);
error blob_data_lost(const model::blob_scope& scope, std::string_view sha256,
                     std::string_view cause);
error digest_mismatch(std::string_view sha256, std::string_view cause);

} // namespace tutti::blobs
