#pragma once

#include "runtime/model/json/append.hpp"
#include "runtime/model/json/tree.hpp"
#include "runtime/model/param.hpp"

#include <boost/json/monotonic_resource.hpp>

/// Makes the public functions of `json.hpp`. Meant for the few files that instantiate the
/// templates; others include `json.hpp`.
namespace tutti::model {

template <class T>
json::value to_json(const T& x) {
  return write_json(x);
}

template <class T>
std::string json_text(const T& x) {
  std::string out;
  append_json(out, x);
  return out;
}

template <class T>
result<T> from_json(const json::value& x, const json_rules& rules) {
  json_reader in{rules};
  T out{};
  if (!read_json(in, json_place{rules.root}, x, out))
    return in.failure.value_or(error{ec::internal, "JSON was refused without a reason"});
  return out;
}

template <class T>
result<T> parse_json(std::string_view text, const json_rules& rules) {
  // The tree lives no longer than this call: it is built in a few blocks and never taken apart.
  json::monotonic_resource memory;
  auto x = parse_text(text, &memory);
  if (!x)
    return x.error();
  return from_json<T>(*x, rules);
}

/// A definition has a literal or an expression, an evaluated param may have neither. Refuses
/// others.
bool check_definition(json_reader& in, const json_place& at, const param& x);

/// Makes the public functions of `json.hpp` for a type.
#define TUTTI_JSON_TYPE(type)                                                                      \
  template boost::json::value to_json<type>(const type&);                                          \
  template std::string json_text<type>(const type&);                                               \
  template result<type> from_json<type>(const boost::json::value&, const json_rules&);             \
  template result<type> parse_json<type>(std::string_view, const json_rules&)

} // namespace tutti::model
