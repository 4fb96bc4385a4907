#pragma once

#include "actors/executors/workers/job_broker.hpp"

#include <boost/json/fwd.hpp>

#include <string>

/// The JSON of the worker protocol (docs/reference/workers.md).
namespace tutti::http {

/// `bad_request` names the first member that is wrong.
result<actors::poll_request> read_poll(const std::string& type, const boost::json::value& body);

std::string poll_text(const actors::poll_response& x, std::int64_t lease_ms);

} // namespace tutti::http
