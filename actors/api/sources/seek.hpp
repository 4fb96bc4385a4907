#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/api/sources/source_checks.hpp"

namespace tutti::http {

/// Moves the cursor of `definition`, the stored source. A position of a built-in type is first
/// tried in a check that commits nothing, so that a wrong one leaves the cursor unchanged.
void serve_source_seek(const deps_ptr& deps, source_checks& checks,
                       result<model::source> definition, const request& req, const responder& to);

} // namespace tutti::http
