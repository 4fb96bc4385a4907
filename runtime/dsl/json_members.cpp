#include "runtime/dsl/json_members.hpp"

#include "runtime/dsl/hooks.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/near_keys.hpp"
#include "runtime/dsl/pipelines/defaults.hpp"
#include "runtime/dsl/pipelines/start_conditions.hpp"
#include "runtime/dsl/places.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <set>

// Reads the *shaped keys* of a YAML workflow or job, such as `schedule`, `retry` and `on_failure`,
// which set fields of the JSON form. `take` collects them. `apply` converts the definition to JSON,
// sets each field, and reads it back, so YAML and JSON are validated by the same reader.
//
// In Maestro's format any unknown key is a param, so each new setting takes a name that existing
// files may use. There, a key is a setting only if its value has the right shape. It stays a param,
// or is both, if the document refers to it, and doubtful cases get a warning. In the strict format
// it is always the setting, and a wrong shape is an error.
namespace tutti::dsl {

namespace json = boost::json;

namespace {

/// Reports a mistake that the reader of JSON has found, at the place that its path leads to.
/// @param prefix the path of `x` itself in the message
void report_json_mistake(const error& why, std::string_view prefix, const node& x,
                         const path& where, report& out) {
  std::string_view text = why.details.empty() ? why.message : why.details.front();
  text.remove_prefix(text.starts_with(prefix) ? prefix.size() : 0);
  const auto at = place_in(x, text.substr(0, text.find(": ")));
  text.remove_prefix(std::min(text.find_first_not_of(".: "), text.size()));
  out.add(at, where, std::string{text});
}

template <class T>
std::optional<T> read_as_json(const node& x, const path& where, report& out) {
  auto made = model::from_json<T>(json_of(x, where, out));
  if (made)
    return *std::move(made);
  report_json_mistake(made.error(), {}, x, where, out);
  return std::nullopt;
}

/// Whether a value has the shape of a setting, but cannot be read as one, such as `retry: {backoff:
/// linear}`. It runs the reader with a report that is then discarded.
bool is_unreadable(const shaped_key& key, const entry& item, const node& map, const reading& in) {
  report trial;
  const model::param_map none;
  reading aside{trial, in.find_template};
  aside.workflow_params = &none;
  std::vector<model::step> steps;
  if (key.home == member_home::hooks)
    read_hooks(item, path{key.name}, aside, steps);
  else if (key.read)
    key.read(item.value, path{key.name}, {.in = aside, .map = map, .params = none});
  return !trial.empty() || (key.read && !trial.hints().empty());
}

/// Whether `tree` has a key whose position is after `first`, up to `last`. The expansion of an
/// alias keeps the positions of the keys below its anchor, so this finds aliases of that range.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
bool has_key_between(const node& tree, place first, place last) {
  auto found = false;
  for (const auto& item : tree.items)
    found = found || has_key_between(item, first, last);
  for (const auto& item : tree.entries)
    found = found || (first < item.key.at && item.key.at <= last)
            || (item.key.text != "defaults" && has_key_between(item.value, first, last));
  return found;
}

/// Whether jobs take their keys from `defaults` through an alias, as in `<<: *defaults`.
bool is_anchor_for_jobs(const entry& defaults, const node& owner) {
  const auto* jobs = owner.find("jobs");
  const auto* last = &defaults;
  while (!last->value.entries.empty())
    last = &last->value.entries.back();
  return jobs != nullptr && has_key_between(jobs->value, defaults.key.at, last->key.at);
}

/// For error messages: the key without which `key` has no effect.
std::string_view partner_of(const shaped_key& key) {
  if (key.name == "wait_timeout")
    return "wait_for or depends_on_past";
  if (key.name == "hook_for")
    return "runs_on";
  if (key.name == "sub_type")
    return "a built-in type";
  return key.name == "catchup" ? "a schedule" : "a schedule or due";
}

/// Finds a field of `schedule`, `defaults` or `retry` that was added after its key. Earlier
/// releases read a map with such a field as a param, so it stays one. Empty if there is none.
std::string_view strict_only_field(const entry& item) {
  if (item.key.text == "schedule")
    for (const auto& field : item.value.entries)
      if (is_near(field.key.text, "on_holiday") || is_near(field.key.text, "business_day")
          || is_near(field.key.text, "end"))
        return field.key.text;
  const auto is_defaults_key = item.key.text == "defaults";
  if (is_defaults_key && item.value.find("reuse") != nullptr)
    return "reuse";
  const auto* retry = is_defaults_key ? item.value.find("retry") : &item;
  return retry != nullptr && retry->key.text == "retry" && retry->value.find("total") != nullptr
           ? "total"
           : "";
}

/// Why a key that has the shape of a setting is a param nevertheless; empty if it is the setting.
std::string reason_for_param(const shaped_key& key, const entry& item, const node& map,
                             bool is_in_job, const reading& in) {
  if (key.is_strict_only)
    return "this setting requires the strict format (tutti: 2), so here it is an ordinary param "
           "and has NO effect; if a param is meant, put a type in its key";
  // Release 0.3.0 read this map as a param.
  if (key.home == member_home::hooks && item.value.find("attach") && !item.value.find("type"))
    return "attach next to mail requires the strict format (tutti: 2), so this map is an ordinary "
           "param and there is NO hook; write mail: {to: ADDRESS, attach: STEP}";
  const auto is_job_hook = key.home == member_home::hooks && is_in_job;
  if (is_job_hook && in.job_depth > 1)
    return "inside a loop or a hook this is an ordinary param; put the hook on a top-level job, "
           "such as the loop";
  if ((key.yields_to_param || is_job_hook) && !in.exact && in.mentioned.contains(item.key.text))
    return "the document reads a param of this name, so this is only that param, and not the "
           "setting; put a type in its key, or rename the param";
  // `if: NAME` counts as a mention only if the document has a key NAME.
  if (key.name == "if" && !in.exact && is_bare_name(item.value)
      && !in.mentioned.contains(item.value.text))
    return "the value names no param, so this is an ordinary param and the job ALWAYS runs; "
           "for a condition, declare that param or write ${"
           + item.value.text + "}";
  if (key.home == member_home::defaults && is_anchor_for_jobs(item, map))
    return "jobs refer to an anchor in this map, so it is an ordinary param and applies only "
           "to those jobs; to apply it to all jobs, remove the aliases";
  if (const auto field = strict_only_field(item); !field.empty() && !in.in_defaults)
    return std::string{field}
           + " requires the strict format (tutti: 2), so this map is an ordinary param, and NONE "
             "of its settings apply";
  return {};
}

} // namespace

bool json_members::take(const entry& item, param_collector& params) {
  const auto* key = find_shaped_key(item.key.text, kind_);
  if (key && in_.strict)
    return take_strictly(*key, item, params);
  if (!key || !key->fits(item.value) || names_no_template(item) || !applies_here(*key))
    return false;
  if (auto reason = reason_for_param(*key, item, map_, kind_.has_value(), in_); !reason.empty()) {
    in_.out.hint(item.key.at, path{where_, key->name}, std::move(reason));
    params.add(item, where_);
    return true;
  }
  if (key->home == member_home::params) {
    if (auto all = read_json_params(item.value, path{where_, key->name}, in_.out))
      params.add_ready(*std::move(all), item, where_);
    note_setting(*key, item);
    return true;
  }
  const auto param = is_param_too(item);
  if (param)
    params.add(item, where_);
  if (param && is_unreadable(*key, item, map_, in_))
    in_.out.hint(
      item.key.at, path{where_, key->name},
      "with this value the key is an ordinary param; as a setting, it takes a value such as "
        + std::string{key->example});
  else
    note_setting(*key, item);
  return true;
}

bool json_members::take_strictly(const shaped_key& key, const entry& item,
                                 param_collector& params) {
  const path here{where_, key.name};
  if (key.home == member_home::params)
    strict::read_declared_params(item, where_, params, in_.out);
  else if (!key.fits(item.value) && is_fixed_key(key.name, kind_))
    return false;
  else if (key.home == member_home::defaults && !item.value.entries.empty()
           && !key.fits(item.value))
    report_invalid_defaults(item.value, here, in_.out);
  else if (!key.fits(item.value))
    member_reader{item, here, in_.out}.wrong(
      key.example.empty() ? "another value" : "a value such as " + std::string{key.example});
  else if (names_no_template(item) || !applies_here(key))
    in_.out.add(item.key.at, here, "this has no effect without " + std::string{partner_of(key)});
  else if (key.home == member_home::hooks && kind_ && in_.job_depth > 1)
    in_.out.add(item.key.at, here,
                "a job inside a loop or a hook cannot have hooks; put the hook on a top-level job, "
                "such as the loop");
  else
    note_setting(key, item);
  return true;
}

void json_members::note_setting(const shaped_key& key, const entry& item) {
  if (key.name == "on_late" && !in_.exact && map_.find("due") == nullptr)
    in_.out.hint(item.key.at, path{where_, key.name},
                 R"(this hook runs only if the workflow has a deadline, such as due: "11:00")");
  if (key.home != member_home::params)
    taken_.emplace_back(&key, &item);
  if (in_.setting_keys != nullptr)
    in_.setting_keys->insert(item.key.at);
}

/// False for a key that only modifies another one, if that other key is missing.
bool json_members::applies_here(const shaped_key& key) const {
  if (key.name == "wait_timeout")
    return waits_before_start(map_);
  if (key.name == "hook_for")
    return map_.find("runs_on") != nullptr;
  if (key.name == "catchup")
    return map_.find("schedule") != nullptr || map_.find("time_triggers") != nullptr;
  return key.home != member_home::none || uses_timezone(map_);
}

void json_members::apply_defaults(std::vector<model::step>& steps) const {
  for (const auto& [key, item] : taken_)
    if (key->home == member_home::defaults)
      read_defaults(*item, path{where_, key->name}, in_, steps);
}

/// Whether the entry is a `sub_type` that is probably meant as a param: the document refers to it,
/// or `type` is no built-in step type. Reading it as the name of a template would fail the job.
bool json_members::names_no_template(const entry& item) const {
  if (item.key.text != "sub_type" || in_.exact)
    return false;
  const auto* type = map_.find("type");
  return in_.mentioned.contains("sub_type") || (type && !model::parse_step_type(type->value.text));
}

bool json_members::is_param_too(const entry& item) const {
  const auto& name = item.key.text;
  if (in_.exact || !in_.mentioned.contains(name) || is_fixed_key(name, kind_))
    return false;
  report trial;
  const auto same_name = [&](const entry& other) {
    const auto key = parse_param_key(other.key, where_, trial);
    return &other != &item && key && key->name == name;
  };
  param_collector{trial}.add(item, where_);
  return trial.empty() && std::none_of(map_.entries.begin(), map_.entries.end(), same_name);
}

template <class T>
void json_members::patch(T& x, member_home home, const model::param_map& params) const {
  std::set<std::string_view> given;
  for (const auto& [key, item] : taken_) {
    if (key->home != home)
      continue;
    const path here{where_, key->name};
    const auto mistakes = in_.out.count();
    auto value = key->read
                   ? key->read(item->value, here, {.in = in_, .map = map_, .params = params})
                   : json_of(item->value, here, in_.out);
    const auto name = key->short_for.empty() ? key->name : key->short_for;
    auto whole = model::to_json(x);
    // The JSON of a step is wrapped in its kind, as in `{"step": {...}}`.
    auto& member = (kind_ ? whole.get_object().begin()->value() : whole).get_object()[name];
    // A short and a long form may set the same field, as `schedule` and `time_triggers` do. Lists
    // are joined, and anything else is an error.
    if (given.insert(name).second || member.is_null())
      member = std::move(value);
    else if (member.is_array() && value.is_array())
      member.get_array().insert(member.get_array().end(), value.get_array().begin(),
                                value.get_array().end());
    else
      in_.out.add(item->key.at, here,
                  std::string{name} + " is set twice, in its long and its short form");
    if (in_.out.count() > mistakes)
      continue;
    if (auto made = model::from_json<T>(whole))
      x = *std::move(made);
    else
      report_json_mistake(made.error(),
                          (kind_ ? std::string{to_string(*kind_)} + "." : "").append(name),
                          item->value, here, in_.out);
  }
}

// Params and steps are put aside, so that the work does not grow with them.

// Params and steps are put aside, so that the round trips through JSON do not grow with them.
void json_members::apply(model::step& x) const {
  auto params = std::exchange(x.params, std::nullopt);
  auto steps = std::exchange(x.steps, std::nullopt);
  patch(x, member_home::self, *params);
  x.params = std::move(params);
  x.steps = std::move(steps);
  if (x.steps)
    apply_defaults(*x.steps);
  for (const auto& [key, item] : taken_)
    if (key->home == member_home::hooks)
      read_hooks(*item, path{where_, key->name}, in_, in_.job_hooks, x.id);
}

void json_members::apply(model::workflow_create_request& x) const {
  auto params = std::exchange(x.workflow.params, std::nullopt);
  auto steps = std::exchange(x.workflow.steps, {});
  patch(*x.properties, member_home::properties, *params);
  patch(x.workflow, member_home::self, *params);
  x.workflow.params = std::move(params);
  x.workflow.steps = std::move(steps);
  for (const auto& [key, item] : taken_)
    if (key->home == member_home::hooks)
      read_hooks(*item, path{where_, key->name}, in_, x.workflow.steps);
  for (auto& hook : std::exchange(in_.job_hooks, {}))
    x.workflow.steps.push_back(std::move(hook));
  apply_defaults(x.workflow.steps);
}

bool has_json_steps(const node& x) {
  const auto* steps = x.find("steps");
  if (!steps || x.find("jobs") || steps->value.items.empty())
    return false;
  const auto& first = steps->value.items.front().entries;
  return first.size() == 1 && model::parse_step_kind(first.front().key.text);
}

std::optional<model::step> read_json_step(const node& x, const path& where, report& out) {
  return read_as_json<model::step>(x, where, out);
}

std::optional<model::param_map> read_json_params(const node& x, const path& where, report& out) {
  return read_as_json<model::param_map>(x, where, out);
}

std::optional<model::workflow_create_request> read_json_request(const node& x, report& out) {
  return read_as_json<model::workflow_create_request>(x, path{""}, out);
}

std::optional<model::business_calendar> read_json_calendar(const node& x, const path& where,
                                                           report& out) {
  return read_as_json<model::business_calendar>(x, where, out);
}

} // namespace tutti::dsl
