#include "runtime/dsl/json_forms/expansion.hpp"

#include "runtime/dsl/inference/other_spellings.hpp"
#include "runtime/dsl/json_forms/job_settings.hpp"
#include "runtime/dsl/json_forms/json_tree.hpp"
#include "runtime/dsl/json_forms/step_names.hpp"
#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/dsl/strict/structure.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/names/priority.hpp"
#include "runtime/model/push_defaults.hpp"

#include <boost/json/value.hpp>

#include <span>

// Lets a JSON request use the short forms of strict YAML, such as `schedule`, `retry` and
// `priority`. Before the JSON reader sees the request, each such field is converted to a YAML tree,
// checked against the strict schema, and replaced by the long form that the YAML reader produces.
// Clients therefore need no translation of their own, which could differ between SDKs (decision
// 60). A setting that is given in both forms is an error.
//
// `job_settings.cpp` expands the forms that depend on the params and steps.
namespace tutti::dsl {

namespace {

class form_expander {
public:
  /// With `whole_durations`, durations are read as in YAML. The strict format asks for that.
  form_expander(bool whole_durations, report& out)
    : whole_durations_(whole_durations),
      in_{.out = out, .find_template = no_templates_, .strict = true} {}

  void expand_request(boost::json::object& request) {
    move_properties(request);
    auto* properties = object_member(request, "properties");
    if (properties != nullptr && whole_durations_ && present_member(*properties, "retention"))
      expand_retention(properties->at("retention"));
    if (auto* workflow = object_member(request, "workflow")) {
      expand_time_triggers(*workflow);
      expand_times(*workflow, properties);
      expand_owner(*workflow, path{"workflow"});
    }
  }

private:
  /// Moves fields such as `owner` and `retention` to `properties`. YAML has them among the keys of
  /// the workflow, so JSON accepts them there too.
  void move_properties(boost::json::object& request) const {
    auto* workflow = object_member(request, "workflow");
    if (workflow == nullptr)
      return;
    expand_run_concurrency(*workflow);
    boost::json::object moved;
    for (const auto& field : *workflow)
      if (const auto* key = find_shaped_key(field.key(), std::nullopt);
          (key && key->home == member_home::properties) || field.key() == "step_concurrency")
        moved[field.key()] = field.value();
    for (const auto& field : moved)
      workflow->erase(field.key());
    if (!moved.empty() && present_member(request, "properties") == nullptr)
      request["properties"].emplace_object();
    const path root{"workflow"};
    if (auto* properties = object_member(request, "properties"))
      for (const auto& field : moved)
        if (!field.value().is_null() && !properties->emplace(field.key(), field.value()).second)
          in_.out.add(unknown_place, path{root, field.key()},
                      "this is set twice, here and in properties");
  }

  /// Joins `"run_strategy": "PARALLEL"` and `"workflow_concurrency": 3` into one object.
  void expand_run_concurrency(boost::json::object& workflow) const {
    constexpr std::string_view name = "workflow_concurrency";
    const path root{"workflow"};
    const auto* count = present_member(workflow, name);
    auto* rule = present_member(workflow, "run_strategy");
    if (count != nullptr && rule != nullptr && rule->is_string())
      *rule = boost::json::object{{"rule", *rule}, {name, *count}};
    else if (count != nullptr)
      in_.out.add(unknown_place, path{root, name},
                  R"(this has no effect without "run_strategy": "PARALLEL" beside it)");
    workflow.erase(name);
  }

  /// The value as a YAML tree, if it matches the named definition of the strict schema. Otherwise
  /// reports the errors, and returns nothing.
  std::optional<node> checked(const boost::json::value& value, std::string_view definition,
                              const path& where) const {
    auto tree = tree_of(value);
    const auto errors = in_.out.count();
    strict::check_structure(tree, definition, where, in_.out);
    return in_.out.count() == errors ? std::optional{std::move(tree)} : std::nullopt;
  }

  /// Runs the YAML reader of `key`, and returns the JSON that it produces. `owner` is a made-up
  /// workflow or job that has the key, and the keys that modify it.
  boost::json::value long_form(const node& owner, std::string_view key, const path& where,
                               std::optional<model::step_kind> kind = std::nullopt) {
    return find_shaped_key(key, kind)->read(owner.find(key)->value, where,
                                            {.in = in_, .map = owner, .params = no_params_});
  }

  void expand_retention(boost::json::value& retention) {
    const path root{"properties"};
    const path here{root, "retention"};
    node owner;
    if (auto tree = checked(retention, "retention", here)) {
      add_entry(owner, "retention", *std::move(tree));
      retention = long_form(owner, "retention", here);
    }
  }

