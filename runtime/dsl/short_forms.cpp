#include "runtime/dsl/short_forms.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/catchup.hpp"
#include "runtime/cron/dialects.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/dsl/inference/util_calls.hpp"
#include "runtime/dsl/json_forms/json_tree.hpp"
#include "runtime/dsl/near_keys.hpp"
#include "runtime/dsl/schedule_dates.hpp"
#include "runtime/dsl/signals/awaited_window.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/awaited_days.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <utility>

// Translates the short YAML forms `schedule`, `retry`, `wait_for` and `announce` into the JSON
// fields that are stored: time triggers, a retry policy, and signal dependencies and outputs.
//
// Each form has a test of its shape (`is_…`) and a reader (`read_…`). In Maestro's format, a key
// whose value fails the test is an ordinary param. The tests therefore accept near misses, such as
// a misspelled key or a broken cron expression, so that the reader reports them. Otherwise a typo
// would silently turn a schedule into a param.
namespace tutti::dsl {

namespace json = boost::json;

namespace {

using word = std::string_view;

// -- schedule -------------------------------------------------------------------------------------

/// Replaces the no-break spaces and curly quotes of a pasted expression by spaces, and collapses
/// runs of spaces.
std::string cron_text(std::string text) {
  for (const word odd : {"\u00A0", "\u202F", "“", "”", "‘", "’"})
    for (auto at = text.find(odd); at != word::npos; at = text.find(odd, at))
      text.replace(at, odd.size(), odd.size(), ' ');
  const auto both_blank = [](char a, char b) { return a == ' ' && b == ' '; };
  text.erase(std::unique(text.begin(), text.end(), both_blank), text.end());
  return std::string{trimmed(text)};
}

bool is_boolean_node(const node& x) {
  return x.kind == node_kind::scalar && resolve(x).kind == scalar_kind::boolean;
}

/// Whether the string is probably meant as a cron expression, even an invalid one. It starts with
/// `@`, or with a cron field and then has a wildcard, or five fields whose second is a number.
bool looks_like_cron(word text) {
  if (text.starts_with('@'))
    return true;
  const auto first = text.substr(0, text.find_first_of(" \t"));
  if (first.size() == text.size() || first.find_first_not_of("0123456789*/,-") != word::npos)
    return false;
  return text.find_first_of("*?") != word::npos
         || (std::count(text.begin(), text.end(), ' ') >= 4
             && digits_at(text, first.size() + 1) > 0);
}

/// Completes the JSON of a time trigger from its YAML node `x`. Converts its durations, and gives
/// it the workflow's `timezone` and `catchup` if it has none of its own.
void finish_trigger(json::object& trigger, const node& x, const path& where,
                    const form_context& ctx) {
  for (const auto& item : x.entries) {
    const auto& key = item.key.text;
    if (key == "fuzzy_max_delay" || key == "interval" || key == "every")
      trigger[key == "every" ? "interval" : key] = time_member(item, path{where, key}, ctx.in.out);
  }
  const auto* zone = timezone_entry(x, ctx);
  if (zone && zone->value.kind == node_kind::scalar && !trigger.contains("timezone"))
    trigger["timezone"] = zone->value.text;
  if (const auto* own = x.find("catchup"); own && !cron::parse_catchup(own->value.text))
    member_reader{*own, path{where, "catchup"}, ctx.in.out}.wrong(
      "all, latest, none or a duration such as 6h");
  // If the document refers to a param named `catchup`, the workflow's key is only that param.
  if (const auto* shared = ctx.map.find("catchup");
      shared && cron::parse_catchup(shared->value.text) && !ctx.in.mentioned.contains("catchup"))
    trigger.emplace("catchup", shared->value.text);
}

/// The expression with the spellings of crontab translated. That applies only to the strict format:
/// in Maestro's format, a `schedule` that cannot be read may be a param, and must stay one.
std::string usual_cron_text(const node& written, const path& where, const reading& in) {
  auto text = cron_text(written.text);
  if (!in.strict)
    return text;
  auto usual = cron::with_crontab_spellings(text);
  if (usual.has_misleading_step)
    in.out.hint(written.at, where,
                "as in cron, a step that is larger than its field leaves only the first value, so "
                "this means "
                  + quoted(usual.text)
                  + "; for an interval, write a schedule such as {every: 90min}");
  return std::move(usual.text);
}

/// Sets the type and the expression of a cron trigger from `text`, and reports its mistakes. `x` is
/// the whole item of the schedule.
void check_cron(json::object& trigger, const node& text, const node& x, const path& where,
                const form_context& ctx) {
  const auto* zone = timezone_entry(x, ctx);
  cron::trigger asked;
  asked.cron = cron::with_common_forms(usual_cron_text(text, where, ctx.in));
  if (zone)
    asked.timezone = zone->value.text;
  const auto predefined = asked.cron->starts_with('@');
  asked.kind = predefined ? cron::trigger_kind::predefined : cron::trigger_kind::cron;
  trigger.erase("cron");
  trigger["type"] = predefined ? "PREDEFINED" : "CRON";
  trigger[predefined ? "expression" : "cron"] = *asked.cron;
  for (const auto& flaw : cron::check_trigger(asked, {}, 0))
    if (flaw.kind != cron::flaw_kind::distance)
      ctx.in.out.add(zone && flaw.kind == cron::flaw_kind::timezone ? zone->at() : text.at, where,
                     cron::plain_words(asked, flaw));
  // The short form opts in to two things that the JSON form must ask for: a run at a time that a
  // change of the clock skips, and runs that are closer together than the usual minimum.
  if (!trigger.contains("run_in_gap") && cron::meets_gap(asked))
    trigger["run_in_gap"] = true;
  if (!trigger.contains("every_minute") && cron::needs_every_minute(asked))
    trigger["every_minute"] = true;
}

/// For an item of `time_triggers`.
bool cron_meets_gap(const node& item, const form_context& ctx) {
  const auto* text = item.find("cron");
  const auto* zone = timezone_entry(item, ctx);
  if (text == nullptr || zone == nullptr)
    return false;
  cron::trigger trigger;
  trigger.kind = cron::trigger_kind::cron;
  trigger.cron = text->value.text;
  trigger.timezone = zone->value.text;
  return cron::meets_gap(trigger);
}

/// Makes the trigger an interval, and permits one that is shorter than the usual minimum.
void check_interval(json::object& trigger, const node& every) {
  trigger["type"] = "INTERVAL";
  if (const auto* zone = trigger.if_contains("timezone"); zone && *zone != "UTC")
    trigger["local_dates"] = true;
  const auto ms = model::whole_duration_ms(every.text);
  if (!trigger.contains("every_minute") && ms && *ms < cron::run_distance_min_ms)
    trigger["every_minute"] = true;
}

/// One time trigger, from a cron string or from a map with either `cron` or `every`.
json::value schedule_item(const node& x, const path& where, const form_context& ctx) {
  auto& out = ctx.in.out;
  refuse_other_keys(x, schedule_words, where, out);
  json::object trigger;
  if (x.kind == node_kind::map)
    trigger = json_of(x, where, out).get_object();
  trigger.erase("every");
  finish_trigger(trigger, x, where, ctx);
  if (x.find("every"))
    read_interval_start(trigger, x, where, ctx);
  read_schedule_bounds(trigger, x, where, ctx);
  const path params_path{where, "params"};
  if (const auto* own = x.find("params");
      own && member_reader{*own, params_path, out}.is(node_kind::map, "a map of params")) {
    param_collector params{out};
    params.add_all(own->value, params_path);
    trigger["params"] = model::to_json(std::move(params).take());
  }
  const auto* expression = x.find("cron");
  if (x.kind != node_kind::scalar && (expression != nullptr) == (x.find("every") != nullptr))
    out.add(x.at, where,
            R"(expected either cron or every, such as {cron: "30 6 * * *"} or {every: 15min})");
  else if (const auto* every = x.find("every"))
    check_interval(trigger, every->value);
  else
    check_cron(trigger, expression ? expression->value : x, x, where, ctx);
  return trigger;
}

/// In Maestro's `time_triggers`, an interval uses a time zone only to read its `start`.
void warn_about_unused_zones(const node& triggers, const path& where, const form_context& ctx) {
  constexpr auto text = "timezone has no effect on an interval in time_triggers, as in Maestro; "
                        "write schedule with every instead";
  // The workflow's `timezone` counts as unused until a use is found: `due`, a reference to it as a
  // param, a cron trigger, or an interval with a `start` or `local_dates`.
  const auto* unused = ctx.map.find("due") || ctx.in.mentioned.contains("timezone")
                         ? nullptr
                         : ctx.map.find("timezone");
  auto has_interval = false;
  for (const auto& item : one_or_many(triggers)) {
    if (!item.find("interval") || item.find("start") || item.find("local_dates"))
      unused = nullptr;
    else if (const auto* own = item.find("timezone"); own && own->value.text != "UTC")
      ctx.in.out.hint(own->at(), where, text);
    else
      has_interval = true;
  }
  if (has_interval && unused && unused->value.text != "UTC")
    ctx.in.out.hint(unused->at(), where, text);
}

// -- retry ----------------------------------------------------------------------------------------

constexpr word backoff_words[] = {"first", "factor", "most"};
/// In the order of the first three `retry_words`.
constexpr word failure_kinds[] = {"error", "platform", "timeout"};

/// An integer, or a string with a reference, which is evaluated when the step runs.
json::value count_member(const entry& item, const path& where, report& out) {
  if (item.value.text.find('$') != std::string::npos)
    return json::value(item.value.text);
  const auto count = member_reader{item, where, out}.integer();
  return count ? json::value(*count) : json::value{};
}

/// A duration in whole seconds, rounded up with a warning.
json::value seconds_member(const entry& item, const path& where, report& out) {
  const auto ms = model::whole_duration_ms(item.value.text);
  if (!ms)
    return time_member(item, where, out);
  const auto seconds = *ms / 1000 + (*ms % 1000 == 0 ? 0 : 1);
  if (*ms % 1000 != 0)
    out.hint(item.at(), where,
             "a retry delay is whole seconds, so " + shortened(item.value.text)
               + " is rounded up to " + std::to_string(seconds) + "s");
  return seconds;
}

/// The JSON form has each backoff field three times, such as `error_retry_exponent`, and the short
/// form sets all three.
void set_for_all_failures(json::object& backoff, word ending, const json::value& x) {
  for (const auto kind : failure_kinds)
    backoff[std::string{kind}.append(ending)] = x;
}

json::object growing_backoff(const node& x, const path& where, report& out) {
  json::object made{{"type", "EXPONENTIAL_BACKOFF"}};
  if (const auto* first = x.find("first")) {
    set_for_all_failures(made, "_retry_backoff_in_secs",
                         seconds_member(*first, path{where, "first"}, out));
    // The default maximums suit the default delays, and could be less than even this first delay.
    constexpr std::int64_t day_s = 86'400;
    set_for_all_failures(made, "_retry_limit_in_secs", day_s);
  }
  if (const auto* factor = x.find("factor"))
    set_for_all_failures(made, "_retry_exponent",
                         count_member(*factor, path{where, "factor"}, out));
  if (const auto* most = x.find("most"))
    set_for_all_failures(made, "_retry_limit_in_secs",
                         seconds_member(*most, path{where, "most"}, out));
  return made;
}

json::object backoff_member(const entry& item, const path& where, report& out) {
  refuse_other_keys(item.value, backoff_words, where, out);
  if (item.value.kind == node_kind::map)
    return growing_backoff(item.value, where, out);
  json::object made{{"type", "FIXED_BACKOFF"}};
  set_for_all_failures(made, "_retry_backoff_in_secs", seconds_member(item, where, out));
  return made;
}

// -- signals --------------------------------------------------------------------------------------

constexpr word operator_words[] = {"=", ">", ">=", "<", "<="};

/// Turns a string that is a single reference, such as `$day`, into an expression. Unlike
/// interpolation, an expression keeps the type of the value, and signals tell 5 from "5".
std::optional<std::string> whole_reference(const std::string& text) {
  if (text.starts_with('$') && text.find_first_of("{.-@") == std::string::npos)
    return reference_expression("${" + text.substr(1) + "}");
  return reference_expression(text);
}

/// One param of a signal in the JSON form. A reference to a param takes that param's type.
/// @param early the value is needed before the job's params are evaluated, as in `wait_for`. A
/// reference to one of them is then replaced by its definition.
json::value signal_param(const param_key& key, const entry& item, const path& where,
                         const form_context& ctx, bool early) {
  using model::param_type;
  const auto& text = item.value.text;
  if (item.value.kind != node_kind::scalar)
    member_reader{item, where, ctx.in.out}.wrong("a string or an integer");
  if (key.name == "name")
    ctx.in.out.add(item.key.at, where, "a signal param cannot be named name");
  model::param x;
  if (key.is_expression)
    x.expression = qualify_util_calls(text);
  else if (key.type != param_type::text)
    x.expression = whole_reference(text);
  if (!x.expression) {
    const auto value = resolve(item.value);
    const auto number = value.kind == scalar_kind::integer && value.number.text == text
                        && key.type != param_type::text;
    x = model::make_param(number ? model::value{value.integer} : model::value{text});
  } else if (const auto* own = ctx.params.find(*x.expression)) {
    x.type = own->type;
    if (early)
      x = *own;
  } else if (const auto* shared = ctx.in.workflow_params->find(*x.expression)) {
    x.type = shared->type;
  }
  x.type = key.type.value_or(x.type);
  return model::to_json(x);
}

/// A condition of `wait_for`: `day: 5` tests for equality, and `day: {">=": 5}` compares.
json::value signal_condition(const param_key& key, const entry& item, const path& where,
                             const form_context& ctx) {
  const auto compares = item.value.entries.size() == 1;
  refuse_other_keys(item.value, operator_words, where, ctx.in.out);
  const auto& value = compares ? item.value.entries.front() : item;
  return json::object{{"param", signal_param(key, value, where, ctx, true)},
                      {"operator", compares ? value.key.text : "="}};
}

/// One signal with its params. A range of dates becomes a condition on its key, plus `offsets`.
/// @param waits true for `wait_for`, and false for `announce`
json::object signal_entry(const entry& signal, const path& where, const form_context& ctx,
                          bool waits) {
  const path named{where, signal.key.text};
  json::object params;
  json::object offsets;
  for (const auto& item : signal.value.entries) {
    const path here{named, item.key.text};
    const auto key = parse_param_key(item.key, here, ctx.in.out);
    if (!key)
      continue;
    if (const auto window = waits ? read_awaited_range(item, here, ctx) : std::nullopt) {
      params[key->name] = json::object{{"param", json::object{{"expression", window->key}}},
                                       {"operator", "="}};
      offsets[key->name] = json::array{window->from, window->to};
    } else {
      params[key->name] = waits ? signal_condition(*key, item, here, ctx)
                                : signal_param(*key, item, here, ctx, false);
    }
  }
  json::object made{{"name", signal.key.text}};
  if (params.empty())
    return made;
  made[waits ? "match_params" : "params"] = std::move(params);
  if (waits)
    made["any_date_format"] = true;
  if (!offsets.empty())
    made["offsets"] = std::move(offsets);
  return made;
}

json::value signal_list(const node& x, const path& where, const form_context& ctx, bool waits) {
  json::array all;
  for (const auto& map : one_or_many(x))
    for (const auto& signal : map.entries)
      all.push_back(signal_entry(signal, where, ctx, waits));
  return all;
}

} // namespace

bool is_schedule(const node& x) {
  const auto items = one_or_many(x);
  return std::any_of(items.begin(), items.end(), [&](const node& item) {
    // Documents with `catchup: false` have never had a schedule, and must not start to run.
    if (const auto* catchup = item.find("catchup");
        catchup && x.kind == node_kind::map && is_boolean_node(catchup->value))
      return false;
    // No param is a list of maps.
    return looks_like_cron(cron_text(item.text))
           || (x.kind == node_kind::list && item.kind == node_kind::map)
           || ((item.find("cron") || item.find("every")) && has_only_keys(item, schedule_words));
  });
}

json::value read_schedule(const node& x, const path& where, const form_context& ctx) {
  constexpr std::size_t count_max = 1000; // Each one costs a search through the calendar.
  json::array all;
  if (x.items.size() > count_max)
    ctx.in.out.add(x.at, where, "found more than " + std::to_string(count_max) + " schedules");
  else
    for (const auto& item : one_or_many(x))
      all.push_back(schedule_item(item, x.items.empty() ? where : path{where, all.size()}, ctx));
  return all;
}

json::value read_time_triggers(const node& x, const path& where, const form_context& ctx) {
  auto all = json_of(x, where, ctx.in.out);
  for (std::size_t i = 0; i < x.items.size(); ++i)
    if (auto* trigger = all.get_array()[i].if_object()) {
      finish_trigger(*trigger, x.items[i], path{where, i}, ctx);
      read_interval_start(*trigger, x.items[i], path{where, i}, ctx);
      // Only Maestro's formats skip the time that a change of the clock leaves out.
      if (ctx.in.strict && x.at != unknown_place && cron_meets_gap(x.items[i], ctx))
        trigger->emplace("run_in_gap", true);
    }
  warn_about_unused_zones(x, where, ctx);
  return all;
}

bool is_retry(const node& x) {
  return has_only_keys(x, retry_words);
}

json::value read_retry(const node& x, const path& where, const form_context& ctx) {
  auto& out = ctx.in.out;
  refuse_other_keys(x, retry_words, where, out);
  json::object policy;
  for (std::size_t i = 0; i < std::size(failure_kinds); ++i)
    if (const auto* item = x.find(retry_words[i]))
      policy[std::string{failure_kinds[i]} + "_retry_limit"]
        = count_member(*item, path{where, retry_words[i]}, out);
  if (const auto* total = x.find("total"))
    policy["total_retry_limit"] = count_member(*total, path{where, "total"}, out);
  const auto* backoff = x.find("backoff");
  const auto grows = x.find("first") || x.find("factor") || x.find("most");
  if (backoff && grows)
    out.add(backoff->key.at, where,
            "found backoff next to first, factor or most; write backoff: {first: 30s, factor: 2, "
            "most: 10min}");
  else if (backoff)
    policy["backoff"] = backoff_member(*backoff, path{where, "backoff"}, out);
  else if (grows)
    policy["backoff"] = growing_backoff(x, where, out);
  return policy;
}

json::value read_retry_policy(const node& x, const path& where, const form_context& ctx) {
  auto policy = json_of(x, where, ctx.in.out);
  const path here{where, "backoff"};
  if (const auto* backoff = x.find("backoff"))
    for (const auto& item : backoff->value.entries)
      if (auto* members = policy.at("backoff").if_object();
          members && item.key.text.ends_with("_in_secs"))
        (*members)[item.key.text] = time_member(item, path{here, item.key.text}, ctx.in.out);
  return policy;
}

bool is_signal_map(const node& x) {
  const auto is_signal = [](const entry& item) {
    return item.value.kind == node_kind::map || item.value.kind == node_kind::null;
  };
  const auto maps = one_or_many(x);
  return !maps.empty() && std::all_of(maps.begin(), maps.end(), [&](const node& map) {
    return !map.entries.empty() && std::all_of(map.entries.begin(), map.entries.end(), is_signal);
  });
}

json::value read_wait_for(const node& x, const path& where, const form_context& ctx) {
  auto days = model::expand_awaited_days(signal_list(x, where, ctx, true).get_array());
  if (!days)
    ctx.in.out.add(x.at, where, days.error().message);
  return days ? std::move(*days) : json::array{};
}

json::value read_announce(const node& x, const path& where, const form_context& ctx) {
  return signal_list(x, where, ctx, false);
}

std::span<const node> one_or_many(const node& x) {
  return x.kind == node_kind::list ? std::span{x.items} : std::span{&x, 1};
}

bool has_only_keys(const node& x, std::span<const word> known) {
  return !x.entries.empty()
         && std::all_of(x.entries.begin(), x.entries.end(), [&](const entry& item) {
              return std::any_of(known.begin(), known.end(),
                                 [&](word name) { return is_near(item.key.text, name); });
            });
}

void refuse_other_keys(const node& x, std::span<const word> known, const path& where, report& out) {
  for (const auto& item : x.entries)
    if (std::find(known.begin(), known.end(), item.key.text) == known.end())
      out.add_unknown(item.key.at, path{where, item.key.text},
                      "unknown key, expected one of " + listed(known), item.key.text, known);
}

json::value time_member(const entry& item, const path& where, report& out) {
  const auto time = read_time(item, where, out, true);
  return time ? model::to_json(*time) : json::value{};
}

} // namespace tutti::dsl
