#include "runtime/model/step_types/http/escaping_mark.hpp"

#include "runtime/model/hooks/message_hook.hpp"

#include <algorithm>
#include <array>
#include <set>

// NOLINTBEGIN(misc-no-recursion): as deep as the definition
namespace tutti::model::step_types::http {

namespace {

using encoded_names = std::set<std::string>;

void collect_encoded(const param_map& params, encoded_names& names) {
  for (const auto& [name, definition] : params) {
    if (definition.expression && definition.expression->find("urlEncode") != std::string::npos)
      names.insert(name);
    if (const auto* items = definition.literal ? definition.literal->as<param_map>() : nullptr;
        items != nullptr && name == "loop_params")
      collect_encoded(*items, names);
  }
}

void collect_encoded(const std::vector<step>& steps, encoded_names& names) {
  for (const auto& one : steps) {
    if (one.params)
      collect_encoded(*one.params, names);
    if (one.steps)
      collect_encoded(*one.steps, names);
  }
}

bool has_request_references(const step& definition) {
  return std::ranges::any_of(std::array{"url", "body", "status_path"}, [&](const char* key) {
    const auto* text = literal_entry(definition, "http", key);
    return text != nullptr && text->find('$') != std::string::npos && *text != "${hook_body}";
  });
}

void mark_http_steps(std::vector<step>& steps, const std::string& encoded, bool is_strict) {
  for (auto& one : steps) {
    if (one.steps)
      mark_http_steps(*one.steps, encoded, is_strict);
    if (one.type != step_type::http || !(is_strict || one.runs_on) || !has_request_references(one))
      continue;
    auto& meta = one.params->find("http")->meta;
    meta.set(std::string{escape_field}, "true");
    if (!encoded.empty())
      meta.set(std::string{encoded_field}, "[" + encoded + "]");
  }
}

const std::string* request_field(const step& definition, std::string_view field) {
  const auto* request = definition.params ? definition.params->find("http") : nullptr;
  return request != nullptr ? request->meta.find(field) : nullptr;
}

} // namespace

void mark_escaping(std::vector<step>& steps, const std::optional<param_map>& outer,
                   bool is_strict) {
  encoded_names names;
  if (outer)
    collect_encoded(*outer, names);
  collect_encoded(steps, names);
  std::string encoded;
  for (const auto& name : names)
    if (name.find_first_of("\"\\") == std::string::npos)
      encoded.append(encoded.empty() ? "\"" : ",\"").append(name).append("\"");
  mark_http_steps(steps, encoded, is_strict);
}

bool escapes_values(const step& definition) {
  const auto* mark = request_field(definition, escape_field);
  return mark != nullptr && *mark == "true";
}

bool is_encoded_param(const step& definition, std::string_view reference) {
  if (const auto step_end = reference.find("__"); step_end != std::string_view::npos)
    reference.remove_prefix(step_end + 2);
  const auto* names = request_field(definition, encoded_field);
  return names != nullptr && names->find('"' + std::string{reference} + '"') != std::string::npos;
}

} // namespace tutti::model::step_types::http

// NOLINTEND(misc-no-recursion)
