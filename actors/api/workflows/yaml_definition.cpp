#include "actors/api/workflows/yaml_definition.hpp"

#include "runtime/dsl/places.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/engine/job/file_checks.hpp"

#include <utility>

namespace tutti::http {

result<model::workflow_create_request> read_yaml_definition(std::string_view yaml,
                                                            const dsl::template_lookup& templates,
                                                            std::vector<dsl::mistake>* hints) {
  auto request = dsl::read_workflow(yaml, templates, hints);
  if (!request)
    return request;
  auto errors = engine::check_file_params(request->workflow).strict_errors;
  if (errors.empty() || !is_strict_yaml(yaml))
    return request;
  dsl::report found;
  for (auto& located : dsl::locate(yaml, std::move(errors)))
    found.add({located.line, located.column}, std::move(located.message));
  return found.to_error();
}

bool is_strict_yaml(std::string_view yaml) {
  dsl::report ignored;
  const auto document = dsl::load_tree(yaml, ignored);
  return document && dsl::strict::is_strict(*document);
}

} // namespace tutti::http
