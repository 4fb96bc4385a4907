#include "runtime/model/blob.hpp"

namespace tutti::model {

std::string to_string(const blob_scope& scope) {
  const auto workflow_name = "workflow \"" + scope.workflow_id + "\"";
  return (scope.holds_bundles() ? "" : "instance " + std::to_string(scope.instance_id) + " of ")
         + workflow_name;
}

bool is_sha256(std::string_view text) {
  constexpr std::size_t digits = 64;
  return text.size() == digits
         && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::optional<std::string> bundle_digest(std::string_view param_value) {
  if (!param_value.starts_with(bundle_prefix))
    return std::nullopt;
  param_value.remove_prefix(bundle_prefix.size());
  return is_sha256(param_value) ? std::optional{std::string{param_value}} : std::nullopt;
}

} // namespace tutti::model
