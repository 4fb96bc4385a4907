#include "runtime/dsl/strict/scripts.hpp"

#include "runtime/dsl/strict/shell_quoting.hpp"
#include "runtime/params/defaults.hpp"

#include <algorithm>
#include <set>

namespace tutti::dsl::strict {

namespace {

/// The map that has the `env` of a job.
node& environment_owner(const param_owner& job) {
  auto* pod = child_of(&job.map, "kubernetes");
  const auto is_pod = job.type == nullptr || job.type->id == model::step_type::kubernetes;
  return pod != nullptr && is_pod ? *pod : job.map;
}

/// The names in the `env` and `secrets` of the job and of the defaults around it.
std::set<std::string_view> explicit_variables(const param_owner& job) {
  std::vector<node*> maps{child_of(&environment_owner(job), "env"), child_of(&job.map, "secrets")};
  for (const auto* owner = job.parent; owner != nullptr; owner = owner->parent)
    for (const auto* key : {"env", "secrets"})
      if (&environment_owner(job) == &job.map)
        maps.push_back(child_of(child_of(&owner->map, "defaults"), key));
  std::set<std::string_view> names;
  for (const auto* map : maps)
    for (const auto& item : map == nullptr ? std::span<const entry>{} : std::span{map->entries})
      names.insert(name_in_key(item.key.text));
  return names;
}

/// The code with spaces in place of the parts that a shell reads in one of these ways.
std::string without_parts(const code_string& code, std::initializer_list<quoting> parts) {
  auto text = code.value->text;
  const auto states = quoting_of(code.is_shell_code ? text : std::string_view{});
  for (std::size_t i = 0; i < states.size(); ++i)
    if (std::ranges::count(parts, states[i]) > 0)
      text[i] = ' ';
  return text;
}

std::string with_escaped_dollars(std::string_view code) {
  std::string out;
  for (const auto c : code)
    out.append(c == '$' ? 2 : 1, c);
  return out;
}

} // namespace

void script_lowering::lower(const param_owner& job) {
  const auto all = code_of(job);
  if (all.empty())
    return;
  const auto is_set = explicit_variables(job);
  std::map<std::string, std::string> sources;
  for (const auto& code : all) {
    // A variable in a comment must not make the job depend on an output.
    const auto active = without_parts(code, {quoting::comment});
    for (const auto& use : variables_read_by(active)) {
      check_expansion(use, code, job);
      if (const std::string name{use.name}; !is_set.contains(use.name) && !sources.contains(name))
        sources.emplace(name, source_of(use, code, job));
    }
    warn_about_unset(code, job, is_set);
    code.value->text = with_escaped_dollars(code.value->text);
    code.value->literal_text = true;
  }
  std::erase_if(sources, [](const auto& source) { return source.second.empty(); });
  if (!sources.empty())
    add_variables(sources, job);
}

std::string script_lowering::source_of(const variable_use& use, const code_string& code,
                                       const param_owner& job) {
  const std::string name{use.name};
  if (is_known_param(name, job)) {
    const auto is_missing = may_run_in_pod(job)
                            || (is_derived_date(name) && job.find_param(name) == nullptr);
    return is_missing ? "${" + name + "}" : std::string{};
  }
  const auto output = jobs_.find_output(name);
  if (!output)
    return {};
  if (output->job_ids.size() > 1)
    out_.add(code.value->at, job.where,
             "the variable " + quoted(name) + " can mean the job " + quoted(output->job_ids[0])
               + " or " + quoted(output->job_ids[1]) + "; rename one of them");
  return "${" + std::string{output->name} + "@" + output->job_ids.front() + "}";
}

/// Rejects references that nothing would replace.
void script_lowering::check_expansion(const variable_use& use, const code_string& code,
                                      const param_owner& job) {
  const std::string name{use.name};
  if (!use.step.empty() && jobs_.has_job(use.step))
    return out_.add(code.value->at, job.where,
                    "code is passed as written, so ${" + name + "@" + std::string{use.step}
                      + "} is not replaced; read the environment variable "
                      + output_variable(use.step, name));
  if (!use.by_shell || code.is_shell_code
      || (!is_known_param(name, job) && !jobs_.find_output(name)))
    return;
  if (!code.is_list_item) {
    // In Perl, PHP and PowerShell this is a variable of the script.
    if (searches_left_ > 0 && --searches_left_ > 0)
      out_.hint(code.value->at, job.where,
                "code is passed as written, so $" + name + " is not replaced; to get the "
                  + "parameter, read the environment variable " + name);
    return;
  }
  out_.add(code.value->at, job.where,
           "a list is passed as written, and no shell replaces $" + name + " in it; write "
             + (may_run_in_pod(job) ? "$(" + name + "), which Kubernetes replaces"
                                    : std::string{"the command as one string"}));
}

/// A shell reads a misspelled variable as an empty string. What it does not expand, such as `$i`
/// in single quotes, is meant for another program.
void script_lowering::warn_about_unset(const code_string& code, const param_owner& job,
                                       std::set<std::string_view> known) {
  if (!code.is_shell_code)
    return;
  const auto expanded = without_parts(code, {quoting::comment, quoting::single_quotes,
                                             quoting::quoted_here_document, quoting::escaped});
  for (const auto& use : variables_read_by(expanded))
    if (use.by_shell && known.insert(use.name).second && !is_known_param(use.name, job)
        && !jobs_.find_output(use.name))
      warn_if_unassigned(use, code, job);
}

void script_lowering::warn_if_unassigned(const variable_use& use, const code_string& code,
                                         const param_owner& job) {
  constexpr std::size_t names_max = 1000;
  if (searches_left_ == 0)
    return;
  --searches_left_;
  if (assigns_variable(code.value->text, use.name))
    return;
  std::vector<std::string_view> names;
  for (const auto& built_in : params::system_defaults())
    names.push_back(built_in.name);
  for (const auto* owner = &job; owner != nullptr; owner = owner->parent)
    for (auto i = owner->params.begin(); i != owner->params.end() && names.size() < names_max; ++i)
      names.emplace_back(i->first);
  const auto advice = hint_for(use.name, names);
  // Names in upper case come from the system and from programs.
  const auto is_lower = std::ranges::any_of(use.name, [](char c) { return c >= 'a' && c <= 'z'; });
  if (is_lower || (!advice.empty() && use.name.find('_') != std::string_view::npos))
    out_.hint(code.value->at, job.where,
              "no parameter or output is named " + quoted(use.name)
                + ", so this variable is empty unless the start of the run sets it" + advice);
}

void script_lowering::add_variables(const std::map<std::string, std::string>& sources,
                                    const param_owner& job) {
  auto& owner = environment_owner(job);
  const auto is_computed = std::ranges::any_of(owner.entries, [](const entry& item) {
    return name_in_key(item.key.text) == "env"
           && (item.key.text != "env" || item.value.kind != node_kind::map);
  });
  if (is_computed)
    return out_.add(job.map.at, job.where,
                    "the code reads " + quoted(sources.begin()->first)
                      + ", which requires that env is written as a map");
  auto& env = child_map(owner, "env");
  for (const auto& [name, source] : sources) {
    auto& added = env.entries.emplace_back();
    added.key.kind = added.value.kind = node_kind::scalar;
    added.key.at = added.value.at = job.map.at;
    added.key.text = name;
    added.value.text = source;
  }
}

} // namespace tutti::dsl::strict
