#include "runtime/dsl/dsl.hpp"

#include "runtime/dsl/inference/other_spellings.hpp"
#include "runtime/dsl/jobs.hpp"
#include "runtime/dsl/json_members.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/mentions.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/push_defaults.hpp"
#include "runtime/model/step_types/strict_code.hpp"

#include <algorithm>
#include <exception>

namespace tutti::dsl {

namespace {

using word = std::string_view;

constexpr std::int64_t step_concurrency_default = 20;
constexpr std::int64_t parallel_concurrency = 20;

/// The keys of the workflow (spec 01 §15.2).
class workflow_reader {
public:
  workflow_reader(const entry& root, reading& in)
    : root_(root),
      where_("workflow"),
      in_(in),
      params_(in.out) {}

  model::workflow_create_request read(const node& document) {
    read_beside(document);
    if (const auto* version = root_.value.find(strict::version_key); version && !in_.exact)
      in_.out.hint(version->key.at, path{where_, strict::version_key},
                   "here this is an ordinary param, and the file is NOT in the strict format; "
                   "write it beside workflow, without indentation");
    json_members members{root_.value, std::nullopt, where_, in_};
    for (const auto& item : root_.value.entries)
      if (item.named() && !members.take(item, params_) && !read_member(item) && !read_property(item)
          && !read_structure(item)) {
        hint_at_key(item, where_, {}, in_);
        params_.add(item, where_);
      }
    if (out_.workflow.id.empty() && !seen_id_)
      missing("id", "a string");
    if (!jobs_ || jobs_->value.kind == node_kind::null)
      missing("jobs", "a list of jobs");
    if (rule_ || !in_.exact)
      properties_.run_strategy = run_strategy();
    if (step_concurrency_ || !in_.exact)
      properties_.step_concurrency = step_concurrency_.value_or(step_concurrency_default);
    const auto had_properties = out_.properties.has_value();
    out_.properties = std::move(properties_);
    const auto params = std::move(params_).take();
    in_.workflow_params = &params;
    note_trigger_signals();
    out_.workflow.params = params;
    out_.workflow.steps = read_level(jobs_, dag_, where_, in_);
    members.apply(out_);
    in_.workflow_params = nullptr;
    if (!had_properties && out_.properties == model::properties{})
      out_.properties.reset();
    if (in_.exact && params.empty() && !root_.value.find("workflow_params"))
      out_.workflow.params.reset();
    return std::move(out_);
  }

private:
  /// Reads the members of the JSON form that stand beside `workflow`.
  void read_beside(const node& document) {
    node request;
    request.kind = node_kind::map;
    for (const auto name : request_words)
      if (const auto* item = document.find(name))
        request.entries.push_back(*item);
    if (request.entries.empty())
      return;
    if (const auto* extras = request.find("extra_info");
        extras && member_reader{*extras, path{"extra_info"}, in_.out}.is(node_kind::map, "a map")) {
      const auto more = extras->value.entries;
      request.entries.pop_back();
      request.entries.insert(request.entries.end(), more.begin(), more.end());
    }
    auto& workflow = request.entries.emplace_back(entry{.key = root_.key, .value = {}});
    workflow.key.text = root_words[0];
    workflow.value.kind = node_kind::map;
    out_ = read_json_request(request, in_.out).value_or(out_);
    properties_ = out_.properties.value_or(properties_);
    in_.exact = document.find("properties") != nullptr;
  }

  void note_trigger_signals() {
    if (const auto* start_on = root_.value.find("start_on"))
      for (const auto& trigger : one_or_many(start_on->value))
        for (const auto& signal : trigger.entries)
          in_.trigger_signals.insert(signal.key.text);
    const auto* triggers = root_.value.find("signal_triggers");
    if (!triggers)
      return;
    for (const auto& trigger : triggers->value.items)
      if (const auto* definitions = trigger.find("definitions"))
        for (const auto& signal : definitions->value.entries)
          in_.trigger_signals.insert(signal.key.text);
  }

  void missing(word key, word expected) {
    in_.out.add(root_.key.at, path{where_, key}, missing_text(root_.value, key, expected));
  }

  bool read_member(const entry& item) {
    const auto& key = item.key.text;
    path here{where_, key};
    member_reader member{item, here, in_.out};
    auto& x = out_.workflow;
    if (key == "id") {
      seen_id_ = item.value.kind != node_kind::null;
      x.id = member.text().value_or("");
    } else if (key == "name")
      x.name = member.text();
    else if (key == "description")
      x.description = member.text();
    else if (key == "tags")
      x.tags = read_tags(item, here, in_.out);
    else if (key == "timeout")
      x.timeout = read_time(item, here, in_.out, in_.exact);
    else if (key == "criticality")
      x.criticality = member.word(model::parse_criticality, criticality_words);
    else
      return false;
    return true;
  }

  bool read_property(const entry& item) {
    const auto& key = item.key.text;
    path here{where_, key};
    member_reader member{item, here, in_.out};
    if (key == "owner") {
      if (auto name = member.strict_text())
        properties_.owner = model::user{std::move(*name), {}};
    } else if (key == "run_strategy")
      rule_ = member.word(model::parse_run_rule, run_rule_words);
    else if (key == "workflow_concurrency") {
      concurrency_entry_ = &item;
      concurrency_ = member.integer();
    } else if (key == "step_concurrency")
      step_concurrency_ = member.integer();
    else
      return false;
    return true;
  }

