#include "runtime/dsl/pipelines/flow_control_keys.hpp"

#include "runtime/dsl/yaml_json.hpp"
#include "runtime/params/interpolate.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace tutti::dsl {

namespace {

/// In JSON, `key` is one string with the names of the params.
boost::json::value limit_json(const node& limit, const path& where, const form_context& ctx) {
  auto setting = json_of(limit, where, ctx.in.out);
  const auto* key = limit.find("key");
  if (key == nullptr || !setting.is_object())
    return setting;
  std::string names;
  for (const auto& name : one_or_many(key->value))
    names.append(names.empty() ? "" : ",").append(limit_key_param(name.text));
  setting.get_object()["key"] = names;
  return setting;
}

} // namespace

bool is_limits_setting(const node& value) {
  return std::ranges::all_of(one_or_many(value), [](const node& limit) {
    return limit.find("concurrency") != nullptr || limit.find("per_minute") != nullptr;
  });
}

boost::json::value read_limits_setting(const node& value, const path& where,
                                       const form_context& ctx) {
  boost::json::array limits;
  for (const auto& limit : one_or_many(value))
    limits.push_back(limit_json(limit, where, ctx));
  return limits;
}

bool is_run_limit(const node& value) {
  return value.kind == node_kind::map;
}

boost::json::value read_run_limit(const node& value, const path& where, const form_context& ctx) {
  return limit_json(value, where, ctx);
}

std::string limit_key_param(const std::string& key) {
  if (key.starts_with("${") && key.ends_with('}'))
    return key.substr(2, key.size() - 3);
  return key.starts_with('$') ? key.substr(1) : key;
}

bool is_quiet_period(const node& value) {
  return value.kind == node_kind::scalar || value.kind == node_kind::map;
}

boost::json::value read_quiet_period(const node& value, const path& where,
                                     const form_context& ctx) {
  auto setting = json_of(value, where, ctx.in.out);
  if (setting.is_object())
    return setting;
  return boost::json::object{{"duration", std::move(setting)}};
}

void report_tag_references(const node& tags, const path& where, bool is_strict, report& out) {
  for (const auto& tag : tags.items) {
    const auto* name = tag.find("name");
    const auto& text = name != nullptr ? name->value.text : tag.text;
    const auto references = params::references_in(text);
    if (references.empty())
      continue;
    const auto message = "a tag is not evaluated, so all runs share the tag " + quoted(text)
                         + "; for one limit per value, write limits: {name: NAME, key: "
                         + shortened(references.front()) + ", concurrency: 1}";
    if (is_strict)
      out.add(tag.at, where, message);
    else
      out.hint(tag.at, where, message + " in the strict format");
  }
}

} // namespace tutti::dsl
