#include "tools/ctl/actions/cluster_health.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <fmt/ranges.h>

namespace tutti::ctl {

namespace {

std::string doctor_page(const boost::json::array& findings) {
  if (findings.empty())
    return "No problems found.\n";
  std::string page;
  for (const auto& finding : findings)
    page += one_line(text_of(finding, "check") + " (" + text_of(finding, "subject")
                     + "): " + text_of(finding, "message"))
            + "\n  Fix: " + one_line(text_of(finding, "remedy")) + "\n";
  return page + "\n" + counted(std::ssize(findings), "problem") + " found.\n";
}

exit_code handle_doctor(const invocation& call) {
  const auto ignored = fmt::format("{}", fmt::join(call.given.all("ignore"), ","));
  const auto response
    = call.link().get("/api/v3/cluster/doctor?ignore=" + client::percent_encode(ignored));
  if (!response)
    return report(call, response.error());
  const auto& findings = elements_of(*response, "findings");
  print(call, *response, tolerance_text(*response) + doctor_page(findings));
  return findings.empty() ? exit_code::ok : exit_code::run_failed;
}

} // namespace

command doctor_subcommand() {
  return {
    .name = "doctor",
    .summary = "list what is unsafe or will expire, with the remedy",
    .flags
    = {{"ignore", 0, "CHECKS", "comma-separated checks whose risk you accept; can be repeated"}},
    .help = "  Checks the health, options, certificates, keys and tokens of all members, and says\n"
            "  how many nodes can fail. It needs no quorum.\n"
            "  The exit code is 1 if there is a problem.\n",
    .examples = "  tutti admin doctor\n"
                "  tutti admin doctor --ignore tls-cert -o json\n",
    .run = handle_doctor,
  };
}

} // namespace tutti::ctl
