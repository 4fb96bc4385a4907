#include "actors/node/executors/executor_port.hpp"

#include "actors/executors/pool/pod_access.hpp"
#include "actors/executors/pool/pool_handle.hpp"
#include "actors/executors/pool/store_calls.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/blobs/upload_router.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/executors/pod_admission.hpp"
#include "actors/node/file_part.hpp"
#include "actors/node/node.hpp"
#include "actors/transport/peer/words.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>
#include <atomic>
#include <map>

// The member's end of the connections of executor nodes and executor pods. After the TLS handshake,
// it checks the token, and sends a welcome or a rejection. It then passes each frame to its
// consumer: job frames to the executor pool, blob calls to the blob threads, and the API requests
// of steps to the route table.
//
// A pod runs a user's code beside its certificate, so it is trusted only for its own attempt. Its
// frames and blob calls are checked against that attempt, and it loses access when the attempt
// ends. A member without a majority turns executors away immediately, so that they find another.
namespace tutti::actors {

namespace {

/// The limit applies to all executors of this member together. Each call holds up to one piece of a
/// blob in memory.
constexpr std::size_t open_store_calls_max = 256;
constexpr std::size_t unconfirmed_pod_calls_max = 256;

bool is_in_minority(const node& member) {
  if (!member.cluster())
    return false;
  const auto peers = member.cluster()->links().peers();
  return 2 * (1 + std::ranges::count_if(peers, &link::peer_state::up)) <= std::ssize(peers);
}

/// Checks each connection, and passes its frames to the pool, the blob threads or the API.
class executor_gateway final : public executor_receiver {
public:
  executor_gateway(node& member, relayed_api api,
                   std::function<void(std::function<void()>)> in_background)
    : node_(member),
      api_(std::move(api)),
      in_background_(std::move(in_background)) {}

  void on_up(port_link opened) override {
    const auto session = std::make_shared<executor_session>();
    session->port = std::move(opened);
    session->pod = pod_access_for(node_, session->port.client_id);
    sessions_[session->port.number] = session;
    node_.executors()->post([session](executor_pool& pool) {
      const auto& port = session->port;
      // The reason is sent first, so that the executor's log has it.
      const auto close_with_reason = [send = port.send,
                                      close = port.close](const std::string& why) {
        send(static_cast<link::service_word>(link::word::bye), why);
        close(why);
      };
      pool.on_connected(
        port.number, {port.address, std::bind_front(port.send, link::service_word::executor_frame),
                      close_with_reason});
    });
    in_background_([&member = node_, session] { welcome(member, *session); });
  }

  void on_frame(std::uint64_t number, link::service_word kind, std::string_view payload) override {
    const auto& session = sessions_.at(number);
    if (!session->accepted)
      return session->port.close("this port is for executors");
    if (kind == link::service_word::store_call)
      return on_store_call(session, payload);
    if (kind == link::service_word::api_call)
      return on_api_call(session, payload);
    auto frame = jobs::pool::decode_frame(payload);
    if (!frame)
      return session->port.close("a frame cannot be read: " + frame.error().message);
    if (session->pod && !admit_pod_frame(session, *frame))
      return;
    node_.executors()->post([number, decoded = std::move(*frame)](executor_pool& pool) mutable {
      pool.on_executor_frame(number, std::move(decoded));
    });
  }

  void on_down(std::uint64_t number) override {
    api_calls_.erase(number);
    if (sessions_.erase(number) > 0)
      node_.executors()->post([number](executor_pool& pool) { pool.on_disconnected(number); });
  }

private:
  struct executor_session {
    port_link port{};
    std::atomic<bool> accepted{false};
    std::shared_ptr<pod_access> pod{}; ///< null for an executor node
    /// API calls of a pod that wait for `confirm_pod_calls`. Used only on the port's thread.
    std::vector<api_call> unconfirmed_calls{};
  };

  /// Checks that a pod's frame is about its own attempt. From time to time, also checks in the
  /// background that the attempt still runs, and makes the pod exit if not.
  bool admit_pod_frame(const std::shared_ptr<executor_session>& session, jobs::pool::frame& frame) {
    if (const auto admitted = session->pod->admit(frame); !admitted) {
      session->port.close(admitted.error().message);
      return false;
    }
    if (session->pod->start_check())
      in_background_([session] {
        const auto running = session->pod->check_attempt();
        if (running || running.error().code != ec::unauthorized)
          return;
        // A rejection in place of the welcome makes the executor exit.
        session->port.send(link::service_word::store_reply,
                           model::encode(store_reply{.code = ec::unauthorized,
                                                     .message = running.error().message}));
        session->port.close(running.error().message);
      });
    return true;
  }

