#include "runtime/engine/rules/job/hook_escaping.hpp"

#include "runtime/base/escapes.hpp"
#include "runtime/engine/rules/job/inserted_values.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/params/coerce.hpp"

// Escapes the values that are inserted into a chat message. A failure message comes from a job, and
// could otherwise mention a whole channel or forge a link. The markup that the hook's author wrote
// stays intact.
namespace tutti::engine {

namespace {

/// Null unless the param has a result of this type.
template <class T>
T* evaluated_as(model::param_map& params, std::string_view name) {
  auto* found = params.find(name);
  return found && found->evaluated_result ? std::get_if<T>(&found->evaluated_result->v) : nullptr;
}

} // namespace

std::string escape_for_chat(std::string_view text) {
  // Mattermost has no escape for a mention, so a zero-width space breaks it up.
  constexpr std::string_view separator = "\u200B";
  std::string out;
  auto before = ' ';
  for (const auto c : text) {
    // `](` would start a Markdown link.
    if (c == '(' && before == ']')
      out += separator;
    out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
    if (c == '@' && !is_alphanumeric(before))
      out += separator;
    before = c;
  }
  return out;
}

result<model::param_map> escape_chat_message(model::param_map evaluated, const step_scope& in) {
  auto* request = evaluated_as<model::value_map>(evaluated, "http");
  if (in.definition->type != model::step_type::http || !request)
    return evaluated;
  // Only a chat message, whose body has nothing but `text`, is escaped. The receiver of any other
  // webhook reads the fields as data.
  auto* body = evaluated_as<model::string_map>(evaluated, "hook_body");
  const auto* text = model::literal_entry(*in.definition, "hook_body", "text");
  const auto* sent = model::literal_entry(*in.definition, "http", "body");
  if (!body || body->size() != 1 || !text || !sent || *sent != "${hook_body}")
    return evaluated;
  const auto parts = TUTTI_TRY(split_at_references(*text, evaluated, in));
  auto escaped = parts.prefix;
  for (const auto& value : parts.values)
    escaped.append(escape_for_chat(value.text)).append(value.suffix);
  body->set("text", std::move(escaped));
  request->set("body", model::value{params::to_text(model::value{*body})});
  return evaluated;
}

} // namespace tutti::engine
