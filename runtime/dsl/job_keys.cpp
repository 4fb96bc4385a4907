#include "runtime/dsl/job_keys.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/dsl/approval_notifications.hpp"
#include "runtime/dsl/hints/ignored_keys.hpp"
#include "runtime/dsl/inference/util_calls.hpp"
#include "runtime/dsl/job_type.hpp"
#include "runtime/dsl/json_members.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/near_keys.hpp"
#include "runtime/dsl/pipelines/flow_control_keys.hpp"
#include "runtime/dsl/pipelines/start_conditions.hpp"
#include "runtime/dsl/pod_keys.hpp"
#include "runtime/dsl/secrets.hpp"
#include "runtime/dsl/typed_references.hpp"
#include "runtime/model/loop_rows.hpp"
#include "runtime/model/names/worker_type.hpp"
#include "runtime/model/step_types/approval/approval.hpp"

#include <algorithm>
#include <span>

namespace tutti::dsl {

namespace {

using model::step_kind;
using model::step_type;
using word = std::string_view;

constexpr word range_words[] = {"from", "to", "increment"};

model::param literal_param(model::param_type type, model::value literal) {
  model::param x;
  x.type = type;
  x.literal = std::move(literal);
  return x;
}

/// The maps that a step type reads, which are MAPs whatever they have.
std::vector<word> maps_of(step_type id) {
  const auto* type = model::step_types::find(id);
  if (!type || type->map.empty())
    return {};
  if (type->executor == model::step_types::executor_kind::http
      || type->executor == model::step_types::executor_kind::approval)
    return {type->map};
  return {"kubernetes", type->make_command ? type->map : "notebook"};
}

/// The steps of a type that has a job key of its own.
bool has_own_key(step_type x) {
  return x == step_type::foreach || x == step_type::while_ || x == step_type::subworkflow;
}

/// Whether a job template with the name of this step type takes precedence over the type.
bool may_be_template(step_type type, const node& job) {
  return (type == step_type::shell || type == step_type::worker
          || model::step_types::has_exact_name(type))
         && !job.find("sub_type");
}

/// One job, key by key; what depends on several keys is left for the end.
class job_reader {
public:
  job_reader(step_kind kind, const entry& item, const path& where, reading& in)
    : item_(item),
      where_(where),
      in_(in),
      params_(in.out),
      loop_params_(in.out, loop_texts(kind)) {
    x_.step.kind = kind;
  }

  job read() {
    if (x_.step.kind == step_kind::step)
      settings_type_ = find_settings_type();
    json_members members{item_.value, x_.step.kind, where_, in_};
    for (const auto& item : item_.value.entries)
      if (item.named() && !members.take(item, params_) && !read_common(item) && !read_special(item))
        read_param(item);
    if (!seen_id_)
      missing("id", "a string");
    finish();
    hint_at_wait_timeout();
    check_interpreter();
    for (auto name : maps_of(x_.step.type))
      params_.mean_params(name);
    x_.step.params = std::move(params_).take();
    if (in_.strict)
      mark_typed_references(item_.value, x_.step.type, *x_.step.params);
    members.apply(x_.step);
    x_.own_transition = x_.own_transition || !x_.step.transition.successors.empty();
    if (in_.exact && x_.step.params->empty() && !item_.value.find("job_params"))
      x_.step.params.reset();
    return std::move(x_);
  }

private:
  /// The job's type, if a descriptor defines its settings. It may come from a job template.
  const model::step_types::descriptor* find_settings_type() const {
    const auto* type = declared_type(item_.value);
    const auto* name = item_.value.find("type");
    if (name && in_.find_template && (!type || type->has_settings())) {
      const auto* version = item_.value.find("type_version");
      if (const auto id = in_.find_template(name->value.text,
                                            version ? version->value.text : "default"))
        type = model::step_types::find(*id);
    }
    return type && type->has_settings() ? type : nullptr;
  }

  /// A job that does nothing but wait can only mean its timeout for the wait.
  void hint_at_wait_timeout() const {
    const auto* timeout = item_.value.find("timeout");
    if (timeout && x_.step.type == step_type::noop && waits_before_start(item_.value)
        && !item_.value.find("wait_timeout") && !in_.exact)
      report_ignored(*timeout, where_,
                     "the timeout starts after the wait; to limit the wait, write wait_timeout",
                     in_);
  }

