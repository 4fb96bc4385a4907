#include "actors/api/services/service_port.hpp"

#include "actors/executors/pool/store_calls.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/reply.hpp"
#include "actors/http/target.hpp"
#include "actors/transport/peer/service_hub.hpp"
#include "config/options/values.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/text.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>
#include <map>

// The TLS port at which services connect with client certificates. This directory serves such
// long-lived clients: their credentials, this port, and subscriptions. Each request frame becomes
// an ordinary request to the route table, with the certificate's holder as the caller, so services
// get the same checks as HTTP clients. The port for executor nodes is the same class, but passes
// its frames to an `executor_receiver`.
//
// A *link* is one connection, and the *hub* owns the sockets and their thread. The port's *trust*
// is the CA for clients, together with the *pins*, which say which certificates of a replaced CA
// are still accepted. A new client first *joins*: it trades a token for a certificate.
//
// All state belongs to the hub's thread. Work that may block, such as reading the CA or issuing a
// certificate, runs in the background, and posts its result back through `box_`, which drops it
// after shutdown. Requests and bytes in flight are limited. Links are checked every two seconds, so
// a revocation also ends idle connections and waiting requests.
namespace tutti::actors {

namespace {

constexpr std::size_t link_requests_max = 4096;
constexpr std::size_t port_requests_max = 20'000;
constexpr std::size_t port_bytes_max = std::size_t{256} << 20U;
constexpr std::size_t request_head_max = std::size_t{16} << 10U;

/// One connected service. Used on the thread of the hub only.
struct served_link final : http::connection {
  link::service_hub* hub = nullptr;
  link::link_no number = 0;
  std::string client_id;
  std::string address;
  client_certificate certificate;
  /// The requests that have no response yet, by the number that the client gave them.
  std::map<std::uint64_t, std::weak_ptr<http::reply_token>> open;
  /// The certificate renewal in progress, if it has not expired.
  std::weak_ptr<http::reply_token> renewal;

  void answer(std::uint64_t request, http::response with) override {
    open.erase(request);
    constexpr unsigned partial_content = 206;
    // A large file is streamed after the body, which a link cannot do. For a range request, the
    // first part is a valid response, and the client asks for the rest.
    if (with.remainder.size != 0 && with.status != partial_content)
      with = http::to_response(
        {ec::too_large,
         "the file is too large for one response; use read_file or the header Range"});
    if (with.body.size() + request_head_max > link::service_frame_max)
      with = http::to_response({ec::too_large, "the response is too large for a service link"});
    if (with.status >= 400)
      with = http::as_problem(std::move(with), {});
    hub->send(number, link::service_word::answer,
              model::encode(link::service_answer{request, with.status, std::move(with.body)}));
    if (with.status == http::http_status(ec::unauthorized))
      hub->close(number, "it is revoked");
  }

  void start_stream(std::uint64_t request, std::shared_ptr<http::stream_state> state) override {
    state->gone = true;
    answer(request,
           http::to_response(bad_request(
             "a service link does not support event streams; subscribe, or read with wait_ms")));
  }

  void send_events(std::string_view) override {}

  void finish_stream() override {}

  void drop_slow_stream() override {}
};

/// The certificate identifies the caller: no header is read as a credential.
status read_service_headers(const link::service_request& sent, http::request& into) {
  for (const auto& [name, value] : sent.headers) {
    if (!std::ranges::all_of(name + value, [](char c) { return c >= ' ' && c <= '~'; }))
      return bad_request("a header has a character that is not printable ASCII");
    auto key = lower(name);
    if (key == "authorization" || key == "cookie" || key == "user")
      return bad_request("a service acts as the user of its certificate; omit the header " + name);
    if (key == "range")
      into.range = value;
    else if (key == "content-type")
      into.content_type = value;
    else
      into.headers.emplace_back(std::move(key), value);
  }
  return unit{};
}

void abandon(const std::weak_ptr<http::reply_token>& request) {
  if (const auto token = request.lock())
    token->set_gone();
}

/// Issues the server certificate of this port. Its key stays in the memory of this process, so the
/// certificate is as long-lived as a CA, and needs no renewal.
result<link::node_identity> port_identity(const client_authority& authority, std::uint64_t node,
                                          std::int64_t now) {
  const auto key = TUTTI_TRY(link::make_key_request());
  const auto certificate
    = TUTTI_TRY(link::issue(authority.signer, key.request, {client_authority_name, node},
                            client_validity(now, client_authority_life_s)));
  link::node_identity identity{{certificate, key.key},
                               authority.signer.certificate,
                               cluster::cross_chain_of(authority.history)};
  for (const auto& former : authority.history.former)
    identity.former_authorities.push_back(former.certificate);
  return identity;
}

class listening_port final : public service_port {
public:
  explicit listening_port(service_port_deps deps)
    : deps_(std::move(deps)),
      hub_({std::bind_front(&listening_port::on_up, this),
            std::bind_front(&listening_port::on_frame, this),
            std::bind_front(&listening_port::on_down, this),
            std::bind_front(&listening_port::on_join, this)}) {}

