#pragma once

#include "actors/api/services/service_port.hpp"
#include "actors/node/executors/relayed_calls.hpp"

namespace tutti::actors {

class node;

/// Whether executors can report, and store their files and logs, through this member.
bool can_serve_executors(const node& member);

/// Opens the port where executors connect to a member. `in_background` calls a function on a thread
/// that may wait. The node must outlive the port and those calls.
result<std::unique_ptr<service_port>>
start_executor_port(node& member, const std::string& address, std::size_t links_max,
                    relayed_api api,
                    const std::function<void(std::function<void()>)>& in_background);

} // namespace tutti::actors
