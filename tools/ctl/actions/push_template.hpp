#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// Uploads the bundles of a template in either form, stores it, and prints its warnings.
result<json_value> send_template(const invocation& call, const definition_file& file);

/// The same as a whole command.
exit_code push_template_file(const invocation& call, const definition_file& file);

} // namespace tutti::ctl