  listening_port(const listening_port&) = delete;
  listening_port& operator=(const listening_port&) = delete;

  ~listening_port() override {
    box_->close();
    hub_.stop();
    while (!links_.empty())
      on_down(links_.begin()->first, "this node is shutting down");
  }

  status listen() {
    const auto where = TUTTI_TRY(config::read_endpoint(deps_.listen));
    auto ok = hub_.listen(where.host, static_cast<std::uint16_t>(where.port), deps_.links_max);
    if (ok)
      refresh_trust(std::chrono::milliseconds{25});
    return ok;
  }

private:
  /// Reads the CA and the pins, and schedules the next read. `backoff` applies until the first
  /// success, which needs a leader of shard 0.
  void refresh_trust(std::chrono::milliseconds backoff) {
    std::vector<client_certificate> connected;
    connected.reserve(links_.size());
    for (const auto& [number, x] : links_)
      connected.push_back(x->certificate);
    deps_.in_background([this, backoff, connected = std::move(connected), box = box_,
                         clients = deps_.clients, now = deps_.now()] {
      box->post([this, backoff, read = clients.trust(connected, now)] {
        static constexpr std::chrono::milliseconds backoff_max{3200};
        const auto used = read ? use_trust(*read) : status{read.error()};
        is_trust_current_ = used.has_value();
        // Warn only once, just before the backoff reaches its maximum.
        if (!trust_ && 2 * backoff == backoff_max)
          log::warning("services-must-wait", {{"why", used.error().message}});
        hub_.after(trust_ ? client_authority_poll : backoff,
                   [this, backoff] { refresh_trust(std::min(2 * backoff, backoff_max)); });
      });
    });
  }

  status use_trust(const client_trust& current) {
    if (!trust_ || trust_->authority.version != current.authority.version) {
      const auto identity = TUTTI_TRY(port_identity(current.authority, deps_.node, deps_.now()));
      TUTTI_TRY(hub_.set_identity(identity));
      log::info(deps_.executors ? "executors-welcome" : "services-welcome",
                {{"listen", deps_.listen}});
    }
    trust_ = current;
    return unit{};
  }

  /// Rejects a certificate of a replaced CA. A client that gets this error gives up. So if the
  /// port's pins may be out of date, it only closes the connection, and the client tries again.
  void reject_certificate(link::link_no number, const std::string& address) {
    const std::string message
      = deps_.executors ? "the CA of this executor's certificate has been replaced; restart it"
                        : "the CA of this certificate has been replaced; create a new token with "
                          "'tutti client token'";
    log::warning("client-certificate-rejected", {{"address", address}, {"why", message}});
    if (is_trust_current_ && !deps_.executors) {
      // A service reads only responses to its requests. Keep the link open for a moment, so that
      // `reject_request` can return the reason.
      rejected_[number] = message;
      return hub_.after(client_authority_poll,
                        [this, number, message] { hub_.close(number, message); });
    }
    if (is_trust_current_)
      hub_.send(number, link::service_word::store_reply,
                model::encode(store_reply{.code = ec::unauthorized, .message = message}));
    hub_.close(number, message);
  }

  void reject_request(link::link_no number, std::string_view payload) {
    const auto request = model::decode<link::service_request>(payload);
    if (!request || !rejected_.contains(number))
      return;
    served_link from;
    from.hub = &hub_;
    from.number = number;
    from.answer(request->number, http::to_response({ec::unauthorized, rejected_.at(number)}));
  }

