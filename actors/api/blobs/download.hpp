#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/blob.hpp"

namespace tutti::http {

/// Responds to a `GET` or `HEAD` of a blob. The body is read as fast as the client takes it.
void serve_blob(const api_deps& deps, const request& incoming, model::blob_scope scope,
                std::string sha256, const responder& respond);

} // namespace tutti::http
