#include "runtime/dsl/strict/effects.hpp"

#include "runtime/base/command_words.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/pipelines/flow_control_keys.hpp"
#include "runtime/dsl/pipelines/start_conditions.hpp"
#include "runtime/dsl/pod_keys.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/short_forms.hpp"
#include "runtime/dsl/strict/variables.hpp"
#include "runtime/params/interpolate.hpp"

#include <algorithm>
#include <span>

// Rejects keys of a strict document that are valid by the schema, but would be ignored or would
// mean something else. Examples are `run_as` on a job without a process, a `foreach` without
// values, a secret written as a param, and `=` in a condition. The schema sees one key at a time,
// while these checks need its neighbors and the params in scope. Each message says what to write
// instead.
//
// The *owner* is the workflow, loop or job whose keys are checked (owners.hpp).
namespace tutti::dsl::strict {

namespace {

std::span<const entry> entries_under(const node& map, std::string_view key) {
  const auto* found = map.find(key);
  return found == nullptr ? std::span<const entry>{} : std::span{found->value.entries};
}

/// Finds an entry by its bare name, so `run_as` also finds the expression `!run_as<string>`.
const entry* find_by_name(const node& map, std::string_view name) {
  const auto found = std::ranges::find_if(map.entries, [&](const entry& item) {
    return name_in_key(item.key.text) == name;
  });
  return found == map.entries.end() ? nullptr : &*found;
}

/// Advice for a map under `params` that looks like a secret, or like a misspelled long form. Empty
/// if the map is ordinary data, or if its key has a type that says so.
std::string_view advice_for_map(const entry& param) {
  const auto& map = param.value;
  const auto has_only = [&](std::initializer_list<std::string_view> keys) {
    return std::ranges::all_of(map.entries, [&](const entry& field) {
      return std::ranges::count(keys, field.key.text) > 0;
    });
  };
  if (name_in_key(param.key.text) != param.key.text || is_long_param(param))
    return {};
  if (map.find("secret") != nullptr && has_only({"secret", "prefix", "mask", "as"}))
    return "a parameter cannot be a secret; write it under the secrets of a job";
  const auto* type = map.find("type");
  const auto names_type = type != nullptr && model::parse_param_type(type->value.text);
  const auto is_declaration
    = (map.find("value") != nullptr || map.find("expression") != nullptr)
      && (names_type || map.find("validator") != nullptr)
      && has_only({"type", "value", "expression", "validator", "mode", "tags", "meta"});
  return is_declaration ? "the long form of a parameter needs a type in upper case, such as LONG"
                        : "";
}

class effect_checker {
public:
  effect_checker(const param_owner& owner, const reading& in)
    : owner_(owner),
      map_(owner.map),
      in_(in) {}

  void check() const {
    check_params();
    check_conditions();
    check_programs();
    check_limit_keys();
    check_dag();
    // Of a workflow in JSON, only the hooks come here, without the jobs and the deadline.
    if (const auto* hook = map_.find("on_late");
        hook && !owner_.kind && map_.find("jobs") && !map_.find("due") && !map_.find("alerting"))
      reject(*hook, R"(this has no effect without a deadline, such as due: "11:00")");
    if (owner_.kind == model::step_kind::foreach)
      check_loop();
    if (owner_.kind == model::step_kind::step) {
      check_type_keys();
      check_hidden_params();
    }
    const auto* past = map_.find("depends_on_past");
    if (const auto* timeout = map_.find("wait_timeout");
        timeout && past && !resolve(past->value).boolean && !map_.find("wait_for")
        && !map_.find("signal_dependencies"))
      reject(*timeout, "this has no effect without wait_for or depends_on_past: true");
  }

private:
  void reject(const entry& item, std::string message) const {
    in_.out.add(item.key.at, path{owner_.where, item.key.text}, std::move(message));
  }

  void check_params() const {
    const path where{owner_.where, "params"};
    for (const auto& param : entries_under(map_, "params")) {
      const path here{where, param.key.text};
      const auto name = name_in_key(param.key.text);
      if (const auto advice = advice_for_map(param); !advice.empty())
        in_.out.add(param.key.at, here,
                    std::string{advice} + ". For a map with these keys, write "
                      + quoted(param.key.text + "<pmap>"));
      if (owner_.kind == model::step_kind::subworkflow
          && (name == "subworkflow_id" || name == "subworkflow_version"))
        in_.out.add(param.key.at, here,
                    std::string{"this is no parameter; write "}
                      + (name == "subworkflow_id" ? "workflow_id" : "version")
                      + R"( beside "params")");
    }
  }

  void check_conditions() const {
    const auto check_one = [&](const node& text, std::string_view key) {
      if (is_assignment(text.text))
        in_.out.add(text.at, path{owner_.where, key}, std::string{assignment_message});
    };
    if (const auto* condition = map_.find("condition"))
      check_one(condition->value, "condition");
    if (const auto* transitions = map_.find("transition"))
      for (const auto& item : transitions->value.items)
        check_one(item, "transition");
    for (const auto& source : entries_under(map_, "dag"))
      for (const auto& item : source.value.items)
        check_one(item, "dag");
  }

  /// The `transition` of a job replaces its entry in `dag`.
  void check_dag() const {
    const auto* jobs = map_.find("jobs");
    const auto* dag = map_.find("dag");
    if (jobs == nullptr || dag == nullptr || dag->value.entries.empty())
      return;
    for (const auto& item : jobs->value.items)
      for (const auto& job : item.entries) {
        const auto* id = job.value.find("id");
        const auto* own = job.value.find("transition");
        const auto* edges = id && own ? dag->value.find(id->value.text) : nullptr;
        const auto is_lost = [&](const node& edge) {
          return std::ranges::count(own->value.items, edge.text, &node::text) == 0;
        };
        if (edges && !own->value.items.empty() && std::ranges::any_of(edges->value.items, is_lost))
          in_.out.add(edges->key.at, path{owner_.where, "dag"},
                      "this entry has no effect, because the job has its own \"transition\"; "
                      "list all its successors in one of the two");
      }
  }

