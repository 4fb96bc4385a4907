#pragma once

#include "actors/shard/journal/log_writer.hpp"

namespace tutti::actors::test {

/// Hands mail and leads to the test, and loses everything else.
struct fake_log_peers final : log_peers {
  std::function<void(wire::raft_mail)> on_mail;
  std::function<void(storage::term_no)> on_lead = [](storage::term_no) {};

  void send_mail(wire::raft_mail mail) override { on_mail(std::move(mail)); }

  void send_rest(const wire::rest_word&) override {}

  void ask_index(raft::node_no, storage::shard_id, const std::string&) override {}

  void announce_lead(storage::shard_id, storage::term_no term) override { on_lead(term); }
};

} // namespace tutti::actors::test
