#pragma once

#include "runtime/base/error.hpp"

#include <functional>
#include <memory>
#include <string>

/// How a member lets executor pods in.
namespace tutti::actors {

class credential_part;
class node;
class pod_access;

/// Calls `done` on a thread of `credentials`, unless the node stops.
void issue_pod_token(const node& member, const std::shared_ptr<credential_part>& credentials,
                     std::string grant, std::function<void(result<std::string>)> done);

/// Null unless the client is a pod.
std::shared_ptr<pod_access> pod_access_for(const node& member, const std::string& client_id);

} // namespace tutti::actors
