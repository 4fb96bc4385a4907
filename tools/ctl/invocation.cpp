#include "tools/ctl/invocation.hpp"

#include "runtime/base/shell_word.hpp"

#include <chrono>

namespace tutti::ctl {

exit_code report(const invocation& call, const error& why, std::string_view next) {
  auto& err = call.err();
  err << "tutti: " << printable(why.message) << "\n";
  for (const auto& x : why.details)
    if (why.message.find(x) == std::string::npos)
      err << "  - " << printable(x) << "\n";
  if (why.code == ec::unavailable)
    next = "tuttid --data DIR, or name another server with --server URL or TUTTI_SERVER";
  if (why.code == ec::unauthorized)
    next = "tutti login; see tutti help login";
  if (why.code == ec::forbidden)
    next = "tutti whoami";
  if (!next.empty())
    err << "Next: " << printable(next) << "\n";
  return exit_code_of_error(why.code);
}

exit_code report_usage(std::ostream& err, std::string_view verb_name, const std::string& why) {
  err << "tutti" << (verb_name.empty() ? "" : " ") << verb_name << ": " << printable(why) << "\n"
      << "Next: tutti help" << (verb_name.empty() ? "" : " ") << verb_name << "\n";
  return exit_code::usage;
}

exit_code report_usage(const invocation& call, const std::string& why) {
  return report_usage(call.err(), call.command_name, why);
}

void say_hints(const invocation& call, const definition_file& file) {
  for (const auto& x : hints_of(file))
    call.err() << printable(file.name + ": hint: " + x) << "\n";
}

void say_push_warnings(const invocation& call, const definition_file& file,
                       const json_value& answer) {
  for (const auto& x : elements_of(answer, "warnings"))
    if (x.is_string())
      call.err() << printable(file.name + ": warning: " + std::string{x.get_string()}) << "\n";
}

std::string next_after_push(std::string_view verb_name, const definition_file& file,
                            const error& why) {
  const auto at_fault = why.code == ec::bad_request || why.code == ec::unprocessable
                        || why.code == ec::too_large;
  return (at_fault ? "correct " + file.name : "tutti node") + ", then: tutti "
         + std::string{verb_name} + " " + shell_operand(file.name);
}

void print(const invocation& call, const json_value& answer, const std::string& page) {
  call.out() << (call.json ? pretty(answer) : page);
}

std::int64_t wall_clock_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

} // namespace tutti::ctl
