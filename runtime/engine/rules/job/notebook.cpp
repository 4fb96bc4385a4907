#include "runtime/engine/rules/job/notebook.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/job/notebook_check.hpp"
#include "runtime/engine/rules/job/notebook_connection.hpp"
#include "runtime/engine/rules/job/papermill_json.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/model/commands.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/merge.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace tutti::engine {

namespace json = boost::json;

namespace {

/// Linux takes no longer argument of a program.
constexpr std::size_t argument_bytes_max = 131'071;

constexpr std::string_view repository = "maestro_notebook_git_repo";

/// Params that are no business of a notebook.
constexpr std::array<std::string_view, 7> left_out{
  "workflow_id",          "step_attempt_id",        "step_instance_uuid",
  "workflow_instance_id", "maestro_step_satisfied", "FIRST_TIME_TRIGGER_TIMEZONE",
  "INITIATOR_TIMEZONE"};

result<model::notebook_command> command_of(const step_memory& mem) {
  auto bad = [&](const std::string& why) {
    return error{ec::bad_request, "step " + to_string(mem.id) + ": " + why};
  };
  auto* given = mem.params ? mem.params->find("notebook") : nullptr;
  if (!given || !given->evaluated_result)
    return bad("the param notebook is missing");
  model::json_rules rules;
  rules.root = "notebook";
  auto settings = model::to_json(*given->evaluated_result);
  if (settings.is_object())
    settings.as_object().erase("connection");
  auto out = model::from_json<model::notebook_command>(settings, rules);
  if (!out)
    return bad(out.error().message);
  for (auto& [name, path] :
       {std::pair{"input_path", &out->input_path}, std::pair{"output_path", &out->output_path}})
    if (!*path || (*path)->empty())
      return bad(std::string{"notebook."} + name + " is missing");
  return out;
}

/// @pre `command_of` succeeds
std::string connection_script(const step_memory& mem) {
  const auto settings = model::to_json(*mem.params->find("notebook")->evaluated_result);
  const auto has_connection = settings.is_object() && settings.get_object().contains("connection");
  return has_connection ? std::string{notebook_connection_script} : std::string{};
}

// -- command line ---------------------------------------------------------------------------------

std::string sh_word(std::string_view text) {
  std::string out = "'";
  for (auto c : text)
    out += c == '\'' ? std::string{R"('\'')"} : std::string(1, c);
  return out + "'";
}

/// The command that an author lets run first. He may end it with `&&` himself, as Maestro wants it.
std::string beginning(const std::optional<std::string>& command) {
  if (!command)
    return {};
  auto end = command->find_last_not_of(" \t\r\n");
  if (end == std::string::npos)
    return {};
  auto out = command->substr(0, end + 1);
  auto joined = out.back() == '&' || out.back() == '|' || out.back() == ';';
  if (out.find_first_of("#\n") == std::string::npos)
    return out + (joined ? " " : " && ");
  // A comment or a here-document would swallow the rest of its line. `&&` directly after the braces
  // would disable `set -e` inside them.
  return joined ? out + "\n" : "{ :\n" + out + "\n}\n(exit $?) && ";
}

/// Fetches the repository and goes to the folder of the notebook.
std::string checkout(const model::notebook_command& x) {
  std::string out = "git clone ";
  if (x.git_submodules.value_or(false))
    out += "--recurse-submodules ";
  if (x.git_branch)
    out += "-b " + sh_word(*x.git_branch) + " ";
  out += sh_word(*x.git_repo) + " " + std::string{repository} + " && cd \""
         + std::string{repository} + "/$(dirname " + sh_word(*x.input_path) + ")\" && ";
  if (x.git_commit)
    out += "git checkout " + sh_word(*x.git_commit) + " && ";
  return out;
}

/// `params` is the option that hands the params over. With `checked_names`, the notebook must not
/// overwrite those params. That check passes if the notebook is remote, or `python3` is missing.
std::string papermill_line(const model::notebook_command& x, const std::string& program,
                           const std::string& params,
                           const std::optional<std::string>& checked_names) {
  auto has_repository = x.git_repo && !x.git_repo->empty();
  auto input = sh_word(*x.input_path);
  auto out = beginning(x.init_command);
  if (has_repository)
    out += checkout(x);
  if (has_repository)
    input = "\"$(basename " + input + ")\"";
  if (checked_names)
    out += "{ ! " + std::string{notebook_check_command} + " " + input + *checked_names
           + " 2>/dev/null; } && ";
  out += program + " " + input + " " + sh_word(*x.output_path) + " " + params + " --log-output";
  auto has_timeout = false;
  if (x.papermill_arguments)
    for (auto& argument : *x.papermill_arguments) {
      out += " " + sh_word(argument);
      has_timeout = has_timeout || argument.starts_with("--start_timeout")
                    || argument.starts_with("--start-timeout");
    }
  return has_timeout ? out : out + " --start_timeout 600";
}

/// Attaches the executed notebook however the script ends, unless it is from an earlier attempt.
std::string attach_on_exit(const std::string& output_path) {
  return "tutti_notebook=" + sh_word(output_path) + R"(
trap '[ ! -f "$tutti_notebook" ] || [ "$tutti_notebook" -ot "$TUTTI_PARAMS" ] ||
  cp -- "$tutti_notebook" "$TUTTI_ATTACHMENTS/notebook.ipynb"' EXIT
trap 'trap "" TERM; exit 143' TERM
)";
}

