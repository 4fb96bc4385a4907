#include "runtime/dsl/signals/start_on_key.hpp"

#include "runtime/model/json.hpp"
#include "runtime/model/signals/start_on.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace tutti::dsl {

namespace {

/// As in `wait_for`, a scalar is a string unless it is an integer in its plain form.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
boost::json::value start_on_json(const node& value) {
  if (value.kind == node_kind::map) {
    boost::json::object fields;
    for (const auto& item : value.entries)
      fields[item.key.text] = start_on_json(item.value);
    return fields;
  }
  if (value.kind == node_kind::list) {
    boost::json::array items;
    for (const auto& item : value.items)
      items.push_back(start_on_json(item));
    return items;
  }
  if (value.kind != node_kind::scalar)
    return {};
  const auto scalar = resolve(value);
  if (scalar.kind == scalar_kind::integer && scalar.number.text == value.text)
    return scalar.integer;
  return boost::json::value(value.text);
}

void reject_expression_keys(const node& signals, const path& where, report& out) {
  for (const auto& signal : signals.entries)
    for (const auto& param : signal.value.entries)
      if (param.key.text.starts_with('!') || param.key.text.ends_with('>'))
        out.add(param.key.at, path{where, signal.key.text},
                "the params of a trigger cannot have an expression or a type");
}

} // namespace

bool is_start_on(const node& value) {
  const auto is_input = [](const entry& item) {
    return item.value.kind == node_kind::map || item.value.kind == node_kind::null
           || item.value.text == "all";
  };
  const auto triggers = one_or_many(value);
  return !triggers.empty() && std::ranges::all_of(triggers, [&](const node& inputs) {
    return !inputs.entries.empty() && std::ranges::all_of(inputs.entries, is_input);
  });
}

boost::json::value read_start_on(const node& value, const path& where, const form_context& ctx) {
  boost::json::array triggers;
  for (const auto& signals : one_or_many(value)) {
    reject_expression_keys(signals, where, ctx.in.out);
    if (const auto parsed = model::parse_start_on(start_on_json(signals)))
      triggers.push_back(model::to_json(parsed->front()));
    else
      ctx.in.out.add(signals.at, where, parsed.error().message);
  }
  return triggers;
}

} // namespace tutti::dsl
