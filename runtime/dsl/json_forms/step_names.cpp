#include "runtime/dsl/json_forms/step_names.hpp"

#include "runtime/dsl/report.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace tutti::dsl {

namespace {

/// Of the innermost step in a path such as `workflow.steps[2].step.retry`; empty if there is none.
std::string step_id_in_path(std::string_view json_path, const boost::json::value& request) {
  const auto index = json_path.rfind(".steps[");
  const auto kind = index == std::string_view::npos ? index : json_path.find("].", index);
  if (kind == std::string_view::npos)
    return {};
  auto pointer = "/" + std::string{json_path.substr(0, json_path.find('.', kind + 2))} + "/id";
  std::erase(pointer, ']');
  std::ranges::replace(pointer, '[', '/');
  std::ranges::replace(pointer, '.', '/');
  boost::json::error_code missing;
  const auto* id = request.find_pointer(pointer, missing);
  return id != nullptr && id->is_string() ? std::string{id->get_string()} : std::string{};
}

} // namespace

error with_step_names(error failure, const boost::json::value& request) {
  auto mistakes = mistakes_of(failure);
  if (mistakes.empty())
    return failure;
  const auto first_size = to_string(mistakes.front()).size();
  for (auto& found : mistakes)
    if (const auto id = step_id_in_path(found.path, request); !id.empty())
      found.message.insert(0, "in step " + quoted(id) + ": ");
  failure.message.replace(0, first_size, to_string(mistakes.front()));
  failure.details = to_strings(mistakes);
  failure.fields = location_fields(mistakes);
  return failure;
}

} // namespace tutti::dsl
