#include "runtime/dsl/strict/structure.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/catchup.hpp"
#include "runtime/dsl/jobs.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/near_keys.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/strict/scalars.hpp"
#include "runtime/dsl/strict/schema.hpp"
#include "runtime/dsl/strict/settings.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/model/names/priority.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <utility>

// Checks a YAML tree against the strict schema. It is not a general validator: it follows only the
// keywords that give the structure (keys, and scalar, list or map), and picks the branch of an
// `anyOf` by the kind of the node. Each mistake therefore gets one message at its position, with a
// suggestion, instead of one for every branch. Unknown keys are errors, which is the purpose of the
// format: a typo cannot become a param.
//
// Valid durations are rewritten in place to their canonical spelling for the readers that follow.
namespace tutti::dsl::strict {

namespace {

/// A part of the schema, after its references were followed.
struct schema_part {
  const boost::json::object* keywords = nullptr;
  std::string_view name{}; ///< of its definition, if it is one
};

schema_part definition_named(std::string_view name) {
  return {&document_schema().at("definitions").at(name).as_object(), name};
}

/// Resolves a `$ref` to its definition. Any other schema is returned as it is.
schema_part follow(const boost::json::value& schema) {
  const auto* target = schema.as_object().if_contains("$ref");
  if (target == nullptr)
    return {&schema.as_object()};
  const std::string_view pointer = target->as_string();
  return definition_named(pointer.substr(pointer.rfind('/') + 1));
}

node_kind kind_of_type(const boost::json::value& type) {
  const std::string_view name = type.as_string();
  if (name == "null")
    return node_kind::null;
  if (name == "array")
    return node_kind::list;
  return name == "object" ? node_kind::map : node_kind::scalar;
}

/// Whether the schema accepts any node of this kind. Without `type` it accepts all kinds, except
/// that an `enum` has only scalars.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the schema
bool allows(schema_part schema, node_kind kind) {
  if (const auto* choices = schema.keywords->if_contains("anyOf"))
    return std::ranges::any_of(choices->as_array(),
                               [&](const auto& choice) { return allows(follow(choice), kind); });
  const auto* type = schema.keywords->if_contains("type");
  if (type == nullptr)
    return kind == node_kind::scalar || !schema.keywords->contains("enum");
  if (type->is_string())
    return kind_of_type(*type) == kind;
  return std::ranges::count(type->as_array(), kind, kind_of_type) > 0;
}

bool takes_integer(schema_part schema) {
  const auto* type = schema.keywords->if_contains("type");
  return schema.name == "time" || schema.name == "priority"
         || (type != nullptr && (type->is_array() ? type->at(0) : *type) == "integer");
}

std::string allowed_kinds(schema_part schema) {
  constexpr std::pair<node_kind, std::string_view> names[] = {{node_kind::scalar, "a single value"},
                                                              {node_kind::list, "a list"},
                                                              {node_kind::map, "a map"}};
  std::string out;
  for (const auto& [kind, name] : names)
    if (allows(schema, kind))
      out.append(out.empty() ? "" : " or ").append(name);
  return out;
}

std::vector<std::string_view> keys_in(const boost::json::object& properties) {
  std::vector<std::string_view> keys;
  for (const auto& property : properties)
    keys.emplace_back(property.key());
  return keys;
}

/// The key that replaces one of Maestro's format, or nothing.
std::string_view replacement_of(std::string_view key, std::optional<model::step_kind> kind) {
  if (key == "workflow_params" || key == "job_params" || key == "parameters")
    return "params";
  // As a parameter, it would let the step run on any node.
  if (key == "labels" && kind == model::step_kind::step)
    return "node_labels";
  for (const auto& known : kind ? keys_of(*kind) : workflow_keys())
    if (known.name == key)
      return known.same_as;
  return {};
}

class structure_checker {
public:
  explicit structure_checker(report& out) : out_(out) {}

  /// @param at the place of the value, or of its key if it is missing
  // NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
  void check(node& value, schema_part schema, place at, const path& where) {
    if (!allows(schema, value.kind))
      return out_.add(at, where, "found " + describe(value) + ", expected " + expected(schema));
    if (is_ambiguous_octal(value) && takes_integer(schema))
      return reject_octal(value, where, out_);
    if (schema.name == "time" || schema.name == "age" || schema.name == "catchup")
      return check_duration(value, schema.name, where);
    if (schema.name == "priority")
      return check_priority(value, where);
    if (const auto* choices = schema.keywords->if_contains("anyOf")) {
      const auto* choice = std::ranges::find_if(choices->as_array(), [&](const auto& one) {
        return allows(follow(one), value.kind);
      });
      return check(value, follow(*choice), at, where);
    }
    if (const auto* items = schema.keywords->if_contains("items"))
      for (std::size_t i = 0; i < value.items.size(); ++i)
        check(value.items[i], follow(*items), value.items[i].at, path{where, i});
    for (auto& item : value.entries)
      if (item.named())
        check_entry(item, schema, path{where, item.key.text});
  }

private:
  /// What an error says was expected. The keys of a workflow or job, which has `id`, are too many
  /// to list.
  static std::string expected(schema_part schema) {
    const auto* properties = schema.keywords->if_contains("properties");
    return properties != nullptr && !properties->as_object().contains("id")
             ? "a map with keys of " + listed(keys_in(properties->as_object()))
             : allowed_kinds(schema);
  }

