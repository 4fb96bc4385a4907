#pragma once

#include "actors/executors/pool/api_calls.hpp"
#include "actors/http/message.hpp"

/// HTTP requests and responses as the frames of an executor's link.
namespace tutti::actors {

/// `path` replaces that of the request. @pre `request.headers` has all headers
api_call to_api_call(http::request request, std::string_view path);

/// The caller is not identified yet.
result<http::request> to_request(api_call call);

/// Both leave out the body.
api_reply to_api_reply(const http::response& response);
http::response to_response_head(const api_reply& reply);

} // namespace tutti::actors
