#include "runtime/dsl/inference/other_spellings.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/short_forms.hpp"
#include "runtime/model/retention.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <span>
#include <string>
#include <utility>

// Accepts common misspellings of `retention` and `schedule` in Maestro's format, where an unknown
// form would silently become a param and have no effect. The value is rewritten to the usual form
// before it is read.
//
// An existing workflow may really use such a param. So a name that the document reads is left
// alone, and a rewrite must yield a valid setting.
namespace tutti::dsl {

namespace {

entry scalar_entry(std::string key, std::string value, place at) {
  entry out;
  out.key.kind = out.value.kind = node_kind::scalar;
  out.key.at = out.value.at = at;
  out.key.text = std::move(key);
  out.value.text = std::move(value);
  return out;
}

/// Turns the scalar `x` into the map `{key: x}`.
void turn_into_map(node& scalar, std::string key) {
  scalar.entries.push_back(scalar_entry(std::move(key), std::exchange(scalar.text, {}), scalar.at));
  scalar.kind = node_kind::map;
}

/// Only `forever`, or an age with a unit.
std::optional<std::int64_t> explicit_age_ms(const node& value) {
  if (value.kind != node_kind::scalar || digits_at(value.text, 0) == value.text.size())
    return std::nullopt;
  return model::retention_age_ms(model::parsable_long{value.text});
}

/// `365d`, `{age: 365d}` or `{days: 365}` as `{max_age: 365d}`; nothing for any other value.
std::optional<node> as_max_age(node value) {
  if (value.kind == node_kind::scalar)
    turn_into_map(value, "age");
  if (value.entries.size() != 1)
    return std::nullopt;
  auto& [key, age] = value.entries.front();
  if (key.text == "days" && !age.text.empty() && digits_at(age.text, 0) == age.text.size())
    age.text += 'd';
  else if (key.text != "age" && key.text != "ttl" && key.text != "keep")
    return std::nullopt;
  key.text = "max_age";
  return explicit_age_ms(age) ? std::optional{std::move(value)} : std::nullopt;
}

/// The type that the value of `retention` has as a param.
std::string_view retention_param_type(const node& value) {
  if (value.kind == node_kind::scalar)
    return "<string>";
  return value.find("days") ? "<pmap>" : "<map>";
}

/// Reads `retention: 365d` and similar forms as the setting. A script, notebook, worker or
/// subworkflow can read a param that the document never mentions, so the value also stays a param,
/// with a type in its key. A wrong guess must not delete recent runs, so a short age is left alone.
void respell_retention(node& workflow, report& out) {
  constexpr std::int64_t age_min_ms = 90LL * 86'400'000;
  auto& entries = workflow.entries;
  const auto item = std::ranges::find(entries, "retention",
                                      [](const entry& x) { return x.key.text; });
  auto setting = item == entries.end() ? std::nullopt : as_max_age(item->value);
  if (!setting)
    return;
  const auto& age = setting->entries.front().value;
  if (explicit_age_ms(age) < age_min_ms)
    return;
  const path root{"workflow"};
  if (explicit_age_ms(age) != model::forever_ms || item->value.kind != node_kind::scalar)
    out.hint(item->at(), path{root, "retention"},
             "this is read as {max_age: " + age.text
               + "}, the time for which finished runs are kept; if it is only a param, put a type "
                 "in its key");
  auto param = *item;
  param.key.text += retention_param_type(item->value);
  item->value = std::move(*setting);
  entries.insert(item, std::move(param));
}

/// `CRON_TZ=Asia/Tokyo 0 9 * * *` and `{cron: ..., tz: Asia/Tokyo}` get a `timezone`.
void respell_schedule_item(node& item, report& out) {
  const path root{"workflow"};
  if (item.kind == node_kind::scalar
      && (item.text.starts_with("CRON_TZ=") || item.text.starts_with("TZ=")))
    turn_into_map(item, "cron");
  if (item.find("timezone"))
    return;
  for (auto& field : item.entries) {
    if (field.key.text == "tz") {
      out.hint(field.key.at, path{root, "schedule"},
               quoted(field.key.text) + " is read as \"timezone\"");
      field.key.text = "timezone";
      return;
    }
    auto& cron = field.value.text;
    const auto end = cron.find_first_of(" \t");
    if (field.key.text != "cron" || end == std::string::npos
        || !(cron.starts_with("CRON_TZ=") || cron.starts_with("TZ=")))
      continue;
    const auto start = cron.find('=') + 1;
    auto zone = scalar_entry("timezone", cron.substr(start, end - start), field.value.at);
    cron = std::string{trimmed(std::string_view{cron}.substr(end))};
    item.entries.push_back(std::move(zone));
    return;
  }
}

/// The value stays as it is unless the rewriting makes it a valid schedule.
void respell_schedule(node& workflow, reading& in) {
  const auto item = std::ranges::find(workflow.entries, "schedule",
                                      [](const entry& x) { return x.key.text; });
  if (item == workflow.entries.end())
    return;
  const auto respell = [](node& value, report& hints) {
    for (auto& x : value.kind == node_kind::list ? std::span{value.items} : std::span{&value, 1})
      respell_schedule_item(x, hints);
  };
  auto trial = item->value;
  report unused;
  respell(trial, unused);
  if (!is_schedule(trial))
    return;
  report found;
  reading aside{.out = found, .find_template = in.find_template, .strict = in.strict};
  const model::param_map no_params;
  read_schedule(trial, path{"schedule"}, {.in = aside, .map = workflow, .params = no_params});
  if (found.empty() && (in.strict || found.hints().empty()))
    respell(item->value, in.out);
}

} // namespace

std::optional<entry> with_usual_spellings(const entry& workflow, reading& in) {
  const auto is_unread = [&](std::string_view key) {
    return workflow.value.find(key) && !in.mentioned.contains(key);
  };
  if (!is_unread("retention") && !is_unread("schedule"))
    return std::nullopt;
  auto out = workflow;
  if (is_unread("retention"))
    respell_retention(out.value, in.out);
  if (is_unread("schedule"))
    respell_schedule(out.value, in);
  return out;
}

} // namespace tutti::dsl