  /// Checks the executor's token, and sends the first reply: a welcome or a rejection.
  static void welcome(const node& member, executor_session& session) {
    status allowed = unit{};
    // Without a majority, the check of the token would wait, and keep the executor from trying
    // other members.
    if (is_in_minority(member))
      allowed = error{ec::unavailable, "this node does not reach a majority of the members"};
    else if (!session.pod)
      allowed = client_registry{member.records()}.check_executor(session.port.client_id);
    session.accepted = allowed.has_value();
    store_reply reply{.is_member_unhealthy = !can_serve_executors(member), .member = member.id()};
    if (!allowed)
      reply = {.code = allowed.error().code, .message = allowed.error().message};
    session.port.send(link::service_word::store_reply, model::encode(reply));
    if (!allowed)
      session.port.close(reply.message);
  }

  void on_api_call(const std::shared_ptr<executor_session>& session, std::string_view payload) {
    auto call = model::decode<api_call>(payload);
    if (!call)
      return session->port.close("a call cannot be read: " + call.error().message);
    if (!session->pod || call->kind != api_call::kind_type::request || session->pod->is_confirmed())
      return relay(session->port, std::move(*call));
    if (session->unconfirmed_calls.size() >= unconfirmed_pod_calls_max)
      return session->port.close("too many calls wait for the check of the pod's attempt");
    session->unconfirmed_calls.push_back(std::move(*call));
    if (session->unconfirmed_calls.size() == 1)
      confirm_pod_calls(session);
  }

  /// Relays the waiting API calls of a pod once its attempt is known to be running. The certificate
  /// of a pod outlives its attempt, and must not give access to the API after that.
  void confirm_pod_calls(const std::shared_ptr<executor_session>& session) {
    in_background_([this, session] {
      if (const auto running = session->pod->check_attempt(); !running)
        return session->port.close(running.error().message);
      session->port.box->post([this, session] {
        for (auto& call : std::exchange(session->unconfirmed_calls, {}))
          if (sessions_.contains(session->port.number))
            relay(session->port, std::move(call));
      });
    });
  }

  void relay(const port_link& port, api_call call) {
    api_calls_.try_emplace(port.number, port, api_).first->second.on_call(std::move(call));
  }

  void on_store_call(const std::shared_ptr<executor_session>& session, std::string_view payload) {
    auto call = model::decode<store_call>(payload);
    if (!call)
      return session->port.close("a call cannot be read: " + call.error().message);
    if (*open_calls_ >= open_store_calls_max)
      return session->port.send(
        link::service_word::store_reply,
        model::encode(store_reply{.number = call->number,
                                  .code = ec::overloaded,
                                  .message = "the member is busy with other transfers"}));
    ++*open_calls_;
    node_.blob_store().run([&member = node_, session, open = open_calls_,
                            request = std::move(*call)]() mutable {
      const auto respond = [session, open, number = request.number](store_reply reply) {
        --*open;
        reply.number = number;
        session->port.send(link::service_word::store_reply, model::encode(reply));
      };
      if (const auto allowed = session->pod ? session->pod->check_call(request) : unit{}; !allowed)
        respond({.code = allowed.error().code, .message = allowed.error().message});
      else if (request.kind == store_call::kind_type::upload_piece)
        upload(member, std::move(request), respond);
      else
        respond(
          serve_store_call(request, *member.blob_store().service(), input_locator_of(member)));
    });
  }

  static void upload(node& member, store_call call,
                     const std::function<void(store_reply)>& respond) {
    member.blob_store().uploads()->upload(
      {call.scope, call.sha256, call.upload_id, call.size, call.offset, std::move(call.bytes),
       call.is_log},
      [respond](const result<blobs::upload_progress>& progress) {
        if (progress)
          respond({.next_offset = progress->next_offset, .is_complete = progress->is_complete});
        else
          respond({.code = progress.error().code, .message = progress.error().message});
      });
  }

  node& node_;
  relayed_api api_;
  std::function<void(std::function<void()>)> in_background_;
  std::map<std::uint64_t, std::shared_ptr<executor_session>> sessions_;
  std::map<std::uint64_t, relayed_calls> api_calls_;
  std::shared_ptr<std::atomic<std::size_t>> open_calls_
    = std::make_shared<std::atomic<std::size_t>>(0);
};

} // namespace

bool can_serve_executors(const node& member) {
  return !is_in_minority(member) && !member.read_only() && !member.blob_store().is_unusable();
}

result<std::unique_ptr<service_port>>
start_executor_port(node& member, const std::string& address, std::size_t links_max,
                    relayed_api api,
                    const std::function<void(std::function<void()>)>& in_background) {
  return service_port::start(
    {.listen = address,
     .node = member.id(),
     .links_max = links_max,
     .clients = client_registry{member.records()},
     .serve = {},
     .in_background = in_background,
     .now = wall_ms,
     .executors = std::make_shared<executor_gateway>(member, std::move(api), in_background)});
}

} // namespace tutti::actors
