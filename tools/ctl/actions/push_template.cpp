#include "tools/ctl/actions/push_template.hpp"

#include "actors/api/workflows/yaml_definition.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/api/blobs.hpp"
#include "tools/ctl/untracked_files.hpp"

namespace tutti::ctl {

result<json_value> send_template(const invocation& call, const definition_file& file) {
  const std::string route = "/api/v3/job-templates";
  if (file.incomplete)
    return *file.incomplete;
  TUTTI_TRY(check_undecided_files(call.link(), {&file, 1}));
  for (const auto& bundle : file.bundles) {
    const auto request = TUTTI_TRY(dsl::read_template(file.text, http::assume_template));
    call.err() << "tutti: " << one_line(bundle.summary) << "\n";
    TUTTI_TRY(upload_blob(call.link(),
                          route + "/" + client::percent_encode(request.definition->job_type),
                          bundle.sha256, *bundle.bytes));
  }
  const auto is_json = file.json && !dsl::is_template_document(file.text);
  auto target = route + (is_json ? "" : "/yaml");
  if (call.given.has("allow-breaking"))
    target += "?allow_breaking=true";
  if (call.given.has("expected-version"))
    target.append(call.given.has("allow-breaking") ? "&" : "?")
      .append("expected_version=")
      .append(client::percent_encode(call.given.text("expected-version")));
  auto response = call.link().send("POST", target, file.text,
                                   is_json ? "application/json" : "application/yaml");
  if (response)
    print_diagnostics(call, file.name, "warning",
                      diagnostics_of(strings_of(*response, "warnings")));
  return response;
}

exit_code push_template_file(const invocation& call, const definition_file& file) {
  const auto response = send_template(call, file);
  if (!response && file.kind() && response.error().code == ec::bad_request)
    return report_definition_error(call, file, response.error());
  if (!response) {
    auto failure = response.error();
    failure.message = file.name + ": " + failure.message;
    return report(call, failure);
  }
  const auto& definition = member(*response, "definition");
  print(call, *response,
        "pushed template " + one_line(text_of(definition, "job_type")) + " version "
          + one_line(text_of(definition, "version")) + "\n");
  return exit_code::ok;
}

} // namespace tutti::ctl
