#include "runtime/engine/rules/params/date_key_check.hpp"

#include "runtime/engine/definition/date_uses.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/params/coerce.hpp"

#include <fmt/format.h>

namespace tutti::engine {

status check_date_key(const run_spec& spec, const model::workflow& definition) {
  if (spec.is_child || spec.run_ts != 0 || !definition.signal_triggers
      || spec.run_params.contains("RUN_TS") || spec.run_params.contains("RUN_DATE")
      || spec.run_params.contains("TARGET_RUN_DATE"))
    return unit{};
  for (const auto& trigger : *definition.signal_triggers) {
    const auto* key = model::date_key_of(trigger);
    const auto* param = key ? spec.run_params.find(*key) : nullptr;
    if (param == nullptr || !param->literal)
      continue;
    const auto value = params::to_text(*param->literal);
    if (value.empty() || value.starts_with('$') || model::day_of_key(value)
        || date_uses{definition}.is_empty())
      continue;
    return bad_request(fmt::format(
      "the key {0}={1:.100} is not a date such as 2026-01-05, so the run has no date; rename the "
      "key, or give the source's pattern a format such as {{{0}:%d%m%Y}} and run 'tutti source "
      "seek SIGNAL --to beginning --replay'",
      *key, value));
  }
  return unit{};
}

} // namespace tutti::engine
