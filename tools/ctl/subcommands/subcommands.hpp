#pragma once

#include "tools/ctl/command.hpp"

/// The subcommands that have a file of their own. Their command, in commands/, lists them.
namespace tutti::ctl {

// -- tutti run
command watch_subcommand();
command errors_subcommand();
command files_subcommand();

// -- tutti step
command approvals_subcommand();
command approve_subcommand();
command reject_subcommand();
command skip_subcommand();
command retry_subcommand();
command break_subcommand();
command values_subcommand();
command events_subcommand();
command step_token_subcommand();

// -- tutti workflow
command pause_subcommand();
command resume_subcommand();
command acknowledge_subcommand();
command upcoming_subcommand();
command convert_subcommand();
command schema_subcommand();

// -- tutti signal
command partitions_subcommand();
command lineage_subcommand();

// -- tutti admin
command doctor_subcommand();
command audit_subcommand();
command shell_subcommand();
command workers_subcommand();
command drivers_subcommand();
command verify_subcommand();
command restore_subcommand();
command recover_subcommand();

} // namespace tutti::ctl
