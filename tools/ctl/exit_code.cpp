#include "tools/ctl/exit_code.hpp"

namespace tutti::ctl {

exit_code exit_code_of_run(std::string_view status) {
  return status == "SUCCEEDED" ? exit_code::ok : exit_code::run_failed;
}

exit_code exit_code_of_error(ec code) {
  switch (code) {
    case ec::ok:
      return exit_code::ok;
    case ec::unavailable:
    case ec::disk_full:
      return exit_code::unreachable;
    case ec::bad_request:
    case ec::unauthorized:
    case ec::forbidden:
    case ec::not_found:
    case ec::conflict:
    case ec::precondition_failed:
    case ec::unprocessable:
    case ec::timeout:
    case ec::too_large:
    case ec::overloaded:
      return exit_code::refused;
    case ec::io:
    case ec::corrupt:
    case ec::internal:
      return exit_code::server_error;
  }
  return exit_code::server_error;
}

std::string_view exit_code_help() {
  return "Exit codes:\n"
         "  0    success; an awaited run SUCCEEDED\n"
         "  1    the run did not succeed, or a part of the requested work was not done\n"
         "  2    invalid command line\n"
         "  3    the server is unreachable\n"
         "  4    rejected: an invalid definition, an unknown id, or a disallowed action\n"
         "  5    the server failed\n"
         "  130  interrupted\n";
}

} // namespace tutti::ctl
