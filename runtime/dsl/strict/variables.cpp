#include "runtime/dsl/strict/variables.hpp"

#include "runtime/base/command_words.hpp"
#include "runtime/base/text.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interval_dates.hpp"
#include "runtime/params/iso_dates.hpp"

#include <algorithm>
#include <array>

namespace tutti::dsl::strict {

namespace {

constexpr std::string_view variable_letters
  = "abcdefghijklmnopqrstuvwxyz_ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
constexpr std::size_t variable_name_max = 512;

bool ends_with_any(std::string_view text, std::initializer_list<std::string_view> endings) {
  return std::ranges::any_of(endings, [&](std::string_view end) { return text.ends_with(end); });
}

/// Whether `for`, `read` or an assignment can start after this.
bool is_command_start(std::string_view before) {
  before = before.substr(0, before.find_last_not_of(" \t") + 1);
  return before.empty()
         || ends_with_any(before, {"\n", ";", "&", "|", "(", "{", "export", "local", "readonly",
                                   "declare", "then", "else", "do", "let"});
}

bool is_shell_program(std::string_view command_line) {
  constexpr std::array<std::string_view, 6> shells{"sh", "bash", "dash", "ash", "ksh", "zsh"};
  return std::ranges::any_of(command_words(std::string{command_line}), [&](std::string_view part) {
    return std::ranges::count(shells, part.substr(part.rfind('/') + 1)) > 0;
  });
}

std::string_view default_shell(const param_owner& job) {
  for (const auto* owner = job.parent; owner != nullptr; owner = owner->parent)
    if (const auto* shell = child_of(child_of(&owner->map, "defaults"), "shell"))
      return shell->text;
  return "sh";
}

std::string_view interpreter_of(const param_owner& job, std::string_view script) {
  if (const auto* own = job.map.find("interpreter"))
    return own->value.text;
  return script.starts_with("#!") ? script.substr(2, script.find('\n') - 2) : default_shell(job);
}

/// An item is shell code if it follows `sh -c`.
void add_arguments(std::initializer_list<node*> lists, std::vector<code_string>& out) {
  auto has_shell = false;
  auto is_code = false;
  for (auto* list : lists)
    for (auto& item : list == nullptr ? std::span<node>{} : std::span{list->items}) {
      out.push_back({.value = &item, .is_list_item = true, .is_shell_code = is_code});
      is_code = has_shell && !is_code && item.text.starts_with('-') && item.text.ends_with('c');
      has_shell = has_shell || is_shell_program(item.text);
    }
}

} // namespace

std::vector<variable_use> variables_read_by(std::string_view code) {
  std::vector<variable_use> uses;
  for (auto at = code.find_first_of(variable_letters); at != std::string_view::npos;) {
    const auto end = std::min(code.find_first_not_of(variable_letters, at), code.size());
    auto before = code.substr(0, at);
    variable_use use{.name = code.substr(at, end - at),
                     .by_shell = ends_with_any(before, {"$", "${", "${#"})};
    if (const auto rest = code.substr(end, variable_name_max);
        before.ends_with("${") && rest.starts_with('@'))
      use.step = rest.substr(1, rest.find('}') - 1);
    before.remove_suffix(ends_with_any(before, {"\"", "'"}) ? 1 : 0);
    const auto is_read = use.by_shell
                         || ends_with_any(before, {"$(", "printenv ", "environ[", "environ.get(",
                                                   "etenv(", "ENV[", "ENV{", "ENVIRON[", "env."});
    if (is_read && !is_digit(use.name.front()) && use.name.size() <= variable_name_max)
      uses.push_back(use);
    at = code.find_first_of(variable_letters, end);
  }
  return uses;
}

bool assigns_variable(std::string_view script, std::string_view name) {
  const auto is_letter = [](char c) { return variable_letters.find(c) != std::string_view::npos; };
  for (auto at = script.find(name); at != std::string_view::npos; at = script.find(name, at + 1)) {
    const auto before = script.substr(0, at);
    const auto after = script.substr(at + name.size());
    if ((at > 0 && is_letter(before.back())) || (!after.empty() && is_letter(after.front())))
      continue;
    if (after.starts_with('=') && is_command_start(before)) {
      const auto assigned = after.substr(1, after.find_first_of(" \t\n;") - 1);
      if (trimmed(assigned, "\"'${}") != name || assigned.find('$') == std::string_view::npos)
        return true;
    }
    const auto command = before.substr(before.find_last_of("\n;|<") + 1);
    if (before.ends_with("for ")
        || (before.ends_with(' ') && command.find("read ") != std::string_view::npos))
      return true;
  }
  return false;
}

bool is_derived_date(std::string_view name) {
  return params::date_of_iso_name(name).has_value() || params::is_interval_date(name);
}

bool is_known_param(std::string_view name, const param_owner& owner) {
  constexpr std::array<std::string_view, 5> of_hooks{"run_status", "run_message", "failed_step",
                                                     "failure_message", "failure_log"};
  const auto in_loop = owner.parent != nullptr && owner.parent->kind.has_value();
  return owner.find_param(name) != nullptr || is_derived_date(name)
         || params::find_default(params::system_defaults(), name) != nullptr
         || params::find_default(params::step_defaults(), name) != nullptr
         || (in_loop && name == "loop_index")
         || (owner.is_hook && std::ranges::count(of_hooks, name) > 0);
}

std::string output_variable(std::string_view job_id, std::string_view output) {
  std::string name{job_id};
  std::ranges::replace_if(
    name, [](char c) { return c == '-' || c == '.'; }, '_');
  return name.append("__").append(output);
}

job_variables::job_variables(node& workflow, const reading& in) {
  for_each_owner(workflow, in, {.visit = [&](const param_owner& owner) {
                   if (const auto* id = owner.map.find("id"); id && owner.kind)
                     ids_[output_variable(id->value.text, "")].push_back(id->value.text);
                 }});
}

std::optional<job_variables::output> job_variables::find_output(std::string_view variable) const {
  for (auto at = variable.find("__"); at != std::string_view::npos;
       at = variable.find("__", at + 1))
    if (const auto found = ids_.find(variable.substr(0, at + 2));
        found != ids_.end() && at + 2 < variable.size())
      return output{found->second, variable.substr(at + 2)};
  return std::nullopt;
}

bool job_variables::has_job(std::string_view id) const {
  const auto found = ids_.find(output_variable(id, ""));
  return found != ids_.end() && std::ranges::count(found->second, id) > 0;
}

std::vector<code_string> code_of(const param_owner& job) {
  std::vector<code_string> code;
  const auto settings = settings_of(job.kind, job.type);
  const auto setting = [&](std::string_view name) {
    return find_setting(settings, name) != nullptr ? child_of(&job.map, name) : nullptr;
  };
  const auto add = [&](node* value, bool is_shell_code) {
    if (value != nullptr && value->kind == node_kind::scalar)
      code.push_back({.value = value, .is_shell_code = is_shell_code});
  };
  if (auto* script = setting("script"))
    add(script, is_shell_program(interpreter_of(job, script->text)));
  add(setting("command"), is_shell_program(default_shell(job)));
  add_arguments({setting("command")}, code);
  auto* pod = setting("kubernetes");
  add(child_of(pod, "entrypoint"), true);
  add(child_of(pod, "command"), false);
  add(child_of(pod, "args"), false);
  add_arguments({child_of(pod, "command"), child_of(pod, "args")}, code);
  add_arguments({child_of(child_of(child_of(pod, "pre_stop"), "exec"), "command")}, code);
  add(child_of(setting("notebook"), "init_command"), true);
  return code;
}

bool may_run_in_pod(const param_owner& job) {
  return job.map.find("kubernetes") != nullptr || job.map.find("notebook") != nullptr;
}

} // namespace tutti::dsl::strict