  void check_interpreter() const {
    const auto* interpreter = item_.value.find("interpreter");
    if (interpreter && x_.step.type == step_type::shell && item_.value.find("command"))
      report_ignored(*interpreter, where_,
                     "this applies only to a script, and has no effect on a command; write script "
                     "in place of command",
                     in_);
  }

  /// False if the entry is an ordinary param.
  bool read_setting(const entry& item) {
    const auto& key = item.key.text;
    const auto* spec = model::step_types::find_spec(settings_type_->params, key);
    if (key == "env")
      spec = model::step_types::find_spec(model::step_types::process_params(), key);
    if (spec)
      params_.add(as_setting(item, *spec), where_);
    else if (key == "kubernetes")
      params_.add(kubernetes_as_params(item), where_);
    return spec || key == "kubernetes";
  }

  bool is_approval_map(const entry& item) const {
    return settings_type_ != nullptr && settings_type_->id == model::step_types::approval::type_id
           && item.key.text == settings_type_->map;
  }

  /// Null unless the entry is a setting such as `sandbox` that has a computed entry.
  const model::step_types::param_spec* strict_process_map(const entry& item) const {
    namespace types = model::step_types;
    const auto is_computed = [](const entry& child) { return child.key.text.starts_with('!'); };
    if (!in_.strict || std::ranges::none_of(item.value.entries, is_computed))
      return nullptr;
    const auto* spec = types::find_spec(types::process_params(), item.key.text);
    return spec != nullptr && !spec->entries.empty() ? spec : nullptr;
  }

  void read_param(const entry& item) {
    if (is_approval_map(item))
      read_setting(without_notifications(item));
    else if (const auto* spec = strict_process_map(item))
      params_.add(as_setting(item, *spec), where_);
    else if (!settings_type_ || !read_setting(item))
      read_plain_param(item);
  }

  void read_plain_param(const entry& item) {
    const auto& key = item.key.text;
    const auto* type = item_.value.find("type");
    auto built_in = type ? model::parse_step_type(type->value.text) : std::nullopt;
    if (const auto* implied = type || x_.step.kind != step_kind::step ? nullptr
                                                                      : declared_type(item_.value))
      built_in = implied->id;
    const auto is_process = built_in && model::step_types::runs_process(*built_in);
    // Job templates, notebooks and subworkflows read params that the document does not show.
    const auto hands_on = x_.step.kind == step_kind::subworkflow || (type && !built_in)
                          || built_in == step_type::notebook;
    const auto isolates = key == "run_as"
                          || (is_process && key == "kubernetes" && names_pod_image(item))
                          || (is_process && key == "container" && item.value.find("image"));
    const auto runs_no_process = x_.step.kind == step_kind::step && !hands_on && built_in
                                 && !is_process && !item_.value.find("sub_type");
    if (runs_no_process && !in_.strict && is_process_setting(item) && !in_.mentioned.contains(key))
      in_.out.hint(item.key.at, path{where_, key},
                   "for this job type, this key is an ordinary param; it applies only to jobs that "
                   "run a process");
    else if (!isolates && (!hands_on || !is_process_word(key)))
      hint_at_key(item, where_, x_.step.kind, in_);
    if (built_in == step_type::shell && key == "script" && item.value.find("file"))
      in_.out.add(item.at(), path{where_, key},
                  "the server cannot read script files; push this workflow with tutti push, which "
                  "embeds the file, or write the script inline");
    if (key == "kubernetes"
        && (built_in == step_type::kubernetes || built_in == step_type::notebook))
      return params_.add(kubernetes_as_params(item), where_);
    if (key == "kubernetes" && x_.step.kind == step_kind::step
        && type_of_job(item_.value, in_) == model::step_types::find(step_type::shell)
        && (in_.strict || names_pod_image(item))) {
      auto pod = kubernetes_as_params(item);
      // Otherwise it may be an ordinary param, whose type must stay a map of strings.
      if (in_.strict || std::ranges::any_of(pod.value.entries, [](const entry& setting) {
            return setting.key.text.starts_with('!');
          }))
        pod.key.text += "<pmap>";
      return params_.add(pod, where_);
    }
    // A map of strings would take the key `!url` for a name.
    if (in_.strict && built_in == step_type::http && key == "http"
        && std::ranges::any_of(item.value.entries, [](const entry& setting) {
             return setting.key.text.starts_with('!');
           })) {
      auto request = item;
      request.key.text += "<pmap>";
      return params_.add(request, where_);
    }
    if (built_in != step_type::shell || key != "env")
      return params_.add(item, where_);
    auto texts = item;
    for (auto& variable : texts.value.entries)
      variable.value.literal_text = variable.value.literal_text
                                    || variable.key.text.find('<') == std::string::npos;
    // A map of strings would take the key of an expression for a name.
    if (in_.strict && std::ranges::any_of(texts.value.entries, [](const entry& variable) {
          return variable.key.text.starts_with('!');
        }))
      texts.key.text = "env<pmap>";
    params_.add(texts, where_);
  }