  void on_join(link::link_no from, const link::join_request& req) {
    const auto enrol = deps_.executors ? &client_registry::enrol_executor : &client_registry::enrol;
    const auto wrong_port = bad_request(
      deps_.executors ? "this port is for nodes with '--role executor'; a member joins at 'listen'"
                      : "this port is for services; a node joins at 'listen'");
    deps_.in_background(
      [this, from, req, enrol, wrong_port, box = box_, clients = deps_.clients, now = deps_.now()] {
        // Only a node that wants to become a member sends its address.
        const auto made = req.address.empty() ? (clients.*enrol)(req.secret, req.key_request, now)
                                              : wrong_port;
        link::join_answer answer;
        if (made) {
          answer.certificate = *made;
        } else {
          answer.refused = made.error().message;
          answer.try_later = made.error().code == ec::unavailable;
        }
        box->post([this, from, answer, now]() mutable {
          answer.authority = trust_->authority.shown_by_all(now).second;
          hub_.answer_join(from, answer);
        });
      });
  }

  void on_up(link::link_no number, const std::string& client_id, const std::string& address) {
    const auto certificate = trust_->describe(hub_.peer_certificate(number));
    if (!certificate || !trust_->admits(*certificate, deps_.now()))
      return reject_certificate(number, address);
    auto made = std::make_shared<served_link>();
    made->certificate = *certificate;
    made->hub = &hub_;
    made->number = number;
    made->client_id = client_id;
    made->address = address;
    links_[number] = std::move(made);
    if (deps_.executors)
      deps_.executors->on_up(port_link_of(*links_[number]));
    if (!std::exchange(watching_, true))
      cut_revoked_soon();
  }

  port_link port_link_of(const served_link& opened) {
    const auto send = [this, box = box_, to = opened.number](link::service_word kind,
                                                             std::string payload) {
      box->post([this, to, kind, payload = std::move(payload)]() mutable {
        hub_.send(to, kind, std::move(payload));
      });
    };
    const auto close = [this, box = box_, to = opened.number](std::string why) {
      box->post([this, to, why = std::move(why)] { hub_.close(to, why); });
    };
    return {opened.number, opened.client_id, opened.address, send, close, box_};
  }

  /// Closes the links of revoked clients. New requests are checked anyway, but waiting requests and
  /// idle links are not.
  void cut_revoked_soon() {
    hub_.after(std::chrono::seconds{2}, [this] {
      watching_ = !links_.empty();
      if (watching_)
        deps_.in_background([this, box = box_, clients = deps_.clients,
                             known = links_of_clients()] {
          for (const auto& [id, numbers] : known)
            if (const auto who = clients.identify(id); !who && who.error().code == ec::unauthorized)
              box->post(std::bind_front(&listening_port::cut, this, numbers));
          box->post([this] { cut_revoked_soon(); });
        });
    });
  }

  std::map<std::string, std::vector<link::link_no>> links_of_clients() const {
    std::map<std::string, std::vector<link::link_no>> out;
    for (const auto& [number, x] : links_)
      out[x->client_id].push_back(number);
    return out;
  }

  void cut(const std::vector<link::link_no>& numbers) {
    for (const auto number : numbers)
      hub_.close(number, "it is revoked");
  }

  void on_down(link::link_no number, const std::string& why) {
    log::debug("service-link-ended", {{"why", why}});
    rejected_.erase(number);
    if (deps_.executors)
      deps_.executors->on_down(number);
    if (const auto gone = links_.extract(number))
      for (const auto& x : gone.mapped()->open)
        abandon(x.second);
  }

  void on_frame(link::link_no number, link::service_word kind, std::string_view payload) {
    if (!links_.contains(number))
      return reject_request(number, payload);
    if (deps_.executors)
      return deps_.executors->on_frame(number, kind, payload);
    const auto& from = links_.at(number);
    auto req = model::decode<link::service_request>(payload);
    if (!req)
      return hub_.close(number, "a request cannot be read: " + req.error().message);
    if (const auto at = from->open.find(req->number); at != from->open.end())
      return kind == link::service_word::cancel ? abandon(at->second)
                                                : hub_.close(number, "a number is used twice");
    if (kind == link::service_word::cancel)
      return;
    if (const auto ok = check_room(*from, req->body.size(), payload.size()); !ok)
      return from->answer(req->number, http::to_response(ok.error()));
    ++count_->in_flight;
    count_->body_bytes += payload.size();
    const auto token = std::make_shared<http::reply_token>(
      box_, count_, from, req->number, 0, http::admission{.body_bytes = payload.size()});
    from->open[req->number] = token;
    if (kind == link::service_word::request || kind == link::service_word::request_with_headers)
      route(*from, std::move(*req), http::responder{token});
    else if (kind == link::service_word::renew)
      renew(*from, req->body, token);
    else
      token->answer(http::to_response(bad_request("this node does not know that kind of frame")));
  }

