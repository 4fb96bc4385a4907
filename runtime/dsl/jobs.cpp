#include "runtime/dsl/jobs.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/approval_notifications.hpp"
#include "runtime/dsl/hints/ignored_keys.hpp"
#include "runtime/dsl/inference/implied_order.hpp"
#include "runtime/dsl/job_keys.hpp"
#include "runtime/dsl/json_members.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/near_keys.hpp"
#include "runtime/dsl/secrets.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/model/enum_text.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/names/priority.hpp"

#include <algorithm>
#include <iterator>
#include <unordered_set>
#include <utility>

namespace tutti::dsl {

namespace {

using word = std::string_view;

std::optional<model::step_kind> kind_of(word name) {
  for (const auto& x : job_kinds)
    if (model::equal_any_case(x.name, name))
      return x.kind;
  return std::nullopt;
}

std::string list_of_kinds() {
  return "a map with one key, one of " + listed(job_kind_words);
}

/// `- step:` and `- template:` are written as in the JSON form, and so is a loop with `steps`.
bool is_json_step(const entry& x) {
  const auto kind = model::parse_step_kind(x.key.text);
  return kind == model::step_kind::step || kind == model::step_kind::template_
         || (kind && has_json_steps(x.value));
}

/// The id that an item of a list of jobs gives, before the job is read; empty if it has none.
word id_in(const node& item) {
  if (item.kind != node_kind::map || item.entries.size() != 1)
    return {};
  for (const auto& member : item.entries.front().value.entries)
    if (member.named() && member.key.text == "id" && member.value.kind == node_kind::scalar)
      return member.value.text;
  return {};
}

/// Nothing where an id is missing: then it would be reported as unknown as well.
std::optional<level_ids> ids_in(const node& jobs) {
  level_ids ids;
  for (const auto& item : jobs.items) {
    auto id = id_in(item);
    if (id.empty())
      return std::nullopt;
    if (ids.all.insert(id).second)
      ids.list.push_back(id);
  }
  return ids;
}

/// In YAML `$$` is a dollar for the child too. Without the mark `pass_down` lets it be read again.
void mark_escaped_dollars(model::param_map& all) {
  for (auto& [name, x] : all)
    if (x.literal && model::json_text(model::param_map{{name, x}}).find("$$") != word::npos)
      x.meta.set("interpolate_once", "true");
}

/// Empty unless the entry seems to ask for isolation, and gets none.
word isolation_advice(const entry& item, std::optional<model::step_kind> kind) {
  const auto& key = item.key.text;
  const auto is_job = kind == model::step_kind::step;
  if (is_job && key == "sandbox" && lower(item.value.text) == "true")
    return "this is an ordinary param; to run the job in a sandbox, write sandbox: {network: true}";
  if (!is_job && (key == "sandbox" || key == "container") && !item.value.entries.empty())
    return "this is an ordinary param; sandbox and container apply only when set on the job itself";
  return {};
}

/// Empty unless the entry is a priority that does not order steps as it is written.
word priority_advice(const entry& item) {
  if (item.key.text != model::priority_param || item.value.kind != node_kind::scalar
      || item.value.text.find('$') != word::npos)
    return {};
  const auto value = resolve(item.value);
  if (value.kind == scalar_kind::integer)
    return value.integer < -model::priority_max || value.integer > model::priority_max
             ? "priorities range from -100 to 100, so this counts as the nearest of the two"
             : word{};
  return digits_at(item.value.text, 0) == item.value.text.size()
           ? word{}
           : "this is an ordinary param; to order waiting steps, write an integer from -100 to 100";
}

} // namespace

std::optional<job> read_item(const node& item, const path& where, reading& in) {
  auto fail = [&](place at, const std::string& why) {
    in.out.add(at, where, why);
    return std::nullopt;
  };
  if (item.kind != node_kind::map)
    return fail(item.at, "found " + describe(item) + ", expected " + list_of_kinds());
  if (item.entries.empty())
    return fail(item.at, "found an empty map, expected " + list_of_kinds());
  const auto& first = item.entries.front();
  if (!first.named())
    return std::nullopt;
  if (item.entries.size() == 1 && is_json_step(first)) {
    auto step = read_json_step(item, where, in.out);
    if (!step)
      return std::nullopt;
    const auto linked = !step->transition.successors.empty();
    return job{.step = *std::move(step), .own_transition = linked};
  }
  auto kind = kind_of(first.key.text);
  if (!kind)
    return fail(first.key.at, "found the key " + quoted(first.key.text) + ", expected "
                                + list_of_kinds() + hint_for(first.key.text, job_kind_words));
  if (item.entries.size() > 1) {
    auto flat = first.value.kind == node_kind::null;
    return fail(item.entries[1].key.at,
                "found the key " + quoted(item.entries[1].key.text) + " next to "
                  + quoted(first.key.text) + ", expected one key"
                  + (flat ? "; indent the keys of the job deeper than its kind" : ""));
  }
  path here{where, first.key.text};
  if (first.value.kind != node_kind::map) {
    in.out.add(first.at(), here, "found " + describe(first.value) + ", expected a map");
    return std::nullopt;
  }
  auto made = read_job(*kind, first, here, in);
  if (*kind == model::step_kind::subworkflow && made.step.params)
    mark_escaped_dollars(*made.step.params);
  return made;
}

std::optional<std::vector<model::tag>> read_tags(const entry& item, const path& where,
                                                 report& out) {
  if (!member_reader{item, where, out}.is(node_kind::list, "a list of strings"))
    return std::nullopt;
  std::vector<model::tag> tags;
  std::unordered_set<word> seen;
  for (std::size_t i = 0; i < item.value.items.size(); ++i) {
    const auto& x = item.value.items[i];
    path here{where, i};
    if (x.kind != node_kind::scalar)
      out.add(x.at, here, "found " + describe(x) + ", expected a string");
    else if (!seen.insert(x.text).second)
      out.add(x.at, here, "the tag " + quoted(x.text) + " is listed twice");
    else {
      model::tag tag;
      tag.name = x.text;
      tags.push_back(std::move(tag));
    }
  }
  return tags;
}

bool may_mean_months(std::string_view text) {
  return text.size() > 1 && text.ends_with('M')
         && text.find_first_not_of("0123456789. ") == text.size() - 1;
}

std::string months_message(std::string_view text) {
  return quoted(text) + " may mean months or minutes; write " + std::string{trimmed(text, " M")}
         + "min, or days such as 30d. A monthly schedule is a cron expression, such as \"@monthly\"";
}

std::optional<model::parsable_long> read_time(const entry& item, const path& where, report& out,
                                              bool keep_number) {
  const member_reader member{item, where, out};
  auto text = member.number_text();
  if (!text)
    return std::nullopt;
  model::parsable_long time{*text};
  if (const auto value = resolve(item.value); value.kind == scalar_kind::integer) {
    hint_at_spelling(item.value, where, out);
    return keep_number ? model::parsable_long{value.integer} : time;
  }
  const auto in_part = model::duration_ms(time);
  if (model::has_reference(time) || !in_part)
    return time;
  // Maestro has no `every`, so there is no reading of it to keep.
  if (item.key.text == "every" && (may_mean_months(*text) || !model::whole_duration_ms(*text))) {
    if (may_mean_months(*text))
      out.add(item.at(), where, months_message(*text));
    else
      member.wrong("a duration such as 90s, 5min, 1.5h or 1d2h");
    return time;
  }
  if (may_mean_months(*text))
    out.hint(item.at(), where,
             quoted(*text) + " is read as minutes; for months, use days, such as 30d");
  if (const auto whole = model::whole_duration_ms(*text))
    return *whole == *in_part ? time : model::parsable_long{model::duration_words(*whole)};
  const std::string advice = "seconds, or a string such as 90s, 5min, 1.5h, 1d2h";
  if (*in_part == 0)
    out.hint(item.at(), where,
             "found " + quoted(*text) + ", which is not a duration; write " + advice);
  else if (text->find_first_of("-,.:/") != std::string::npos)
    member.wrong("a duration: " + advice);
  else
    out.hint(item.at(), where,
             quoted(*text) + " is read as " + model::duration_words(*in_part) + "; write "
               + advice);
  return time;
}

void report_ignored(const entry& item, const path& where, std::string message, reading& in) {
  if (in.strict)
    in.out.add(item.key.at, path{where, item.key.text}, std::move(message));
  else
    in.out.hint(item.key.at, path{where, item.key.text}, std::move(message));
}

void hint_at_key(const entry& item, const path& where, std::optional<model::step_kind> kind,
                 reading& in) {
  if (in.strict || hint_at_secret(item, where, in.out))
    return;
  if (in.out.hints_full() || in.mentioned.contains(item.key.text))
    return;
  if (auto ignored = ignored_setting_text(item, kind); !ignored.empty())
    in.out.hint(item.key.at, path{where, item.key.text},
                std::move(ignored));
  else if (const auto advice = isolation_advice(item, kind); !advice.empty())
    in.out.hint(item.key.at, path{where, item.key.text},
                std::string{advice});
  else if (const auto range = priority_advice(item); !range.empty())
    in.out.hint(item.key.at, path{where, item.key.text},
                std::string{range});
  else if (auto text = near_key_text(item.key.text, kind); !text.empty())
    in.out.hint(item.key.at, path{where, item.key.text}, std::move(text),
                std::string{misspelled_key(item.key.text, kind)});
}

std::string missing_text(const node& map, std::string_view key, std::string_view expected) {
  auto text = "missing required key " + quoted(key) + ", expected " + std::string{expected};
  for (const auto& item : map.entries)
    if (item.named() && item.key.text != key && is_near(item.key.text, key))
      return text + "; found the key " + quoted(item.key.text) + " on line "
             + std::to_string(item.key.at.line) + ", did you mean " + quoted(key) + "?";
  return text;
}

std::vector<model::step> read_level(const entry* jobs_entry, const entry* dag, const path& where,
                                    reading& in) {
  std::vector<job> jobs;
  std::vector<model::step> notifications;
  auto complete = true;
  auto ids = jobs_entry ? ids_in(jobs_entry->value) : std::nullopt;
  const auto* outer = std::exchange(in.level, ids ? &*ids : nullptr);
  if (jobs_entry) {
    path here{where, jobs_entry->key.text};
    if (member_reader{*jobs_entry, here, in.out}.is(node_kind::list, "a list of jobs"))
      for (std::size_t i = 0; i < jobs_entry->value.items.size(); ++i) {
        auto x = read_item(jobs_entry->value.items[i], path{here, i}, in);
        complete = complete && x.has_value();
        if (!x)
          continue;
        read_notifications(jobs_entry->value.items[i], x->step, path{here, i}, in, notifications);
        jobs.push_back(std::move(*x));
      }
  }
  // Where a job could not be read, its id would be reported as unknown.
  if (dag && complete)
    apply_dag(*dag, jobs, path{where, dag->key.text}, in.level, in.out);
  else if (!dag && !in.exact)
    add_implied_order(jobs, in);
  in.level = outer;
  std::vector<model::step> steps;
  steps.reserve(jobs.size());
  for (auto& x : jobs)
    steps.push_back(std::move(x.step));
  std::move(notifications.begin(), notifications.end(), std::back_inserter(steps));
  return steps;
}

} // namespace tutti::dsl
