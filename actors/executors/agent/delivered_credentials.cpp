#include "actors/executors/agent/delivered_credentials.hpp"

#include "actors/executors/scheduler/account_key.hpp"

// An executor cannot look up secrets, so its member sends them with each job. They are held here in
// memory until the runner asks for them, once. The member's address for the API may be a loopback
// address, which means nothing on the executor, so `TUTTI_SERVER` is replaced by one that the step
// can reach.
namespace tutti::actors {

namespace {

bool is_loopback_name(std::string_view host) {
  return host.starts_with("127.") || host == "[::1]" || host == "localhost";
}

} // namespace

std::string reachable_server_url(const std::string& url, const std::string& member) {
  constexpr std::string_view separator = "://";
  const auto scheme_end = url.find(separator);
  const auto port_start = url.rfind(':');
  if (scheme_end == std::string::npos || port_start == scheme_end)
    return url;
  const auto host_start = scheme_end + separator.size();
  const auto member_host = member.substr(0, member.rfind(':'));
  if (!is_loopback_name(url.substr(host_start, port_start - host_start))
      || is_loopback_name(member_host))
    return url;
  return url.substr(0, host_start) + member_host + url.substr(port_start);
}

void delivered_credentials::add(const std::string& step_uuid,
                                const jobs::pool::job_credentials& delivered,
                                const std::string& member) {
  const auto has_relay = delivered.allows_relay && !relay_url_.empty();
  const auto& own_url = has_relay && relay_replaces_server_ ? relay_url_ : step_server_;
  const auto convert = [&](const ordered_map<std::string>& variables) {
    engine::default_environment out;
    for (const auto& [name, value] : variables)
      if (name == "TUTTI_SERVER")
        out.emplace_back(name, own_url.empty() ? reachable_server_url(value, member) : own_url);
      // The TLS name and the account secret belong to the member's URL, and are dropped with it.
      else if (own_url.empty()
               || (name != "TUTTI_TLS_SERVER_NAME" && name != account_secret_variable))
        out.emplace_back(name, value);
    return out;
  };
  auto defaults = convert(delivered.defaults);
  if (has_relay)
    defaults.emplace_back("TUTTI_RELAY_URL", relay_url_);
  const std::scoped_lock guard{mutex_};
  by_job_[step_uuid] = {.variables = convert(delivered.variables),
                        .files = convert(delivered.files),
                        .masked = delivered.masked,
                        .masked_names = delivered.masked_names,
                        .defaults = std::move(defaults)};
}

void delivered_credentials::remove(const std::string& step_uuid) {
  const std::scoped_lock guard{mutex_};
  by_job_.erase(step_uuid);
}

void delivered_credentials::resolve(engine::credential_request request,
                                    std::function<void(result<engine::credentials>)> done) {
  std::unique_lock guard{mutex_};
  auto found = by_job_.extract(request.step_uuid);
  guard.unlock();
  if (found)
    done(std::move(found.mapped()));
  else
    done(error{ec::unavailable, "ended before it was started"});
}

} // namespace tutti::actors
