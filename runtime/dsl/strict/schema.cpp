#include "runtime/dsl/strict/schema.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/dsl/job_type.hpp"
#include "runtime/dsl/schema.hpp"
#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/step_type_schema.hpp"
#include "runtime/dsl/strict/settings.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/step_defaults.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <array>

// Builds the JSON Schema of the strict format, which editors use and against which the reader
// checks each document (`structure.cpp`). It is generated from the tables that the readers use: the
// fixed keys, the shaped keys, and the descriptors of the step types. A new key or setting
// therefore appears in the schema without a change here. Only the shapes of values that no table
// describes are written by hand, in `definitions.inc`.
namespace tutti::dsl::strict {

namespace {

using json_object = boost::json::object;
using json_array = boost::json::array;
using model::step_types::param_spec;

/// A short notation that `complete` turns into JSON Schema: `$ref` is a bare name, and a schema
/// with `properties` is an object that has no other keys.
constexpr std::string_view written_definitions =
#include "runtime/dsl/strict/definitions.inc"
  ;

boost::json::value parse_schema(std::string_view yaml) {
  auto parsed = yaml_to_json(yaml);
  invariant(parsed.has_value(), "the parts of the strict schema are valid YAML");
  return *std::move(parsed);
}

json_object reference(std::string_view name) {
  return {{"$ref", name}};
}

json_array list_of_one(boost::json::value item) {
  json_array list;
  list.push_back(std::move(item));
  return list;
}

/// A schema that matches the objects that have this key.
json_object with_key(std::string_view key) {
  return {{"required", list_of_one(boost::json::value(key))}};
}

/// Expands the short notation of `written_definitions` in a schema and all schemas within it.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the schema
void complete(boost::json::value& part) {
  auto* schema = part.if_object();
  if (schema == nullptr)
    return;
  if (auto* name = schema->if_contains("$ref"); name && !name->as_string().starts_with('#'))
    name->as_string().insert(0, "#/definitions/");
  if (schema->contains("properties")) {
    schema->emplace("type", "object");
    schema->emplace("additionalProperties", false);
  }
  for (auto& [keyword, value] : *schema) {
    if (keyword == "properties")
      for (auto& property : value.as_object())
        complete(property.value());
    else if (keyword == "anyOf")
      for (auto& choice : value.as_array())
        complete(choice);
    else if (keyword == "items" || keyword == "additionalProperties" || keyword == "then")
      complete(value);
  }
}

class schema_builder {
public:
  boost::json::value build() && {
    json_array types;
    for (const auto name : long_param_types)
      types.emplace_back(name);
    definitions_["declaredParam"].at_pointer("/if/properties/type")
      = json_object{{"enum", std::move(types)}};
    for (const auto name : model::default_param_names)
      definitions_["defaults"].at("properties").as_object()[name]
        = setting(*model::step_types::find_spec(model::step_types::process_params(), name));
    definitions_["workflow"] = owner(std::nullopt);
    json_object kinds;
    for (const auto& kind : job_kinds) {
      definitions_[kind.name] = owner(kind.kind);
      kinds[kind.name] = json_object{{"$ref", kind.name}, {"description", kind.help}};
    }
    // The job of a hook needs no ID, and cannot have hooks of its own.
    definitions_["hookJob"] = owner(model::step_kind::step);
    definitions_["hookJob"].as_object().erase("required");
    definitions_["hookJob"].at("allOf").as_array().push_back(
      reference("#/definitions/withoutHooks"));
    definitions_["jobItem"]
      = json_object{{"minProperties", 1}, {"maxProperties", 1}, {"properties", kinds}};
    for (auto& definition : definitions_)
      complete(definition.value());
    definitions_["stepTypes"] = step_type_catalog();
    json_object root{{"$schema", "http://json-schema.org/draft-07/schema#"},
                     {"title", "Tutti workflow, strict format"}};
    root.insert(definitions_["document"].as_object().begin(),
                definitions_["document"].as_object().end());
    definitions_.erase("document");
    root["definitions"] = std::move(definitions_);
    return root;
  }

private:
  /// The schema of the workflow (without `kind`), or of one kind of job. Aliases of keys, such as
  /// `job_params`, are left out, because the strict format has one spelling for each key.
  json_object owner(std::optional<model::step_kind> kind) const {
    json_object schema;
    json_object properties;
    json_array required;
    for (const auto keys :
         {kind ? job_keys() : workflow_keys(), kind ? keys_of(*kind) : std::span<const key_decl>{}})
      for (const auto& key : keys) {
        if (!key.same_as.empty() || key.name == "workflow_params" || key.name == "job_params")
          continue;
        properties[key.name] = fixed_key(key);
        if (key.required && key.name != "type")
          required.emplace_back(key.name);
      }
    for (const auto& key : shaped_keys())
      if (key.belongs_to(kind) && !key.help.empty())
        properties[key.name] = shaped(key);
    if (kind && properties.contains("jobs"))
      properties["jobs"].as_object()["allOf"] = list_of_one(reference("#/definitions/loopBody"));
    properties["params"] = reference("declaredParams");
    add_settings(all_settings(kind), schema, properties);
    if (kind == model::step_kind::step)
      schema["allOf"] = type_rules();
    schema["required"] = std::move(required);
    schema["properties"] = std::move(properties);
    return schema;
  }

