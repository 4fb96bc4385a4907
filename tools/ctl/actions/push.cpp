#include "tools/ctl/actions/push.hpp"

#include "runtime/base/shell_word.hpp"

namespace tutti::ctl {

result<json_value> push_definition(const invocation& call, const server_link& link,
                                   const definition_file& file, bool if_changed) {
  if (file.incomplete)
    return *file.incomplete;
  const std::string target = file.json ? "/api/v3/workflows" : "/api/v3/workflows/yaml";
  auto response = link.send("POST", target + (if_changed ? "?if_changed=true" : ""), file.text,
                            file.content_type());
  if (response)
    print_diagnostics(call, file.name, "warning",
                      diagnostics_of(strings_of(*response, "warnings")));
  return response;
}

void print_diagnostics(const invocation& call, const std::string& file, std::string_view severity,
                       const std::vector<diagnostic>& all) {
  for (const auto& found : all)
    call.err() << diagnostic_line(file, severity, found) << "\n";
}

void print_definition_warnings(const invocation& call, const definition_file& file) {
  print_diagnostics(call, file.name, "warning", hints_of(file));
}

exit_code report_definition_error(const invocation& call, const definition_file& file,
                                  const error& why) {
  const auto again = ", then: tutti " + call.command_name + " " + shell_operand(file.name);
  auto shown = why;
  if (why.code != ec::bad_request && why.code != ec::unprocessable && why.code != ec::too_large) {
    shown.message = file.name + ": " + why.message;
    return report(call, shown, "tutti node" + again);
  }
  const auto mistakes = mistakes_of(file, why);
  if (call.json && call.form_named) {
    shown.message = file.name + ": invalid workflow definition";
    shown.details.clear();
    for (const auto& found : mistakes)
      shown.details.push_back(diagnostic_line(file.name, "error", found));
    return report(call, shown);
  }
  print_diagnostics(call, file.name, "error", mistakes);
  call.err() << "Next: " << printable("correct " + file.name + again) << "\n";
  return exit_code::refused;
}

} // namespace tutti::ctl
