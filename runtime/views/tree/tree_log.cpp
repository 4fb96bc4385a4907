#include "runtime/views/tree/tree_log.hpp"

#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/views/tree/node.hpp"

#include <algorithm>
#include <span>

// Reads or searches the logs of a step and everything below it: iterations, subworkflows, calls and
// earlier attempts. There is no log index, and the logs are on the nodes that ran the jobs. So one
// request walks the tree depth first until its budget of work is spent, and returns a cursor.
//
// A log that is deleted, forbidden or on an unreachable node does not fail the request. It is
// listed as an omission, so that no match is not mistaken for a complete search.
namespace tutti::engine::views::tree {

namespace {

// The budget of one request, and the costs that count against it. A KB of a log costs 1, and so
// does a child that is skipped.
constexpr std::int64_t log_work_max = 16'000;
constexpr std::int64_t node_work = 8;
constexpr std::int64_t log_read_work = 8;
/// A node that is down costs a timeout for each of its logs.
constexpr std::int64_t failed_read_work = log_work_max / 3;
constexpr std::size_t log_response_bytes_max = std::size_t{4} << 20U;
constexpr std::size_t log_omissions_max = 100;

/// Whether the attempt should have a log, so that its absence is worth reporting.
bool has_started_process(const step_state& state) {
  return state.process && !has_failed_before_process(state);
}

/// Visits a subtree depth first, until the work of one request is done. The walk pauses only after
/// some progress, so a sequence of requests always ends.
///
/// The *address* of a node is the list of child numbers, from 1, that lead to it. A cursor is the
/// address of the next node. Within a node's own log, it continues with 0, the attempt, the stream
/// (0 for stdout, 1 for stderr) and the block. For example, `[3, 7, 0, 2, 1, 40]` is block 40 of
/// the stderr of attempt 2, in the seventh child of the third step. `resume` is the part of the
/// cursor below the current node, and is empty if the node is read from its start.
class log_walk {
public:
  using cursor_rest = std::span<const std::int64_t>;

  log_walk(const shard_reader& from, const attempt_log_reader& read_log, const log_query& query)
    : from_(from),
      read_log_(read_log),
      query_(query),
      page_(query.lines) {}

  // NOLINTNEXTLINE(misc-no-recursion): loops and subworkflows have a maximum depth
  status visit(const node& at, cursor_rest resume) {
    if (query_.skips_kept && at.has_log && at.step.run_id != at.run.run_id)
      return unit{};
    if (resume.empty() || resume.front() == 0) {
      TUTTI_TRY(visit_attempts(at, resume));
      resume = {};
    }
    if (is_paused() || query_.attempt != 0 || !has_children(at))
      return unit{};
    const auto children = TUTTI_TRY(open_level(from_, at));
    if (is_forbidden(from_, at))
      omit(at, "forbidden");
    else if (at.attempt.child && children->size() == 0)
      omit(at, "missing");
    return visit_children(at, *children, resume);
  }

  log_response finish() {
    response_.lines = page_.take_lines();
    if (query_.lines.counts_all)
      response_.match_count = page_.match_count();
    return std::move(response_);
  }

private:
  // NOLINTNEXTLINE(misc-no-recursion): as `visit`
  status visit_children(const node& parent, const level& children, cursor_rest resume) {
    const std::int64_t step = query_.lines.backward ? -1 : 1;
    const auto edge = query_.lines.backward ? children.size() : 1;
    const auto first = resume.empty() ? edge : resume.front();
    interval_set chunk;
    interval_set active;
    for (auto number = first; number >= 1 && number <= children.size() && !is_paused();
         number += step) {
      if (number != first && must_pause())
        return pause(parent.address, {number});
      // One read per chunk of children finds those that were active in the requested period.
      if (!chunk.contains(number)) {
        const auto base = (number - 1) / chunk_size * chunk_size;
        chunk = set_between(base + 1, std::min(base + chunk_size, children.size()));
        active = TUTTI_TRY(children.active(chunk, page_.since(), page_.until()));
      }
      work_ += active.contains(number) ? node_work : 1;
      if (!active.contains(number))
        continue;
      const auto child = TUTTI_TRY(children.at(number));
      if (child)
        TUTTI_TRY(
          visit(*child, number == first && !resume.empty() ? resume.subspan(1) : cursor_rest{}));
    }
    return unit{};
  }

  /// Reads the node's own logs, the latest attempt first.
  status visit_attempts(const node& at, cursor_rest resume) {
    const auto last = query_.attempt != 0 ? query_.attempt : at.attempt.attempt;
    const auto first = resume.size() > 1 ? std::min(resume[1], last) : last;
    const auto oldest = std::max<std::int64_t>(query_.attempt, 1);
    for (auto number = first; at.has_log && number >= oldest && !is_paused(); --number) {
      if (number != first && must_pause())
        return pause(at.address, {0, number});
      if (number == at.attempt.attempt) {
        TUTTI_TRY(visit_streams(at, at.attempt, resume));
      } else {
        work_ += node_work;
        const auto earlier = TUTTI_TRY(read_attempt(from_, at.step, number));
        TUTTI_TRY(visit_streams(at, earlier, resume));
      }
      resume = {};
    }
    return unit{};
  }

