#pragma once

#include "actors/api/api_parts.hpp"

#include <optional>
#include <string>
#include <string_view>

/// How the senders of webhooks sign and identify their requests. `settings` are those of the
/// source.
namespace tutti::http {

status verify_webhook(const request& req, const boost::json::value& settings,
                      std::string_view secret, engine::time_ms now);

/// The ID that a repeat of the request also has. Empty if there is none.
std::string webhook_delivery_id(const request& req, const boost::json::value& settings);

/// The response to a request with which the sender only tests the URL. Such a request is no event.
std::optional<boost::json::object> webhook_handshake(const request& req,
                                                     const boost::json::value& settings);

/// Whether `verify` names a sender.
bool is_webhook_preset(const boost::json::value& settings);

} // namespace tutti::http