  static text_means loop_texts(step_kind kind) {
    return kind == step_kind::foreach ? text_means::array_reference : text_means::literal;
  }

  void missing(word key, word expected) {
    in_.out.add(item_.key.at, path{where_, key}, missing_text(item_.value, key, expected));
  }

  /// Whether the key is one that all kinds have.
  bool read_common(const entry& item) {
    path here{where_, item.key.text};
    member_reader member{item, here, in_.out};
    const auto& key = item.key.text;
    auto& step = x_.step;
    if (key == "id")
      read_id(item, here);
    else if (key == "name")
      step.name = member.text();
    else if (key == "description")
      step.description = member.text();
    else if (key == "failure_mode")
      step.failure_mode = member.word(model::parse_failure_mode, failure_mode_words);
    else if (key == "tags")
      step.tags = read_tags(item, here, in_.out);
    else if (key == "timeout")
      step.timeout = read_time(item, here, in_.out, in_.exact);
    else if (key == "transition") {
      if (member.is(node_kind::list, "a list of transitions")) {
        x_.own_transition = !item.value.items.empty();
        step.transition.successors = read_transition(item.value, here, in_.level, in_.out);
      }
    } else if (key == "job_params") {
      if (member.is(node_kind::map, "a map of params"))
        params_.replace(item.value, here);
    } else
      return false;
    return true;
  }

  void read_id(const entry& item, const path& here) {
    auto id = member_reader{item, here, in_.out}.text();
    // Another kind of value is reported as such.
    seen_id_ = item.value.kind != node_kind::null;
    if (!id)
      return;
    auto [first, fresh] = in_.job_ids.emplace(*id, item.value.at);
    if (!fresh)
      in_.out.add(item.value.at, here,
                  "duplicate job id " + quoted(*id) + "; it is first used on line "
                    + std::to_string(first->second.line));
    x_.step.id = std::move(*id);
  }

  /// Whether the key is one of this kind.
  bool read_special(const entry& item) {
    switch (x_.step.kind) {
      case step_kind::step:
        return read_job_key(item);
      case step_kind::subworkflow:
        return read_subworkflow_key(item);
      default:
        return read_loop_key(item);
    }
  }

  bool read_job_key(const entry& item) {
    const auto& key = item.key.text;
    if (key == "type")
      type_ = &item;
    else if (key == "type_version")
      version_ = member_reader{item, path{where_, key}, in_.out}.number_text();
    else
      return false;
    return true;
  }

  bool read_subworkflow_key(const entry& item) {
    const auto& key = item.key.text;
    path here{where_, key};
    member_reader member{item, here, in_.out};
    if (key == "workflow_id" || key == "subworkflow_id")
      target_ = member.text();
    else if (key == "version" || key == "subworkflow_version")
      version_ = member.number_text();
    else if (key == "sync")
      x_.step.sync = member.boolean();
    else if (key == "explicit_params")
      x_.step.explicit_params = member.boolean();
    else
      return false;
    return true;
  }

  /// False if the entry is an ordinary param, as it was before the key existed.
  bool read_loop_rows(const entry& item, const path& here) {
    if (item.value.kind != node_kind::map)
      return false;
    for (const auto* other : {"loop_params", "params", "ranges"})
      if (item_.value.find(other)) {
        report_ignored(item, where_,
                       std::string{"beside "} + other
                         + (in_.strict ? " this is not allowed" : " this is an ordinary param")
                         + "; to combine both, nest two loops",
                       in_);
        return false;
      }
    loop_params_.replace(item.value, here);
    has_loop_params_ = has_loop_rows_ = true;
    return true;
  }

