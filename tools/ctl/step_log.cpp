#include "tools/ctl/step_log.hpp"

#include "tools/ctl/exit_code.hpp"
#include "tools/ctl/progress.hpp"
#include "tools/ctl/statuses.hpp"
#include "tools/ctl/text.hpp"

#include <algorithm>
#include <thread>
#include <utility>

namespace tutti::ctl {

namespace {

using steady = std::chrono::steady_clock;

constexpr std::chrono::seconds patience{60};
constexpr std::chrono::milliseconds retry_pause{500};
constexpr std::int64_t piece_max = 65'536;
constexpr std::int64_t wait_ms = 500;

std::string log_target(const run_name& run, const log_name& name, const char* below,
                       std::int64_t offset) {
  return run.path() + "/steps/" + client::percent_encode(name.step_id) + "/attempts/"
         + client::percent_encode(name.attempt) + "/logs" + below + "?stream=" + name.stream
         + "&offset=" + std::to_string(offset);
}

/// A server that went away may come back while a log is followed.
bool may_come_back(const error& why) {
  const auto code = exit_code_of_error(why.code);
  return code == exit_code::unreachable || code == exit_code::server_error;
}

bool is_to_come(const run_progress& run, const std::string& step_id) {
  auto same = [&](const step_progress& x) { return x.id == step_id; };
  const auto step = std::find_if(run.steps.begin(), run.steps.end(), same);
  return step != run.steps.end() && step->status == "NOT_CREATED" && !run_ended(run.status);
}

/// Copies one stream of a step to a stream of this program.
struct log_printer {
  log_name name;
  std::ostream* to = nullptr;
  bool with_times = false;
  std::int64_t offset = 0;
  std::int64_t bytes_dropped = 0;
  bool at_line_start = true;
  bool complete = false;

  /// Bytes are passed on as they are, since they may be piped somewhere.
  void print_line(std::string_view line, const json_value& time) {
    if (with_times && at_line_start)
      *to << time_text(time.is_int64() ? time.get_int64() : 0) << "  ";
    *to << line;
    at_line_start = line.ends_with('\n');
  }

  /// Prints the next piece, and says whether there was one.
  result<bool> print_piece(const server_link& link, const run_name& run, bool wait) {
    const auto piece = link.get(
      log_target(run, name, "", offset) + "&limit=" + std::to_string(piece_max)
      + "&wait_ms=" + std::to_string(wait ? wait_ms : 0) + (with_times ? "&times=true" : ""));
    if (!piece)
      return piece.error();
    const auto text = text_of(*piece, "text");
    std::string_view rest = text;
    if (const auto* times = member(*piece, "times").if_array())
      for (const auto& time : *times) {
        const auto line = rest.substr(0, std::min(rest.find('\n'), rest.size()) + 1);
        print_line(line, time);
        rest.remove_prefix(line.size());
      }
    *to << rest << std::flush;
    bytes_dropped += number_of(*piece, "dropped");
    const auto before = std::exchange(offset, std::max(offset, number_of(*piece, "next_offset")));
    // "complete" may be said with the last text or after it: the end is where nothing comes.
    complete = offset == before && member(*piece, "complete") == json_value(true);
    return offset > before;
  }

  result<bool> print_matches(const server_link& link, const run_name& run,
                             const std::string& wanted) {
    const auto found = link.get(log_target(run, name, "/matches", offset)
                                + "&first=200&find=" + client::percent_encode(wanted));
    if (!found)
      return found.error();
    if (const auto* matches = member(*found, "matches").if_array())
      for (const auto& match : *matches)
        print_line(text_of(match, "text") + "\n", member(match, "time"));
    offset = number_of(*found, "next_offset");
    return member(*found, "has_more") == json_value(true);
  }
};

status print_logs(const invocation& call, const server_link& link, const run_name& run,
                  std::vector<log_printer>& printers) {
  for (auto& printer : printers)
    for (result<bool> more = true; *more && printer.to->good();) {
      more = call.given.has("find") ? printer.print_matches(link, run, call.given.text("find"))
                                    : printer.print_piece(link, run, false);
      if (!more)
        return more.error();
    }
  return unit{};
}

/// Reads the streams in turn. The server waits only after all of them had nothing new.
status follow_logs(const server_link& link, const run_name& run,
                   std::vector<log_printer>& printers) {
  auto deadline = steady::now() + patience;
  const auto complete = [](const log_printer& x) { return x.complete; };
  for (std::size_t turn = 0, quiet = 0; !std::all_of(printers.begin(), printers.end(), complete);
       ++turn) {
    auto& printer = printers[turn % printers.size()];
    const auto more = printer.print_piece(link, run, quiet >= printers.size());
    if (!more && (!may_come_back(more.error()) || steady::now() >= deadline))
      return more.error();
    if (!more) {
      std::this_thread::sleep_for(retry_pause);
      continue;
    }
    if (!printer.to->good())
      break;
    deadline = steady::now() + patience;
    quiet = *more ? 0 : quiet + 1;
    // A server that does not wait must not be asked in a tight loop.
    if (quiet > printers.size())
      std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  return unit{};
}

} // namespace

void wait_for_step(const server_link& link, const run_name& run, const std::string& step_id,
                   const std::function<void()>& say) {
  for (bool first = true;; first = false) {
    auto answer = link.get(run.path() + "/progress");
    if (!answer || !is_to_come(read_progress(*answer), step_id))
      return;
    if (first)
      say();
    std::this_thread::sleep_for(retry_pause);
  }
}

status print_step_log(const invocation& call, const server_link& link, const run_name& run,
                      const std::string& step_id) {
  const auto& given = call.given;
  std::vector<log_printer> printers;
  for (const auto* stream : {"stdout", "stderr"})
    if (given.has(stream) || (!given.has("stdout") && !given.has("stderr")))
      printers.push_back(
        {.name = {step_id, given.has("attempt") ? given.text("attempt") : "latest", stream},
         .to = printers.empty() || given.has(stream) || given.has("find") ? &call.out()
                                                                          : &call.err(),
         .with_times = given.has("times")});
  auto done = given.has("follow") ? follow_logs(link, run, printers)
                                  : print_logs(call, link, run, printers);
  for (const auto& printer : printers)
    if (printer.bytes_dropped > 0)
      call.err() << "tutti: the step wrote more than is kept: " << printer.bytes_dropped
                 << " bytes are missing between its beginning and its end\n";
  return done;
}

std::vector<std::string> last_log_lines(const server_link& link, const run_name& run,
                                        const log_name& name, std::size_t lines_max) {
  auto piece = link.get(log_target(run, name, "", 0));
  // The second read begins behind a short first segment, since a read ends where bytes are dropped.
  if (piece && number_of(*piece, "size") > number_of(*piece, "next_offset"))
    piece
      = link.get(log_target(run, name, "",
                            std::max(number_of(*piece, "size") - piece_max,
                                     std::min(number_of(*piece, "next_offset"), piece_max / 2))));
  const auto tail = piece ? text_of(*piece, "text") : std::string{};
  std::vector<std::string> lines;
  std::size_t begin = 0;
  while (begin < tail.size()) {
    const auto end = std::min(tail.find('\n', begin), tail.size());
    lines.push_back(printable(std::string_view{tail}.substr(begin, end - begin)));
    begin = end + 1;
  }
  if (lines.size() > lines_max)
    lines.erase(lines.begin(), lines.end() - static_cast<std::ptrdiff_t>(lines_max));
  return lines;
}

} // namespace tutti::ctl