  /// The schema of a key that Maestro's format has too. A hand-written definition takes precedence.
  json_object fixed_key(const key_decl& key) const {
    auto schema = key_schema(key);
    if (key.name == "timeout")
      schema = reference("time");
    else if (key.name == "run_strategy")
      schema = json_object{{"anyOf", json_array{std::move(schema), reference(key.name)}}};
    else if (definitions_.contains(key.name))
      schema = reference(key.name);
    schema["description"] = key.help;
    return schema;
  }

  /// The schema of a key of shaped_keys.cpp. A hand-written definition takes precedence.
  json_object shaped(const shaped_key& key) const {
    json_object schema;
    if (definitions_.contains(key.name))
      schema = reference(key.name);
    else if (key.home == member_home::hooks)
      schema = reference("hooks");
    else if (key.fits == is_signal_map)
      schema = reference("signals");
    else
      schema = fragment(key.schema).as_object();
    schema["description"] = key.help;
    if (!key.example.empty())
      schema["examples"].emplace_array().push_back(fragment(key.example));
    return schema;
  }

  /// Adds the settings of step types to `properties`. Many can also be an expression, with `!`
  /// before the name, as in `!timeout<long>`. One pattern in `schema` admits all such keys.
  // NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptor
  void add_settings(const std::vector<const param_spec*>& specs, json_object& schema,
                    json_object& properties) const {
    std::string computable;
    for (const auto* spec : specs) {
      auto property = setting(*spec);
      if (accepts_expression(*spec)) {
        property[expression_keyword] = true;
        computable.append(computable.empty() ? "" : "|").append(spec->name);
      }
      properties[spec->name] = std::move(property);
    }
    if (!computable.empty())
      schema["patternProperties"].emplace_object()["^!(" + computable + R"x()(<.+>)?(\(.+\))?$)x"]
        = json_object{};
  }

  /// The schema of one setting of a step type, from its descriptor.
  // NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptor
  json_object setting(const param_spec& spec) const {
    // These settings have a hand-written definition. The tests of the type below exclude nested
    // settings that merely share a name, such as the `command` list of a pod.
    constexpr std::array<std::string_view, 10> special{"script",     "query",    "command",
                                                       "bundle",     "pre_stop", "inputs",
                                                       "priority",   "env",      "job_memory_mb",
                                                       "node_labels"};
    json_object schema;
    if (spec.name == "notify") {
      schema = reference("hooks");
    } else if (std::ranges::count(special, spec.name) > 0
               && spec.type != model::param_type::string_array
               && (spec.name != "command" || !spec.type)) {
      schema = reference(spec.name);
    } else if (spec.entries.empty()) {
      schema = fragment(value_schema(spec.type)).as_object();
    } else {
      std::vector<const param_spec*> entries;
      entries.reserve(spec.entries.size());
      for (const auto& entry : spec.entries)
        entries.push_back(&entry);
      json_object properties;
      add_settings(entries, schema, properties);
      schema["properties"] = std::move(properties);
      if (spec.type != model::param_type::map)
        schema = json_object{{"anyOf", json_array{reference("text"), std::move(schema)}}};
    }
    if (!spec.help.empty())
      schema["description"] = spec.help;
    if (!spec.choices.empty())
      schema["examples"] = json_array(spec.choices.begin(), spec.choices.end());
    return schema;
  }

