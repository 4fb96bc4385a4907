#include "runtime/model/step_types/approval/approval.hpp"

#include "runtime/base/duration.hpp"
#include "runtime/base/text.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/approval/scalar_text.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/settings.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>

// The descriptor and the settings of the Approval step type, which waits until a person approves or
// rejects. The waiting itself is in the step's executor. `request_from` reads the settings twice:
// at the push for the entries that are constant, and when the step starts for all of them.
// `input_values` checks what an approver enters against the declared inputs.
//
// A mistake must not weaken an approval, so an empty list of approvers is an error, and
// `on_timeout: approve` requires a default for each input.
namespace tutti::model::step_types::approval {

namespace {

constexpr std::size_t text_bytes_max = 4000;
constexpr std::size_t inputs_max = 20;
constexpr std::size_t list_items_max = 100;
constexpr std::int64_t timeout_max_ms = 120LL * 86'400'000;

constexpr std::pair<std::string_view, param_type> input_types[]
  = {{"string", param_type::text},
     {"integer", param_type::integer},
     {"number", param_type::decimal},
     {"boolean", param_type::boolean}};

/// Names that an input cannot have. Inputs become outputs of the step, and would collide with its
/// own outputs and settings, or with the fields of a report of outputs.
constexpr std::string_view reserved_names[] = {"approved", "approver", "comment",
                                               "approval", "params",   "artifacts"};

/// Parses the whole string as a finite number, which may have a fraction if `Number` is `double`.
template <class Number>
std::optional<value> whole_number(std::string_view text) {
  Number number{};
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failure != std::errc{} || end != text.data() + text.size()
      || !std::isfinite(static_cast<double>(number)))
    return std::nullopt;
  return value{number};
}

std::optional<value> typed_value(param_type type, const std::string& text) {
  if (type == param_type::text)
    return value{text};
  const auto word = lower(trimmed(text));
  if (type == param_type::integer)
    return whole_number<std::int64_t>(word);
  if (type == param_type::decimal)
    return whole_number<double>(word);
  return word == "true" || word == "false" ? std::optional{value{word == "true"}} : std::nullopt;
}

std::string comma_list(const std::vector<std::string>& items) {
  std::string out;
  for (const auto& item : items)
    out.append(out.empty() ? "" : ", ").append(item);
  return out;
}

result<std::vector<std::string>> read_choices(const boost::json::value& given) {
  // A reference to a list evaluates to its JSON.
  const auto list = given.is_string() ? parse_text(given.get_string())
                                      : result<boost::json::value>{given};
  const auto* items = list ? list->if_array() : nullptr;
  if (items == nullptr || items->empty() || items->size() > list_items_max)
    return bad_request("choices must be a list of 1 to 100 values");
  std::vector<std::string> choices;
  for (const auto& item : *items) {
    auto text = scalar_to_text(item);
    if (!text)
      return bad_request("choices must be strings, numbers or booleans");
    choices.push_back(std::move(*text));
  }
  return choices;
}

status read_input_field(input& out, std::string_view key, const boost::json::value& given) {
  if (key == "choices") {
    out.choices = TUTTI_TRY(read_choices(given));
    return unit{};
  }
  if (key != "type" && key != "description" && key != "default")
    return bad_request(std::string{key}
                       + " is unknown; an input accepts type, description, default, choices");
  auto text = scalar_to_text(given);
  if (!text || text->size() > text_bytes_max)
    return bad_request(std::string{key} + " must be a single value of at most 4000 bytes");
  if (key == "description") {
    out.description = std::move(*text);
  } else if (key == "default") {
    out.default_value = std::move(text);
  } else {
    const auto* known = std::find_if(std::begin(input_types), std::end(input_types),
                                     [&](const auto& type) { return type.first == lower(*text); });
    if (known == std::end(input_types))
      return bad_request("the type must be string, integer, number or boolean, not [" + *text
                         + "]");
    out.type = known->second;
  }
  return unit{};
}

/// `given` is the name of a type, or a map.
result<input> read_input(const std::string& name, const boost::json::value& given) {
  if (const auto flaw = reference_id_flaw(name))
    return bad_request(*flaw);
  if (std::count(std::begin(reserved_names), std::end(reserved_names), name) > 0)
    return bad_request("this name is reserved");
  input out{.name = name};
  const auto members = given.is_object() ? given.get_object()
                                         : boost::json::object{{"type", given}};
  for (const auto& member : members)
    TUTTI_TRY(read_input_field(out, member.key(), member.value()));
  // The choices and the default must themselves be valid values of the input.
  auto listed = out.choices;
  if (out.default_value)
    listed.push_back(*out.default_value);
  for (const auto& text : listed)
    TUTTI_TRY(parse_input(out, text));
  return out;
}

status read_inputs(request& out, const value* given) {
  const auto all = given != nullptr ? to_json(*given) : boost::json::value{};
  if (!all.is_object())
    return unit{};
  if (all.get_object().size() > inputs_max)
    return bad_request("approval.inputs may have at most 20 entries");
  for (const auto& member : all.get_object()) {
    const std::string name{member.key()};
    auto one = read_input(name, member.value());
    if (!one)
      return bad_request("approval.inputs." + name + ": " + one.error().message);
    if (out.approves_on_timeout && !one->default_value)
      return bad_request("approval.inputs." + name + " needs a default, as on_timeout is approve");
    out.inputs.push_back(std::move(*one));
  }
  return unit{};
}

status read_approvers(request& out, const value_map& settings) {
  const auto names = list_setting(settings, "approvers");
  // An empty list must not open the approval to everyone with the `run` role.
  if (settings.contains("approvers") && (names.empty() || names.size() > list_items_max))
    return bad_request("approval.approvers must list 1 to 100 users or groups");
  for (const auto& item : names) {
    std::string name{trimmed(item)};
    if (name != "everyone" && !name.starts_with("user:") && !name.starts_with("group:"))
      name.insert(0, "user:");
    if (name.ends_with(':') || name.size() > name_length_max)
      return bad_request("approval.approvers has [" + item + "]; expected NAME or group:NAME");
    out.approvers.push_back(std::move(name));
  }
  return unit{};
}

result<request> request_from(const value_map& settings) {
  request out{.prompt = text_setting(settings, "prompt"),
              .approves_on_timeout = text_setting(settings, "on_timeout") == "approve"};
  if (out.prompt.size() > text_bytes_max)
    return bad_request("approval.prompt may have at most 4000 bytes");
  if (const auto text = text_setting(settings, "timeout"); !text.empty()) {
    out.timeout_ms = whole_duration_ms(text).value_or(0);
    if (out.timeout_ms <= 0 || out.timeout_ms > timeout_max_ms)
      return bad_request("approval.timeout is [" + text
                         + "]; expected a duration of at most 120 days, such as 4h");
  }
  if (const auto* given = settings.find("exclude_starter")) {
    const auto text = scalar_to_text(to_json(*given));
    const auto flag = text ? typed_value(param_type::boolean, *text) : std::nullopt;
    if (!flag)
      return bad_request("approval.exclude_starter must be true or false");
    out.excludes_starter = *flag == value{true};
  }
  TUTTI_TRY(read_approvers(out, settings));
  TUTTI_TRY(read_inputs(out, settings.find("inputs")));
  return out;
}

/// Nothing if any part of the param is known only when the step runs.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the param, which the readers bound
std::optional<value> constant_value(const param& given) {
  if (!given.literal)
    return std::nullopt;
  const auto* entries = given.literal->as<param_map>();
  if (entries == nullptr)
    return json_text(*given.literal).find('$') == std::string::npos ? given.literal : std::nullopt;
  value_map out;
  for (const auto& [name, entry] : *entries) {
    auto known = constant_value(entry);
    if (!known)
      return std::nullopt;
    out.append(name, std::move(*known));
  }
  return value{std::move(out)};
}

status validate(const step& definition) {
  const auto* map = definition.params ? definition.params->find("approval") : nullptr;
  const auto* entries = map != nullptr && map->literal ? map->literal->as<param_map>() : nullptr;
  if (entries == nullptr)
    return unit{};
  if (entries->contains("notify"))
    return bad_request("approval.notify is a key of YAML; in JSON, add a step with runs_on "
                       "APPROVAL and hook_for");
  if (entries->contains("on_timeout") && !entries->contains("timeout") && !definition.timeout)
    return bad_request("approval.on_timeout requires approval.timeout");
  value_map known;
  for (const auto& [name, entry] : *entries)
    if (auto constant = constant_value(entry))
      known.append(name, std::move(*constant));
  const auto checked = request_from(known);
  return checked ? status{unit{}} : status{checked.error()};
}

} // namespace

