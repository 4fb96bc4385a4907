#include "tools/ctl/actions/support_archive.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

command admin_command() {
  return {
    .name = "admin",
    .summary = "operate the cluster: nodes, backups, roles, tokens, audit log",
    .examples = "  tutti admin doctor\n"
                "  tutti admin audit --since 7d\n"
                "  tutti cluster status\n",
    .subcommands = {support_archive_subcommand(), doctor_subcommand(), audit_subcommand(),
                    shell_subcommand(), workers_subcommand(), drivers_subcommand(),
                    verify_subcommand(), restore_subcommand(), recover_subcommand()},
  };
}

} // namespace tutti::ctl
