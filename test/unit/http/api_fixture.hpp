#pragma once

#include "actors/api/api.hpp"
#include "actors/api/events/change_feed.hpp"
#include "actors/http/reply.hpp"
#include "actors/http/target.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "test/support/engine_world.hpp"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>

namespace tutti::test {

/// What a client gets, without a socket.
class fake_client : public http::connection {
public:
  void answer(std::uint64_t, http::response with) override { response = std::move(with); }

  void start_stream(std::uint64_t, std::shared_ptr<http::stream_state> state) override {
    streaming = true;
    stream = std::move(state);
  }

  void send_events(std::string_view text) override { events += text; }

  void finish_stream() override { finished = true; }

  void drop_slow_stream() override {}

  /// Runs what waits for the client's thread.
  void receive() {
    box->adopt_thread();
    box->run();
  }

  std::optional<http::response> response;
  bool streaming = false;
  bool finished = false;
  std::string events;
  std::shared_ptr<http::stream_state> stream;
  std::shared_ptr<http::mailbox> box = std::make_shared<http::mailbox>([] {});
  std::weak_ptr<http::reply_token> token;
};

/// The API over cores in memory. Commands are carried out at once unless `answers` has one.
class api_fixture {
public:
  engine_world world;
  std::optional<result<engine::answer>> answers; ///< instead of the cores
  engine::entity_id asked_entity;                ///< of the last command
  engine::message_ptr asked_message;
  /// Who still waits for an answer of the cores.
  std::function<void(result<engine::answer>)> unanswered;
  std::optional<error> not_ready;
  bool ending = false;
  std::int64_t age_ms = 0; ///< of reads that may be old
  std::string log;
  /// Hears only what a test tells it.
  std::shared_ptr<http::change_feed> changes = std::make_shared<http::change_feed>();
  std::deque<std::pair<std::chrono::milliseconds, std::function<void()>>> waiting;

  bool hurry = false;                        ///< expressions have no time where they begin
  std::deque<params::slow_work> put_aside{}; ///< what waits for a thread that has time

  std::size_t read_sessions = 0;

  api_fixture() : api_{deps()} {}

  api_fixture(const api_fixture&) = delete;
  api_fixture& operator=(const api_fixture&) = delete;

  ~api_fixture() { changes->followers.close(); }

  std::shared_ptr<fake_client> open(const std::string& method, const std::string& target,
                                    std::string body = {}, std::string content_type = {}) {
    http::request asked;
    asked.method = method;
    REQUIRE(http::read_target(target, asked));
    asked.body = std::move(body);
    asked.content_type = std::move(content_type);
    asked.accept = accept;
    asked.user = user.value_or("");
    asked.has_user = user.has_value();
    auto client = std::make_shared<fake_client>();
    auto token = std::make_shared<http::reply_token>(client->box,
                                                     std::make_shared<http::counters>(), client, 1,
                                                     std::size_t{1} << 20U);
    client->token = token;
    api_(std::move(asked), http::responder{std::move(token)});
    client->receive();
    return client;
  }

  http::response send(const std::string& method, const std::string& target, std::string body = {},
                      std::string content_type = {}) {
    if (!body.empty() && content_type.empty())
      content_type = "application/json";
    auto client = open(method, target, std::move(body), std::move(content_type));
    REQUIRE(client->response);
    return *client->response;
  }

  http::response get(const std::string& target) { return send("GET", target); }

  boost::json::object object(const std::string& target) {
    auto got = get(target);
    REQUIRE_MESSAGE(got.status == 200, got.body);
    return model::parse_text(got.body)->as_object();
  }

  /// Tells whoever waits what the cores have answered since.
  void tell_late(fake_client& client) {
    auto got = world.late_answer();
    REQUIRE(got);
    REQUIRE(unanswered);
    std::exchange(unanswered, nullptr)(std::move(*got));
    client.receive();
  }

  /// Runs the next thing that was put off; its pause.
  std::int64_t wake(fake_client& client) {
    REQUIRE_FALSE(waiting.empty());
    auto next = std::move(waiting.front());
    waiting.pop_front();
    next.second();
    client.receive();
    return next.first.count();
  }

  /// Runs all that gets due within `ms`, in the order of time.
  void pass(fake_client& client, std::int64_t ms) {
    std::chrono::milliseconds left{ms};
    for (auto due = true; due;) {
      const auto next = std::ranges::min_element(waiting, {}, [](auto& x) { return x.first; });
      due = next != waiting.end() && next->first <= left;
      const auto step = due ? next->first : left;
      left -= step;
      world.now += step.count();
      for (auto& x : waiting)
        x.first -= step;
      if (due) {
        const auto call = std::move(next->second);
        waiting.erase(next);
        call();
      }
    }
    client.receive();
  }

  std::optional<std::string> user = "tester";
  std::string accept;

private:
  struct fake_node final : http::node_api {
    explicit fake_node(const api_fixture& fixture) : of(fixture) {}

    boost::json::object node_status() const override { return {{"version", "1"}}; }

    std::optional<error> not_ready() const override { return of.not_ready; }

    bool ending() const override { return of.ending; }

    std::string describe_slots() const override { return "all slots are taken"; }

    result<http::log_text> read_log(const std::string&, bool of_stderr, std::int64_t offset,
                                    std::int64_t limit) const override {
      auto all = of_stderr ? std::string{"errors"} : of.log;
      auto from = std::min(static_cast<std::size_t>(offset), all.size());
      auto text = all.substr(from, static_cast<std::size_t>(limit));
      auto next = static_cast<std::int64_t>(from + text.size());
      return http::log_text{std::move(text), static_cast<std::int64_t>(from), next, 0,
                            std::ssize(all)};
    }

    const api_fixture& of;
  };

  struct fake_shards final : http::shard_api {
    explicit fake_shards(api_fixture& fixture) : of(fixture) {}

    void ask(engine::entity_id to, engine::message_ptr what, http::answer_handler done) override {
      of.asked_entity = to;
      of.asked_message = what;
      auto got = of.answers ? *of.answers : of.world.ask(to, what);
      if (!of.answers && !got && got.error().code == ec::internal)
        of.unanswered = done;
      else
        done(std::move(got));
    }

    std::shared_ptr<void> open_reads(std::shared_ptr<std::atomic<std::int64_t>> age) override {
      ++of.read_sessions;
      if (age)
        *age = of.age_ms;
      return nullptr;
    }

    api_fixture& of;
  };

  http::api_deps deps() {
    http::api_deps out;
    out.shards = &shards_;
    out.rows = world.reader();
    out.now = [this] { return world.now; };
    out.language = world.language();
    out.slow = std::make_shared<const params::slow_lane>(
      params::slow_lane{[this] { return [up = hurry] { return up; }; },
                        [this](params::slow_work work) { put_aside.push_back(std::move(work)); }});
    out.make_uuid = [this] { return world.make_uuid(); };
    out.protocol = [this] { return world.protocol ? world.protocol() : engine::protocol_8; };
    out.node = &node_;
    out.changes = changes;
    out.later = [this](std::chrono::milliseconds pause, std::function<void()> call) {
      waiting.emplace_back(pause, std::move(call));
    };
    return out;
  }

  fake_node node_{*this};
  fake_shards shards_{*this};
  http::api api_;
};

} // namespace tutti::test
