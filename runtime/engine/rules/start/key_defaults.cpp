#include "runtime/engine/rules/start/key_defaults.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/engine/rules/start/key_rule.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/params/interpolate.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

// Computes the values that the keys of `start_on` get in a start without an event, such as a
// backfill or a manual run. Defaults are resolved from literals and the date only, without a run.
// Callers use this to notice a default that is a sample file name: every date would then process
// the same file.
namespace tutti::engine {

namespace {

/// Resolves the literal params and the date key of a workflow, and fails for any other name.
class literal_defaults final : public params::scope {
public:
  literal_defaults(const model::workflow& definition, const model::param_map& run_params,
                   std::int64_t day)
    : definition_(definition),
      run_params_(run_params),
      day_(day) {}

  result<model::value> resolve(std::string_view name) override {
    const auto* declared = definition_.params ? definition_.params->find(name) : nullptr;
    if (is_date_key(name) && !model::is_built_in_date_key(name))
      return format_date_key(day_, declared, {});
    const auto* param = run_params_.contains(name) ? run_params_.find(name) : declared;
    if (!param || !param->literal || --lookups_left_ < 0)
      return error{ec::not_found, std::string{name}};
    auto text = TUTTI_TRY(params::interpolate(literal_key(param), *this));
    return model::value{std::move(text)};
  }

  result<model::value> call(std::string_view function,
                            const std::vector<std::string>& /*args*/) override {
    return error{ec::not_found, std::string{function}};
  }

private:
  bool is_date_key(std::string_view name) const {
    return std::ranges::any_of(*definition_.signal_triggers, [&](const auto& trigger) {
      const auto* key = model::date_key_of(trigger);
      return key && *key == name;
    });
  }

  const model::workflow& definition_;
  const model::param_map& run_params_;
  std::int64_t day_;
  int lookups_left_ = 16; ///< ends a cycle of references
};

/// Whether the value is a file name that does not contain the date, in any format with year, month
/// and day in this order.
bool is_file_without_day(std::string value, std::int64_t day) {
  if (!is_file_name(value))
    return false;
  std::erase_if(value, [](char c) { return !is_digit(c); });
  return value.find(model::compact_date_of(day)) == std::string::npos;
}

} // namespace

std::vector<std::string> defaulted_keys(const model::workflow& definition,
                                        const model::param_map& run_params) {
  std::vector<std::string> keys;
  if (!definition.signal_triggers)
    return keys;
  const auto windows = long_window_keys(definition);
  for (const auto& trigger : *definition.signal_triggers) {
    const auto* date_key = model::date_key_of(trigger);
    auto own = trigger.key_params.value_or(std::vector<std::string>{});
    std::erase_if(own, [&](const std::string& name) {
      return (date_key && name == *date_key) || windows.contains(name) || run_params.contains(name);
    });
    if (own.empty())
      return own;
    keys.insert(keys.end(), own.begin(), own.end());
  }
  return keys;
}

std::optional<std::string> default_of_key(const model::workflow& definition,
                                          const model::param_map& run_params,
                                          const std::string& name, std::int64_t day) {
  if (!definition.params || !definition.params->contains(name))
    return std::string{};
  const auto value = literal_defaults{definition, run_params, day}.resolve(name);
  return value ? std::optional{model::key_text({*value->as<std::string>()})} : std::nullopt;
}

bool is_file_name(std::string_view value) {
  static constexpr std::array extensions{".avro", ".csv", ".gz",  ".json", ".jsonl", ".parquet",
                                         ".tsv",  ".txt", ".xml", ".xlsx", ".zip"};
  const auto dot = value.rfind('.');
  const auto has_extension = dot != std::string_view::npos && dot + 1 < value.size()
                             && !is_digit(value[dot + 1]);
  return value.starts_with('/') || (has_extension && value.find_first_of("/0123456789") < dot)
         || value.find("://") != std::string_view::npos
         || std::ranges::any_of(extensions, [&](const char* x) { return value.ends_with(x); });
}

std::optional<std::string> default_file_warning(const model::workflow& definition,
                                                const model::param_map& run_params) {
  if (!definition.signal_triggers || definition.time_triggers)
    return std::nullopt;
  const auto time = requested_run_ts(run_params);
  if (!time)
    return std::nullopt;
  const auto day = *time / 86'400'000;
  for (const auto& name : defaulted_keys(definition, run_params))
    if (is_file_without_day(default_of_key(definition, run_params, name, day).value_or(""), day)
        && reads_param(definition, name))
      return fmt::format(
        "the default of [{0}], which is not a file of that date; set it with -p {0}=VALUE", name);
  return std::nullopt;
}

} // namespace tutti::engine