// -- params ---------------------------------------------------------------------------------------

/// papermill writes `NAME = VALUE`, which is a syntax error with these.
constexpr std::array<std::string_view, 36> python_keywords{
  "False", "None",     "True",  "and",    "as",   "assert", "async",  "await",    "break",
  "class", "continue", "def",   "del",    "elif", "else",   "except", "finally",  "for",
  "from",  "global",   "if",    "import", "in",   "is",     "lambda", "nonlocal", "not",
  "or",    "pass",     "raise", "return", "try",  "while",  "with",   "yield",    "__debug__"};

bool is_python_name(std::string_view name) {
  if (std::find(python_keywords.begin(), python_keywords.end(), name) != python_keywords.end())
    return false;
  auto is_letter = [](char c) {
    return c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  };
  return !name.empty() && is_letter(name.front())
         && std::all_of(name.begin(), name.end(),
                        [&](char c) { return is_letter(c) || (c >= '0' && c <= '9'); });
}

void add(json::object& out, std::string_view name, const model::value& x) {
  auto* text = x.as<std::string>();
  // An empty text is left out, unless that would uncover the value that it replaces.
  if (x.is_null() || (text && text->empty() && !out.contains(name)) || !is_python_name(name)
      || std::find(left_out.begin(), left_out.end(), name) != left_out.end())
    return;
  out[name] = model::to_json(x);
}

void add_all(json::object& out, const model::param_map& params) {
  for (auto& [name, x] : params)
    if (x.evaluated_result)
      add(out, name, *x.evaluated_result);
}

/// In the strict format, an empty string is a value, and no setting or property hides a param.
void add_strict_notebook_params(json::object& out, const step_memory& mem) {
  const auto is_setting = [&](std::string_view name) {
    return name == model::bundle_param
           || model::step_types::is_hiding_setting(mem.definition().type, name);
  };
  const auto set = [&](const std::string& name, const model::param& x) {
    if (x.evaluated_result && !x.evaluated_result->is_null() && is_python_name(name)
        && std::ranges::find(left_out, name) == left_out.end())
      out[name] = model::to_json(*x.evaluated_result);
  };
  for (const auto& [name, x] : mem.run->params())
    set(name, x);
  if (mem.params)
    for (const auto& [name, x] : *mem.params)
      if (!is_setting(name))
        set(name, x);
}

/// Whom alerts are meant for, and by when the run should be done.
void add_alerting(json::object& out, const model::alerting& x) {
  if (x.pagerduties)
    out["pager_duties"] = model::to_json(x).at("pagerduties");
  if (x.emails)
    out["notification_emails"] = model::to_json(x).at("emails");
  if (x.slack) {
    auto slack = model::to_json(*x.slack);
    json::object whom;
    for (auto* name : {"users", "channels"})
      if (auto* found = slack.as_object().if_contains(name))
        whom[name] = *found;
    out["slack"] = std::move(whom);
  }
  if (x.tct)
    out["tct"] = model::to_json(*x.tct);
}

