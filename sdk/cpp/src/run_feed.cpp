#include "actors/transport/http_client/percent_encode.hpp"

#include "sdk/cpp/src/documents.hpp"
#include "sdk/cpp/src/feed.hpp"

// A subscription to changes of runs and signals, implemented as long polling of `/changes` with a
// cursor. The next poll starts only after the subscriber has handled the previous batch, so a slow
// subscriber fills no queue. A transient failure is retried from the same cursor, so nothing is
// skipped.
namespace tutti::client {

namespace {

/// One poll or one batch is under way at a time, so a slow subscriber fills no queue.
class run_feed final : public feed, public std::enable_shared_from_this<run_feed> {
public:
  run_feed(channel& by, std::uint64_t id, const subscribe& what, subscriber_port to,
           reply_to<subscribed> then)
    : by_(by),
      id_(id),
      target_("/api/v3/changes?workflow=" + percent_encode(what.workflow)
              + "&tag=" + percent_encode(what.tag)),
      cursor_(what.cursor),
      to_(std::move(to)),
      confirm_(std::move(then)) {
    for (const auto& x : what.statuses)
      target_ += "&status=" + percent_encode(x);
    if (!what.project.empty())
      target_ += "&project=" + percent_encode(what.project);
    if (what.signals)
      target_ += "&signals=true";
    target_ += "&strict=true";
  }

  void poll() {
    if (ended_)
      return;
    // The first request returns immediately, because its response confirms the subscription.
    const auto wait = confirm_ ? milliseconds{0} : poll_wait;
    const auto target = target_ + "&cursor=" + percent_encode(cursor_)
                        + "&wait_ms=" + std::to_string(wait.count());
    poll_ = by_.call({0, "GET", target}, std::bind_front(&run_feed::on_page, shared_from_this()),
                     wait);
  }

  void wind_down() override { end({}); }

  void abort(const caf::error& why) override { end(why); }

  void on_receiver_gone(const caf::error&) override { end({}); }

private:
  void on_page(const call_result& got) {
    const auto self = shared_from_this();
    const auto confirm = std::exchange(confirm_, nullptr);
    if (!got && confirm) {
      confirm(got.error());
      return end({});
    }
    if (!got)
      return is_transient(got.error()) ? by_.after(feed_retry_pause, [self] { self->poll(); })
                                       : end(got.error());
    const auto page = parse_document(*got);
    run_changes batch{id_, {}, text_in(page, "cursor")};
    for (const auto& x : list_in(page, "changes"))
      batch.changes.push_back({run_in(x), text_in(x, "status")});
    for (const auto& x : list_in(page, "signals"))
      batch.signals.push_back({text_in(x, "name"), number_in(x, "seq_id"),
                               to_values(member_of(x, "params"), value_form::plain),
                               to_values(member_of(x, "payload"), value_form::plain),
                               member_of(x, "withdrawn") == true});
    const auto before = std::exchange(cursor_, batch.cursor);
    if (confirm)
      confirm(subscribed{id_, before.empty() ? cursor_ : before});
    // Deliver whenever the cursor has moved, even without changes, so that the subscriber can store
    // it. A first request without a cursor only establishes one.
    if (ended_ || before.empty() || before == cursor_)
      return poll();
    to_.deliver(std::move(batch),
                [self](const caf::error& why) { why ? self->end(why) : self->poll(); });
  }

  void end(const caf::error& why) {
    by_.cut_short(poll_);
    if (!std::exchange(ended_, true))
      to_.on_end(why);
  }

  channel& by_;
  std::uint64_t id_;
  std::string target_;
  std::string cursor_;
  subscriber_port to_;
  reply_to<subscribed> confirm_; ///< null after the first answer
  std::uint64_t poll_ = 0;
  bool ended_ = false;
};

} // namespace

std::shared_ptr<feed> open_feed(channel& by, std::uint64_t id, const subscribe& what,
                                subscriber_port to, reply_to<subscribed> then) {
  auto made = std::make_shared<run_feed>(by, id, what, std::move(to), std::move(then));
  made->poll();
  return made;
}

} // namespace tutti::client