  /// A string is allowed everywhere, because it can be a reference.
  static std::string_view value_schema(std::optional<model::param_type> type) {
    using model::param_type;
    if (!type)
      return "{type: [string, number, boolean, array, object]}";
    if (type == param_type::text)
      return "{$ref: text}";
    if (type == param_type::string_map)
      return "{$ref: textMap}";
    if (type == param_type::map)
      return "{type: [object, string]}";
    if (type == param_type::boolean)
      return "{type: [boolean, string]}";
    return is_array(*type) ? "{type: [array, string], items: {$ref: text}}"
                           : "{type: [number, string]}";
  }

  /// The rules that depend on a job's type. A job of a built-in type must not have the settings of
  /// other types, and every job must name a type, with `type` or with a map such as `sql`.
  static json_array type_rules() {
    json_array rules;
    auto ways_to_name_type = list_of_one(with_key("type"));
    for (const auto& type : model::step_types::all()) {
      if (type.summary.empty())
        continue;
      const auto own = settings_of(model::step_kind::step, &type);
      std::string foreign;
      for (const auto* spec : all_settings(model::step_kind::step))
        if (!find_setting(own, spec->name))
          foreign.append(foreign.empty() ? "" : "|").append(spec->name);
      if (!type.map.empty())
        ways_to_name_type.push_back(with_key(type.map));
      const json_object names{{"not", json_object{{"pattern", "^!?(" + foreign + ")($|[<(])"}}}};
      rules.push_back(
        json_object{{"if", has_type(type)}, {"then", json_object{{"propertyNames", names}}}});
    }
    rules.push_back(json_object{{"anyOf", std::move(ways_to_name_type)}});
    return rules;
  }

  /// A schema that matches the jobs of this type: those with its name in `type`, and those that
  /// have its map and no `type`.
  static json_object has_type(const model::step_types::descriptor& type) {
    const auto pattern = model::step_types::has_exact_name(type.id)
                           ? std::string{type.name}
                           : any_case_pattern(std::array{type.name});
    const json_object name{{"type", "string"}, {"pattern", "^" + pattern + "$"}};
    json_object named{{"required", list_of_one("type")},
                      {"properties", json_object{{"type", name}}}};
    if (type.map.empty())
      return named;
    // Beside the map of another type, `kubernetes` only selects a pod.
    auto others = list_of_one(with_key("type"));
    for (const auto& other : model::step_types::all())
      if (type.id == model::step_type::kubernetes && &other != &type && !other.map.empty())
        others.push_back(with_key(other.map));
    auto implied = with_key(type.map);
    implied["not"] = json_object{{"anyOf", std::move(others)}};
    return {{"anyOf", json_array{std::move(named), std::move(implied)}}};
  }

  /// Most fragments occur many times, and each command that reads YAML builds the schema.
  boost::json::value fragment(std::string_view yaml) const {
    if (const auto* known = fragments_.if_contains(yaml))
      return *known;
    return fragments_[yaml] = parse_schema(yaml);
  }

  json_object definitions_ = parse_schema(written_definitions).as_object();
  mutable json_object fragments_;
};

} // namespace

const boost::json::value& document_schema() {
  static const auto schema = schema_builder{}.build();
  return schema;
}

} // namespace tutti::dsl::strict