  /// Expands `schedule` and `due`, with `timezone` and `catchup`, which only modify these two.
  void expand_times(boost::json::object& workflow, boost::json::object* properties) {
    const path root{"workflow"};
    auto* schedule = present_member(workflow, "schedule");
    auto* due = properties == nullptr ? nullptr : present_member(*properties, "due");
    node owner;
    if (const auto* zone = present_member(workflow, "timezone")) {
      if (!zone->is_string() || (schedule == nullptr && due == nullptr))
        in_.out.add(unknown_place, path{root, "timezone"},
                    "expected the name of a time zone, together with schedule or due");
      add_entry(owner, "timezone", tree_of(*zone));
      if (due != nullptr && due->is_string()) {
        add_entry(owner, "due", tree_of(*due));
        *due = long_form(owner, "due", path{root, "due"});
      }
    }
    if (const auto* catchup = present_member(workflow, "catchup")) {
      auto tree = checked(*catchup, "catchup", path{root, "catchup"});
      if (tree && (schedule == nullptr || !find_shaped_key("catchup", std::nullopt)->fits(*tree)))
        in_.out.add(unknown_place, path{root, "catchup"},
                    "expected all, latest, none or a duration, together with schedule");
      if (tree)
        add_entry(owner, "catchup", *std::move(tree));
    }
    if (schedule != nullptr) {
      const auto triggers = read_triggers(*schedule, std::move(owner));
      append_json_items(workflow["time_triggers"], triggers);
    }
    for (const auto* name : {"schedule", "timezone", "catchup"})
      workflow.erase(name);
  }

  /// Converts `schedule` to time triggers. The params of a trigger are in the JSON form already, so
  /// they are taken out before the YAML reader runs, and put back afterwards.
  boost::json::array read_triggers(boost::json::value& schedule, node owner) {
    const path root{"workflow"};
    const path here{root, "schedule"};
    auto* list = schedule.if_array();
    std::vector<boost::json::value> params;
    for (auto& item : list ? std::span{list->data(), list->size()} : std::span{&schedule, 1}) {
      auto* own = item.is_object() ? present_member(item.get_object(), "params") : nullptr;
      params.push_back(own == nullptr ? boost::json::value{} : std::exchange(*own, nullptr));
    }
    auto tree = checked(schedule, "schedule", here);
    if (!tree)
      return {};
    add_entry(owner, "schedule", *std::move(tree));
    const entry written{.key = {}, .value = std::move(owner)};
    const auto respelled = with_usual_spellings(written, in_).value_or(written);
    auto triggers = long_form(respelled.value, "schedule", here).as_array();
    for (std::size_t i = 0; i < triggers.size(); ++i)
      if (!params[i].is_null())
        triggers[i].as_object()["params"] = std::move(params[i]);
    return triggers;
  }

  /// Expands the short forms of a workflow or step, and then those of the steps below it.
  // NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the depth
  void expand_owner(boost::json::object& owner, const path& where) {
    expand_priority(owner, where);
    expand_durations(owner, where);
    if (auto* defaults = object_member(owner, "defaults")) {
      expand_durations(*defaults, path{where, "defaults"});
      expand_retry(*defaults, path{where, "defaults"});
    }
    for_each_json_step(owner, where,
                       [&](boost::json::object& step, model::step_kind kind, const path& here) {
                         if (kind == model::step_kind::step)
                           expand_retry(step, here);
                         expand_owner(step, here);
                       });
  }

  void expand_durations(boost::json::object& owner, const path& where) const {
    for (const auto* name : {"timeout", "wait_timeout"})
      if (auto* value = present_member(owner, name))
        expand_duration(*value, path{where, name});
    auto* policy = object_member(owner, "retry_policy");
    auto* backoff = policy == nullptr ? nullptr : object_member(*policy, "backoff");
    if (backoff == nullptr)
      return;
    const path policy_path{where, "retry_policy"};
    const path backoff_path{policy_path, "backoff"};
    for (auto& member : *backoff)
      if (member.key().ends_with("_in_secs") && member.value().is_string())
        expand_duration(member.value(), path{backoff_path, member.key()});
  }

  void expand_time_triggers(boost::json::object& workflow) const {
    auto* all = workflow.if_contains("time_triggers");
    const path root{"workflow"};
    const path list{root, "time_triggers"};
    for (std::size_t i = 0; all && all->is_array() && i < all->get_array().size(); ++i) {
      const path item{list, i};
      auto* trigger = all->get_array()[i].if_object();
      for (const auto* name : {"interval", "fuzzy_max_delay"})
        if (auto* value = trigger ? trigger->if_contains(name) : nullptr;
            value && value->is_string())
          expand_duration(*value, path{item, name});
      if (trigger != nullptr)
        warn_about_interval_zone(*trigger, item);
    }
  }