  status check_room(const served_link& from, std::size_t body_bytes, std::size_t bytes) const {
    if (body_bytes > deps_.body_max || bytes - body_bytes > request_head_max)
      return error{ec::too_large, "the request has " + std::to_string(bytes)
                                    + " bytes, more than this node accepts (request-body-max)"};
    if (from.open.size() >= link_requests_max || count_->in_flight >= port_requests_max
        || count_->body_bytes + bytes > port_bytes_max)
      return error{ec::overloaded, "too many service requests are in progress; try again later"};
    return unit{};
  }

  void route(const served_link& from, link::service_request said, const http::responder& to) const {
    http::request req;
    if (const auto ok = http::read_target(said.target, req); !ok)
      return to(http::to_response(ok.error()));
    if (!req.path.starts_with("/api/"))
      return to(http::to_response({ec::not_found, "a service link serves only /api/"}));
    req.content_type = said.content_type;
    if (const auto ok = read_service_headers(said, req); !ok)
      return to(http::to_response(ok.error()));
    req.method = std::move(said.method);
    req.body = std::move(said.body);
    req.peer = {.address = from.address, .tls = true};
    req.caller = {.method = access::login_method::service, .credential = from.client_id};
    try {
      deps_.serve(std::move(req), to);
    } catch (const std::exception& why) {
      to(http::to_response({ec::internal, std::string{"the handler failed: "} + why.what()}));
    }
  }

  void renew(served_link& from, const std::string& key_request,
             const std::shared_ptr<http::reply_token>& token) const {
    if (!from.renewal.expired())
      return token->answer(http::to_response({ec::overloaded, "a renewal is in progress"}));
    from.renewal = token;
    deps_.in_background(
      [token, key_request, id = from.client_id, clients = deps_.clients, now = deps_.now()] {
        const auto made = clients.renew(id, key_request, now);
        if (!made)
          return token->answer(http::to_response(made.error()));
        http::response out;
        out.body = *made;
        token->answer(std::move(out));
      });
  }

  service_port_deps deps_;
  std::shared_ptr<http::counters> count_ = std::make_shared<http::counters>();
  /// The way back from other threads, which may outlive the port.
  std::shared_ptr<http::mailbox> box_
    = std::make_shared<http::mailbox>([this] { hub_.post([this] { box_->run(); }); });
  std::map<link::link_no, std::shared_ptr<served_link>> links_;
  std::map<link::link_no, std::string> rejected_; ///< with the reason; not in `links_`
  std::optional<client_trust> trust_;             ///< set before the first connection
  bool is_trust_current_ = false;
  /// Whether the periodic check of `cut_revoked_soon` is running.
  bool watching_ = false;
  link::service_hub hub_;
};

} // namespace

result<std::unique_ptr<service_port>> service_port::start(service_port_deps deps) {
  const auto failed = deps.executors
                        ? "cannot listen for executors on '" + deps.listen + "' (executor-listen): "
                        : "cannot listen for services on '" + deps.listen + "' (service-listen): ";
  try {
    auto made = std::make_unique<listening_port>(std::move(deps));
    if (const auto ok = made->listen(); !ok)
      return error{ok.error().code, failed + ok.error().message};
    return std::unique_ptr<service_port>{std::move(made)};
  } catch (const std::exception& why) {
    return error{ec::unavailable, failed + why.what()};
  }
}

http::handler identify_services(client_registry clients, http::handler serve) {
  return [clients = std::move(clients), serve = std::move(serve)](http::request&& req,
                                                                  const http::responder& to) {
    auto who = clients.identify(req.caller.credential);
    if (!who)
      return to(http::to_response(who.error()));
    req.caller = std::move(*who);
    serve(std::move(req), to);
  };
}

credential_check also_for_services(client_registry clients, credential_check others) {
  return [clients = std::move(clients), others = std::move(others)](const access::identity& who) {
    if (who.method == access::login_method::service)
      return clients.identify(who.credential).has_value();
    return !others || others(who);
  };
}

} // namespace tutti::actors