descriptor describe() {
  return {
    .id = type_id,
    .name = "Approval",
    .summary = "Waits until a person approves or rejects it",
    .executor = executor_kind::approval,
    .map = "approval",
    .params
    = {{.name = "approval",
        .type = param_type::map,
        .help = "What to ask, and whom",
        .required = true,
        .entries
        = {{.name = "prompt", .help = "The question", .required = true, .is_data = true},
           {.name = "approvers",
            .type = param_type::string_array,
            .help = "Users and `group:NAME` entries that may answer. Default: whoever has the "
                    "`run` role"},
           {.name = "exclude_starter",
            .type = param_type::boolean,
            .help = "Whoever started the run, or restarted it with changes, may not answer"},
           {.name = "inputs",
            .type = param_type::map,
            .help = "Values to ask for, by name: a type, or a map with `type`, `description`, "
                    "`default` and `choices`"},
           {.name = "timeout",
            .help = "How long to wait, such as `4h`. Default: the step's `timeout`"},
           {.name = "on_timeout",
            .help = "The outcome if nobody answers in time",
            .default_value = value{std::string{"reject"}},
            .choices = {"reject", "approve"}},
           {.name = "notify",
            .type = std::nullopt,
            .help = "Notifications to send when the step starts to wait, written like `on_failure`",
            .in_form = false}}}},
    .secrets_path = {},
    .example = "approval: {prompt: Ship the release to production, timeout: 4h}",
    .validate = validate,
  };
}

