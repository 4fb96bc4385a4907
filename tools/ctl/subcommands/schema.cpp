#include "runtime/dsl/schema.hpp"

#include "runtime/dsl/strict/schema.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_schema(const invocation& call) {
  call.out() << pretty(call.given.has("strict") ? dsl::strict::document_schema()
                                                : dsl::json_schema());
  return exit_code::ok;
}

} // namespace

command schema_subcommand() {
  return {
    .name = "schema",
    .summary = "print the JSON Schema for YAML definitions",
    .flags = {{"strict", 0, "", "for files with the root key tutti; default: Maestro's format"}},
    .help
    = "  Editors use the schema for validation and completion. With the YAML language server,\n"
      "  name it in the first line of a definition:\n"
      "    # yaml-language-server: $schema=workflow.schema.json\n",
    .examples = "  tutti workflow schema --strict > workflow.schema.json\n",
    .run = handle_schema,
  };
}

} // namespace tutti::ctl
