#pragma once

#include "actors/http/routes.hpp"
#include "actors/security/authentication/gate.hpp"

namespace tutti::auth {

using gate_ptr = std::shared_ptr<gate>;

void add_token_routes(http::route_table& to, const gate_ptr& door);
void add_session_routes(http::route_table& to, const gate_ptr& door);
void add_oidc_routes(http::route_table& to, const gate_ptr& door);

/// The members that describe a caller, and the holder of a token.
boost::json::object identity_json(const access::identity& who);

/// The only answer that shows the secret of a token.
http::response issued_response(const result<issued_token>& made);

/// A session that begins now and lasts `session-lifetime`.
token_record session_of(const gate& door, access::identity who, std::string purpose);

/// Makes `token` end no later than the caller's own token, also when that is revoked.
status derive_from_caller(const gate& door, const access::identity& caller, token_record& token);

} // namespace tutti::auth
