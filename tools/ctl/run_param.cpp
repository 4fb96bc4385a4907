#include "tools/ctl/run_param.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/decimals.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/spelling.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>

namespace tutti::ctl {

namespace json = boost::json;

namespace {

json::object definition(std::string_view type, json::value value) {
  json::object made;
  made["type"] = json::string_view{type.data(), type.size()};
  made["value"] = std::move(value);
  return made;
}

std::string without_mark(const json::value& x) {
  return x.is_string() && model::exact_digits(x).empty() ? std::string{x.get_string()}
                                                         : model::to_text(x);
}

template <class T>
std::optional<json::value> number_from(std::string_view text) {
  T x{};
  const auto [end, why] = std::from_chars(text.data(), text.data() + text.size(), x);
  if (why != std::errc{} || end != text.data() + text.size()
      || !std::isfinite(static_cast<double>(x)))
    return std::nullopt;
  return json::value(x);
}

/// @param type also that of a list or map, for its items
std::optional<json::value> scalar_as(std::string_view type, const json::value& x) {
  if (x.is_structured() || x.is_null())
    return std::nullopt;
  const auto text = without_mark(x);
  if (type.starts_with("STRING"))
    return json::value(text);
  if (type.starts_with("LONG"))
    return number_from<std::int64_t>(text);
  if (type.starts_with("DOUBLE"))
    return number_from<double>(text);
  if (type.starts_with("BOOLEAN") && (lower(text) == "true" || lower(text) == "false"))
    return json::value(lower(text) == "true");
  return std::nullopt;
}

/// Nothing if the value does not fit the type.
std::optional<json::value> value_as(std::string_view type, json::value x) {
  if (x.is_array() != type.ends_with("_ARRAY") || x.is_object() != (type == "STRING_MAP"))
    return std::nullopt;
  auto fits = true;
  const auto convert = [&](json::value& item) {
    item = scalar_as(type, item).value_or(nullptr);
    fits = fits && !item.is_null();
  };
  if (x.is_array())
    std::for_each(x.get_array().begin(), x.get_array().end(), convert);
  else if (x.is_object())
    for (auto& entry : x.get_object())
      convert(entry.value());
  else
    convert(x);
  return fits ? std::optional{std::move(x)} : std::nullopt;
}

/// Empty if no type holds the value.
std::string type_by_looks(const json::value& x) {
  if (const auto* entries = x.if_object()) {
    const auto is_text = [](const auto& entry) { return type_by_looks(entry.value()) == "STRING"; };
    return std::all_of(entries->begin(), entries->end(), is_text) ? "STRING_MAP" : "MAP";
  }
  if (const auto* items = x.if_array()) {
    std::set<std::string> types;
    for (const auto& item : *items)
      types.insert(type_by_looks(item));
    if (types.contains("DOUBLE"))
      types.erase("LONG");
    return types.size() > 1 ? "" : (types.empty() ? "STRING" : *types.begin()) + "_ARRAY";
  }
  if (x.is_bool() || x.is_int64())
    return x.is_bool() ? "BOOLEAN" : "LONG";
  // Integers beyond 64 bits are texts: a double would round them.
  return x.is_double() || model::exact_digits(x).find_first_of(".eE") != std::string_view::npos
           ? "DOUBLE"
           : "STRING";
}

result<json::object> definition_of(const json::value& x, const json_value& declared) {
  for (const auto& type : {text_of(declared, "type"), type_by_looks(x)}) {
    if (auto value = value_as(type, x))
      return definition(type, *std::move(value));
    if (!x.is_object() || !type.ends_with("MAP"))
      continue;
    json::object inner;
    for (const auto& entry : x.get_object()) {
      auto made = definition_of(entry.value(), member(member(declared, "value"), entry.key()));
      if (!made)
        return bad_request("entry '" + std::string{entry.key()} + "': " + made.error().message);
      inner[entry.key()] = *std::move(made);
    }
    return definition("MAP", std::move(inner));
  }
  return bad_request(x.is_array()
                       ? "a list must contain only strings, only numbers or only booleans"
                       : model::to_text(x) + " is not a valid param value");
}

/// Not `007`, `3.10` and `7915e3`, which are keys, versions and commits; but `1e-3` and `1e6`.
bool looks_like_number(std::string_view text) {
  const auto number = number_from<double>(text);
  if (!model::is_json_number(text) || !number)
    return false;
  if (text.find_first_of("eE") != std::string_view::npos)
    return text.size() == 3 || text.find_first_of(".+-") != std::string_view::npos;
  return text.find('.') == std::string_view::npos
         || model::plain_double_text(number->get_double()) == text;
}

/// A word for a shell that passes this text.
std::string quoted_for_param(std::string_view text) {
  std::string out = "'";
  for (const auto c : compact(json::value(text)))
    out += c == '\'' ? std::string{"'\\''"} : std::string(1, c);
  return out + "'";
}

/// Only a value with a dollar sign needs `literal`.
// NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the depth
void mark_as_literal(json::object& param) {
  if (param.at("type") == "MAP") {
    for (auto& entry : param.at("value").as_object())
      mark_as_literal(entry.value().as_object());
  } else if (auto value = param.at("value"); model::to_text(value).find('$') != std::string::npos) {
    param.clear();
    param["literal"] = std::move(value);
  }
}

void add_params_of_step(const json_value& level, const std::string& step_id, json::object& out) {
  for (const auto& wrapped : elements_of(level, "steps"))
    for (const auto* kind : {"step", "foreach", "while", "subworkflow", "template"}) {
      const auto& step = member(wrapped, kind);
      if (text_of(step, "id") == step_id)
        for (const auto& x : object_of(step, "params"))
          out[x.key()] = x.value();
      add_params_of_step(step, step_id, out);
    }
}

/// So that `3.10` and `007` reach a script as they are typed, also where the param is a number.
void keep_spelling(json::object& param, std::string_view text) {
  const auto* value = param.if_contains("value");
  if (value == nullptr || !value->is_number())
    return;
  const auto plain = value->is_double() ? model::plain_double_text(value->get_double())
                                        : model::to_text(*value);
  if (plain != text && !text.starts_with('"'))
    param[params::spelling_field] = text;
}

} // namespace

result<json::object> read_param(std::string_view text, const json_value& declared) {
  const auto type = text_of(declared, "type");
  const auto readable = read_json(text);
  const auto in_quotes = text.starts_with('"') && readable && type != "STRING";
  if (auto value = value_as(type, json::value(text)); value && !in_quotes)
    return definition(type, *std::move(value));
  const auto structured = text.starts_with('[') || text.starts_with('{');
  if (!structured && !in_quotes && text != "true" && text != "false" && !looks_like_number(text))
    return definition("STRING", json::value(text));
  // This reader keeps the digits of numbers, but ignores what follows the value.
  const auto value = readable ? model::parse_text(text) : readable;
  if (value)
    return definition_of(*value, declared);
  return bad_request(value.error().message
                     + (type.empty()
                          ? "; to pass it as a string, quote it: " + quoted_for_param(text)
                          : "; the param is a " + type + ", and JSON strings need double quotes"));
}

status check_param_texts(const std::vector<std::string>& texts) {
  std::set<std::string> names;
  for (const auto& text : texts) {
    const auto equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return bad_request("-p " + text + ": must be NAME=VALUE");
    if (!names.insert(text.substr(0, equals)).second)
      return bad_request("-p " + text + ": '" + text.substr(0, equals) + "' is given twice");
  }
  return unit{};
}

result<json::object> read_params(const std::vector<std::string>& texts,
                                 const json::object& declared) {
  if (auto ok = check_param_texts(texts); !ok)
    return ok.error();
  json::object params;
  for (const auto& text : texts) {
    const auto name = text.substr(0, text.find('='));
    const auto* known = declared.if_contains(name);
    auto made = read_param(std::string_view{text}.substr(name.size() + 1),
                           known ? *known : json_value{});
    if (!made)
      return bad_request("-p " + text + ": " + made.error().message);
    keep_spelling(*made, std::string_view{text}.substr(name.size() + 1));
    mark_as_literal(*made);
    params[name] = *std::move(made);
  }
  return params;
}

std::vector<std::string> param_texts(const arguments& given) {
  auto texts = given.all("param");
  for (auto& text : given.all(literal_flag.name))
    texts.push_back(std::move(text));
  return texts;
}

result<json::object> read_param_flags(const arguments& given, const json::object& declared) {
  TUTTI_TRY(check_param_texts(param_texts(given)));
  auto params = TUTTI_TRY(read_params(given.all("param"), declared));
  for (const auto& text : given.all(literal_flag.name)) {
    const auto name = text.substr(0, text.find('='));
    const auto value = std::string_view{text}.substr(name.size() + 1);
    const auto* known = declared.if_contains(name);
    auto made = known && text_of(*known, "type") != "STRING"
                  ? read_param(value, *known)
                  : result<json::object>{definition("STRING", json::value(value))};
    if (!made)
      return bad_request("--literal " + text + ": " + made.error().message);
    keep_spelling(*made, value);
    mark_as_literal(*made);
    params[name] = *std::move(made);
  }
  return params;
}

json_value stored_workflow(const server_link& link, const std::string& workflow_id,
                           const std::string& version) {
  const auto answer = link.send_again(
    "GET", workflow_path(workflow_id) + "/versions/" + client::percent_encode(version), {}, {});
  return answer ? member(*answer, "workflow") : json_value{};
}

json::object declared_params(const server_link& link, const std::string& workflow_id,
                             const std::string& version, const std::string& step_id) {
  const auto workflow = stored_workflow(link, workflow_id, version);
  auto out = object_of(workflow, "params");
  add_params_of_step(workflow, step_id, out);
  return out;
}

std::vector<std::string> date_param_hints(const json::object& params) {
  std::vector<std::string> out;
  for (const auto& x : params) {
    const std::string name{x.key()};
    if (const auto* date = params::find_default(params::system_defaults(), name);
        date && (!date->from.empty() || name == "DERIVED_RUN_TS") && !params.contains("RUN_TS"))
      out.push_back("-p " + name
                    + " does not move the other built-in dates; they follow RUN_TS (milliseconds "
                      "since 1970), which 'tutti run --date' and 'tutti backfill' set");
  }
  return out;
}

} // namespace tutti::ctl
