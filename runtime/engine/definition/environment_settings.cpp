#include "runtime/engine/definition/environment_settings.hpp"

#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>

// Applies a request that changes the lifetime, triggers or params of an environment. What the
// environment's class sets takes precedence, because production has deployed it; a request that
// contradicts it is rejected, not ignored. A second check requires a value for each param that the
// project lists, so that a workflow does not silently run with production's default.
namespace tutti::engine {

namespace {

error set_by_class(const model::project& environment, std::string_view what) {
  return bad_request(fmt::format("the class [{}] sets {} of the environment [{}]; change the class "
                                 "in tutti.yaml, and deploy that to production",
                                 environment.own_class().pattern, what, environment.name));
}

status set_environment_lifetime(model::project& environment, const boost::json::value& ttl) {
  const auto ms = ttl.is_string() ? model::environment_lifetime_ms(ttl.get_string().subview())
                                  : std::nullopt;
  if (!ms)
    return bad_request(
      "[ttl] must be none, or a duration from 1s to 3650d with its unit, such as 7d");
  environment.lifetime_ms = *ms;
  if (model::with_class_settings(environment).lifetime_ms != *ms)
    return set_by_class(environment, "the longest ttl");
  return unit{};
}

status merge_environment_params(model::project& environment, const boost::json::value& params) {
  constexpr std::size_t bytes_max = 16 << 10;
  if (!params.is_object())
    return bad_request("[params] must be an object with a value for each name");
  const auto of_class = environment.own_class().params_of(environment.name);
  for (const auto& entry : params.get_object()) {
    const std::string name{entry.key()};
    if (const auto flaw = model::reference_id_flaw(name))
      return bad_request("[params] has an invalid name: " + *flaw);
    if (const auto* fixed = of_class.find(name); fixed && *fixed != model::to_text(entry.value()))
      return set_by_class(environment, "the param [" + name + "]");
    if (!entry.value().is_null())
      environment.params.set(name, model::to_text(entry.value()));
    else
      environment.params.erase(name);
  }
  std::size_t bytes = 0;
  for (const auto& [name, json] : environment.params)
    bytes += name.size() + json.size();
  if (bytes > bytes_max)
    return bad_request("the params of an environment may have 16 KiB in total");
  return unit{};
}

status apply_environment_setting(model::project& environment, std::string_view name,
                                 const boost::json::value& value) {
  if (name == "ttl")
    return set_environment_lifetime(environment, value);
  if (name == "params")
    return merge_environment_params(environment, value);
  if (name != "triggers")
    return bad_request("unknown field [" + std::string{name}
                       + "]; expected ttl, triggers or params");
  if (!value.is_bool())
    return bad_request("[triggers] must be true or false");
  environment.triggers = value.get_bool();
  if (environment.own_class().triggers == !environment.triggers)
    return set_by_class(environment, "the triggers");
  return unit{};
}

} // namespace

status apply_environment_settings(model::project& environment, const boost::json::object& settings,
                                  std::int64_t now) {
  for (const auto& entry : settings)
    TUTTI_TRY(apply_environment_setting(environment, entry.key(), entry.value()));
  environment.params.erase_if(
    [&](const auto& entry) { return environment.own_class().params.contains(entry.first); });
  const auto lifetime_ms = model::with_class_settings(environment).lifetime_ms;
  environment.expire_time = lifetime_ms == 0 ? 0 : now + lifetime_ms;
  return unit{};
}

void adopt_undeployed_class(model::project& environment, const model::environment_class& of_file) {
  for (auto& [name, json] : of_file.params_of(environment.name))
    environment.params.set(name, std::move(json));
  if (!environment.own_class().lifetime_ms)
    environment.lifetime_ms = of_file.lifetime_ms.value_or(environment.lifetime_ms);
}

status check_environment_values(const model::project& environment,
                                std::vector<std::string> required, bool allows_others) {
  if (environment.base.empty())
    return unit{};
  for (const auto& name : environment.declared.required_params)
    if (std::ranges::count(required, name) == 0)
      required.push_back(name);
  auto mismatch = bad_request("");
  for (const auto& name : required)
    if (!environment.params.contains(name))
      mismatch.details.push_back(fmt::format(
        "the environment [{0}] has no value for [{1}], which tutti.yaml requires; add it to the "
        "params of a matching class there, or run: tutti env set {0} -p {1}=VALUE",
        environment.name, name));
  for (const auto& entry : environment.params)
    if (!allows_others && std::ranges::count(required, entry.first) == 0)
      mismatch.details.push_back(fmt::format(
        "the environment [{0}] sets the param [{1}], which no class in tutti.yaml has; add it "
        "to the params of the classes, or run: tutti env set {0} --unset {1}",
        environment.name, entry.first));
  if (!mismatch.details.empty())
    mismatch.message = mismatch.details.front();
  return mismatch.details.empty() ? status{unit{}} : status{std::move(mismatch)};
}

} // namespace tutti::engine