  void warn_about_interval_zone(boost::json::object& trigger, const path& where) const {
    const auto* zone = present_member(trigger, "timezone");
    if (zone != nullptr && *zone != "UTC" && present_member(trigger, "interval") != nullptr
        && present_member(trigger, "local_dates") == nullptr)
      in_.out.hint(unknown_place, path{where, "timezone"},
                   "timezone has no effect on an interval in time_triggers, as in Maestro; write "
                   "schedule with every instead");
  }

  void expand_duration(boost::json::value& value, const path& where) const {
    if (const auto tree = whole_durations_ ? checked(value, "time", where) : std::nullopt)
      value = time_member({.key = *tree, .value = *tree}, where, in_.out);
  }

  void expand_retry(boost::json::object& step, const path& where) {
    const path here{where, "retry"};
    const auto* retry = present_member(step, "retry");
    if (retry != nullptr && present_member(step, "retry_policy") != nullptr)
      in_.out.add(unknown_place, here, "retry_policy is set twice, in its long and its short form");
    if (auto tree = retry == nullptr ? std::nullopt : checked(*retry, "retry", here)) {
      node owner;
      add_entry(owner, "retry", *std::move(tree));
      step["retry_policy"] = long_form(owner, "retry", here, model::step_kind::step);
    }
    step.erase("retry");
  }

  /// `priority` is stored as a param.
  void expand_priority(boost::json::object& owner, const path& where) const {
    const path here{where, model::priority_param};
    const auto* priority = present_member(owner, model::priority_param);
    if (priority != nullptr && checked(*priority, "priority", here)) {
      const boost::json::object param{{"type", priority->is_string() ? "STRING" : "LONG"},
                                      {"value", *priority}};
      auto& params = owner["params"];
      if (params.is_null())
        params.emplace_object();
      if (params.is_object() && !params.get_object().emplace(model::priority_param, param).second)
        in_.out.add(unknown_place, here, "the priority is set twice, here and in params");
    }
    owner.erase(model::priority_param);
  }

  bool whole_durations_;
  template_lookup no_templates_;
  model::param_map no_params_;
  reading in_;
};

} // namespace

status expand_short_forms(boost::json::value& request, std::vector<mistake>* hints,
                          const template_lookup& templates) {
  auto* members = request.if_object();
  if (members == nullptr)
    return unit{};
  report out;
  if (members->contains(strict::version_key))
    out.hint(unknown_place, path{strict::version_key},
             "here this field is metadata; to read durations as in YAML, move it into workflow");
  auto* workflow = object_member(*members, "workflow");
  const auto* version = workflow ? present_member(*workflow, strict::version_key) : nullptr;
  const auto whole_durations = version != nullptr;
  const path root{"workflow"};
  if (whole_durations && *version != 1 && *version != 2)
    out.add(unknown_place, path{root, strict::version_key},
            "expected the number 2; a later format needs a newer release");
  if (workflow != nullptr)
    workflow->erase(strict::version_key);
  form_expander{whole_durations, out}.expand_request(*members);
  if (auto* expanded = object_member(*members, "workflow"))
    expand_job_settings(*expanded, templates, out);
  if (hints != nullptr)
    *hints = out.hints();
  return out.empty() ? status{unit{}} : with_step_names(out.to_error(), request);
}

result<model::workflow_create_request> read_json_workflow(boost::json::value request,
                                                          std::vector<mistake>* hints,
                                                          const template_lookup& templates,
                                                          error (*reword)(const error&)) {
  auto* workflow = request.is_object() ? object_member(request.get_object(), "workflow") : nullptr;
  const auto is_strict = workflow && present_member(*workflow, strict::version_key) != nullptr;
  TUTTI_TRY(expand_short_forms(request, hints, templates));
  auto parsed = model::from_json<model::workflow_create_request>(request);
  if (!parsed)
    return reword != nullptr ? reword(parsed.error()) : parsed.error();
  model::add_push_defaults(parsed->workflow, is_strict);
  return parsed;
}

std::optional<std::string> strict_document_in_json(std::string_view text) {
  if (text.find(R"("jobs")") == std::string_view::npos)
    return std::nullopt;
  auto document = model::parse_text(text);
  auto* root = document ? document->if_object() : nullptr;
  const auto* workflow = root == nullptr ? nullptr : object_member(*root, "workflow");
  if (workflow == nullptr || !root->contains(strict::version_key) || !workflow->contains("jobs"))
    return std::nullopt;
  // YAML has no surrogate pairs, and no unescaped DEL. Without pairs, errors keep their lines.
  const auto has_pairs = text.find("\\ud") != std::string_view::npos
                         || text.find("\\uD") != std::string_view::npos;
  std::string yaml;
  for (const auto& character : has_pairs ? model::to_text(*document) : std::string{text})
    yaml += character == '\x7f' ? std::string_view{"\\u007f"} : std::string_view{&character, 1};
  return yaml;
}

} // namespace tutti::dsl
