#include "tools/ctl/actions/push.hpp"

#include "actors/api/workflows/written_source.hpp"
#include "actors/executors/files/file_system.hpp"
#include "actors/http/utf8.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/shell_word.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/messages/deployment_reasons.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/blobs.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/untracked_files.hpp"

#include <algorithm>

// Loads the definitions of one file and stores them on the server, as workflow versions or as
// trials. A Python file can define several. They are pushed in order until one fails, and each is
// pinned to the versions that its subworkflows have just received, so a later push cannot change
// what it calls. Bundles are uploaded before the definition that refers to them. A rejection is
// printed with the file, line and column of each error.
//
// In the functions below, `earlier` has the server's responses for the definitions that are already
// stored, so the current one is `all.files[earlier.size()]`. A *traced* definition comes from a
// Python file. A *pin* is the JSON pointer to a subworkflow step's version, with the ID that it
// calls.
namespace tutti::ctl {

namespace {

status upload_bundles(const invocation& call, const server_link& link, const definition_file& file,
                      const std::string& workflow_id) {
  // There is no ID in a dry run, or if the definition cannot be read, which the push then reports.
  if (workflow_id.empty())
    return unit{};
  for (const auto& bundle : file.bundles) {
    if (!bundle.summary.empty())
      call.err() << "tutti: " << one_line(bundle.summary) << "\n";
    TUTTI_TRY(upload_blob(link, workflow_path(workflow_id), bundle.sha256, *bundle.bytes));
  }
  return unit{};
}

/// Makes a workflow call exactly those versions of its subworkflows that were pushed with it.
void apply_pins(json_value& definition, const definition_set& all,
                const std::vector<json_value>& earlier) {
  for (std::size_t at = 0; at < earlier.size(); ++at) {
    const auto id = text_of(workflow_of(all.files[at]), "id");
    for (const auto& pin : all.files[earlier.size()].pins) {
      boost::json::error_code missing;
      if (auto* place = definition.find_pointer(pin.pointer, missing);
          place && pin.workflow_id == id)
        *place = pushed_version(earlier[at]).version;
    }
  }
}

/// Calls `send`. If the server lacks a bundle, uploads the bundles under the workflow ID in its
/// error, and sends again. Only the server knows the stored ID of a trial or of a renamed workflow.
result<json_value> send_with_bundles(const invocation& call, const server_link& link,
                                     const definition_file& file,
                                     const std::function<result<json_value>()>& send) {
  auto response = send();
  const auto missing = !response && response.error().reason == error_reason::bundle_not_found
                         ? read_json(response.error().fields)
                         : error{};
  if (!missing)
    return response;
  TUTTI_TRY(upload_bundles(call, link, file, text_of(*missing, "workflow_id")));
  return send();
}

void warn_about_source(const invocation& call, const std::string& name, std::string message) {
  print_diagnostics(call, name, "warning", diagnostics_of({std::move(message)}));
}

/// Adds the Python file for the server to store with the version.
void add_python_source(const invocation& call, json_value& definition,
                       const std::string& argument) {
  const std::filesystem::path path = python_file_of(argument).value_or("");
  if (const auto text = python_source_of(call, argument); !text.empty() && definition.is_object())
    definition.as_object()["tutti_source"] = boost::json::object{{"language", "python"},
                                                                 {"name", path.filename().string()},
                                                                 {"text", text}};
}

/// Pushes a definition from Python. Such a file need not name an owner: if the server asks for one,
/// the push is repeated with the current user as the owner.
result<json_value> push_traced(const invocation& call, const server_link& link,
                               const std::string& target, const definition_set& all,
                               const std::vector<json_value>& earlier) {
  const auto& file = all.files[earlier.size()];
  auto definition = TUTTI_TRY(read_json(file.text));
  apply_pins(definition, all, earlier);
  add_python_source(call, definition, file.name);
  auto response = link.send("POST", target, compact(definition), file.content_type());
  if (response || response.error().reason != error_reason::owner_required
      || !definition.is_object())
    return response;
  auto properties = object_of(definition, "properties");
  properties["owner"] = call.user;
  definition.as_object()["properties"] = std::move(properties);
  return link.send("POST", target, compact(definition), file.content_type());
}

/// The request body. If script files or bundles were put into the text, the file as the user wrote
/// it is attached, for the server to store as the source.
std::string text_with_source(const invocation& call, const definition_file& file) {
  if (file.written.empty())
    return file.text;
  const auto name = std::filesystem::path{file.name}.filename().string();
  auto text = http::with_written_source(file.text, {.name = http::is_utf8(name) ? name : "-",
                                                    .text = file.written});
  if (text.size() == file.text.size())
    warn_about_source(call, file.name,
                      "the source of this version is stored with its script files and bundles put "
                      "in, and without comments, because both forms together exceed 1 MiB");
  return text;
}

result<json_value> push_definition(const invocation& call, const server_link& link,
                                   const definition_set& all, bool if_changed,
                                   const plan_options& options,
                                   const std::vector<json_value>& earlier) {
  const auto& file = all.files[earlier.size()];
  if (file.incomplete)
    return *file.incomplete;
  if (earlier.empty())
    TUTTI_TRY(check_undecided_files(link, all.files));
  auto query = options;
  if (call.given.has("allow-breaking"))
    query.emplace_back("allow_breaking", "true");
  const auto target = with_plan_options(std::string{"/api/v3/workflows"}
                                          + (file.json ? "" : "/yaml")
                                          + (if_changed ? "?if_changed=true" : ""),
                                        query);
  const auto is_dry_run = std::ranges::count(options, "dry_run", &plan_options::value_type::first)
                          > 0;
  const auto workflow_id = file.bundles.empty() || is_dry_run ? ""
                                                              : text_of(workflow_of(file), "id");
  TUTTI_TRY(upload_bundles(call, link, file, workflow_id));
  const auto send = [&] {
    return file.traced
             ? push_traced(call, link, target, all, earlier)
             : link.send("POST", target, text_with_source(call, file), file.content_type());
  };
  return workflow_id.empty() ? send() : send_with_bundles(call, link, file, send);
}

/// Makes a trial call the trials of the subworkflows that come from the same file.
void pin_trials(json_value& definition, const definition_set& all,
                const std::vector<json_value>& earlier) {
  for (std::size_t at = 0; at < earlier.size(); ++at) {
    const auto id = text_of(workflow_of(all.files[at]), "id");
    const auto trial = pushed_version(earlier[at]);
    for (const auto& pin : all.files[earlier.size()].pins) {
      const auto params = pin.pointer.substr(0, pin.pointer.rfind("subworkflow_version"));
      boost::json::error_code missing;
      auto* version = definition.find_pointer(pin.pointer, missing);
      auto* target = definition.find_pointer(params + "subworkflow_id/value", missing);
      if (version && target && pin.workflow_id == id) {
        *version = trial.version;
        *target = trial.workflow_id;
      }
    }
  }
}

result<json_value> push_trial(const invocation& call, const server_link& link,
                              const definition_set& all, const std::vector<json_value>& earlier) {
  const auto& file = all.files[earlier.size()];
  if (file.incomplete)
    return *file.incomplete;
  if (earlier.empty())
    TUTTI_TRY(check_undecided_files(link, all.files));
  auto text = file.text;
  if (auto definition = file.traced ? read_json(text) : error{}) {
    pin_trials(*definition, all, earlier);
    text = compact(*definition);
  }
  const auto target = std::string{"/api/v3/trials"} + (file.json ? "" : "/yaml")
                      + "?if_changed=true";
  return send_with_bundles(call, link, file,
                           [&] { return link.send("POST", target, text, file.content_type()); });
}

/// Calls `push` for each definition, with the responses so far, and stops at the first failure.
template <class Push>
push_outcome push_each(const invocation& call, const definition_set& definitions, Push push) {
  push_outcome outcome;
  for (const auto& file : definitions.files) {
    auto response = push(outcome.responses);
    if (!response) {
      outcome.failure = response.error();
      break;
    }
    if (!is_plan(*response))
      print_diagnostics(call, file.name, "warning",
                        diagnostics_of(strings_of(*response, "warnings")));
    print_diagnostics(call, file.name, "note", diagnostics_of(strings_of(*response, "notes")));
    outcome.responses.push_back(std::move(*response));
  }
  return outcome;
}

} // namespace

result<definition_set> load_definitions(const invocation& call, const std::string& argument) {
  if (python_file_of(argument))
    return export_python_workflows(call, argument);
  auto file = TUTTI_TRY(read_definition(call, argument));
  definition_set definitions;
  definitions.files.push_back(std::move(file));
  return definitions;
}

result<definition_set> load_main_definition(const invocation& call, const std::string& argument) {
  auto definitions = load_definitions(call, argument);
  if (!definitions || definitions->choices.empty())
    return definitions;
  auto message = argument + " has several workflows; choose one:";
  for (const auto& name : definitions->choices)
    message.append(" ").append(argument).append(":").append(name);
  return bad_request(std::move(message));
}

std::string python_source_of(const invocation& call, const std::string& argument) {
  auto source = files::read_small_file(python_file_of(argument).value_or(""), dsl::size_limit);
  if (source && http::is_utf8(*source))
    return *std::move(source);
  warn_about_source(call, argument,
                    "the file is not stored as the source of this version, because it is larger "
                    "than 1 MiB or is not UTF-8");
  return {};
}

exit_code report_load_error(const invocation& call, const error& why) {
  if (why.code == ec::bad_request)
    return report_usage(call, why.message);
  // The SDK has printed the error with its position.
  if (why.reason == error_reason::invalid_definition && !(call.json && call.form_named))
    return exit_code::refused;
  return report(call, why);
}

push_outcome push_definitions(const invocation& call, const server_link& link,
                              const definition_set& definitions, bool if_changed,
                              const std::vector<plan_options>& options) {
  return push_each(call, definitions, [&](const auto& earlier) {
    return push_definition(call, link, definitions, if_changed,
                           options.empty() ? plan_options{} : options.at(earlier.size()), earlier);
  });
}

push_outcome push_trials(const invocation& call, const server_link& link,
                         const definition_set& definitions) {
  return push_each(call, definitions, [&](const auto& earlier) {
    return push_trial(call, link, definitions, earlier);
  });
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
  if (why.reason == error_reason::breaking_deployment) {
    shown.message = file.name + ": " + why.message;
    return report(call, shown);
  }
  if (why.code != ec::bad_request && why.code != ec::unprocessable && why.code != ec::too_large) {
    shown.message = file.name + ": " + why.message;
    return report(call, shown,
                  why.reason == error_reason::state_changed
                    ? "tutti push " + shell_operand(file.name) + " --dry-run"
                    : "tutti node" + again);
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