  status visit_streams(const node& at, const step_state& state, cursor_rest resume) {
    stream_source source{.path = at.path,
                         .call_workflow_id = at.kind == node_kind::call ? at.run.workflow_id : "",
                         .attempt = state.attempt,
                         .start_time = state.state.create_time.value_or(0)};
    source.end_time = std::max(source.start_time, state.state.end_time.value_or(INT64_MAX));
    if (!state.state.start_time || source.start_time > page_.until()
        || source.end_time < page_.since())
      return unit{};
    const auto brief
      = TUTTI_TRY(attempt(from_, {at.step.workflow_id, at.step.instance_id, at.step.run_id},
                          at.step.step_id, state.attempt));
    auto block = resume.size() == 4 ? std::optional{resume[3]} : std::nullopt;
    for (auto stream = block ? resume[2] : 0; stream < 2 && !is_paused(); ++stream, block.reset()) {
      source.of_stderr = stream == 1;
      source.key = at.address;
      source.key.insert(source.key.end(), {0, state.attempt, stream});
      if (const auto scanned = scan_stream(at, brief, source, block); !scanned) {
        note_failure(at, state, scanned.error());
        break;
      }
    }
    return unit{};
  }

  status scan_stream(const node& at, const attempt_brief& brief, const stream_source& source,
                     std::optional<std::int64_t> resume) {
    // Skip the stream if the query asks only for the other one.
    if (query_.stream == (source.of_stderr ? "stdout" : "stderr"))
      return unit{};
    const auto read = [&](std::int64_t offset, std::int64_t limit) {
      auto piece = read_log_(brief, source.of_stderr, offset, limit);
      work_ += log_read_work + (piece ? std::ssize(piece->text) / 1024 : 0);
      return piece;
    };
    const auto is_exhausted = [this] { return must_pause(); };
    auto blocks = TUTTI_TRY(log_blocks::open(read));
    const auto next = TUTTI_TRY(page_.scan(blocks, source, resume, is_exhausted));
    if (blocks.has_gap())
      omit(at, "truncated");
    return next ? pause(source.key, {*next}) : unit{};
  }

  void note_failure(const node& at, const step_state& state, const error& failure) {
    if (failure.code != ec::not_found) {
      work_ += failed_read_work;
      omit(at, "unavailable");
    } else if (has_started_process(state) && state.state.end_time) {
      omit(at, "missing");
    }
  }

  void omit(const node& at, std::string_view reason) {
    auto& all = response_.omissions;
    if (log_omission added{at.path, reason};
        (all.size() < log_omissions_max || reason == "unavailable")
        && std::ranges::count(all, added) == 0)
      all.push_back(std::move(added));
  }

  bool must_pause() const {
    return work_ >= log_work_max || page_.text_bytes() >= log_response_bytes_max;
  }

  bool is_paused() const { return !response_.cursor.empty(); }

  status pause(const log_position& start, const log_position& rest) {
    response_.cursor = position_text(start) + position_text(rest);
    return unit{};
  }

  const shard_reader& from_;
  const attempt_log_reader& read_log_;
  const log_query& query_;
  log_page page_;
  log_response response_;
  std::int64_t work_ = 0;
};

} // namespace

result<log_response> read_tree_log(const shard_reader& from, const attempt_log_reader& read_log,
                                   const run_name& run, const log_query& query) {
  const auto chain = TUTTI_TRY(resolve_path(from, run, query.path));
  const auto& root = chain.back();
  if (query.attempt != 0 && query.path.empty())
    return bad_request("attempt requires the path of a step");
  if (query.attempt > root.attempt.attempt)
    return error{ec::not_found,
                 "step [" + root.path + "] has no attempt " + std::to_string(query.attempt)};
  const auto [address_rest, resume] = std::ranges::mismatch(root.address, query.cursor);
  if (!query.cursor.empty() && address_rest != root.address.end())
    return bad_request("the cursor belongs to another path; repeat the request that returned it");
  log_walk walk{from, read_log, query};
  TUTTI_TRY(walk.visit(root, {resume, query.cursor.end()}));
  return walk.finish();
}

void log_omission::describe(response_fields<log_omission>& out) {
  out.field("path", &log_omission::path);
  out
    .field("reason", &log_omission::reason,
           "`missing`: deleted, or on a node that is gone. `truncated`: over the size limit.")
    .one_of({"forbidden", "missing", "truncated", "unavailable"});
}

void log_response::describe(response_fields<log_response>& out) {
  out.schema("TreeLog");
  out.field("lines", &log_response::lines, "In the order of their positions.");
  out.field("match_count", &log_response::match_count, "With `count`: of this request's part.");
  out.field("omissions", &log_response::omissions, "About 100 at most.");
  out
    .field("cursor", &log_response::cursor,
           "The request has read only a part. Repeat it with this cursor, and merge the lines.")
    .omit_empty();
}

} // namespace tutti::engine::views::tree
