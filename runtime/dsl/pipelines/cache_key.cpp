#include "runtime/dsl/pipelines/cache_key.hpp"

#include "runtime/base/duration.hpp"
#include "runtime/dsl/yaml_json.hpp"

#include <boost/json/value.hpp>

namespace tutti::dsl {

bool is_cache_setting(const node& value) {
  return value.find("ttl") != nullptr || duration_with_unit_ms(value.text).has_value();
}

boost::json::value read_cache_setting(const node& value, const path& where,
                                      const form_context& ctx) {
  auto setting = json_of(value, where, ctx.in.out);
  if (!setting.is_object())
    return boost::json::object{{"ttl", std::move(setting)}};
  // As numbers, 1.1 and 1.10 would be the same version.
  if (const auto* version = value.find("version");
      version != nullptr && version->value.kind == node_kind::scalar)
    setting.get_object()["version"] = version->value.text;
  return setting;
}

} // namespace tutti::dsl