result<request> read_request(const param_map& evaluated) {
  const auto settings = resolve_settings(*find(type_id), evaluated);
  return settings ? request_from(*settings) : settings.error();
}

std::vector<std::string> constant_approvers(const step& definition) {
  const auto* map = definition.type == type_id && definition.params
                      ? definition.params->find("approval")
                      : nullptr;
  const auto* entries = map != nullptr && map->literal ? map->literal->as<param_map>() : nullptr;
  const auto* listed = entries != nullptr ? entries->find("approvers") : nullptr;
  value_map known;
  if (auto constant = listed != nullptr ? constant_value(*listed) : std::nullopt)
    known.append("approvers", std::move(*constant));
  request out;
  return read_approvers(out, known) ? out.approvers : std::vector<std::string>{};
}

std::string_view type_name(const input& wanted) {
  for (const auto& [name, type] : input_types)
    if (type == wanted.type)
      return name;
  return "string";
}

result<value> parse_input(const input& wanted, const std::string& text) {
  if (text.size() > text_bytes_max)
    return bad_request("a value may have at most 4000 bytes");
  auto parsed = typed_value(wanted.type, text);
  if (!parsed)
    return bad_request("[" + text + "] is not of type " + std::string{type_name(wanted)});
  const auto is_chosen = [&](const auto& choice) {
    return typed_value(wanted.type, choice) == parsed;
  };
  if (!wanted.choices.empty()
      && std::none_of(wanted.choices.begin(), wanted.choices.end(), is_chosen))
    return bad_request("[" + text + "] is not one of " + comma_list(wanted.choices));
  return std::move(*parsed);
}

result<value_map> input_values(const request& asked, const string_map& given, bool approved) {
  std::vector<std::string> names;
  names.reserve(asked.inputs.size());
  for (const auto& wanted : asked.inputs)
    names.push_back(wanted.name);
  for (const auto& entry : given)
    if (std::count(names.begin(), names.end(), entry.first) == 0)
      return bad_request("the approval has no input [" + entry.first + "]"
                         + (names.empty() ? "" : "; it asks for " + comma_list(names)));
  value_map out;
  for (const auto& wanted : asked.inputs) {
    const auto* own = given.find(wanted.name);
    const auto text = own != nullptr ? std::optional{*own} : wanted.default_value;
    if (!text && approved)
      return bad_request("the input [" + wanted.name + "] of type " + std::string{type_name(wanted)}
                         + " is required");
    if (!text)
      continue;
    auto parsed = parse_input(wanted, *text);
    if (!parsed)
      return bad_request("invalid input [" + wanted.name + "]: " + parsed.error().message);
    out.append(wanted.name, std::move(*parsed));
  }
  return out;
}

} // namespace tutti::model::step_types::approval
