#include "runtime/engine/step/plain_errors.hpp"

namespace tutti::engine {

namespace {

bool is_exception_name(std::string_view word) {
  return word.find(' ') == std::string_view::npos
         && (word.ends_with("Exception")
             || (word.starts_with("Maestro") && word.ends_with("Error")));
}

bool remove_wrapper(std::string_view& error) {
  for (const std::string_view wrapper :
       {"BAD_REQUEST - ", "INTERNAL_ERROR - ", "Expression evaluation throws an exception, "})
    if (error.starts_with(wrapper)) {
      error.remove_prefix(wrapper.size());
      return true;
    }
  const auto colon = error.find(": ");
  if (error.empty() || !is_exception_name(error.substr(0, colon)))
    return false;
  error.remove_prefix(colon == std::string_view::npos ? error.size() : colon + 2);
  return true;
}

} // namespace

std::string plain_error(std::string_view error) {
  while (remove_wrapper(error))
    continue;
  std::string out{error};
  constexpr std::string_view expression_label = " for expr=[";
  if (const auto at = out.find(expression_label); at != std::string::npos)
    out.replace(at, expression_label.size(), " in the expression [");
  return out;
}

} // namespace tutti::engine
