#include "runtime/params/fields.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/interval_dates.hpp"
#include "runtime/params/iso_dates.hpp"

#include <algorithm>
#include <array>
#include <limits>

namespace tutti::params {

namespace {

using model::parsable_long;

using member = std::optional<parsable_long> model::backoff::*;

class workflow_scope final : public scope {
public:
  workflow_scope(const model::param_map& params, const instance_facts* instance)
    : params_(params),
      instance_(instance) {}

  result<model::value> resolve(std::string_view name) override {
    const auto* found = params_.find(name);
    if (found && found->evaluated_result)
      return *found->evaluated_result;
    if (const auto* known = instance_ ? find_default(system_defaults(), name) : nullptr)
      if (auto out = known->derive(*instance_, nullptr); !out.is_null())
        return out;
    if (instance_ && is_interval_date(name))
      return interval_date(name, *instance_, [this](auto other) { return resolve(other); });
    if (const auto date = date_of_iso_name(name))
      if (const auto plain = resolve(*date))
        return to_iso_date(*plain);
    return error{ec::bad_request, "Cannot find the referenced param [" + std::string{name}
                                    + "] among the workflow's evaluated params"};
  }

  result<model::value> call(std::string_view function, const std::vector<std::string>&) override {
    return error{ec::bad_request,
                 "The function params." + std::string{function} + " is not available here"};
  }

private:
  const model::param_map& params_;
  const instance_facts* instance_;
};

struct inputs {
  const model::param_map& workflow_params;
  const instance_facts* instance;
};

/// The field without references.
result<parsable_long> settled(const parsable_long& x, const inputs& in) {
  const auto* text = std::get_if<std::string>(&x.v);
  if (!text)
    return x;
  auto out = field_text(*text, in.workflow_params, in.instance);
  if (!out)
    return out.error();
  return parsable_long{*std::move(out)};
}

/// Nobody has checked a time that comes from a param, so it must not be read in part.
result<std::int64_t> settled_ms(const parsable_long& written, const parsable_long& plain) {
  auto in_part = model::duration_ms(plain);
  if (!model::has_reference(written))
    return in_part;
  const auto& text = std::get<std::string>(plain.v);
  if (const auto whole = model::whole_duration_ms(text))
    return *whole;
  if (in_part && *in_part != 0 && text.find_first_of("-,.:/") != std::string::npos)
    return bad_request("[" + text + "] is not a duration; write it like 90s, 5min, 1.5h");
  return in_part;
}

error out_of_range(std::string_view name, const parsable_long& x, std::int64_t found,
                   std::int64_t min, std::int64_t max) {
  return {ec::bad_request, "RetryPolicy: " + std::string{name} + " is [" + model::written(x)
                             + "], which is " + std::to_string(found) + ", expected "
                             + std::to_string(min) + " to " + std::to_string(max)};
}

struct retry_field {
  std::string_view name;
  member at;
  std::int64_t by_default;
  bool in_fixed;            ///< the fixed back-off has this member, too
  bool duration;            ///< seconds; otherwise a count
};

using model::backoff;

constexpr std::array<retry_field, 9> retry_fields{{
  {"error_retry_backoff_in_secs", &backoff::error_retry_backoff_in_secs,
   policy::error_retry.first_wait_s, true, true},
  {"error_retry_exponent", &backoff::error_retry_exponent, policy::error_retry.exponent, false,
   false},
  {"error_retry_limit_in_secs", &backoff::error_retry_limit_in_secs, policy::error_retry.wait_max_s,
   false, true},
  {"platform_retry_backoff_in_secs", &backoff::platform_retry_backoff_in_secs,
   policy::platform_retry.first_wait_s, true, true},
  {"platform_retry_exponent", &backoff::platform_retry_exponent, policy::platform_retry.exponent,
   false, false},
  {"platform_retry_limit_in_secs", &backoff::platform_retry_limit_in_secs,
   policy::platform_retry.wait_max_s, false, true},
  {"timeout_retry_backoff_in_secs", &backoff::timeout_retry_backoff_in_secs,
   policy::timeout_retry.first_wait_s, true, true},
  {"timeout_retry_exponent", &backoff::timeout_retry_exponent, policy::timeout_retry.exponent,
   false, false},
  {"timeout_retry_limit_in_secs", &backoff::timeout_retry_limit_in_secs,
   policy::timeout_retry.wait_max_s, false, true},
}};

status read_limit(std::string_view name, const std::optional<parsable_long>& x, const inputs& in,
                  std::int64_t& out) {
  if (!x)
    return unit{};
  auto plain = settled(*x, in);
  if (!plain)
    return plain.error();
  auto count = model::count_of(*plain);
  if (!count)
    return count.error();
  if (*count < 0 || *count > policy::retry_limit_max)
    return out_of_range(name, *x, *count, 0, policy::retry_limit_max);
  out = *count;
  return unit{};
}

result<std::int64_t> read_wait(const retry_field& field, const parsable_long& x, const inputs& in) {
  auto plain = settled(x, in);
  if (!plain)
    return plain.error();
  if (!field.duration) {
    auto count = model::count_of(*plain);
    if (count && (*count < 0 || *count > std::numeric_limits<std::int32_t>::max()))
      return out_of_range(field.name, x, *count, 0, std::numeric_limits<std::int32_t>::max());
    return count;
  }
  auto ms = settled_ms(x, *plain);
  if (!ms)
    return ms;
  auto seconds = *ms / 1000;
  if (seconds < 1 || seconds > policy::retry_wait_max_s)
    return out_of_range(field.name, x, seconds, 1, policy::retry_wait_max_s);
  return seconds;
}

status read_backoff(const model::backoff& policy, const inputs& in, model::backoff& out) {
  auto fixed = policy.type == model::backoff_type::fixed;
  out = {};
  out.type = policy.type;
  for (const auto& field : retry_fields) {
    if (fixed && !field.in_fixed)
      continue;
    const auto& set = policy.*(field.at);
    auto& target = out.*(field.at);
    target = parsable_long{field.by_default};
    if (!set)
      continue;
    auto number = read_wait(field, *set, in);
    if (!number)
      return number.error();
    target = parsable_long{*number};
  }
  return unit{};
}

status read_policy(const model::retry_policy& policy, const inputs& in, model::step_retry& out) {
  if (policy.total_retry_limit) {
    auto& total = out.total_retry_limit.emplace();
    if (auto read = read_limit("total_retry_limit", policy.total_retry_limit, in, total); !read)
      return read;
    out.error_retry_limit = out.platform_retry_limit = out.timeout_retry_limit = total;
  }
  auto good = read_limit("error_retry_limit", policy.error_retry_limit, in, out.error_retry_limit);
  if (good)
    good = read_limit("platform_retry_limit", policy.platform_retry_limit, in,
                      out.platform_retry_limit);
  if (good)
    good = read_limit("timeout_retry_limit", policy.timeout_retry_limit, in,
                      out.timeout_retry_limit);
  if (good && policy.backoff)
    good = read_backoff(*policy.backoff, in, out.backoff);
  return good;
}

model::step_retry make_default_retry() {
  model::step_retry out;
  out.error_retry_limit = policy::error_retry.limit;
  out.platform_retry_limit = policy::platform_retry.limit;
  out.timeout_retry_limit = policy::timeout_retry.limit;
  for (const auto& field : retry_fields)
    out.backoff.*(field.at) = parsable_long{field.by_default};
  return out;
}

} // namespace

result<std::string> field_text(const std::string& text, const model::param_map& workflow_params,
                               const instance_facts* instance) {
  if (text.find('$') == std::string::npos)
    return text;
  workflow_scope names{workflow_params, instance};
  return interpolate(text, names);
}

result<std::int64_t> timeout_ms(const parsable_long& x, const model::param_map& workflow_params,
                                const instance_facts* instance) {
  auto plain = settled(x, {workflow_params, instance});
  auto ms = plain ? settled_ms(x, *plain) : result<std::int64_t>{plain.error()};
  if (!ms)
    return error{ec::unprocessable,
                 "timeout [" + model::written(x) + "] cannot be read: " + ms.error().message};
  if (*ms <= 0 || *ms > policy::timeout_max_ms)
    return error{ec::unprocessable, "timeout [" + std::to_string(*ms) + "ms]/[" + model::written(x)
                                      + "] cannot be non-positive or more than system limit: "
                                        "120 days"};
  return *ms;
}

resolved_retry resolve_retry(const std::optional<model::retry_policy>& policy,
                             const model::param_map& workflow_params,
                             const instance_facts* instance) {
  resolved_retry out{default_retry(), std::nullopt};
  if (!policy)
    return out;
  auto good = read_policy(*policy, {workflow_params, instance}, out.retry);
  if (!good)
    out = {default_retry(), good.error()};
  return out;
}

const model::step_retry& default_retry() {
  static const auto instance = make_default_retry();
  return instance;
}

} // namespace tutti::params
