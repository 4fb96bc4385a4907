#include "runtime/engine/step/plain_errors.hpp"

namespace tutti::engine {

namespace {

bool is_exception_name(std::string_view word) {
  return word.find(' ') == std::string_view::npos
         && (word.ends_with("Exception")
             || (word.starts_with("Maestro") && word.ends_with("Error")));
}

void replace_phrase(std::string& text, std::string_view phrase, std::string_view replacement) {
  if (const auto at = text.find(phrase); at != std::string::npos)
    text.replace(at, phrase.size(), replacement);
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
  replace_phrase(out, " for expr=[", " in the expression [");
  return out;
}

std::string plain_note(std::string_view note) {
  if (note == "Step instance is timed out.")
    return "The step timed out";
  std::string out{note};
  if (!note.starts_with("User ["))
    return out;
  replace_phrase(out, "] take an action to ", "] requested ");
  replace_phrase(out, " the running workflow instance run", "");
  replace_phrase(out, " due to reason: [manual workflow instance API call]", "");
  replace_phrase(out, " due to reason: [", ": [");
  replace_phrase(out, "] take action [", "] requested [");
  return out;
}

} // namespace tutti::engine
