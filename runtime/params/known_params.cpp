#include "runtime/params/known_params.hpp"

#include "runtime/base/escapes.hpp"
#include "runtime/model/definition_fields/references.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/defaults.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <set>

// NOLINTBEGIN(misc-no-recursion): as deep as the definitions, whose number is limited
namespace tutti::params {

namespace {

/// Whether the text before a name makes it a reference, a variable of a script or a bind of SQL.
bool opens_param_read(std::string_view before) {
  constexpr std::string_view openers[] = {"$",   "${", "${#", "$(",   "%(",   "['",
                                          "[\"", "('", "(\"", "env.", "ENV{", "printenv "};
  if (before.ends_with(':'))
    return before.size() == 1 || (!is_alphanumeric(before.end()[-2]) && before.end()[-2] != ':');
  return std::ranges::any_of(openers, [&](auto opener) { return before.ends_with(opener); });
}

bool site_reads_param(const model::reference_site& site, std::string_view name) {
  const auto text = site.text;
  const auto is_in_word = [&](std::size_t at) {
    return at < text.size() && (is_alphanumeric(text[at]) || text[at] == '_');
  };
  for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1))
    if ((at == 0 || !is_in_word(at - 1)) && !is_in_word(at + name.size())
        && (site.is_expression || opens_param_read(text.substr(0, at))))
      return true;
  return false;
}

template <class Definition>
bool reads_param(const Definition& definition, std::string_view name) {
  auto found = false;
  model::for_each_reference(definition, [&](const model::reference_site& site) {
    found = found || site_reads_param(site, name);
  });
  return found;
}

/// The step's own param or loop param of this name, or null.
const model::param* own_definition_of(const model::step& step, const std::string& name) {
  if (!step.params)
    return nullptr;
  const auto* loop = step.params->find("loop_params");
  const auto* items = loop && loop->literal ? loop->literal->as<model::param_map>() : nullptr;
  return items && items->contains(name) ? items->find(name) : step.params->find(name);
}

bool is_set_by_trigger(const model::workflow& definition, const std::string& name) {
  const auto whole = model::to_json(definition);
  return std::ranges::any_of(std::array{"time_triggers", "signal_triggers"}, [&](const char* key) {
    const auto* triggers = whole.as_object().if_contains(key);
    return triggers && model::to_text(*triggers).find('"' + name + '"') != std::string::npos;
  });
}

class param_use_search {
public:
  param_use_search(const std::string& name, const workflow_lookup& find_workflow)
    : name_(name),
      find_workflow_(find_workflow) {}

  param_use in_workflow(const model::workflow& definition) {
    // As in Airflow, a run of a DAG takes any key into its `conf`.
    const auto is_dag = definition.params && definition.params->contains("airflow_dag");
    if (is_dag || std::ranges::count(known_param_names(definition), name_) > 0
        || reads_param(definition, name_) || is_set_by_trigger(definition, name_))
      return param_use::read;
    return in_steps(definition.steps);
  }

private:
  param_use in_steps(const std::vector<model::step>& steps) {
    auto use = param_use::none;
    for (const auto& step : steps)
      use = use == param_use::read ? use : std::max(use, in_step(step));
    return use;
  }

  param_use in_step(const model::step& step) {
    // The Python SDK declares all that its steps read.
    if (step.params && step.params->contains("tutti_fingerprint"))
      return param_use::none;
    if (const auto* own = own_definition_of(step, name_))
      return reads_param(*own, name_) ? param_use::read : param_use::hidden;
    if (reads_param(step, name_))
      return param_use::read;
    if (step.steps)
      return in_steps(*step.steps);
    if (step.type == model::step_type::subworkflow)
      return step.explicit_params == true ? param_use::none : in_child(step);
    return step.sub_type || step.type == model::step_type::notebook
               || step.type == model::step_type::template_
             ? param_use::possible
             : param_use::none;
  }

  param_use in_child(const model::step& step) {
    constexpr std::size_t children_max = 50;
    const auto* target = step.params ? step.params->find("subworkflow_id") : nullptr;
    const auto* id = target && target->literal ? target->literal->as<std::string>() : nullptr;
    if (id == nullptr || id->find('$') != std::string::npos || visited_.size() >= children_max)
      return param_use::possible;
    if (!visited_.insert(*id).second)
      return param_use::none;
    const auto child = find_workflow_(*id);
    return child ? in_workflow(*child) : param_use::possible;
  }

  const std::string& name_;
  const workflow_lookup& find_workflow_;
  std::set<std::string> visited_;
};

} // namespace

std::vector<std::string> known_param_names(const model::workflow& definition) {
  std::vector<std::string> known;
  if (definition.params)
    for (const auto& param : *definition.params)
      known.push_back(param.first);
  for (const auto& param : system_defaults())
    known.emplace_back(param.name);
  // The engine reads these from the run.
  known.insert(known.end(), {"priority", "run_as", "job_template_version"});
  return known;
}

param_use use_of_param(const model::workflow& definition, const std::string& name,
                       const workflow_lookup& find_workflow) {
  // SDKs send params of their own.
  if (name.starts_with("tutti_"))
    return param_use::read;
  return param_use_search{name, find_workflow}.in_workflow(definition);
}

} // namespace tutti::params

// NOLINTEND(misc-no-recursion)
