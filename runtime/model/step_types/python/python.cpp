#include "runtime/base/text.hpp"
#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/model/step_types/python/packages.hpp"
#include "runtime/model/step_types/settings.hpp"

#include <algorithm>

// The descriptor of the Python step type, which calls `MODULE:FUNCTION` through the SDK's runner.
// `validate` checks the literal settings at the push, and `make_command` checks the evaluated ones
// again and says how to launch the interpreter: fresh, as a fork of a warm one, or reused.
//
// A step with `dynamic` is a *driver*, whose function submits further steps. `dynamic` and `uses`
// must be literals, because the push checks the permissions for what those calls may use.
namespace tutti::model::step_types::python {

namespace {

constexpr step_type python_type_id{14};
constexpr std::size_t preload_max = 256;
constexpr std::size_t name_bytes_max = 1024;
/// The step of `tutti connection test`. It gets the drivers that a data step would get.
constexpr std::string_view connection_test_function = "tutti._data.connection_test:check";

/// Python identifiers joined by dots. Python itself judges characters outside ASCII.
bool is_dotted_name(std::string_view name) {
  auto at_start = true;
  for (const auto character : name) {
    const auto is_letter = (lower(character) >= 'a' && lower(character) <= 'z') || character == '_'
                           || static_cast<unsigned char>(character) >= 0x80;
    // A file such as `01-load.py` has no valid identifier as its name, but can be imported.
    if (!is_letter && !is_digit(character) && character != '-' && (character != '.' || at_start))
      return false;
    at_start = character == '.';
  }
  return !at_start && name.size() <= name_bytes_max;
}

status check_function(std::string_view function) {
  const auto colon = function.find(':');
  const auto module = function.substr(0, colon);
  if (colon == std::string_view::npos || !is_dotted_name(module) || module.ends_with(".py")
      || !is_dotted_name(function.substr(colon + 1)))
    return bad_request("python.function is \"" + std::string{function.substr(0, name_bytes_max)}
                       + "\"; write MODULE:FUNCTION, such as etl.orders:load for the function "
                         "load in etl/orders.py");
  return unit{};
}

/// Empty if the function is absent or is not known before the step runs.
std::string literal_function(const step& definition) {
  const auto* map = definition.params ? definition.params->find("python") : nullptr;
  if (map == nullptr || !map->literal)
    return {};
  const std::string* function = nullptr;
  if (const auto* strings = map->literal->as<string_map>())
    function = strings->find("function");
  if (const auto* entries = map->literal->as<param_map>())
    if (const auto* entry = entries->find("function"); entry != nullptr && entry->literal)
      function = entry->literal->as<std::string>();
  return function != nullptr && function->find('$') == std::string::npos ? *function : "";
}

status check_reuse(const step& definition, const value* reuse, const value* warm) {
  if (reuse == nullptr || *reuse != value{true})
    return unit{};
  if (definition.params && definition.params->contains("kubernetes"))
    return bad_request("python.reuse does not apply to a pod, which runs only one step; remove "
                       "python.reuse or kubernetes");
  if (warm != nullptr && *warm == value{false})
    return bad_request("python.reuse requires a warm start; remove python.reuse or python.warm");
  return unit{};
}

/// The entry `name` of the map `python`, if it is a literal. Null if it is absent or an expression,
/// or if the map is stored as a map of strings.
const value* literal_setting(const step& definition, std::string_view name) {
  const auto* map = definition.params ? definition.params->find("python") : nullptr;
  const auto* entries = map != nullptr && map->literal ? map->literal->as<param_map>() : nullptr;
  const auto* entry = entries != nullptr ? entries->find(name) : nullptr;
  return entry != nullptr && entry->literal ? &*entry->literal : nullptr;
}

/// Whether the map `python` has the entry, in any form.
bool has_python_setting(const step& definition, std::string_view name) {
  const auto* map = definition.params ? definition.params->find("python") : nullptr;
  if (map == nullptr || !map->literal)
    return false;
  const auto* entries = map->literal->as<param_map>();
  const auto* strings = map->literal->as<string_map>();
  return entries != nullptr ? entries->contains(name)
                            : strings != nullptr && strings->contains(name);
}

status check_driver(const step& definition) {
  const auto* dynamic = literal_setting(definition, "dynamic");
  if (has_python_setting(definition, "dynamic") && !(dynamic != nullptr && dynamic->as<bool>()))
    return bad_request("python.dynamic must be the literal true or false");
  if (is_driver(definition) && definition.cache)
    return bad_request("a step with python.dynamic cannot have cache; set it on its calls");
  if (is_driver(definition) && definition.runs_on)
    return bad_request("a hook cannot have python.dynamic; use a subworkflow");
  const auto* uses = literal_setting(definition, "uses");
  if (has_python_setting(definition, "uses")
      && !(is_driver(definition) && uses != nullptr && uses->as<std::vector<std::string>>()))
    return bad_request("python.uses must be a literal list, and requires python.dynamic");
  for (const auto& use : declared_uses(definition))
    if (!(use.starts_with("secret:") || use.starts_with("connection:")
          || use.starts_with("step_type:"))
        || use.ends_with(':') || use.find('$') != std::string::npos)
      return bad_request("python.uses has \"" + use.substr(0, name_bytes_max)
                         + "\"; write secret:NAME, connection:NAME or step_type:NAME");
  return unit{};
}

status check_packages_apply(const param_map& params) {
  for (const std::string name : {"container", "interpreter"})
    if (params.contains(name))
      return bad_request("python.packages does not apply to a step with " + name
                         + ", which has its own Python environment; install the packages there");
  return unit{};
}

status validate_packages(const step& definition) {
  const auto* setting = literal_setting(definition, "packages");
  const auto* list = setting != nullptr ? setting->as<std::vector<std::string>>() : nullptr;
  if (list == nullptr || list->empty())
    return unit{};
  auto known = *list;
  std::erase_if(known, [](const auto& package) { return package.find('$') != std::string::npos; });
  const auto checked = check_packages(known);
  return checked ? check_packages_apply(*definition.params) : checked;
}

status validate(const step& definition) {
  TUTTI_TRY(check_driver(definition));
  TUTTI_TRY(validate_packages(definition));
  TUTTI_TRY(check_reuse(definition, literal_setting(definition, "reuse"),
                        literal_setting(definition, "warm")));
  const auto function = literal_function(definition);
  return function.empty() ? status{unit{}} : check_function(function);
}

result<process_command> make_command(const command_inputs& inputs) {
  TUTTI_TRY(check_function(text_setting(inputs.settings, "function")));
  if (text_setting(inputs.settings, "function") == connection_test_function)
    return data_host_command(connection_test_function, {drivers_of_connections});
  auto preload = list_setting(inputs.settings, "preload");
  if (preload.size() > preload_max)
    return bad_request("python.preload has more than " + std::to_string(preload_max) + " modules");
  for (const auto& module : preload)
    if (!is_dotted_name(module))
      return bad_request("python.preload has \"" + module.substr(0, name_bytes_max)
                         + "\", which is not the name of a module");
  const auto* warm = inputs.settings.find("warm");
  const auto* reuse = inputs.settings.find("reuse");
  TUTTI_TRY(check_reuse(inputs.definition, reuse, warm));
  auto packages = list_setting(inputs.settings, "packages");
  std::ranges::sort(packages);
  if (!packages.empty())
    for (const auto& checked : {check_packages(packages), check_packages_apply(inputs.step_params)})
      TUTTI_TRY(checked);
  return process_command{.python = python_launch{.entry = "tutti._runtime.runner:main",
                                                 .preload = std::move(preload),
                                                 .warm = warm == nullptr || *warm == value{true},
                                                 .reuse = reuse != nullptr && *reuse == value{true},
                                                 .packages = std::move(packages)}};
}

std::vector<param_spec> entries() {
  return {
    {.name = "function", .help = "The function to call, as `MODULE:FUNCTION`", .required = true},
    {.name = "args",
     .type = param_type::map,
     .help = "Keyword arguments of the function",
     .is_data = true},
    {.name = "connection",
     .help = "A [connection](../guide/connections.md), passed as the file `$TUTTI_CONNECTION`",
     .is_connection = true},
    {.name = "preload",
     .type = param_type::string_array,
     .help = "Libraries that are imported once for all warm starts"},
    {.name = "warm",
     .type = param_type::boolean,
     .help = "Whether the step may start as a fork of a running interpreter",
     .default_value = value{true}},
    {.name = "reuse",
     .type = param_type::boolean,
     .help = "Whether the step may run in the interpreter of an earlier step of its run"},
    {.name = "dynamic",
     .type = param_type::boolean,
     .help = "Whether the function may submit [calls](dynamic-calls.md)",
     .in_form = false},
    {.name = "uses",
     .type = param_type::string_array,
     .help = "The secrets, connections and restricted step types that its calls may use",
     .in_form = false},
    {.name = "packages",
     .type = param_type::string_array,
     .help = "[Packages](../guide/resources.md#packages-for-one-step) to install for this step, "
             "each as `NAME==VERSION`"},
    {.name = "copy_bundle",
     .type = param_type::boolean,
     .help = "Whether the step starts in a copy of its bundle. Default: true",
     .in_form = false},
    {.name = "runner", .help = "Set by the Python SDK", .in_form = false}};
}

} // namespace

bool is_python_step(const step& definition) {
  return definition.type == python_type_id;
}

bool is_driver(const step& definition) {
  const auto* dynamic = is_python_step(definition) ? literal_setting(definition, "dynamic")
                                                   : nullptr;
  return dynamic != nullptr && *dynamic == value{true};
}

std::vector<std::string> declared_uses(const step& definition) {
  const auto* uses = is_driver(definition) ? literal_setting(definition, "uses") : nullptr;
  const auto* list = uses != nullptr ? uses->as<std::vector<std::string>>() : nullptr;
  return list != nullptr ? *list : std::vector<std::string>{};
}

descriptor describe() {
  return {.id = python_type_id,
          .name = "Python",
          .summary = "Calls a Python function",
          .map = "python",
          .params = {{.name = "python",
                      .type = param_type::map,
                      .help = "The function and its arguments",
                      .required = true,
                      .entries = entries()},
                     {.name = "interpreter",
                      .help = "The Python program. The default is that of the step's environment, "
                              "or else the server option `python`"}},
          .example = "python: {function: 'etl:load', args: {limit: 10}}",
          .validate = validate,
          .make_command = make_command,
          .pod = pod_support::executor};
}

} // namespace tutti::model::step_types::python