  /// Rejects references in `state_expr` and in the options of an interpreter, because no value is
  /// pasted into code. A reference may still select the interpreter's program, its first word.
  void check_programs() const {
    if (const auto* rule = map_.find("state_expr"))
      for (const auto& name : params::references_in(rule->value.text))
        reject(*rule, "no value is pasted into an expression; write " + name
                        + " without a dollar sign and outside quotes, or $$ for a dollar sign");
    const auto* defaults = map_.find("defaults");
    for (const auto* program :
         {map_.find("interpreter"), defaults ? defaults->value.find("shell") : nullptr}) {
      const auto words = command_words(program ? program->value.text : "");
      if (words.size() > 1 && std::any_of(words.begin() + 1, words.end(), [](const auto& part) {
            return !params::references_in(part).empty();
          }))
        reject(*program, "no value is pasted into the options of an interpreter; read the "
                         "parameter in the script");
    }
  }

  void check_limit_keys() const {
    const auto* limits = map_.find("limits");
    if (limits == nullptr)
      return;
    for (const auto& limit : one_or_many(limits->value))
      if (const auto* key = limit.find("key"))
        for (const auto& item : one_or_many(key->value))
          for (const auto& name : model::limit_key_params(limit_key_param(item.text)))
            if (!is_known_param(name, owner_))
              in_.out.hint(item.at, path{owner_.where, "limits"},
                           "no parameter is named " + quoted(name)
                             + ", so the job fails unless the start of the run sets it");
  }

  void check_loop() const {
    const auto* values = map_.find("loop_params");
    if (values == nullptr && map_.find("ranges") == nullptr && map_.find("loop_rows") == nullptr)
      in_.out.add(map_.at, owner_.where,
                  "a foreach needs loop_params, loop_rows or ranges; a list under params is passed "
                  "whole to each iteration");
    for (const auto& range : entries_under(map_, "ranges"))
      if (values != nullptr && find_by_name(values->value, range.key.text) != nullptr)
        in_.out.add(range.key.at, path{owner_.where, "ranges"},
                    quoted(range.key.text) + " is defined twice, here and in loop_params");
  }

  /// Whether `type` is absent or names a built-in step type, and no job template has that name.
  bool has_built_in_type() const {
    const auto* type = map_.find("type");
    const auto* version = map_.find("type_version");
    return type == nullptr
           || (model::parse_step_type(type->value.text)
               && !(in_.find_template
                    && in_.find_template(type->value.text,
                                         version ? version->value.text : "default")));
  }

  void check_type_keys() const {
    if (const auto* version = map_.find("type_version"); version && has_built_in_type())
      reject(*version, "this has no effect unless type names a job template");
    if (const auto* version = map_.find("sub_type_version");
        version && !map_.find("sub_type") && has_built_in_type())
      reject(*version, "this has no effect without sub_type");
    const auto* type = owner_.type;
    if (const auto* account = find_by_name(map_, "run_as");
        account && type && !model::step_types::runs_process(type->id)
        && !model::step_types::accepts_pod(*type) && type->id != model::step_type::worker)
      reject(*account, "this applies only to jobs that run a process or a pod");
    if (const auto* pod = map_.find("kubernetes");
        pod && type && type->id == model::step_type::shell && !map_.find("sub_type")
        && has_built_in_type() && !names_pod_image(*pod))
      reject(*pod, "a pod needs an image; write kubernetes: {image: NAME}");
    if (const auto* interpreter = find_by_name(map_, "interpreter");
        interpreter && interpreter->key.text != "interpreter" && map_.find("command"))
      reject(*interpreter, "this applies only to a script, and has no effect on a command");
    if (const auto* memory = map_.find("job_memory_mb");
        memory && resolve(memory->value).kind != scalar_kind::integer)
      reject(*memory, "found " + describe(memory->value) + ", expected a number of megabytes");
  }

  /// Rejects a param that a variable of an outer `defaults` would hide. Scripts read params as
  /// variables, so the default would win although the param is written closer to the job.
  void check_hidden_params() const {
    if (code_of(owner_).empty() || &environment_owner(owner_) != &map_)
      return;
    const auto is_own = [&](std::string_view name) {
      return std::ranges::any_of(std::array{"env", "secrets"}, [&](const char* key) {
        return map_.find(key) != nullptr && find_by_name(map_.find(key)->value, name) != nullptr;
      });
    };
    for (const auto* inner = &owner_; inner->parent != nullptr; inner = inner->parent)
      for (const auto& [name, value] : inner->params)
        if (const auto* variable = find_default_variable(*inner->parent, name);
            variable != nullptr && !is_own(name) && !is_reference_to(variable->value, name))
          in_.out.add(value->at, owner_.where,
                      "the variable " + quoted(name) + " of defaults on line "
                        + std::to_string(variable->key.at.line)
                        + " hides this parameter; rename one of them, or set it in the job's env");
  }

  const param_owner& owner_;
  const node& map_;
  const reading& in_;
};

} // namespace

void check_effects(const param_owner& owner, const reading& in) {
  effect_checker{owner, in}.check();
}

void check_extra_info(const node& document, report& out) {
  for (const auto& item : entries_under(document, "extra_info"))
    if (item.key.text == "workflow" || std::ranges::count(request_words, item.key.text) > 0)
      out.add(item.key.at, path{"extra_info"},
              quoted(item.key.text)
                + " is a field of the request, so metadata cannot have this name");
}

} // namespace tutti::dsl::strict
