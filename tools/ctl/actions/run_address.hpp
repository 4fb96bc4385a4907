#pragma once

#include "tools/ctl/api/address.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

/// Lets every command that takes a run accept all addresses that Tutti prints.
namespace tutti::ctl {

/// Resolves `ID/RUN.ATTEMPT` and `ID/RUN/ATTEMPT`. Fails if the command would otherwise act on
/// another attempt than the named one.
status resolve_run_address(const command& target, invocation& call);

/// Replaces the arguments. The attempt becomes an option if the command has one for it.
void set_run_arguments(const command& target, arguments& args, address named);

} // namespace tutti::ctl
