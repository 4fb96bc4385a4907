#include "actors/shard/entity/outcome_size.hpp"
#include "actors/shard/journal/keeper_actor.hpp"
#include "runtime/base/log.hpp"

#include <caf/send.hpp>

#include <chrono>
#include <memory>

namespace tutti::actors::keeper {

void shard_keeper::on_letters(const wire::letters& x) {
  if (!serving_)
    return; // They are asked for again once we serve.
  auto repeated = true;
  // Each of them may become a pending row. Earlier releases send more at once than a batch takes.
  const auto bytes = x.bytes + x.items->size() * message_row_overhead;
  const auto one_by_one = bytes > deps_.limits.batch_bytes;
  if (!one_by_one)
    make_room(bytes);
  for (const auto& item : *x.items) {
    if (one_by_one)
      make_room(engine::encode_envelope(item.letter).size() + message_row_overhead);
    if (book_.accept(x.from, item.seq, last_batch_ + 1)) {
      repeated = false;
      deliver(envelope{item.letter}, origin::letter, 0, {});
    }
  }
  if (!repeated)
    want_flush();
  else if (auto seq = book_.confirmed_for(x.from); seq != 0)
    confirm_letters(x.from, seq);
}

void shard_keeper::on_letters_received(const wire::letters_received& x) {
  if (!serving_)
    return;
  book_.confirm(x.by, x.seq);
  send_next_letters(x.by);
  publish_load();
}

void shard_keeper::resend(shard_no to) {
  if (!serving_)
    return;
  book_.rewind(to);
  send_next_letters(to);
}

void shard_keeper::send_next_letters(shard_no to) {
  std::vector<wire::numbered_envelope> items;
  const auto bytes = book_.take_next(to, deps_.limits.letters_bytes, *deps_.entity.rows, items);
  if (!bytes) {
    // A row is gone if a later leader has erased it, and this keeper is about to hear of that.
    if (bytes.error().code != ec::not_found && is_worth_logging(++outbox_failures_))
      log::error("outbox-not-readable",
                 {{"shard", std::to_string(deps_.shard)}, {"why", bytes.error().message}});
    resign_if_lasting(bytes.error(), outbox_failures_);
    on_their_way_[to] = book_.confirmed_by(to);
    plan_post_check();
  } else if (!items.empty()) {
    send_letters(
      to, {deps_.shard,
           std::make_shared<const std::vector<wire::numbered_envelope>>(std::move(items)), *bytes});
  }
}

void shard_keeper::send_letters(shard_no to, wire::letters what) {
  // In a cluster the keeper here may not lead the shard, whatever this node has heard.
  if (deps_.peers) {
    on_their_way_[to] = book_.confirmed_by(to);
    plan_post_check();
    if (deps_.peers->send_messages(to, what))
      return;
  }
  // The receiver waits for its turn, and takes the letters of many shards into one batch.
  if (auto peer = deps_.peer(to))
    caf::anon_send(peer, std::move(what));
}

void shard_keeper::plan_post_check() {
  if (post_check_planned_)
    return;
  post_check_planned_ = true;
  delayed_send(this, std::chrono::milliseconds{deps_.limits.letters_patience_ms},
               wire::post_check{epoch_});
}

void shard_keeper::confirm_letters(shard_no to, std::uint64_t seq) {
  wire::letters_received word{deps_.shard, seq};
  if (deps_.peers && deps_.peers->send_confirmation(to, word))
    return;
  if (auto peer = deps_.peer(to))
    caf::anon_send(peer, word);
}

/// A link may lose letters. Who confirmed something since the last look is alive and asks for the
/// rest by itself, or gets it in order.
void shard_keeper::on_post_check() {
  post_check_planned_ = false;
  const auto failures_before = outbox_failures_;
  auto before = std::exchange(on_their_way_, {});
  for (auto [to, confirmed] : before) {
    if (!book_.waits_for(to))
      continue;
    if (book_.confirmed_by(to) == confirmed)
      resend(to);
    else
      on_their_way_[to] = book_.confirmed_by(to);
  }
  // What could not be read was tried again just now.
  if (outbox_failures_ == failures_before)
    outbox_failures_ = 0;
  if (!on_their_way_.empty())
    plan_post_check();
}

} // namespace tutti::actors::keeper
