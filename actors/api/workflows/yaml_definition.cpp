#include "actors/api/workflows/yaml_definition.hpp"

#include "actors/api/workflows/ineffective_settings.hpp"
#include "runtime/dsl/json_forms/expansion.hpp"
#include "runtime/dsl/places.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "runtime/engine/rules/job/file_checks.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

// Reads a YAML definition with the knowledge that the `dsl` library lacks: which job types are
// stored templates, and the engine's rules for file params. In Maestro's format, a type that is
// neither built in nor a template is taken for the type of a worker. So a failed or doubtful lookup
// is an error, because the step would otherwise wait forever for a worker that does not exist.
namespace tutti::http {

namespace {

/// Calls `read` with a function that looks up job types among the templates. A template that is
/// unreadable, deleted or without a default version must not pass for a worker's type, because its
/// step would wait forever.
template <class Request, class Read>
result<Request> read_with_template_types(std::string_view yaml, const engine::template_reader& find,
                                         std::vector<dsl::mistake>& hints, Read read) {
  std::optional<error> unreadable;
  std::set<std::string> missing;
  const auto type_of = [&](std::string_view name, std::string_view version) {
    auto found = find(name, version);
    // Without a default version, check whether the template has ever had any version.
    if (found && !*found && version == "default" && !model::parse_step_type(name))
      found = find(name, engine::any_template_version);
    if (!found)
      unreadable = found.error();
    else if (*found && !(*found)->definition)
      missing.emplace(name);
    return found && *found && (*found)->definition ? (*found)->definition->step_type : std::nullopt;
  };
  auto request = read(yaml, type_of, &hints);
  if (unreadable)
    return *unreadable;
  if (!missing.empty())
    return bad_request(
      "the job template [" + *missing.begin()
      + "] was deleted, or has no default version; restore it or set type_version. "
        "For a worker of that name, write type: Worker and sub_type");
  return request;
}

} // namespace

result<model::workflow_create_request> read_yaml_definition(std::string_view yaml,
                                                            const dsl::template_lookup& templates,
                                                            std::vector<dsl::mistake>* hints) {
  auto request = dsl::read_workflow(yaml, templates, hints);
  TUTTI_TRY(request);
  auto errors = engine::check_file_params(request->workflow).strict_errors;
  std::ranges::move(strict_setting_errors(*request), std::back_inserter(errors));
  if (errors.empty() || !is_strict_yaml(yaml))
    return request;
  dsl::report found;
  for (auto& located : dsl::locate(yaml, std::move(errors)))
    found.add({located.line, located.column}, std::move(located.message));
  return found.to_error();
}

result<model::workflow_create_request> read_yaml_with_templates(std::string_view yaml,
                                                                const engine::template_reader& find,
                                                                std::vector<dsl::mistake>& hints) {
  return read_with_template_types<model::workflow_create_request>(yaml, find, hints,
                                                                  read_yaml_definition);
}

result<model::job_template_create_request> read_yaml_template(std::string_view yaml,
                                                              const engine::template_reader& find,
                                                              std::vector<dsl::mistake>& hints) {
  return read_with_template_types<model::job_template_create_request>(yaml, find, hints,
                                                                      dsl::read_template);
}

status expand_json_definition(boost::json::value& request, const engine::template_reader& find,
                              std::vector<dsl::mistake>& hints) {
  const auto expand = [&](std::string_view, const dsl::template_lookup& types, auto* found) {
    return dsl::expand_short_forms(request, found, types);
  };
  return read_with_template_types<unit>({}, find, hints, expand);
}

result<model::workflow_create_request> read_json_definition(boost::json::value request,
                                                            const engine::template_reader& find,
                                                            std::vector<dsl::mistake>& hints,
                                                            error (*reword)(const error&)) {
  const auto read = [&](std::string_view, const dsl::template_lookup& types, auto* found) {
    return dsl::read_json_workflow(std::move(request), found, types, reword);
  };
  return read_with_template_types<model::workflow_create_request>({}, find, hints, read);
}

std::optional<model::step_type> assume_template(std::string_view name,
                                                std::string_view /*version*/) {
  return model::parse_step_type(name) ? std::nullopt : std::optional{model::step_type::template_};
}

bool is_strict_yaml(std::string_view yaml) {
  dsl::report ignored;
  const auto document = dsl::load_tree(yaml, ignored);
  return document && dsl::strict::is_strict(*document);
}

} // namespace tutti::http
