#pragma once

#include "runtime/access/identity.hpp"

#include <functional>
#include <string>
#include <vector>

namespace tutti::http {

struct request;
struct response;
struct route;

/// What the check of rights is wired to. Each function may be null, and is called on any thread.
struct access_deps {
  /// Gets the answer, and the rights that were demanded, such as `run on workflow:etl`. After a 403
  /// the last of them is the missing one.
  using audit_end = std::function<void(const response&, const std::vector<std::string>& rights)>;

  std::function<bool()> login_required{};
  /// False once a credential has been revoked.
  std::function<bool(const access::identity&)> credential_valid{};
  /// Called before the handler of each change, and for each 401 and 403. The route is null if none
  /// was found. The result, unless null, is called with the answer before the client gets it.
  std::function<audit_end(const request&, const route*)> audit{};

  bool needs_login() const { return login_required && login_required(); }
};

} // namespace tutti::http
