#pragma once

#include "actors/http/message.hpp"

/// What a request of the API will cost, as far as can be told before its route is known.
namespace tutti::http {

request_class class_of(const request& asked);

/// Whether a node that has all rows itself serves it in a short and bounded time: small starts and
/// signals, and the status of a run. These are frequent, and not worth a change of threads.
bool is_quick(const request& asked);

} // namespace tutti::http
