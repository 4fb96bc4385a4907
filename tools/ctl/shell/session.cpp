#include "tools/ctl/shell/session.hpp"

#include "config/options/nearest.hpp"
#include "config/options/values.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/shell/words.hpp"
#include "tools/ctl/verbs.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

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

} // namespace

shell_session::shell_session(const invocation& call, attachment& to, asker ask)
  : call_(call),
    to_(to),
    ask_(std::move(ask)),
    format_(call.json ? shell_format::json : shell_format::text) {}

exit_code shell_session::run(std::string_view line) {
  {
    const std::lock_guard guard{mutex_};
    interrupted_ = false;
  }
  const auto code = dispatch(line);
  call_.out().flush();
  return code;
}

void shell_session::interrupt() {
  const std::lock_guard guard{mutex_};
  interrupted_ = true;
  changed_.notify_all();
}

bool shell_session::pause(std::int64_t ms) {
  std::unique_lock lock{mutex_};
  return call_.out().flush() && !changed_.wait_for(lock, std::chrono::milliseconds{ms}, [this] {
    return interrupted_;
  });
}

exit_code shell_session::dispatch(std::string_view line) {
  auto rest = line;
  auto name = lower(take_first_word(rest));
  // Advice such as "Next: tutti why etl" can be pasted as it is.
  if (name == "tutti")
    name = take_first_word(rest);
  ended_ = name == "quit" || name == "exit";
  if (ended_ || name.empty() || name.starts_with('#'))
    return exit_code::ok;
  if (name == "select" || name == "with")
    return dispatch("sql " + std::string{line});
  if (name == "every")
    return repeat(rest);
  const auto words = name == "sql" ? split_sql_line(rest) : split_shell_words(rest);
  if (!words)
    return misused(words.error().message);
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
  if (words == texts{"text"})
    format_ = shell_format::text;
  else if (words == texts{"json"})
    format_ = shell_format::json;
  else if (words == texts{"expanded"})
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
  const auto topic = words.empty() ? "help" : words[0];
  const auto of_session = std::any_of(session_commands.begin(), session_commands.end(),
                                      [&](const auto& x) { return x.first.starts_with(topic); });
  if (topic == "help" || of_session)
    call_.out() << printable(to_.help());
  else if (const auto* known = to_.find(topic))
    call_.out() << printable(to_.help(*known));
  else
    return run_in_child(topic, {"--help"});
  return exit_code::ok;
}

exit_code shell_session::run_on_node(const json_value& command, const texts& words) {
  const auto name = text_of(command, "name");
  const auto given = parse_arguments(attachment::flags_of(command), words);
  if (!given)
    return misused(name + ": " + given.error().message);
  if (given->has("help"))
    return show_help({name});
  const auto target = to_.target(name, *given);
  const auto acts = member(command, "acts") == true;
  if (acts && given->text("yes") != "true" && call_.given.text("yes") != "true")
    if (const auto ok = confirm(target); !ok)
      return report(call_, ok.error());
  answer_printer printer{call_.out(), call_.err(), format_};
  auto answer = acts ? to_.link.send("POST", target) : to_.link.get(target);
  while (answer) {
    printer.print(*answer);
    if (member(*answer, "truncated") == true)
      return report(call_,
                    {ec::too_large, "the result is cut off after "
                                      + counted(std::ssize(elements_of(*answer, "rows")), "row")
                                      + "; add a LIMIT, or raise --max (at most 4 MB)"});
    const auto cursor = text_of(*answer, "cursor");
    if (cursor.empty())
      return exit_code::ok;
    if (!pause(number_of(*answer, "wait_ms")))
      return exit_code::interrupted;
    answer = to_.link.get(target + "&cursor=" + client::percent_encode(cursor));
  }
  return report(call_, answer.error());
}

status shell_session::confirm(const std::string& target) {
  const auto answer = to_.link.get(target);
  if (!answer)
    return answer.error();
  const auto question = one_line(text_of(*answer, "question"));
  if (!ask_)
    return bad_request(question + " Nothing was done; confirm with --yes");
  call_.err() << question << "\n";
  const auto reply = lower(trimmed(ask_("[y/N] ")));
  if (reply != "y" && reply != "yes")
    return bad_request("nothing was done");
  return unit{};
}

/// Ctrl-C ends the process of a verb, so it must not be that of the shell.
exit_code shell_session::run_in_child(const std::string& name, const texts& words) {
  if (const auto known = to_.first_words(); std::count(known.begin(), known.end(), name) == 0)
    return misused("unknown command '" + name + "'" + config::did_you_mean(name, known));
  texts all{"tutti", name};
  for (const auto& x : common_flags())
    if (call_.given.has(x.name))
      all.push_back("--" + std::string{x.name} + "=" + call_.given.text(x.name));
  // Verbs stay with the server of the prompt, also if the current context changes meanwhile.
  all.push_back("--server=" + call_.server);
  // Some verbs act differently once a form is named.
  if (const auto json = format_ == shell_format::json; json != call_.json)
    all.emplace_back(json ? "--output=json" : "--output=text");
  all.insert(all.end(), words.begin(), words.end());
  return run_self(std::move(all), ask_ || call_.given.has("execute"));
}

exit_code shell_session::misused(const std::string& why) const {
  call_.err() << "tutti shell: " << printable(why) << "\nNext: help\n";
  return exit_code::usage;
}

} // namespace tutti::ctl