  bool read_structure(const entry& item) {
    const auto& key = item.key.text;
    path here{where_, key};
    if (key == "jobs")
      jobs_ = &item;
    else if (key == "dag")
      dag_ = &item;
    else if (key == "workflow_params") {
      if (member_reader{item, here, in_.out}.is(node_kind::map, "a map of params"))
        params_.replace(item.value, here);
    } else
      return false;
    return true;
  }

  model::run_strategy run_strategy() {
    if (!rule_ && concurrency_ > 1)
      report_ignored(*concurrency_entry_, where_,
                     "this has no effect unless run_strategy is PARALLEL", in_);
    if (!rule_)
      return {};
    auto parallel = *rule_ == model::run_rule::parallel;
    if (!parallel && concurrency_ && *concurrency_ > 1)
      in_.out.add(concurrency_entry_->at(), path{where_, "workflow_concurrency"},
                  "found " + std::to_string(*concurrency_)
                    + ", expected 1, because the run strategy is " + std::string{to_string(*rule_)}
                    + "; only PARALLEL runs more than one");
    return {*rule_, concurrency_.value_or(parallel ? parallel_concurrency : 1)};
  }

  const entry& root_;
  path where_;
  reading& in_;
  param_collector params_;
  model::workflow_create_request out_;
  model::properties properties_;
  std::optional<model::run_rule> rule_;
  std::optional<std::int64_t> concurrency_;
  std::optional<std::int64_t> step_concurrency_;
  const entry* concurrency_entry_ = nullptr;
  const entry* jobs_ = nullptr;
  const entry* dag_ = nullptr;
  bool seen_id_ = false;
};

/// The entry of the root key, or nothing, which is reported.
const entry* root_entry(const node& document, report& out) {
  constexpr word expected = "expected a map with one root key, workflow";
  auto fail = [&](place at, const std::string& why) -> const entry* {
    out.add(at, why);
    return nullptr;
  };
  if (document.kind != node_kind::map || document.entries.empty())
    return fail(document.at, "found " + describe(document) + ", " + std::string{expected});
  const entry* root = nullptr;
  for (const auto& item : document.entries)
    if (item.named() && (item.key.text == root_words[0] || item.key.text == root_words[1])) {
      if (root)
        return fail(item.key.at, "found a second root key, " + std::string{expected});
      root = &item;
    }
  for (const auto& item : document.entries) {
    const auto beside = item.key.text.starts_with("x-") || item.key.text == strict::version_key
                        || std::count(request_words.begin(), request_words.end(), item.key.text)
                             > 0;
    if (&item == root || !item.named() || (root && beside))
      continue;
    auto why = "found the root key " + quoted(item.key.text) + ", " + std::string{expected};
    const auto version = hint_for(item.key.text, std::array{strict::version_key});
    if (root)
      return fail(item.key.at,
                  why + (version.empty() ? "; indent the keys of the workflow below it" : version));
    auto hint = hint_for(item.key.text, std::span{root_words}.first(1));
    if (hint.empty() && item.key.text == "id")
      hint = "; write workflow: first and indent the other keys below it";
    return fail(item.key.at, why + hint);
  }
  if (root && root->value.kind != node_kind::map)
    return fail(root->at(), "workflow: found " + describe(root->value) + ", expected a map");
  return root;
}

result<model::workflow_create_request> read_checked(std::string_view yaml,
                                                    const template_lookup& find_template,
                                                    std::vector<mistake>* hints) {
  report out;
  model::workflow_create_request request;
  if (auto document = load_tree(yaml, out)) {
    reading in{out, find_template};
    request = read_document(*document, in);
  }
  if (hints)
    *hints = out.hints();
  if (!out.empty())
    return out.to_error();
  return request;
}

void prepare_document(node& document, reading& in) {
  in.strict = strict::is_strict(document);
  if (in.strict)
    strict::lower_document(document, in);
  else
    in.mentioned = mentioned_names(document);
}

model::workflow_create_request read_prepared_document(node& document, reading& in) {
  model::workflow_create_request request;
  if (const auto* whole = document.find(root_words[0]); whole && has_json_steps(whole->value)) {
    request = read_json_request(document, in.out).value_or(request);
  } else if (const auto* root = root_entry(document, in.out)) {
    const auto respelled = with_usual_spellings(*root, in);
    request = workflow_reader{respelled ? *respelled : *root, in}.read(document);
  }
  // In this order, as for JSON, so that both give equal params.
  if (in.strict)
    model::step_types::mark_strict_code(request.workflow.steps);
  model::add_push_defaults(request.workflow, in.strict);
  return request;
}

} // namespace

model::workflow_create_request read_document(node& document, reading& in) {
  prepare_document(document, in);
  if (in.strict && !in.out.empty())
    return {};
  return read_prepared_document(document, in);
}

result<model::workflow_create_request>
read_accepted_workflow(std::string_view yaml, const template_lookup& find_template) {
  try {
    report ignored;
    auto document = load_tree(yaml, ignored);
    if (!document)
      return ignored.to_error();
    reading in{ignored, find_template};
    prepare_document(*document, in);
    return read_prepared_document(*document, in);
  } catch (const std::exception& why) {
    return error{ec::internal, std::string{"the YAML document could not be read: "} + why.what()};
  }
}

result<model::workflow_create_request> read_workflow(std::string_view yaml,
                                                     const template_lookup& find_template,
                                                     std::vector<mistake>* hints) {
  try {
    return read_checked(yaml, find_template, hints);
  } catch (const std::exception& why) {
    return error{ec::internal, std::string{"the YAML document could not be read: "} + why.what()};
  }
}

} // namespace tutti::dsl
