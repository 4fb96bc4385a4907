#include "tools/ctl/shell/session.hpp"

#include "config/options/nearest.hpp"
#include "config/options/values.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/shell/words.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <thread>

// Executes one line of the admin shell. The line is a command of the session such as `attach`, a
// SQL query or another command from the node's catalog, or any other `tutti` command, which runs in
// a child process. An action is first sent as a GET, which returns a question and changes nothing,
// and as a POST only after the user confirms. Requests run on a thread of their own, so Ctrl-C
// returns to the prompt even if the node does not respond.
namespace tutti::ctl {

namespace {

/// Runs this program again and waits for it. The child ends with its parent.
exit_code run_self(std::vector<std::string> words, bool with_input) {
  std::vector<char*> argv(words.size() + 1);
  std::transform(words.begin(), words.end(), argv.begin(), [](auto& x) { return x.data(); });
  const auto child = ::fork();
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (!with_input)
      ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    ::execv("/proc/self/exe", argv.data());
    ::_exit(static_cast<int>(exit_code::server_error));
  }
  auto how = 0;
  if (child < 0 || ::waitpid(child, &how, 0) < 0)
    return exit_code::server_error;
  return WIFEXITED(how) ? static_cast<exit_code>(WEXITSTATUS(how)) : exit_code::interrupted;
}

std::string hint_for(const std::string& unknown, const std::vector<std::string>& known) {
  for (const auto* word : {"from", "where", "and", "or", "join", "group", "order", "limit"})
    if (unknown == word)
      return "; to continue a query on the next line, end the line with a backslash";
  return config::did_you_mean(unknown, known);
}

} // namespace

shell_session::shell_session(const invocation& call, attachment& to, asker ask)
  : call_(call),
    to_(to),
    ask_(std::move(ask)),
    format_(call.json ? shell_format::json : shell_format::text) {}

exit_code shell_session::run(std::string_view line) {
  {
    const std::lock_guard guard{wakeup_->mutex};
    wakeup_->interrupted = false;
  }
  if (line.find('\0') != std::string_view::npos)
    return misused("the line has a zero byte; if the script is UTF-16, save it as UTF-8");
  const auto code = dispatch(without_leading_comments(line));
  if (!call_.out().flush())
    return report(call_, {ec::io, "the output cannot be written"});
  return code;
}

void shell_session::interrupt() {
  const std::lock_guard guard{wakeup_->mutex};
  wakeup_->interrupted = true;
  wakeup_->changed.notify_all();
}

bool shell_session::pause(std::int64_t ms) {
  if (!call_.out().flush())
    return false;
  std::unique_lock lock{wakeup_->mutex};
  return !wakeup_->changed.wait_for(lock, std::chrono::milliseconds{ms},
                                    [this] { return wakeup_->interrupted; });
}

std::optional<result<json_value>> shell_session::request(std::string_view method,
                                                         const std::string& target) {
  const auto answer = std::make_shared<std::optional<result<json_value>>>();
  std::thread sender{[link = to_.link, wake = wakeup_, answer, method, target] {
    auto got = link.send(method, target);
    const std::lock_guard guard{wake->mutex};
    answer->emplace(std::move(got));
    wake->changed.notify_all();
  }};
  std::unique_lock lock{wakeup_->mutex};
  wakeup_->changed.wait(lock, [&] { return answer->has_value() || wakeup_->interrupted; });
  if (answer->has_value()) {
    sender.join();
    return std::move(*answer);
  }
  sender.detach();
  // The abandoned thread still uses the old link, so later requests get one of their own.
  to_.link = to_.link.separate();
  return std::nullopt;
}

exit_code shell_session::dispatch(std::string_view line) {
  auto rest = line;
  const auto first = lower(take_first_word(rest));
  // Advice such as "Next: tutti why etl" can be pasted as it is.
  if (first == "tutti")
    return dispatch(rest);
  if (first == "every")
    return repeat(rest);
  if (const auto* sql = to_.find("sql"); sql && (first == "sql" || begins_query(first)))
    return run_on_node(*sql, split_sql_line(first == "sql" ? rest : line));
  auto words = split_shell_words(line);
  if (!words)
    return misused(words.error().message);
  if (words->empty())
    return exit_code::ok;
  const auto name = lower(words->front());
  words->erase(words->begin());
  ended_ = name == "quit" || name == "exit";
  if (ended_)
    return exit_code::ok;
  if (name == "help")
    return show_help(*words);
  if (name == "format")
    return set_format(*words);
  if (name == "attach")
    return attach(*words);
  if (const auto* known = to_.find(name))
    return run_on_node(*known, *words);
  return run_in_child(name, *words);
}

/// `every TIME COMMAND`: repeats the command until it fails or is interrupted.
exit_code shell_session::repeat(std::string_view rest) {
  const auto period = config::read_duration(take_first_word(rest), {100, 3'600'000});
  if (!period || rest.empty())
    return misused("expected every TIME COMMAND, with a time from 100ms to 1h");
  do {
    if (const auto code = dispatch(rest); code != exit_code::ok || ended_)
      return code;
  } while (pause(*period));
  return exit_code::interrupted;
}

