#include "runtime/dsl/conversion/comparison.hpp"

#include "runtime/model/durations.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/shell/fail_fast.hpp"
#include "runtime/model/step_types/strict_code.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <array>

// The safety check of the conversion to the strict format. It compares the JSON of the original
// definition with that of the converted one, field by field. Only the differences that the
// conversion makes on purpose are allowed, so a bug in it fails the conversion instead of changing
// a workflow.
namespace tutti::dsl::conversion {

namespace {

using difference = std::optional<std::string>;

std::optional<std::int64_t> milliseconds_of(const boost::json::value& value) {
  return model::whole_duration_ms(value.is_string() ? std::string{value.get_string()}
                                                    : model::to_text(value));
}

bool is_duration_member(std::string_view name) {
  constexpr std::array<std::string_view, 7> names{"timeout",         "wait_timeout", "interval",
                                                  "fuzzy_max_delay", "max_age",      "keep_failed",
                                                  "catchup"};
  return std::ranges::count(names, name) > 0 || name.ends_with("_in_secs");
}

bool is_code_param(std::string_view path) {
  constexpr std::array<std::string_view, 7> endings{
    ".params.script",         ".params.command",           ".kubernetes.value.entrypoint",
    ".kubernetes.value.args", ".kubernetes.value.command", ".kubernetes.value.pre_stop",
    ".value.init_command"};
  return path.find(".steps[") != std::string_view::npos
         && std::ranges::any_of(endings, [&](std::string_view end) { return path.ends_with(end); });
}

/// Whether only the strict format gives a step or a param this field.
bool is_strict_mark(std::string_view name) {
  return name == model::step_types::strict_code_field || name == "escape" || name == "encoded"
         || name == "spelling" || name == "run_in_gap" || name == "strict_template"
         || name == "taken_only" || name == "strict_outputs" || name == "waits_for_past"
         || name == model::step_types::fail_fast_field;
}

bool has_param_type(const boost::json::value& param, const char* type) {
  const auto* found = param.is_object() ? param.get_object().if_contains("type") : nullptr;
  return found != nullptr && *found == type;
}

/// The entries of a map param in one form, whether it is a map of strings or a map of params.
boost::json::object entries_of(const boost::json::value* param) {
  boost::json::object out;
  const auto* value = param && param->is_object() ? param->get_object().if_contains("value")
                                                  : nullptr;
  if (value != nullptr && value->is_object())
    for (const auto& [name, entry] : value->get_object())
      out[name] = entry.is_object() ? entry
                                    : boost::json::object{{"value", entry}, {"type", "STRING"}};
  return out;
}

difference compare(const boost::json::value& before, const boost::json::value& after,
                   const std::string& path);

/// Compares one field, which is null on the side that lacks it, and allows the intended changes.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
difference compare_member(const boost::json::value* before, const boost::json::value* after,
                          std::string_view name, const std::string& path) {
  // A step's `env` may gain variables for the outputs that its code reads, but must keep its own.
  if (path.find(".steps[") != std::string::npos && name == "env"
      && (before == nullptr || !entries_of(before).empty())) {
    const auto added = entries_of(after);
    const auto is_kept = [&](const auto& variable) {
      return added.contains(variable.key()) && added.at(variable.key()) == variable.value();
    };
    return std::ranges::all_of(entries_of(before), is_kept) ? difference{} : path;
  }
  if (before == nullptr
      && (is_strict_mark(name) || (name == "sub_type_version" && *after == "default")))
    return std::nullopt;
  if (before == nullptr || after == nullptr)
    return path;
  if (is_code_param(path))
    return std::nullopt;
  if (is_duration_member(name) && milliseconds_of(*before)
      && milliseconds_of(*before) == milliseconds_of(*after))
    return std::nullopt;
  // A map of strings becomes a map of params when it gets `env` or a key with a type.
  if (has_param_type(*before, "STRING_MAP") && has_param_type(*after, "MAP"))
    return compare(entries_of(before), entries_of(after), path + ".value");
  return compare(*before, *after, path);
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
difference compare(const boost::json::value& before, const boost::json::value& after,
                   const std::string& path) {
  if (before.is_array() && after.is_array()
      && before.get_array().size() == after.get_array().size()) {
    for (std::size_t i = 0; i < before.get_array().size(); ++i)
      if (auto found = compare(before.at(i), after.at(i), path + "[" + std::to_string(i) + "]"))
        return found;
    return std::nullopt;
  }
  if (!before.is_object() || !after.is_object())
    return before == after ? difference{} : path;
  for (const auto* side : {&before, &after})
    for (const auto& member : side->get_object()) {
      const std::string name = member.key();
      if (side == &after && before.get_object().contains(name))
        continue;
      if (auto found = compare_member(before.get_object().if_contains(name),
                                      after.get_object().if_contains(name), name,
                                      std::string{path}.append(".").append(name)))
        return found;
    }
  return std::nullopt;
}

} // namespace

std::optional<std::string> first_difference(const model::workflow_create_request& original,
                                            const model::workflow_create_request& converted) {
  const auto found = compare(model::to_json(original), model::to_json(converted), {});
  return found ? difference{found->substr(1)} : std::nullopt;
}

} // namespace tutti::dsl::conversion