  bool read_loop_key(const entry& item) {
    auto foreach = x_.step.kind == step_kind::foreach;
    const auto& key = item.key.text;
    path here{where_, key};
    member_reader member{item, here, in_.out};
    if (foreach && key == "loop_rows")
      return read_loop_rows(item, here);
    if (key == "loop_params" || key == "params") {
      if (member.is(node_kind::map, "a map of loop params")) {
        loop_params_.replace(item.value, here);
        has_loop_params_ = true;
      }
    } else if (key == "jobs")
      jobs_ = &item;
    else if (key == "dag")
      dag_ = &item;
    else if (foreach && (key == "concurrency" || key == "job_concurrency"))
      x_.step.concurrency = member.integer();
    else if (foreach && key == "ranges")
      ranges_ = &item;
    else if (!foreach && key == "condition")
      x_.step.condition = member.number_text();
    else
      return false;
    return true;
  }

  void finish() {
    switch (x_.step.kind) {
      case step_kind::step:
        return finish_job();
      case step_kind::subworkflow:
        return finish_subworkflow();
      default:
        return finish_loop();
    }
  }

  /// A type that is no step type names a job template, whose step type counts, or else a type for
  /// workers. Clients that know no `Shell` or `Worker` steps may have a template of that name, and
  /// mean it.
  void finish_job() {
    if (!type_ || type_->value.kind == node_kind::null)
      return infer_type();
    path here{where_, "type"};
    auto type = member_reader{*type_, here, in_.out}.text();
    if (!type)
      return;
    auto found = model::parse_step_type(*type);
    if (found && has_own_key(*found)) {
      in_.out.add(type_->at(), here,
                  "found " + describe(type_->value)
                    + ", expected a step type; write the job under the key "
                    + quoted(to_string(*found)) + " instead of \"job\"");
      return;
    }
    auto version = version_.value_or("default");
    if (in_.find_template && (!found || may_be_template(*found, item_.value)))
      if (auto of_template = in_.find_template(*type, version)) {
        found = of_template;
        x_.step.sub_type = *type;
        take_template_version(*found, here);
      }
    // Only a template has a version, and only the server knows the templates.
    const auto has_unchecked_version = version_ && !in_.find_template;
    if (!found && (in_.strict || has_unchecked_version)
        && model::reads_as_worker_type(*type))
      return finish_unknown_template(*type, here);
    if (!found && !version_ && model::reads_as_worker_type(*type)) {
      found = step_type::worker;
      if (!in_.find_template)
        in_.out.hint(type_->at(), here,
                     describe(type_->value)
                       + " is treated as a worker step type; only the server knows whether it is a "
                         "job template");
      x_.step.sub_type = *type;
    }
    if (found)
      x_.step.type = *found;
    else
      in_.out.add_unknown(type_->at(), here,
                          "unknown step type or job template " + quoted(*type)
                            + (version == "default" ? "" : " in version " + quoted(version)),
                          *type, job_type_words(), error_reason::unknown_step_type);
  }

  /// Without a server, the name is taken for a template. That of a project's template has a dot.
  void finish_unknown_template(const std::string& name, const path& where) {
    x_.step.type = step_type::template_;
    x_.step.sub_type = name;
    x_.step.sub_type_version = version_;
    const auto for_workers = "; for a worker, write type: worker and sub_type: " + name;
    if (in_.find_template)
      in_.out.add_unknown(type_->at(), where,
                          "unknown step type or job template " + quoted(name)
                            + (version_
                                 ? " in version " + quoted(*version_)
                                 : "; list the templates with 'tutti template list'" + for_workers),
                          name, job_type_words(), error_reason::unknown_step_type);
    else if (name.find('.') == std::string::npos)
      in_.out.hint(type_->at(), where,
                   "only the server knows whether " + quoted(name) + " is a job template"
                     + for_workers);
  }

  /// In Maestro, `type_version` only selects the step type.
  void take_template_version(step_type type, const path& where) {
    if (type == step_type::template_ || in_.strict)
      x_.step.sub_type_version = version_;
    else if (version_.value_or("default") != "default" && !item_.value.find("sub_type_version"))
      in_.out.hint(type_->at(), where,
                   "type_version does not select the version that runs; add sub_type_version", {},
                   error_reason::template_not_found);
  }

  void infer_type() {
    const auto implied = types_implied_by_maps(item_.value);
    if (implied.empty())
      missing("type", "a step type or a job template");
    else if (implied.size() == 1)
      x_.step.type = implied.front()->id;
    else
      in_.out.add(item_.key.at, path{where_, "type"},
                  "the job has the maps " + quoted(implied[0]->map) + " and "
                    + quoted(implied[1]->map) + ", so its type is ambiguous; add the key \"type\"");
  }