exit_code shell_session::set_format(const texts& words) {
  const auto form = words.size() == 1 ? lower(words[0]) : "";
  if (form == "text")
    format_ = shell_format::text;
  else if (form == "json")
    format_ = shell_format::json;
  else if (form == "expanded")
    format_ = shell_format::expanded;
  else
    return misused("expected format text, json or expanded");
  return exit_code::ok;
}

exit_code shell_session::attach(const texts& words) {
  if (words.size() != 1)
    return misused("expected attach NODE");
  const auto ok = to_.attach(words[0]);
  return ok ? exit_code::ok : report(call_, ok.error());
}

exit_code shell_session::show_help(const texts& words) {
  const auto topic = words.empty() ? "help" : lower(words[0]);
  if (topic == "sql" && words.size() > 1) {
    const auto columns = to_.columns_of(lower(words[1]));
    for (const auto& column : columns)
      call_.out() << one_line(column) << "\n";
    if (!columns.empty())
      return exit_code::ok;
  }
  const auto of_session = std::any_of(session_commands.begin(), session_commands.end(),
                                      [&](const auto& x) { return x.first.starts_with(topic); });
  if (topic == "help" || of_session)
    call_.out() << printable(to_.help());
  else if (const auto* known = to_.find(begins_query(topic) ? "sql" : topic))
    call_.out() << printable(to_.help(*known));
  else
    return run_in_child(topic, {"--help"});
  return exit_code::ok;
}

/// Runs a command of the node's catalog, where `acts` marks those that change something. A response
/// with a cursor has more to come, which is fetched after the delay that the node asks for.
exit_code shell_session::run_on_node(const json_value& command, const texts& words) {
  const auto name = text_of(command, "name");
  const auto args = parse_arguments(attachment::flags_of(command), words);
  if (!args)
    return misused(name + ": " + args.error().message);
  if (args->has("help"))
    return show_help({name});
  const auto target = to_.target(name, *args);
  const auto acts = member(command, "acts") == true;
  if (acts && args->text("yes") != "true" && call_.given.text("yes") != "true")
    if (const auto code = confirm(target); code != exit_code::ok)
      return code;
  answer_printer printer{call_.out(), call_.err(), format_, call_.how.width};
  auto got = request(acts ? "POST" : "GET", target);
  while (got) {
    if (!*got)
      return report(call_, got->error());
    const auto& answer = **got;
    printer.print(answer);
    if (member(answer, "truncated") == true)
      return report(call_,
                    {ec::too_large, "the result is truncated after "
                                      + counted(std::ssize(elements_of(answer, "rows")), "row")
                                      + "; add a LIMIT, or use sql --max N (at most 4 MB)"});
    const auto cursor = text_of(answer, "cursor");
    if (cursor.empty())
      return exit_code::ok;
    if (!pause(number_of(answer, "wait_ms")))
      break;
    got = request("GET", target + "&cursor=" + client::percent_encode(cursor));
  }
  if (acts)
    call_.err() << " The node may still complete the action; its log has the result.";
  return exit_code::interrupted;
}

exit_code shell_session::confirm(const std::string& target) {
  const auto got = request("GET", target);
  if (!got)
    return exit_code::interrupted;
  if (!*got)
    return report(call_, got->error());
  const auto question = one_line(text_of(**got, "question"));
  if (!ask_)
    return report(call_, bad_request(question + " Nothing was done; confirm with --yes"));
  call_.err() << question << "\n";
  const auto reply = lower(trimmed(ask_("[y/N] ")));
  return reply == "y" || reply == "yes" ? exit_code::ok
                                        : report(call_, bad_request("nothing was done"));
}

/// Runs an ordinary `tutti` command. Ctrl-C ends such a command by ending its process, so it needs
/// a process other than the shell's.
exit_code shell_session::run_in_child(const std::string& name, const texts& words) {
  if (const auto known = to_.first_words(); std::count(known.begin(), known.end(), name) == 0)
    return misused("unknown command '" + name + "'" + hint_for(name, known));
  texts all{"tutti", name};
  for (const auto& x : common_flags())
    if (call_.given.has(x.name))
      all.push_back("--" + std::string{x.name} + "=" + call_.given.text(x.name));
  // Commands use the server of the prompt, even if the current context changes meanwhile.
  all.push_back("--server=" + call_.server);
  // Some commands behave differently once `--output` is given, so pass it only if it has changed.
  if (const auto json = format_ == shell_format::json; json != call_.json)
    all.emplace_back(json ? "--output=json" : "--output=text");
  all.insert(all.end(), words.begin(), words.end());
  return run_self(std::move(all), ask_ || call_.given.has("execute"));
}

exit_code shell_session::misused(const std::string& why) const {
  call_.err() << "tutti admin shell: " << printable(why) << "\nNext: help\n";
  return exit_code::usage;
}

} // namespace tutti::ctl
