#pragma once

#include "actors/transport/http_client/http_client.hpp"

struct ssl_st;
struct ssl_ctx_st;

namespace tutti::client {

/// Loads the authorities and the client's certificate, and demands a trusted server.
status configure_tls(ssl_ctx_st* context, const credentials& login);

/// The server's certificate must have this name or address.
status expect_host(ssl_st* connection, const std::string& host);

} // namespace tutti::client
