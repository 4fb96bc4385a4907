#include "actors/shard/journal/shard_book.hpp"

#include "runtime/engine/rows/stored_rows.hpp"

#include <algorithm>
#include <optional>

namespace tutti::actors {

namespace rows = engine::rows;

namespace {

/// The last row before `end` in the outbox; none: an empty key.
result<std::pair<std::string, std::string>> newest_letter(const engine::row_reader& reader,
                                                          std::string_view end) {
  std::pair<std::string, std::string> found;
  auto ok = reader.scan_back(rows::table('O').first, end,
                             [&](std::string_view key, std::string_view value) {
                               found = {std::string{key}, std::string{value}};
                               return false;
                             });
  if (!ok)
    return ok.error();
  return found;
}

} // namespace

status read_table(const engine::row_reader& reader, char letter,
                  const std::function<status(std::string_view, std::string_view)>& take) {
  std::optional<error> broken;
  auto [from, to] = rows::table(letter);
  auto ok = reader.scan(from, to, [&](std::string_view key, std::string_view value) {
    if (auto taken = take(key, value); !taken)
      broken = taken.error();
    return !broken;
  });
  if (!ok)
    return ok;
  if (broken)
    return *broken;
  return unit{};
}

/// The newest letter to each shard is always there, and those that are not confirmed are right
/// below it. So each of them is asked for by its key: a scan would step over all that were ever
/// confirmed.
status shard_book::load_outbox(const engine::row_reader& reader) {
  auto end = rows::table('O').second;
  while (true) {
    auto newest = newest_letter(reader, end);
    if (!newest)
      return newest.error();
    if (newest->first.empty())
      return unit{};
    const auto to = rows::outbox_shard(newest->first);
    auto& out = out_[to];
    out.released = out.last = rows::number_of(newest->first);
    auto seq = out.last;
    std::optional<std::string> value = std::move(newest->second);
    while (value) {
      auto letter = engine::decode_envelope(*value);
      if (!letter)
        return letter.error();
      auto below = reader.get(rows::outbox(to, --seq));
      if (!below)
        return below.error();
      value = std::move(*below);
    }
    out.deleted = out.confirmed = seq;
    unconfirmed_ += out.last - seq;
    end = rows::outbox(to, 0);
  }
}

status shard_book::load(const engine::row_reader& reader) {
  if (auto ok = load_outbox(reader); !ok)
    return ok;
  return read_table(reader, 'N', [&](std::string_view key, std::string_view value) -> status {
    model::byte_reader r{value};
    auto& in = in_[rows::outbox_shard(key)];
    in.taken = in.committed = r.varint();
    if (!r.ok())
      return error{ec::corrupt, "inbox row is damaged"};
    return unit{};
  });
}

void shard_book::add(engine::shard_no to, wire::numbered_envelope letter, std::size_t bytes) {
  constexpr std::size_t cached_bytes_max = std::size_t{1} << 20U;
  auto& box = out_[to];
  if (box.deleted < box.confirmed) // The row that was the newest may go now.
    erasable_.insert(to);
  if (box.cached_bytes >= cached_bytes_max || box.cached.size() >= 2 * window_letters)
    return;
  box.cached_bytes += bytes;
  box.cached.push_back({std::move(letter), bytes});
}

void shard_book::confirm(engine::shard_no to, std::uint64_t seq) {
  auto& out = out_[to];
  if (seq <= out.confirmed)
    return;
  seq = std::min(seq, out.last);
  if (seq > 0)
    erasable_.insert(to);
  unconfirmed_ -= seq - out.confirmed;
  for (; out.confirmed < seq && !out.sent.empty(); ++out.confirmed) {
    out.sent_bytes -= out.sent.front();
    out.sent.pop_front();
  }
  out.confirmed = seq;
  for (; !out.cached.empty() && out.cached.front().letter.seq <= seq; out.cached.pop_front())
    out.cached_bytes -= out.cached.front().bytes;
}

std::uint64_t shard_book::confirmed_by(engine::shard_no to) const {
  auto i = out_.find(to);
  return i == out_.end() ? 0 : i->second.confirmed;
}

bool shard_book::waits_for(engine::shard_no to) const {
  auto i = out_.find(to);
  return i != out_.end() && i->second.confirmed < i->second.last;
}

void shard_book::write_confirmed(std::vector<storage::row_op>& ops, std::size_t count_max) {
  while (!erasable_.empty() && count_max > 0) {
    const auto to = *erasable_.begin();
    auto& out = out_[to];
    const auto end = std::min(out.confirmed, out.last - 1);
    for (; out.deleted < end && count_max > 0; ++out.deleted, --count_max)
      ops.push_back(storage::erase_row(rows::outbox(to, out.deleted + 1)));
    if (out.deleted >= end)
      erasable_.erase(to);
  }
}

status shard_book::fetch(outgoing& box, engine::shard_no to, std::uint64_t seq,
                         const engine::row_reader& reader) {
  if (!box.cached.empty() && box.cached.front().letter.seq == seq)
    return unit{};
  auto row = reader.get(rows::outbox(to, seq));
  if (!row)
    return row.error();
  if (!*row)
    return error{ec::not_found, "the outbox has no row " + std::to_string(seq)};
  auto letter = engine::decode_envelope(**row);
  if (!letter)
    return letter.error();
  box.cached_bytes += (*row)->size();
  box.cached.push_front({{seq, std::move(*letter)}, (*row)->size()});
  return unit{};
}

result<std::size_t> shard_book::take_next(engine::shard_no to, std::size_t window_bytes,
                                          const engine::row_reader& reader,
                                          std::vector<wire::numbered_envelope>& out) {
  std::size_t bytes = 0;
  auto i = out_.find(to);
  if (i == out_.end())
    return bytes;
  auto& box = i->second;
  while (box.confirmed + box.sent.size() < box.released && box.sent.size() < window_letters) {
    if (auto ok = fetch(box, to, box.confirmed + box.sent.size() + 1, reader); !ok) {
      if (bytes == 0)
        return ok.error();
      break;
    }
    auto& next = box.cached.front();
    if (!box.sent.empty() && box.sent_bytes + next.bytes > window_bytes)
      break;
    bytes += next.bytes;
    box.sent.push_back(next.bytes);
    box.sent_bytes += next.bytes;
    box.cached_bytes -= next.bytes;
    out.push_back(std::move(next.letter));
    box.cached.pop_front();
  }
  return bytes;
}

std::vector<outbox_report> shard_book::outboxes() const {
  std::vector<outbox_report> all;
  for (const auto& [to, box] : out_)
    if (box.last > 0)
      all.push_back({to, box.last, box.confirmed, box.sent.size()});
  return all;
}

void shard_book::rewind(engine::shard_no to) {
  if (auto i = out_.find(to); i != out_.end()) {
    i->second.sent.clear();
    i->second.sent_bytes = 0;
  }
}

bool shard_book::accept(engine::shard_no from, std::uint64_t seq, std::uint64_t batch) {
  auto& in = in_[from];
  if (seq != in.taken + 1)
    return false;
  in.taken = seq;
  if (!std::exchange(in.dirty, true))
    dirty_.push_back(from);
  if (!receipts_.empty() && receipts_.back().batch == batch && receipts_.back().from == from)
    receipts_.back().seq = seq;
  else
    receipts_.push_back({batch, from, seq});
  return true;
}

void shard_book::write_inbox(std::vector<storage::row_op>& ops) {
  for (const auto from : dirty_) {
    auto& in = in_[from];
    in.dirty = false;
    model::byte_writer w;
    w.varint(in.taken);
    ops.push_back(storage::put_row(rows::inbox(from), std::move(w).take()));
  }
  dirty_.clear();
}

std::vector<std::pair<engine::shard_no, std::uint64_t>>
shard_book::committed_inbox(std::uint64_t batch) {
  std::vector<std::pair<engine::shard_no, std::uint64_t>> done;
  for (; !receipts_.empty() && receipts_.front().batch <= batch; receipts_.pop_front()) {
    const auto& next = receipts_.front();
    in_[next.from].committed = next.seq;
    done.emplace_back(next.from, next.seq);
  }
  // Of each sender only the highest number.
  std::sort(done.rbegin(), done.rend());
  done.erase(std::unique(done.begin(), done.end(),
                         [](const auto& x, const auto& y) { return x.first == y.first; }),
             done.end());
  return done;
}

std::uint64_t shard_book::confirmed_for(engine::shard_no from) const {
  auto i = in_.find(from);
  return i == in_.end() ? 0 : i->second.committed;
}

} // namespace tutti::actors