/// The params that users set, each after a space. Nothing in Maestro's format, whose notebooks run
/// as papermill runs them.
std::optional<std::string> checked_param_names(const step_memory& mem) {
  if (model::step_types::find_strict_code(mem.definition()) == nullptr)
    return std::nullopt;
  std::string names;
  const auto add_names = [&](const model::param_map& params) {
    for (const auto& [name, x] : params)
      if (is_python_name(name) && name != model::bundle_param
          && !(x.source && params::is_system(*x.source))
          && !model::step_types::is_hiding_setting(mem.definition().type, name))
        names += " " + name;
  };
  add_names(mem.run->params());
  add_names(*mem.params);
  return names;
}

/// Empty if the step names none.
std::string container_image_of(const step_memory& mem) {
  const auto* given = mem.params ? mem.params->find("kubernetes") : nullptr;
  if (!given || !given->evaluated_result)
    return {};
  if (const auto* entries = given->evaluated_result->as<model::string_map>()) {
    const auto* image = entries->find("image");
    return image ? *image : std::string{};
  }
  const auto* entries = given->evaluated_result->as<model::value_map>();
  const auto* image = entries ? entries->find("image") : nullptr;
  return image && !image->is_null() ? params::to_text(*image) : std::string{};
}

} // namespace

status check_local_notebook(const step_memory& mem, const engine_options& options) {
  const auto image = container_image_of(mem);
  if (image.empty() || options.notebook_ignore_image)
    return unit{};
  return error{
    ec::precondition_failed,
    "The notebook names the container image [" + image
      + "], but Kubernetes is not configured on this node: set the tuttid option kubernetes-api, "
        "or set notebook-ignore-image to run such notebooks on the host as the server's user"};
}

std::string notebook_params(const step_memory& mem) {
  json::object out;
  auto& run = *mem.run;
  // What the system adds to every run is derived, not stored.
  auto facts = facts_of(run);
  for (auto& x : params::system_defaults())
    if (!run.params().contains(x.name))
      add(out, x.name, x.derive(facts, nullptr));
  add_all(out, run.params());
  add(out, "step_id", model::value{mem.id.step_id});
  if (mem.params)
    add_all(out, *mem.params);
  if (auto& timeout = mem.definition().timeout)
    out["StepTimeout"] = std::visit(
      [](auto& x) {
        if constexpr (std::is_same_v<std::decay_t<decltype(x)>, std::string>)
          return x;
        else
          return std::to_string(x);
      },
      timeout->v);
  if (auto& criticality = run.workflow->workflow.criticality)
    out["criticality"] = lower(to_string(*criticality));
  out["attempt_number"] = mem.state.attempt - 1;
  if (auto& alerting = run.properties().alerting)
    add_alerting(out, *alerting);
  out["owner"] = run.shown_owner();
  if (model::step_types::find_strict_code(mem.definition()) != nullptr)
    add_strict_notebook_params(out, mem);
  return papermill_json(model::to_text(json::value(std::move(out))));
}

result<std::string> notebook_script(const step_memory& mem) {
  auto command = command_of(mem);
  if (!command)
    return command.error();
  auto out = connection_script(mem)
             + papermill_line(*command, "papermill", "-y " + sh_word(notebook_params(mem)),
 checked_param_names(mem));
  if (out.size() > argument_bytes_max)
    return error{ec::bad_request, "step " + to_string(mem.id) + ": the command line with the "
                                    + "params of the notebook has " + std::to_string(out.size())
                                    + " bytes, a container takes at most "
                                    + std::to_string(argument_bytes_max)};
  return out;
}

result<std::string> local_notebook_script(const step_memory& mem, const std::string& papermill) {
  auto command = command_of(mem);
  if (!command)
    return command.error();
  auto program = sh_word(papermill);
  // The kernel runs in the environment of papermill, so that of the bundle takes precedence.
  if (!bundle_of(mem.definition()).empty())
    program = R"sh("$([ -n "$VIRTUAL_ENV" ] && command -v "$VIRTUAL_ENV/bin/papermill" || echo )sh"
              + program + ")\"";
  // An init command may bring it.
  auto has_beginning = !beginning(command->init_command).empty();
  std::string check
    = has_beginning
        ? ""
        : "command -v " + program
            + " >/dev/null || { echo 'papermill was not found: install it (pip install papermill "
              "ipykernel) and set the tuttid option papermill' >&2; exit 127; }\n";
  return check + connection_script(mem) + attach_on_exit(*command->output_path)
         + papermill_line(*command, program,
                          "-f \"$TUTTI_PARAMS\" --no-progress-bar --stdout-file -",
                          checked_param_names(mem))
         + "\n";
}

} // namespace tutti::engine
