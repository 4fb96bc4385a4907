#include "runtime/dsl/schema.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/step_type_schema.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <string>

namespace tutti::dsl {

namespace {

namespace json = boost::json;
using word = std::string_view;

json::string text(word x) {
  return json::string{json::string_view{x.data(), x.size()}};
}

json::array texts(word_list words) {
  json::array out;
  for (auto x : words)
    out.push_back(text(x));
  return out;
}

json::object type(std::initializer_list<word> names) {
  json::array all;
  for (auto x : names)
    all.push_back(text(x));
  return {{"type", std::move(all)}};
}

json::object ref(word name) {
  return {{"$ref", text("#/definitions/" + std::string{name})}};
}

/// A pattern that takes the words in any letter case: JSON Schema knows no other way.
std::string any_case(word_list words) {
  std::string out;
  for (auto x : words) {
    out += out.empty() ? "(" : "|";
    for (auto c : x) {
      const auto low = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
      if (low >= 'a' && low <= 'z')
        ((((out += '[') += low) += static_cast<char>(low - 32)) += ']');
      else
        out += c;
    }
  }
  return out + ")";
}

/// One of the words: as they are, so that editors offer them, or in another letter case.
json::object one_of(word_list words) {
  return {{"anyOf", json::array{json::object{{"enum", texts(words)}},
                                json::object{{"type", "string"},
                                             {"pattern", text("^" + any_case(words) + "$")}},
                                json::object{{"type", "null"}}}}};
}

json::object any_scalar() {
  return type({"string", "number", "boolean", "null"});
}

json::object map_of(json::value item) {
  return {{"type", json::array{"object", "null"}}, {"additionalProperties", std::move(item)}};
}

json::object list_of(json::value item) {
  return {{"type", json::array{"array", "null"}}, {"items", std::move(item)}};
}

json::object form_of(const key_decl& x) {
  switch (x.form) {
    case value_form::text:
    case value_form::number_text: {
      auto out = any_scalar();
      if (!x.words.empty()) // Others are allowed, these are to be offered.
        out = {{"anyOf", json::array{json::object{{"enum", texts(x.words)}}, std::move(out)}}};
      return out;
    }
    case value_form::strict_text:
      return type({"string", "null"});
    case value_form::integer:
      return type({"integer", "null"});
    case value_form::boolean:
      return type({"boolean", "null"});
    case value_form::word:
      return one_of(x.words);
    case value_form::tags: {
      auto out = list_of(type({"string", "number", "boolean"}));
      out["uniqueItems"] = true;
      return out;
    }
    case value_form::params:
      return {{"anyOf", json::array{ref("params"), json::object{{"type", "null"}}}}};
    case value_form::ranges:
      return map_of(ref("range"));
    case value_form::transitions:
      return ref("transitions");
    case value_form::jobs:
      return list_of(ref("jobItem"));
    case value_form::dag:
      return {{"anyOf", json::array{one_of(x.words), map_of(ref("transitions"))}}};
  }
  return {};
}

void add_properties(json::object& to, std::span<const key_decl> keys) {
  for (const auto& x : keys) {
    auto form = form_of(x);
    form["description"] = text(x.help);
    to[json::string_view{x.name.data(), x.name.size()}] = std::move(form);
  }
}

/// Asks for a key with a value.
json::object present(word name) {
  const json::object value{{"not", json::object{{"type", "null"}}}};
  return {{"required", json::array{text(name)}},
          {"properties", json::object{{json::string_view{name.data(), name.size()}, value}}}};
}

/// `allOf` entries that ask for a key or another name of it.
void add_required(json::array& to, std::span<const key_decl> keys) {
  for (const auto& x : keys) {
    if (!x.required)
      continue;
    json::array names;
    names.push_back(present(x.name));
    for (const auto& other : keys)
      if (other.same_as == x.name)
        names.push_back(present(other.name));
    for (const auto& step_type : model::step_types::all())
      if (x.name == "type" && !step_type.map.empty())
        names.push_back(present(step_type.map));
    to.push_back(json::object{{"anyOf", std::move(names)}});
  }
}

json::object param_rules() {
  return {{"type", "object"},
          {"propertyNames", ref("paramKey")},
          {"patternProperties", json::object{{"^!", ref("expression")}}},
          {"additionalProperties", ref("literal")}};
}

/// The values of shaped keys.
constexpr word shaped_definitions = R"yaml(
time: &time {type: [string, number], description: "Seconds, or a string such as 90s, 5min, 1.5h"}
count: &count {type: [integer, string]}
longTags: {type: array, contains: {type: object, required: [name]}}
longParams: &params
  type: object
  additionalProperties: &param
    type: object
    required: [type]
    properties: {type: {type: string}, value: {}, expression: {}, validator: {}, mode: {}, tags: {}}
catchup: &catchup {type: string, examples: [all, latest, none, 6h]}
defaults:
  type: object
  additionalProperties: false
  properties:
    shell: {type: string, description: "Runs scripts and commands, such as bash -eo pipefail"}
    env: {type: object}
    working_dir: {type: string}
    secrets: {type: object}
    retry: {$ref: '#/definitions/retry'}
    timeout: *time
    node_labels: {type: [object, array]}
    job_memory_mb: {type: integer}
    job_resources: {type: object}
    run_as: {type: string}
    sandbox: {type: object}
    container: {type: object}
schedule:
  type: [string, object]
  additionalProperties: false
  properties:
    cron: {type: string, description: "Minute, hour, day, month, weekday; or @daily and the like"}
    every: *time
    <<: &trigger
      timezone: {type: string}
      start: {type: [string, integer], description: First run of an interval}
      fuzzy_max_delay: *time
      catchup: *catchup
      params: {type: object, description: Params of the runs of this trigger}
      run_in_gap: {type: boolean, description: Also run on the day whose clock skips the time}
      every_minute: {type: boolean, description: Allow runs that are one minute apart}
      backfill_by_interval_start: {type: boolean, description: Backfills select by interval start}
timeTrigger:
  type: object
  required: [type]
  additionalProperties: false
  properties: {type: {type: string}, cron: {}, expression: {}, interval: *time, <<: *trigger}
signalTrigger:
  type: object
  properties:
    definitions: {additionalProperties: {properties: {match_params: {}, join_keys: {}, within: {}, window: {}, whole: {}}}}
    params: *params
    condition: {}
    dedup_expr: {}
    key_params: {}
signals: {type: object, additionalProperties: {type: [object, "null"]}}
inputs: {type: object, additionalProperties: {anyOf: [{type: [object, "null"]}, {enum: [all]}]}}
signalDependency:
  type: object
  properties:
    name: {}
    any_date_format: {}
    match_params:
      additionalProperties: {properties: {param: *param, operator: {enum: ["=", ">", ">=", "<", "<="]}}}
signalOutput: {type: object, properties: {name: {}, params: *params, payload: *params}}
retention:
  type: object
  properties: {max_age: *time, keep_failed: *time, max_runs: *count, min_runs: *count}
retry: &retry
  type: object
  properties:
    errors: {<<: *count, description: Retries after failures of the job itself}
    platform: {<<: *count, description: Retries after its process was lost}
    timeouts: {<<: *count, description: Retries after its timeout}
    backoff:
      description: "The pause, or {first, factor, most} for pauses that grow"
      properties: {first: *time, factor: *count, most: *time}
retryPolicy:
  type: object
  properties:
    error_retry_limit: *count
    platform_retry_limit: *count
    timeout_retry_limit: *count
    total_retry_limit: *count
    backoff: {properties: {type: {examples: [FIXED_BACKOFF, EXPONENTIAL_BACKOFF]}}}
hook:
  type: object
  properties:
    webhook: {description: URL that gets the result as JSON}
    chat: {description: "Incoming webhook of Slack, Mattermost or the like"}
    mail: {description: "An address, or a list of them"}
    job: {type: object, description: A job that runs last and does not change the result}
    message: {description: "The text; ${run_message} if absent"}
    headers: {type: object}
    subject: {}
    from: {}
    attach: {description: "Files of the run to attach: STEP or STEP/PATH"}
    smtp: {description: "smtp://HOST:PORT; the relay or sendmail of the node if absent"}
    smtp_user: {description: "The login at the relay: a name, or {secret: NAME}"}
    smtp_password: {type: object, description: "{secret: NAME}"}
    secrets: {type: object, description: "Headers whose values are secrets"}
    retry: *retry
    timeout: *time
)yaml";

json::value schema_of(word yaml) {
  auto x = yaml_to_json(yaml);
  invariant(x.has_value(), "the parts of the schema are valid YAML");
  return *std::move(x);
}

/// A value of another shape is a param, or what the fixed key of that name takes.
void add_shaped_properties(json::object& to, std::optional<model::step_kind> kind) {
  for (const auto& x : shaped_keys()) {
    if (!x.belongs_to(kind) || x.is_strict_only)
      continue;
    const auto* fixed = to.if_contains(x.name);
    json::object form{{"anyOf", json::array{schema_of(x.schema), fixed ? *fixed : ref("literal")}}};
    form["description"] = fixed ? fixed->at("description") : text(x.help);
    if (!x.example.empty())
      form["examples"].emplace_array().push_back(schema_of(x.example));
    to[x.name] = std::move(form);
  }
  if (kind == model::step_kind::step)
    add_step_type_properties(to);
}

/// A map with keys of the tables; all others are params.
json::object object_with(word help, std::optional<model::step_kind> kind,
                         std::span<const key_decl> some, std::span<const key_decl> more = {}) {
  auto out = param_rules();
  out["description"] = text(help);
  json::object properties;
  json::array required;
  for (auto keys : {some, more}) {
    add_properties(properties, keys);
    add_required(required, keys);
  }
  add_shaped_properties(properties, kind);
  out["properties"] = std::move(properties);
  out["allOf"] = std::move(required);
  return out;
}

/// `["!"] name ["<" type ">"] ["(" mode ")"]`
std::string key_pattern() {
  return R"(^!?[^!<>()\s]+(\s*<\s*)" + any_case(param_type_words) + R"(\s*>)?(\s*\(\s*)"
         + any_case(param_mode_words) + R"(\s*\))?$)";
}

json::object range_of_dates() {
  json::object properties;
  add_properties(properties, range_keys());
  return {{"type", "object"},
          {"properties", std::move(properties)},
          {"additionalProperties", false}};
}

json::object job_item() {
  json::object properties;
  json::object patterns;
  for (const auto& x : job_kinds) {
    properties[json::string_view{x.name.data(), x.name.size()}] = ref(x.name);
    patterns["^" + any_case(std::array{x.name}) + "$"] = ref(x.name);
  }
  patterns["^(step|template)$"] = type({"object"});
  return {{"type", "object"},
          {"description", "A job: one key, its kind"},
          {"minProperties", 1},
          {"maxProperties", 1},
          {"properties", std::move(properties)},
          {"patternProperties", std::move(patterns)},
          {"additionalProperties", false}};
}

json::object literal_schema() {
  const auto list = [](json::object item) {
    return json::object{{"type", "array"}, {"items", std::move(item)}};
  };
  return {{"anyOf", json::array{type({"string", "number", "boolean"}), list(type({"string"})),
                                list(type({"number"})), list(type({"boolean"})), ref("params"),
                                // A map of texts, whose keys may be anything.
                                json::object{{"type", "object"},
                                             {"additionalProperties", type({"string"})}}}}};
}

json::object expression() {
  return {{"description", "An expression"},
          {"anyOf", json::array{type({"string", "number", "boolean"}),
                                json::object{{"type", "array"}, {"items", ref("expression")}}}}};
}

json::object definitions() {
  auto out = schema_of(shaped_definitions).get_object();
  out["workflow"] = object_with("A workflow", std::nullopt, workflow_keys());
  for (const auto& x : job_kinds)
    out[json::string_view{x.name.data(), x.name.size()}] = object_with(x.help, x.kind, job_keys(),
                                                                       keys_of(x.kind));
  out["stepTypes"] = step_type_catalog();
  out["jobItem"] = job_item();
  auto transitions = list_of(type({"string", "number", "boolean", "null"}));
  transitions["description"] = "Job ids, IF condition THEN id, and optionally a final OTHERWISE id";
  out["transitions"] = std::move(transitions);
  out["range"] = range_of_dates();
  out["params"] = param_rules();
  out["paramKey"] = {{"type", "string"}, {"pattern", text(key_pattern())}};
  out["literal"] = literal_schema();
  out["expression"] = expression();
  return out;
}

} // namespace

json::object key_schema(const key_decl& key) {
  return form_of(key);
}

std::string any_case_pattern(word_list words) {
  return any_case(words);
}

json::value json_schema() {
  json::object properties;
  json::array one;
  for (auto x : root_words) {
    properties[json::string_view{x.data(), x.size()}] = ref("workflow");
    one.push_back(json::object{{"required", json::array{text(x)}}});
  }
  for (auto x : request_words)
    properties[x] = json::object{{"description", "As in the JSON form"}};
  return json::object{{"$schema", "http://json-schema.org/draft-07/schema#"},
                      {"title", "Tutti workflow"},
                      {"type", "object"},
                      {"properties", std::move(properties)},
                      {"oneOf", std::move(one)},
                      {"patternProperties", json::object{{"^x-", true}}},
                      {"additionalProperties", false},
                      {"definitions", definitions()}};
}

} // namespace tutti::dsl
