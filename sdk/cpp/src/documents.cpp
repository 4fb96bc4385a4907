#include "sdk/cpp/src/documents.hpp"

#include "runtime/base/overload.hpp"

#include <algorithm>
#include <array>
#include <cmath>

// Converts between the values of the client's messages and the JSON of the REST API, and maps error
// responses to error codes. Readers return an empty value for a missing field, so that the client
// works with older and newer nodes. Writers reject what JSON cannot hold. A string with `$` is sent
// as a literal, so that a program's data is not taken for a parameter reference.
namespace tutti::client {

namespace {

/// Null if JSON cannot hold it.
document to_document(const value& x) {
  return std::visit(overload{[](const json& y) { return parse_document(y.text); },
                             [](double y) { return std::isfinite(y) ? document(y) : document(); },
                             [](const auto& y) { return document(y); }},
                    x);
}

/// Only a string with a dollar sign needs `literal`, which nodes before 0.5 reject.
const char* value_field(const document& x, value_form form) {
  const auto has_dollar = x.is_string() && x.get_string().find('$') != boost::json::string::npos;
  return has_dollar && form == value_form::literal ? "literal" : "value";
}

errc code_of_status(std::uint64_t http_status) {
  switch (http_status) {
    case 401:
      return errc::unauthorized;
    case 403:
      return errc::forbidden;
    case 404:
      return errc::not_found;
    case 409:
    case 412:
      return errc::conflict;
    case 408:
    case 429:
    case 503:
    case 504:
    case 507:
      return errc::unavailable;
    default:
      return http_status < 500 ? errc::bad_request : errc::internal;
  }
}

} // namespace

const document& member_of(const document& object, std::string_view name) {
  static const document absent;
  const auto* found = object.is_object() ? object.get_object().if_contains(name) : nullptr;
  return found ? *found : absent;
}

std::string text_in(const document& object, std::string_view name) {
  const auto* found = member_of(object, name).if_string();
  return found ? std::string{*found} : std::string{};
}

std::int64_t number_in(const document& object, std::string_view name) {
  const auto* found = member_of(object, name).if_int64();
  return found ? *found : 0;
}

const boost::json::array& list_in(const document& object, std::string_view name) {
  static const boost::json::array empty;
  const auto* found = member_of(object, name).if_array();
  return found ? *found : empty;
}

run_name run_in(const document& object) {
  return {text_in(object, "workflow_id"), number_in(object, "workflow_instance_id"),
          number_in(object, "workflow_run_id")};
}

std::string readable_text(std::string text) {
  const auto beyond_ascii = [](unsigned char c) { return c > 127; };
  if (std::any_of(text.begin(), text.end(), beyond_ascii)
      && parse_document(boost::json::serialize(boost::json::string_view{text})).is_null())
    std::replace_if(text.begin(), text.end(), beyond_ascii, '?');
  return text;
}

value to_value(const document& x) {
  if (x.is_string())
    return std::string{x.get_string()};
  if (x.is_int64())
    return x.get_int64();
  if (x.is_double())
    return x.get_double();
  if (x.is_bool())
    return x.get_bool();
  return json{boost::json::serialize(x)};
}

values to_values(const document& object, value_form form) {
  values out;
  if (!object.is_object())
    return out;
  for (const auto& x : object.get_object()) {
    const auto& content = form == value_form::plain ? x.value()
                                                    : member_of(x.value(), "evaluated_result");
    if (!content.is_null())
      out.emplace(x.key(), to_value(content));
  }
  return out;
}

caf::error put_values(boost::json::object& into, std::string_view name, const values& all,
                      value_form form) {
  // The first four alternatives of `value`, in their order. The fifth is JSON text.
  constexpr std::array types{"STRING", "LONG", "DOUBLE", "BOOLEAN"};
  boost::json::object out;
  for (const auto& [key, x] : all) {
    auto made = to_document(x);
    if (made.is_null())
      return make_error(errc::bad_request,
                        std::string{name} + "." + key + " is null, not finite, or no JSON");
    if (form != value_form::plain && x.index() < types.size())
      out[key] = boost::json::object{{"type", types.at(x.index())},
                                     {value_field(made, form), made}};
    // JSON that is not itself a param definition is wrapped as a literal.
    else if (form != value_form::plain && member_of(made, "type").is_null()
             && member_of(made, "literal").is_null())
      out[key].emplace_object()["literal"] = std::move(made);
    else
      out[key] = std::move(made);
  }
  if (!out.empty())
    into[name] = std::move(out);
  return {};
}

caf::error error_of_answer(std::uint64_t http_status, std::string_view body) {
  const auto said = parse_document(body);
  auto sentence = text_in(said, "message") + text_in(said, "detail");
  for (const auto& x : list_in(said, "errors"))
    if (x.is_string() && sentence.find(x.get_string()) == std::string::npos)
      sentence.append("; ").append(x.get_string());
  const auto reason = text_in(said, "reason");
  return make_error(reason == "cursor_expired" ? errc::expired : code_of_status(http_status),
                    sentence.empty() ? "status " + std::to_string(http_status) : sentence, reason);
}

} // namespace tutti::client
