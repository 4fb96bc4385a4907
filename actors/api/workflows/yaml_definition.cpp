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
  dsl::report found;
  const auto document = errors.empty() ? std::nullopt : dsl::load_tree(yaml, found);
  if (!document || !dsl::strict::is_strict(*document))
    return request;
  for (auto& located : dsl::locate(yaml, std::move(errors)))
    found.add({located.line, located.column}, std::move(located.message));
  return found.to_error();
}

} // namespace tutti::http
