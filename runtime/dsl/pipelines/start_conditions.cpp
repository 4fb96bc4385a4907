#include "runtime/dsl/pipelines/start_conditions.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/inference/util_calls.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/params/interpolate.hpp"

#include <boost/json/value.hpp>

// Reads the keys that decide whether and when a job starts: `if` and `wait_timeout`. A condition
// becomes a SEL expression, with its `$` references turned into variables. In Maestro's format
// these names may be ordinary params, such as the `if` of `dd`, so predicates first check whether
// the value has the shape of the setting.
namespace tutti::dsl {

namespace {

/// Such as `in.csv`, `data/in` or `s3://bucket/in`, none of which can be true or false.
bool looks_like_file_name(std::string_view text) {
  constexpr auto npos = std::string_view::npos;
  return text.find_first_of("./") != npos && text.find_first_of(" ()[]<>=!&|?$'\"") == npos
         && text.find("__") == npos && !text.starts_with("params.")
         && !text.starts_with("Boolean.");
}

} // namespace

bool is_condition(const node& value) {
  const auto kind = value.kind == node_kind::scalar ? resolve(value).kind : scalar_kind::none;
  // A path is the input file of dd, and cannot start an expression.
  return kind == scalar_kind::boolean
         || (kind == scalar_kind::text && !value.text.starts_with('/')
             && !looks_like_file_name(value.text));
}

bool is_bare_name(const node& value) {
  constexpr std::string_view letters
    = "abcdefghijklmnopqrstuvwxyz_ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
  const std::string_view text = value.text;
  return value.kind == node_kind::scalar && resolve(value).kind == scalar_kind::text
         && !text.empty() && text.find_first_not_of(letters) == std::string_view::npos
         && text.find("__") == std::string_view::npos && text != "true" && text != "false";
}

boost::json::value read_condition(const node& value, const path& where, const form_context& ctx) {
  const auto text = plain_text(value);
  if (is_assignment(text) && ctx.in.strict)
    ctx.in.out.add(value.at, where, std::string{assignment_message});
  else if (is_assignment(text))
    ctx.in.out.hint(value.at, where, std::string{assignment_message});
  std::string expression;
  for (std::size_t at = 0; at < text.size();) {
    const auto brace = text.compare(at, 2, "${") == 0 ? text.find('}', at) : std::string::npos;
    const auto end = brace == std::string::npos ? expression_token_end(text, at) : brace + 1;
    const auto token = text.substr(at, end - at);
    at = end;
    if (token.starts_with('$'))
      expression += reference_expression(brace == std::string::npos ? "${" + token.substr(1) + "}"
                                                                    : token)
                      .value_or(token);
    else
      expression += token;
    const auto is_quoted = token.size() > 3 && (token[0] == '\'' || token[0] == '"');
    if (!is_quoted || token[1] != '$' || params::references_in(token).empty())
      continue;
    const std::string message = "a reference between quotes is not replaced in an expression; "
                                "write it without the quotes";
    if (ctx.in.strict)
      ctx.in.out.add(value.at, where, message);
    else
      ctx.in.out.hint(value.at, where, message);
  }
  return boost::json::value(qualify_util_calls(expression));
}

bool is_assignment(std::string_view condition) {
  const auto text = trimmed(condition, " \t\r\n;");
  auto assigns = false;
  for (std::size_t at = 0; at < text.size(); at = expression_token_end(text, at)) {
    if (text[at] == ';')
      return false;
    assigns = assigns
              || (text[at] == '=' && at > 0 && text.find_last_of("=!<>", at - 1) != at - 1
                  && !text.substr(at).starts_with("=="));
  }
  return assigns;
}

bool is_wait_timeout(const node& value) {
  return value.text.starts_with('$') || model::whole_duration_ms(value.text).has_value();
}

boost::json::value read_wait_timeout(const node& value, const path& where,
                                     const form_context& ctx) {
  return time_member({.key = value, .value = value}, where, ctx.in.out);
}

bool waits_before_start(const node& job) {
  const auto* signals = job.find("wait_for");
  return (signals && is_signal_map(signals->value)) || job.find("signal_dependencies")
         || job.find("depends_on_past");
}

} // namespace tutti::dsl
