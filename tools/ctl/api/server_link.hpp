#pragma once

#include "actors/transport/http_client/http_client.hpp"
#include "runtime/base/error.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace tutti::ctl {

/// Requests to one server, with the caller's name in each. `ec::unavailable` when nothing
/// answers; answers from 400 on are errors as `refusal_of` makes them. Copies share the
/// connection; for one thread.
class server_link {
public:
  using patience = std::chrono::milliseconds;
  using on_event = client::http_client::on_event;
  using on_idle = client::http_client::on_idle;
  /// Told once why a request is repeated, when the person has waited for more than a moment.
  using on_delay = std::function<void(const error&)>;

  static constexpr patience default_timeout{30'000};

  /// Without a `user` the login says who asks.
  server_link(std::string url, std::string user, on_delay delayed = {},
              client::credentials login = {});

  /// The same server and caller, with a connection of its own.
  server_link separate() const {
    server_link link{url_, user_, delayed_, login_};
    link.trial_ = trial_;
    link.environment_ = environment_;
    return link;
  }

  /// Marks the requests as those of a step of that user's trial. Empty: they are not.
  void set_trial(std::string user) { trial_ = std::move(user); }

  /// Selects the environment of all requests. Empty: production.
  void set_environment(std::string name) { environment_ = std::move(name); }

  /// Calls `handler` for each list that has `missing_shards`.
  void on_incomplete_list(std::function<void()> handler) { incomplete_ = std::move(handler); }

  /// An answer that is no JSON is given as a JSON text; an empty one as null.
  result<json_value> get(const std::string& target, patience timeout = default_timeout) const;

  result<json_value> send(std::string_view method, const std::string& target,
                          const std::string& body = {}, std::string_view content_type = {},
                          patience timeout = default_timeout) const;

  /// Repeats while nothing answers or the server is busy. Only for requests that are the same
  /// when they come twice.
  result<json_value> send_again(std::string_view method, const std::string& target,
                                const std::string& body, std::string_view content_type) const;

  /// `length` bytes of a response, from `offset`. Repeats like `send_again`.
  result<std::string> get_range(const std::string& target, std::int64_t offset,
                                std::int64_t length) const;

  /// Whether anything answers at all. Quick.
  bool answers() const;

  status wait_until_ready(patience timeout) const;

  /// Reads events until the stream ends, or `take` gives false. `idle` is called about once a
  /// second while none comes.
  status events(const std::string& target, const on_event& take, const on_idle& idle = {}) const;

  const std::string& url() const { return url_; }

  const std::string& user() const { return user_; }

private:
  struct request {
    std::string_view method;
    const std::string& target;
    std::string_view body{};
    std::string_view content_type{};
    patience timeout = default_timeout;
    std::string_view range{};
  };

  result<client::client_response> call(const request& what) const;
  result<client::client_response> call_with_retries(const request& what) const;
  result<client::http_client*> connection() const;
  client::headers headers_for(std::string_view content_type) const;
  error unreachable(const error& why) const;

  std::string url_;
  std::string user_;
  std::string trial_;
  std::string environment_;
  on_delay delayed_;
  std::function<void()> incomplete_;
  client::credentials login_;
  std::shared_ptr<std::optional<client::http_client>> client_;
};

} // namespace tutti::ctl