  void finish_subworkflow() {
    x_.step.type = step_type::subworkflow;
    auto set = [&](const char* name, std::string text) {
      params_.set(name, literal_param(model::param_type::text, model::value{std::move(text)}));
    };
    if (target_ || !params_.has("subworkflow_id"))
      set("subworkflow_id", target_.value_or(x_.step.id));
    if (version_)
      set("subworkflow_version", std::move(*version_));
  }

  void finish_loop() {
    auto foreach = x_.step.kind == step_kind::foreach;
    x_.step.type = foreach ? step_type::foreach : step_type::while_;
    if (ranges_)
      read_ranges();
    const auto as_param = !has_loop_params_ && !ranges_ && params_.has("loop_params");
    if (!foreach && !has_loop_params_ && !as_param)
      missing("loop_params", "a map of loop params; {} if there are none");
    if (!foreach && !x_.step.condition)
      missing_condition();
    if (x_.step.condition)
      x_.step.condition = qualify_util_calls(*x_.step.condition);
    if (!as_param) {
      auto values = literal_param(model::param_type::map,
                                  model::value{std::move(loop_params_).take()});
      if (has_loop_rows_)
        model::mark_loop_rows(values);
      params_.set("loop_params", std::move(values));
    }
    if (!jobs_ || jobs_->value.kind == node_kind::null)
      missing("jobs", "a list of jobs");
    x_.step.steps = read_level(jobs_, dag_, where_, in_);
  }

  void missing_condition() {
    for (const auto& item : item_.value.entries)
      if (item.named() && item.key.text == "condition" && item.value.kind != node_kind::null)
        return; // It is there, and reported as no text.
    missing("condition", "an expression");
  }

  void read_ranges() {
    path here{where_, ranges_->key.text};
    if (!member_reader{*ranges_, here, in_.out}.is(node_kind::map, "a map of ranges"))
      return;
    for (const auto& item : ranges_->value.entries)
      if (item.named())
        read_range(item, path{here, item.key.text});
  }

  void read_range(const entry& range, const path& where) {
    if (range.value.kind != node_kind::map) {
      in_.out.add(range.at(), where,
                  "found " + describe(range.value) + ", expected a map such as {from: 0, to: 10}");
      return;
    }
    std::string from = "0";
    std::string to = "null";
    std::string increment = "1";
    for (const auto& item : range.value.entries) {
      if (!item.named())
        continue;
      const auto& key = item.key.text;
      path here{where, key};
      auto* part = key == "from"        ? &from
                   : key == "to"        ? &to
                   : key == "increment" ? &increment
                                        : nullptr;
      if (!part) {
        in_.out.add_unknown(item.key.at, here,
                            "unknown range key, expected one of " + listed(range_words), key,
                            range_words);
        continue;
      }
      if (auto number = member_reader{item, here, in_.out}.integer())
        *part = std::to_string(*number);
    }
    model::param x;
    x.type = model::param_type::long_array;
    x.expression = "Util.intsBetween(" + from + ", " + to + ", " + increment + ");";
    loop_params_.set(range.key.text, std::move(x));
  }

  const entry& item_;
  const path& where_;
  reading& in_;
  job x_;
  param_collector params_;
  param_collector loop_params_;
  bool seen_id_ = false;
  bool has_loop_params_ = false;
  bool has_loop_rows_ = false;
  std::optional<std::string> target_;
  std::optional<std::string> version_;
  const model::step_types::descriptor* settings_type_ = nullptr;
  const entry* type_ = nullptr;
  const entry* ranges_ = nullptr;
  const entry* jobs_ = nullptr;
  const entry* dag_ = nullptr;
};

} // namespace

const model::step_types::descriptor* type_of_job(const node& job, const reading& in) {
  const auto* type = declared_type(job);
  const auto* name = job.find("type");
  if (!name || !in.find_template || (type && !may_be_template(type->id, job)))
    return type;
  const auto* version = job.find("type_version");
  const auto id = in.find_template(name->value.text, version ? version->value.text : "default");
  return id ? model::step_types::find(*id) : type;
}

job read_job(model::step_kind kind, const entry& item, const path& where, reading& in) {
  const auto gathered = kind == step_kind::step
                          ? gather_secrets(item, type_of_job(item.value, in), where, in.out)
                          : std::nullopt;
  if (const auto* tags = item.value.find("tags"))
    report_tag_references(tags->value, path{where, "tags"}, in.strict, in.out);
  ++in.job_depth;
  auto made = job_reader{kind, gathered ? *gathered : item, where, in}.read();
  --in.job_depth;
  return made;
}

} // namespace tutti::dsl
