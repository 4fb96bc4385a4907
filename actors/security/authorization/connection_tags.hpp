#pragma once

#include "actors/security/authorization/grants.hpp"

namespace tutti::http {

/// Whether this is `connection:NAME` of a connection that does not exist and has no team's prefix.
/// Such a tag takes nobody's permits, so it needs no permission.
result<bool> is_unclaimed_connection_tag(actors::record_store& records, std::string_view tag);

} // namespace tutti::http
