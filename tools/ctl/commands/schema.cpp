#include "runtime/dsl/schema.hpp"

#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_schema(const invocation& call) {
  call.out() << pretty(dsl::json_schema());
  return exit_code::ok;
}

} // namespace

command schema_command() {
  return {
    .name = "schema",
    .group = command_group::define,
    .summary = "print the JSON Schema for YAML definitions",
    .help
    = "  Editors use the schema for validation and completion. With the YAML language server,\n"
      "  name it in the first line of a definition:\n"
      "    # yaml-language-server: $schema=workflow.schema.json\n",
    .examples = "  tutti schema > workflow.schema.json\n",
    .run = handle_schema,
  };
}

} // namespace tutti::ctl
