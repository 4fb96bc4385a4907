#include "runtime/engine/entities/step/loops/list_copier.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/base/stored_list_format.hpp"
#include "runtime/engine/entities/blob/client.hpp"
#include "runtime/engine/entities/step/loops/seed.hpp"
#include "runtime/engine/rules/job/credentials.hpp"
#include "runtime/engine/rules/job/input_digest.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/params/stored_list.hpp"

#include <fmt/format.h>

#include <algorithm>

// Copies the long lists of a foreach from blobs to rows before its first iteration. Such a *stored
// list* consists of *segments* of blobs. An entity cannot read a blob, so it asks the node for one
// *slice* of bytes at a time, and writes the items as *pages*. The progress is in the attempt's
// row, so a new leader continues the copy.
namespace tutti::engine {

namespace {

constexpr std::int64_t list_slice_bytes = std::int64_t{256} << 10U;
constexpr std::size_t item_page_bytes = std::size_t{16} << 10U;
constexpr std::int64_t list_read_retry_ms = 5000;
constexpr std::int64_t item_page_apply_ms = 20;

static_assert(list_slice_bytes > stored_item_max_bytes);

error unusable_list(const list_copy& copy, std::string_view cause) {
  return bad_request(fmt::format("cannot loop over the list of [{}]: {}", copy.name, cause));
}

result<params::stored_list> source_of_copy(const list_copy& copy, const step_memory& memory) {
  return params::parse_stored_list(*loop_lists_of(memory.params.get()).find(copy.name));
}

} // namespace

result<std::vector<list_copy>> initial_list_copies(const step_memory& memory,
                                                   const row_reader& rows) {
  std::vector<list_copy> copies;
  for (const auto& [name, list] : loop_lists_of(memory.params.get()))
    if (params::may_be_stored_list(list))
      copies.push_back({.name = name,
                        .digest = bytes_digest(*list.as<std::string>()),
                        .run_id = memory.id.run_id});
  if (copies.empty())
    return copies;
  const auto has_loop = [](const step_state& attempt) { return attempt.loop.has_value(); };
  const auto before = TUTTI_TRY(loop_before(memory, rows, has_loop));
  if (!before)
    return copies;
  for (auto& copy : copies)
    for (const auto& earlier : before->state.list_copies)
      if (earlier.name == copy.name && earlier.digest == copy.digest)
        copy = earlier;
  return copies;
}

result<bool> list_copier::advance() {
  const auto& ctx = attempt_.context();
  if (copies_.empty()) {
    auto copies = TUTTI_TRY(initial_list_copies(attempt_.memory(), *ctx.rows));
    if (copies.empty())
      return true;
    copies_ = std::move(copies);
    attempt_.arm_timeout();
  }
  if (const auto open = std::ranges::find_if_not(copies_, &list_copy::is_complete);
      open != copies_.end()) {
    auto request = next_request(*open);
    if (!request)
      return unusable_list(*open, request.error().message);
    attempt_.emit(std::move(*request));
    attempt_.wake_after(list_read_retry_ms);
    return false;
  }
  // The loop can read only applied rows. Rows are applied in order, so it waits for the last page.
  for (const auto& copy : copies_) {
    if (copy.size == 0)
      continue;
    const auto last
      = TUTTI_TRY(ctx.rows->get(item_page_key(attempt_.memory().id, copy, copy.size - 1)));
    if (!last) {
      attempt_.wake_after(item_page_apply_ms);
      return false;
    }
  }
  attempt_.cancel_wake();
  return true;
}

status list_copier::on(const list_bytes_read& response) {
  const auto open = std::ranges::find_if_not(copies_, &list_copy::is_complete);
  if (attempt_.over() || open == copies_.end())
    return unit{};
  invariant(!attempt_.memory().state.loop, "a loop starts after its lists are copied");
  const auto request = TUTTI_TRY(next_request(*open));
  if (response.attempt != request.attempt || response.sha256 != request.blob.sha256
      || response.offset != request.offset)
    return unit{};
  attempt_.mark_changed();
  open->obstacle = response.problem;
  if (response.is_temporary)
    return unit{};
  if (const auto appended = append(*open, response); !appended)
    return unusable_list(*open, appended.error().message);
  if (TUTTI_TRY(advance()))
    attempt_.wake_after(0);
  return unit{};
}

status list_copier::append(list_copy& copy, const list_bytes_read& response) {
  if (!response.problem.empty())
    return bad_request(response.problem + "; restart the step that has produced the list");
  const auto source = TUTTI_TRY(source_of_copy(copy, attempt_.memory()));
  auto slice = TUTTI_TRY(params::parse_list_slice(response.bytes, copy.offset == 0, copy.size));
  if (const auto limit = attempt_.context().options->foreach_iterations_max;
      copy.size + std::ssize(slice.items) > limit)
    return bad_request(
      fmt::format("it has more than {} items (option foreach-iterations-max)", limit));
  write_pages(copy, std::move(slice.items));
  // The list's type follows from the kinds of all its items, so it is known only at the end.
  copy.kinds |= slice.kinds;
  copy.offset = slice.is_last ? 0 : copy.offset + slice.used_bytes;
  if (slice.is_last && ++copy.segment == std::ssize(source.segments))
    copy.type = TUTTI_TRY(params::list_type_of(copy.kinds, source.type));
  return unit{};
}

/// The pages depend only on the blobs, so another attempt with the same list writes the same rows.
void list_copier::write_pages(list_copy& copy, std::vector<std::string> items) {
  for (auto next = items.begin(); next != items.end();) {
    item_page page{.first_index = copy.size};
    for (std::size_t bytes = 0; next != items.end() && bytes < item_page_bytes
                                && std::ssize(page.items) < item_page_items_max;
         ++next)
      bytes += page.items.emplace_back(std::move(*next)).size();
    copy.size = page.end_index();
    attempt_.write_row(item_page_key(attempt_.memory().id, copy, copy.size - 1),
                       model::encode(page));
  }
}

result<read_list_bytes> list_copier::next_request(const list_copy& copy) const {
  const auto& memory = attempt_.memory();
  const auto source = TUTTI_TRY(source_of_copy(copy, memory));
  const auto& segment = source.segments.at(copy.segment);
  return read_list_bytes{.attempt = memory.state.attempt,
                         .reader = blob_scope_of(credentials_of(memory), memory.id),
                         .blob = segment.blob,
                         .offset = segment.offset + copy.offset,
                         .length = std::min(list_slice_bytes, segment.size - copy.offset)};
}

} // namespace tutti::engine