  /// Checks one entry of a map against the map's schema, `parent`.
  // NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
  void check_entry(entry& item, schema_part parent, const path& where) {
    const auto& key = item.key.text;
    if (parent.name == "declaredParams") {
      if (is_long_param(item))
        check(item.value, definition_named("longParam"), item.at(), where);
      return;
    }
    const auto* properties = parent.keywords->if_contains("properties");
    if (properties == nullptr) {
      if (const auto* values = parent.keywords->if_contains("additionalProperties"))
        check(item.value, follow(*values), item.at(), where);
      return;
    }
    if (const auto* schema = properties->as_object().if_contains(key))
      return check(item.value, follow(*schema), item.at(), where);
    // The key is a known name with decorations, as in `!name` or `name<type>`.
    if (const auto* setting = properties->as_object().if_contains(name_in_key(key))) {
      if (!key.starts_with('!') || !setting->as_object().contains(expression_keyword))
        out_.add(item.key.at, where,
                 quoted(name_in_key(key))
                   + (key.starts_with('!') ? " cannot be an expression"
                                           : " is a setting, so its key takes no type or mode"));
      return;
    }
    // Root keys that start with `x-` are free for the author, for example to hold anchors.
    if (parent.keywords != &document_schema().as_object() || !key.starts_with("x-"))
      report_unknown(item, parent, keys_in(properties->as_object()), where);
  }

  void report_unknown(const entry& item, schema_part parent,
                      const std::vector<std::string_view>& known, const path& where) {
    const auto& key = item.key.text;
    auto message = "unknown key " + quoted(key);
    const auto* job = std::ranges::find(job_kinds, parent.name == "hookJob" ? "job" : parent.name,
                                        &job_kind::name);
    if (job == job_kinds.end() && parent.name != "workflow")
      return out_.add_unknown(item.key.at, where, message + ", expected one of " + listed(known),
                              key, known);
    const auto kind = job == job_kinds.end() ? std::nullopt : std::optional{job->kind};
    if (const auto other = replacement_of(key, kind); !other.empty())
      return out_.add(item.key.at, where, message + "; write " + quoted(other));
    if (kind == model::step_kind::step && (key == "shell" || key == "bash" || key == "sh"))
      return out_.add(item.key.at, where,
                      message + R"(; write "type: shell", and the commands under "script")");
    if (out_.full() || nearest_word(key, known).empty()) {
      const auto advice = other_meaning(key, kind);
      message += advice.empty() ? R"(; parameters belong under "params")" : "; " + advice;
    }
    out_.add_unknown(item.key.at, where, message, key, known);
  }

  /// Validates a duration, and rewrites it canonically. `name` is its definition in the schema:
  /// `time` (a bare number is seconds), `age` (of retained runs) or `catchup`. The last two need a
  /// unit.
  void check_duration(node& value, std::string_view name, const path& where) {
    // As an age, `6m` may mean months too. Its reader says so.
    if (name == "age" && (value.text.ends_with('M') || value.text.ends_with('m')))
      return;
    if (may_mean_months(value.text))
      return out_.add(value.at, where, months_message(value.text));
    const auto ms = model::whole_duration_ms(value.text);
    const auto is_bare_number = value.text.find_first_not_of("0123456789. ") == std::string::npos
                                || resolve(value).kind == scalar_kind::integer;
    if (name == "age" && is_bare_number) {
      out_.add(value.at, where,
               "the age " + shortened(value.text) + " has no unit; write "
                 + (ms == 0 ? "forever"
                            : shortened(value.text) + "d for days, or add s, min or h"));
    } else if (ms && name == "catchup" && is_bare_number) {
      out_.add(value.at, where,
               "found " + describe(value)
                 + ", which could be a count of runs; write all, latest, none or a duration with "
                   "a unit, such as 6h");
    } else if (ms && name == "age" && *ms == 0) {
      value.text = "0s"; // An age cannot be stored in milliseconds.
    } else if (ms) {
      value.text = model::duration_words(model::whole_duration_ms(plain_text(value)).value_or(*ms));
    } else if (name == "catchup" && !cron::parse_catchup(value.text)) {
      out_.add(value.at, where,
               "found " + describe(value)
                 + ", expected all, latest, none or a duration such as 6h");
    } else if (name == "time" && value.text.find('$') == std::string::npos) {
      out_.add(value.at, where,
               "found " + describe(value)
                 + ", expected a duration: seconds, or a string such as 90s, 5min, 1.5h, 1d2h");
    }
  }

  void check_priority(const node& value, const path& where) {
    const auto number = resolve(value);
    if (!value.text.starts_with('$')
        && (number.kind != scalar_kind::integer || number.integer < -model::priority_max
            || number.integer > model::priority_max))
      out_.add(value.at, where,
               "found " + describe(value) + ", expected an integer from -100 to 100");
  }

  report& out_;
};

} // namespace

void check_structure(node& value, std::string_view definition, const path& where, report& out) {
  const auto schema = definition.empty() ? schema_part{&document_schema().as_object()}
                                         : definition_named(definition);
  structure_checker{out}.check(value, schema, value.at, where);
}

} // namespace tutti::dsl::strict
