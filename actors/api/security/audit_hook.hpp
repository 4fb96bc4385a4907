#pragma once

#include "actors/security/authorization/access_deps.hpp"

#include <memory>

namespace tutti::actors {

class audit_log;

} // namespace tutti::actors

namespace tutti::http {

/// For `access_deps::audit`: makes an entry of a request and its answer. Of bodies and queries it
/// keeps only members that are known to hold no credential. Unless `keeps_all`, it passes over what
/// callers without a login do with workflows and signals.
decltype(access_deps::audit) audit_hook(std::shared_ptr<actors::audit_log> to,
                                        std::function<bool()> keeps_all);

} // namespace tutti::http
