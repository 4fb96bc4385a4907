#include "tools/ctl/invocation.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/api/reason_messages.hpp"

#include <algorithm>
#include <chrono>

namespace tutti::ctl {

namespace {

std::string next_after_error(const error& why, std::string_view suggested) {
  if (why.code == ec::unavailable)
    return "start a server with 'tutti dev', or select one with --server or TUTTI_SERVER";
  if (why.code == ec::unauthorized)
    return "tutti login; see tutti help login";
  if (why.code == ec::forbidden)
    return why.reason == error_reason::server_private ? "" : "tutti whoami";
  const auto next = next_for_reason(why);
  return next.empty() ? std::string{suggested} : next;
}

json_value error_json(const error& why, const std::string& next) {
  const auto fields = read_json(why.fields);
  boost::json::array details;
  for (const auto& detail : why.details)
    details.emplace_back(one_line(detail));
  boost::json::object described{{"reason", reason_or_generic(why)},
                                {"fields", fields ? *fields : boost::json::object{}},
                                {"message", one_line(why.message)},
                                {"details", std::move(details)}};
  if (!next.empty())
    described["next"] = next;
  return boost::json::object{{"error", std::move(described)}};
}

/// Without `--env`, a pasted command would act on production.
std::string advice_in_environment(const invocation& call, std::string advice) {
  constexpr std::string_view program = "tutti ";
  if (const auto at = advice.find(program); at != std::string::npos && call.given.has("env")
                                            && advice.find(" --env ") == std::string::npos)
    advice.insert(at + program.size(), "--env " + call.environment + " ");
  return advice;
}

std::string page_in_environment(const invocation& call, std::string_view page) {
  std::string out;
  for (auto is_advice = false; !page.empty();) {
    const std::string line{page.substr(0, std::min(page.find('\n'), page.size() - 1) + 1)};
    page.remove_prefix(line.size());
    is_advice = line.starts_with("Next: tutti ") || (is_advice && line.starts_with("      tutti "));
    out += is_advice ? advice_in_environment(call, line) : line;
  }
  return out;
}

} // namespace

exit_code report(const invocation& call, const error& why, std::string_view next) {
  // Other tools write `run list`, but here `list` is the ID of a workflow.
  if (why.code == ec::not_found && call.command_name.starts_with("run")
      && std::ranges::count(call.given.words, "list") > 0)
    return report_with_suggestion(call, why, "tutti runs");
  return report_with_suggestion(call, why, next_after_error(why, next));
}

exit_code report_with_suggestion(const invocation& call, const error& why,
                                 const std::string& suggestion) {
  auto& err = call.err();
  const auto next = advice_in_environment(call, suggestion);
  if (call.json && call.form_named) {
    err << compact(error_json(why, next)) << "\n";
    return exit_code_of_error(why.code);
  }
  const auto message = one_line(why.message);
  err << "tutti: " << with_plain_names(message, call.how, "/=") << "\n";
  for (const auto& detail : why.details)
    if (const auto line = one_line(detail); message.find(line) == std::string::npos)
      err << "  - " << line << "\n";
  if (!suggestion.empty())
    err << "Next: " << printable(with_plain_names(next, call.how)) << "\n";
  return exit_code_of_error(why.code);
}

exit_code report_usage(std::ostream& err, std::string_view verb_name, const std::string& why) {
  err << "tutti" << (verb_name.empty() ? "" : " ") << verb_name << ": " << one_line(why) << "\n"
      << "Next: tutti help" << (verb_name.empty() ? "" : " ") << verb_name << "\n";
  return exit_code::usage;
}

exit_code report_usage(const invocation& call, const std::string& why) {
  return report_usage(call.err(), call.command_name, why);
}

void print(const invocation& call, const json_value& answer, const std::string& page) {
  call.out() << (call.json ? pretty(answer)
                           : page_in_environment(call, with_plain_names(page, call.how)));
}

bool confirm(const surroundings& around, const std::string& question) {
  if (!around.keyboard)
    return true;
  around.err << one_line(question) << " [y/N] " << std::flush;
  std::string reply;
  std::getline(*around.keyboard, reply);
  reply = lower(one_line(reply));
  return reply == "y" || reply == "yes";
}

std::int64_t wall_clock_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

} // namespace tutti::ctl
