#include "actors/api/api_parts.hpp"
#include "actors/api/environments/bodies.hpp"
#include "actors/api/environments/selection.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/projects/calendars.hpp"
#include "actors/api/projects/ownership.hpp"
#include "actors/api/projects/renames.hpp"
#include "actors/api/runs/retention_guard.hpp"
#include "actors/api/security/audit_notes.hpp"
#include "actors/api/security/credential_warnings.hpp"
#include "actors/api/security/identity_routes.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/templates/checks.hpp"
#include "actors/api/trials/callers.hpp"
#include "actors/api/trials/routes.hpp"
#include "actors/api/uses/consumer_warnings.hpp"
#include "actors/api/uses/dangling_names.hpp"
#include "actors/api/workers/routes.hpp"
#include "actors/api/workflows/approver_warnings.hpp"
#include "actors/api/workflows/date_hints.hpp"
#include "actors/api/workflows/definition_advice.hpp"
#include "actors/api/workflows/editor.hpp"
#include "actors/api/workflows/ineffective_settings.hpp"
#include "actors/api/workflows/planned_push.hpp"
#include "actors/api/workflows/risky_settings.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "actors/http/errors.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/md5.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/dsl/changes.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/json_forms/expansion.hpp"
#include "runtime/dsl/locations.hpp"
#include "runtime/dsl/places.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/engine/messages/deployment_reasons.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/params/timed_evaluator.hpp"
#include "runtime/views/catalog/run_end_signals.hpp"
#include "runtime/views/catalog/unwritten_tables.hpp"
#include "runtime/views/past_start.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <utility>

namespace tutti::http {

namespace json = boost::json;
using model::workflow_create_request;

namespace {

/// A job type that is no step type names a job template.
result<workflow_create_request> from_yaml(const api_deps& deps, const request& asked,
                                          std::vector<dsl::mistake>& hints) {
  auto find = templates_in_environment(deps, asked.environment);
  return read_yaml_with_templates(asked.body, find, hints);
}

result<workflow_create_request> from_json_body(const api_deps& deps, const request& sent,
                                               std::vector<dsl::mistake>& hints) {
  auto body = read_json_body(sent, "WorkflowCreateRequest");
  if (!body)
    return body.error();
  return read_json_definition(*std::move(body), templates_in_environment(deps, sent.environment),
                              hints, body_error);
}

/// `WorkflowCreateResponse`.
json::value pushed_json(const engine::pushed& x, const std::vector<std::string>& warnings,
                        const json::array& hints, const json::array& notes,
 engine::time_ms now) {
  json::object out;
  out["properties_snapshot"] = model::to_json(x.snapshot);
  out["metadata"] = model::to_json(x.version.metadata);
  out["workflow"] = model::to_json(x.version.workflow);
  out["is_active"] = x.is_active;
  if (x.is_active) {
    out["activate_time"] = x.activate_time;
    out["activated_by"] = json::string_view{x.activated_by};
  }
  out["is_latest"] = true;
  out["is_default"] = x.is_default;
  out["internal_id"] = x.internal_id;
  out["modify_time"] = x.modify_time;
  json::object answer{{"workflow_definition", std::move(out)}};
  if (!warnings.empty())
    answer["warnings"] = json::value_from(warnings);
  add_retention_change(answer, x.retention, now);
  if (!hints.empty())
    answer["hints"] = hints;
  if (!notes.empty())
    answer["notes"] = notes;
  return answer;
}

/// What a definition may have, but a push may not (spec 05 §2.1).
std::optional<error> not_for_push(const workflow_create_request& x) {
  if (!x.properties || !x.properties->tags || x.properties->tags->empty())
    return std::nullopt;
  return error{ec::bad_request,
               "Cannot set workflow property tags (also known as dynamic tags) for workflow ["
                 + x.workflow.id + "]. Please use addWorkflowTag endpoint for that."};
}

/// A definition on its way through the checks.
struct submission {
  deps_ptr deps;
  request asked;
  responder to;
  bool yaml = false;
  bool details = false;    ///< a validation is to answer with all that an editor shows
  bool if_changed = false; ///< a push is to make no version that repeats the active one
  bool allows_breaking = false;
  bool readable = false;
  workflow_create_request body{};
  std::vector<dsl::mistake> hints{};
  json::value stored{};   ///< the active version, else the latest; null if none could be read
  push_verdict verdict{}; ///< of the slow lane
  std::optional<engine::version_source> source{};
  bool trial = false; ///< it is stored as the caller's trial of the workflow
  push_options options{};
  std::string owner_warning{};
  engine::resolved_workflow ids{};
  /// Only with a plan: the steps with the subworkflow IDs as they were written.
  std::optional<std::vector<model::step>> planned_steps{};
  std::vector<std::string> template_warnings{};
};

using verdict_use = void (*)(submission&, push_verdict);

push_verdict judge(const submission& x, const params::expression_evaluator& language) {
  auto verdict = judge_push(x.body, x.deps->limits(), language, x.deps->now(),
                            engine::views::templates_of(x.deps->rows), x.asked.user,
                            x.deps->default_params.get());
  if (!verdict.invalid && !verdict.unfit)
    if (auto ok = check_settings_apply(*x.deps, x.body.workflow); !ok)
      verdict.unfit = ok.error();
  // Maestro's response to a JSON body has no details.
  if ((x.yaml || asks_for_problems(x.asked.accept)) && verdict.invalid
      && verdict.invalid->details.empty())
    if (auto size = size_mistake(x.body, x.deps->limits().definition_max_bytes))
      verdict.invalid->details.push_back(std::move(*size));
  return verdict;
}

/// A new workflow in the strict format belongs to the caller, unless it names an owner.
status add_default_owner(submission& x) {
  auto& properties = x.body.properties;
  if (!x.yaml || (properties && properties->owner) || x.asked.user.empty()
      || !is_strict_yaml(x.asked.body))
    return unit{};
  const auto state = engine::views::read_workflow(x.deps->rows, x.body.workflow.id);
  if (!state)
    return state.error();
  if (!*state || (*state)->latest_version == 0)
    (properties ? *properties : properties.emplace()).owner = model::user{x.asked.user, {}, false};
  return unit{};
}

/// Gives the definition its stored ID, and what its environment, trial or project adds.
status place_submission(submission& x) {
  if (x.trial)
    TUTTI_TRY(select_personal_environment(*x.deps, x.asked, x.body.workflow.id));
  TUTTI_TRY(place_pushed(*x.deps, x.asked, x.body, x.trial));
  if (find_value(x.asked.query, "dry_run") || find_value(x.asked.query, "plan_id"))
    x.planned_steps = x.body.workflow.steps;
  x.ids = TUTTI_TRY(resolve_pushed_ids(*x.deps, x.asked, x.body.workflow));
  if (x.trial) {
    engine::assign_trial(x.body, x.asked.user);
    return avoid_taken_trial_id(x.asked, x.body.workflow);
  }
  x.owner_warning = TUTTI_TRY(assign_project_owner(*x.deps, x.body));
  return unit{};
}

/// The plan of a caller stays valid when the push before it renames its subworkflow.
result<push_options> options_of_submission(const submission& x) {
  if (!x.planned_steps)
    return read_push_options(*x.deps, x.asked, x.body, x.if_changed);
  auto planned = x.body;
  planned.workflow.steps = *x.planned_steps;
  return read_push_options(*x.deps, x.asked, planned, x.if_changed);
}

/// Reads the definition, and links its templates.
result<workflow_create_request> read_submitted(submission& x) {
  auto body = TUTTI_TRY(x.yaml ? from_yaml(*x.deps, x.asked, x.hints)
                               : from_json_body(*x.deps, x.asked, x.hints));
  x.template_warnings
    = TUTTI_TRY(link_pushed(body.workflow, x.yaml ? x.asked.body : std::string_view{},
                            {.find = templates_in_environment(*x.deps, x.asked.environment),
                             .language = x.deps->language.get()}));
  // A client cannot find these itself, and the CLI prints only its own hints.
  for (const auto& hint : x.hints)
    if (hint.reason == error_reason::template_not_found)
      x.template_warnings.push_back(hint.message);
  return body;
}

/// Its expressions are tried out: where that takes long, on a thread that serves nobody else.
void submit(const deps_ptr& deps, body_kind kind, request asked, responder to, verdict_use then) {
  if (auto yaml = dsl::strict_document_in_json(asked.body)) {
    asked.body = *std::move(yaml);
    kind = body_kind::yaml;
  }
  auto x = std::make_shared<submission>(submission{
    .deps = deps, .asked = std::move(asked), .to = std::move(to), .yaml = kind == body_kind::yaml});
  param_reader read{x->asked};
  x->details = read.flag("details", false);
  x->if_changed = read.flag("if_changed", false);
  x->allows_breaking = read.flag("allow_breaking", false);
  const auto may_activate = read.flag("activate", true);
  if (read.refusal())
    return x->to(*read.refusal());
  auto written = x->yaml ? take_written_source(x->asked.body) : std::nullopt;
  auto body = read_submitted(*x);
  if (!body)
    return then(*x, {.invalid = body.error(), .unfit = {}});
  x->readable = true;
  x->body = *std::move(body);
  x->body.is_active = x->body.is_active && may_activate;
  auto source = take_version_source(x->yaml ? x->asked.body : std::string_view{},
                                    std::move(written), x->body);
  if (!source)
    return x->to(to_response(source.error()));
  x->trial = is_trial_push(x->asked);
  if (!x->trial)
    x->source = std::move(*source);
  if (auto ok = place_submission(*x); !ok)
    return x->to(to_response(ok.error()));
  if (auto ok = check_push_rights(x->asked, x->body, x->asked.method != "POST"); !ok)
    return x->to(to_response(ok.error()));
  if (auto ok = add_default_owner(*x); !ok)
    return x->to(to_response(ok.error()));
  if (auto ok = resolve_pushed_calendar(*deps, x->body); !ok)
    return then(*x, {.invalid = ok.error(), .unfit = {}});
  auto options = options_of_submission(*x);
  if (!options)
    return x->to(to_response(options.error()));
  x->options = std::move(*options);
  if (x->details || x->asked.method == "POST") {
    auto stored = engine::views::workflow_definition(deps->rows, x->body.workflow.id, "default");
    if (stored)
      x->stored = *std::move(stored);
    else if ((x->details || x->options.dry_run || x->options.expected)
             && stored.error().code != ec::not_found)
      return x->to(to_response(stored.error()));
  }
  if (!deps->slow)
    return then(*x, judge(*x, *deps->language));
  const params::timed_evaluator brief{*deps->language, deps->slow->short_time()};
  auto verdict = judge(*x, brief);
  if (!brief.over())
    return then(*x, std::move(verdict));
  deps->slow->run({[x](const params::hourglass& time_is_up) {
                     const auto session = x->deps->read_session();
                     const params::timed_evaluator patient{*x->deps->language, time_is_up};
                     x->verdict = judge(*x, patient);
                     return !patient.over();
                   },
                   [x, then] { then(*x, std::move(x->verdict)); }});
}

std::vector<std::string> warnings_of_steps(const submission& x) {
  if (!x.readable || !x.deps->hook_warnings)
    return {};
  const auto& properties = x.body.properties;
  auto out = x.deps->hook_warnings(x.asked, x.body.workflow,
                                   properties && properties->owner ? properties->owner->name : "");
  std::ranges::move(approver_warnings(x.asked, x.body), std::back_inserter(out));
  std::ranges::move(identity_warnings(*x.deps, x.body.workflow), std::back_inserter(out));
  if (!x.owner_warning.empty())
    out.push_back(x.owner_warning);
  out.insert(out.end(), x.template_warnings.begin(), x.template_warnings.end());
  std::ranges::move(provider_warnings(*x.deps, x.body), std::back_inserter(out));
  if (const auto& calendar = x.body.workflow.calendar)
    if (auto warning = calendar->expiry_warning(x.deps->now()))
      out.push_back(*std::move(warning));
  auto rows = x.deps->rows;
  rows.visible = visibility_in(x.asked.environment, x.asked.rights);
  std::ranges::move(engine::views::unwritten_table_warnings(rows, x.body.workflow),
                    std::back_inserter(out));
  if (!x.ids.warning.empty())
    out.push_back(x.ids.warning);
  return out;
}

result<consumer_findings> consumers_of_push(const submission& sent) {
  if (sent.trial || !sent.body.is_active)
    return consumer_findings{};
  return find_affected_consumers(*sent.deps, sent.asked, sent.body.workflow,
                                 engine::views::templates_of(sent.deps->rows));
}

/// Rejects a push that breaks the trigger of another owner. For Maestro's clients and formats, the
/// response only warns.
status check_consumers(const submission& sent) {
  if (sent.allows_breaking
      || !(asks_for_problems(sent.asked.accept) || (sent.yaml && is_strict_yaml(sent.asked.body))))
    return unit{};
  auto found = TUTTI_TRY(consumers_of_push(sent));
  if (found.broken.empty())
    return unit{};
  return with_reason({ec::bad_request,
                      "the push would break workflows of other owners, so nothing was changed; "
                      "update them first, or push with --allow-breaking (allow_breaking=true)",
                      std::move(found.broken)},
                     error_reason::breaking_deployment);
}

/// Warnings that fail no strict validation, because a grant or another push may still follow.
std::vector<std::string> notes_of_push(const submission& x) {
  if (!x.readable)
    return {};
  auto rows = x.deps->rows;
  rows.visible = visibility_in(x.asked.environment, x.asked.rights);
  auto notes = engine::views::run_end_signal_warnings(rows, x.body.workflow);
  if (!x.trial)
    std::ranges::move(engine::views::past_start_notes(rows, x.body.workflow, x.deps->now()),
                      std::back_inserter(notes));
  if (auto affected = consumers_of_push(x)) {
    std::ranges::move(affected->broken, std::back_inserter(notes));
    std::ranges::move(affected->warnings, std::back_inserter(notes));
  }
  // `assign_project_owner` has set the owner of a project's workflow.
  if (const auto& properties = x.body.properties; properties && properties->owner)
    std::ranges::move(credential_warnings(x.asked, x.body.workflow, properties->owner->name),
                      std::back_inserter(notes));
  return notes;
}

/// Names only the secrets that the caller may list. Other objects are not checked, because the
/// next file of the same push may define them.
std::vector<std::string> missing_secrets(const submission& sent) {
  const auto assume_others = [](const engine::use& used) {
    return used.kind == engine::use_kind::secret ? std::nullopt : std::optional{true};
  };
  std::vector<std::string> warnings;
  if (auto missing = find_dangling_names(*sent.deps, sent.asked, sent.body.workflow, assume_others))
    for (auto& secret : *missing)
      warnings.push_back(std::move(secret.message));
  return warnings;
}

std::string_view yaml_of(const submission& x) {
  return x.yaml ? x.asked.body : std::string_view{};
}

/// The response to a definition that failed its checks, with the location of each error.
response definition_error(const submission& sent, error failure) {
  if (failure.code == ec::bad_request) {
    const auto* request = sent.readable ? &sent.body : nullptr;
    failure.fields = dsl::location_fields(located_errors(request, failure, yaml_of(sent)));
    failure.reason = error_reason::invalid_definition;
  }
  return to_response(failure);
}

void add_push_advice(checked_push& push, const submission& sent, const json::value& pushed) {
  auto& warnings = push.warnings;
  warnings = dsl::dropped_triggers(sent.stored, pushed);
  for (auto& x : dsl::reactivated_triggers(sent.stored, pushed))
    warnings.push_back(std::move(x));
  std::ranges::move(warnings_of_steps(sent), std::back_inserter(warnings));
  std::ranges::move(notes_of_push(sent), std::back_inserter(warnings));
  std::ranges::move(missing_secrets(sent), std::back_inserter(warnings));
  const auto unserved = unserved_types(*sent.deps, sent.body.workflow);
  warnings.insert(warnings.end(), unserved.begin(), unserved.end());
  auto advice = sent.hints;
  // Maestro's response to a JSON push says nothing about a trigger that never fires.
  auto risks = risky_setting_hints(sent.body, sent.yaml);
  if (sent.yaml || asks_for_problems(sent.asked.accept))
    std::ranges::move(utc_date_notes(sent.body.workflow), std::back_inserter(risks));
  if (!risks.empty())
    for (auto& x : dsl::locate(yaml_of(sent), std::move(risks)))
      advice.push_back(std::move(x));
  push.hints = dsl::locations_json(advice);
}

/// Adds the user's modules whose functions the Python steps in this part of a definition call.
// NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth of a definition
void add_python_modules(const json::value& part, std::set<std::string>& modules) {
  if (const auto* items = part.if_array())
    for (const auto& item : *items)
      add_python_modules(item, modules);
  if (!part.is_object())
    return;
  boost::json::error_code missing;
  const auto* function = part.find_pointer("/params/python/value/function/value", missing);
  if (function != nullptr && function->is_string()) {
    const std::string name{function->get_string()};
    const auto package = name.substr(0, name.find_first_of(".:"));
    if (package != "tutti" && package != "builtins")
      modules.insert(name.substr(0, name.find(':')));
  }
  for (const auto& field : part.get_object())
    if (field.key() != "params")
      add_python_modules(field.value(), modules);
}

/// An ID such as `main` is easily used twice. A version does not record its file, but its steps
/// name their modules. Empty if the stored and the pushed version share one, or if either has none.
std::string replacement_note(const submission& sent) {
  if (sent.stored.is_null() || sent.trial)
    return {};
  std::set<std::string> before;
  add_python_modules(sent.stored.at("workflow"), before);
  if (before.empty())
    return {};
  std::set<std::string> after;
  add_python_modules(model::to_json(sent.body.workflow), after);
  if (after.empty()
      || std::ranges::any_of(after, [&](const auto& name) { return before.contains(name); }))
    return {};
  const auto version
    = sent.stored.at("metadata").at("workflow_version_id").to_number<std::int64_t>();
  return "this replaces version " + std::to_string(version) + " of " + sent.body.workflow.id
         + ", whose steps are from the module " + *before.begin()
         + ". If that is another workflow, give this one its own ID, and push both again";
}

json::array push_notes(const submission& sent) {
  json::array notes;
  // Maestro's clients get Maestro's response.
  if (!asks_for_problems(sent.asked.accept))
    return notes;
  const auto replacement = replacement_note(sent);
  if (!replacement.empty())
    notes.emplace_back(replacement);
  return notes;
}

/// Takes the definition out of `sent`.
result<checked_push> prepare_push(submission& sent) {
  checked_push push;
  const auto pushed = sent.stored.is_null() ? json::value{} : model::to_json(sent.body);
  if (sent.if_changed && !pushed.is_null() && dsl::repeats_version(sent.stored, pushed)) {
    // Otherwise the workflow reports the conflict, or recognizes a repeated request.
    const auto holds = precondition_holds(*sent.deps, sent.body.workflow.id, sent.options);
    if (!holds)
      return holds.error();
    push.is_skipped = *holds;
  }
  if (!push.is_skipped)
    add_push_advice(push, sent, pushed);
  auto& order = push.order;
  order.request = std::move(sent.body);
  if (const auto* id = find_value(sent.asked.query, "request_id"); id && !id->empty())
    order.request_id = md5_hex(*id);
  order.author.name = sent.asked.user;
  order.source = std::move(sent.source);
  order.expected = sent.options.expected;
  return push;
}

void push(submission& sent, push_verdict verdict) {
  const auto& deps = *sent.deps;
  const auto& to = sent.to;
  if (verdict.invalid)
    return to(definition_error(sent, *verdict.invalid));
  if (verdict.unfit)
    return to(definition_error(sent, *verdict.unfit));
  if (auto why = not_for_push(sent.body))
    return to(to_response(*why));
  if (auto ok = check_consumers(sent); !ok)
    return to(to_response(ok.error()));
  if (sent.trial)
    engine::isolate_trial(sent.body);
  if (auto ok = check_retention_rights(deps, sent.asked, sent.body.workflow.id,
                                       sent.body.properties);
      !ok)
    return to(to_response(ok.error()));
  auto notes = push_notes(sent);
  auto ready = prepare_push(sent);
  if (!ready)
    return to(to_response(ready.error()));
  if (sent.options.dry_run)
    return reply(to, push_plan_json(deps, *ready, sent.stored, sent.options.plan_id));
  if (ready->is_skipped)
    return to(
      json_response(json::object{{"workflow_definition", sent.stored}, {"unchanged", true}}));
  auto& order = ready->order;
  if (const auto& properties = order.request.properties)
    if (auto ok = note_property_changes(deps, sent.asked, order.request.workflow.id, *properties);
        !ok)
      return to(to_response(ok.error()));
  auto then = behind_triggers(deps, order.request.workflow.id, to);
  push_with_aliases(
    sent.deps, sent.ids.aliases, engine::make_message(std::move(order)),
    [then, to, warnings = std::move(ready->warnings), hints = std::move(ready->hints),
     notes = std::move(notes), now = deps.now](result<engine::answer> got) {
      if (!got)
        return to(to_response(got.error()));
      auto* x = std::get_if<engine::pushed>(&*got);
      if (!x)
        return to(to_response({ec::internal, "the push was answered by something else"}));
      if (x->is_active && x->version.workflow.signal_triggers)
        then(json_response(pushed_json(*x, warnings, hints, notes, now())));
      else
        to(json_response(pushed_json(*x, warnings, hints, notes, now())));
    });
}

json::array hints_json(const submission& x) {
  return dsl::locations_json(
    located_hints(x.readable ? &x.body : nullptr, x.hints, yaml_of(x), *x.deps->language));
}

/// Why a push would be refused, also where Maestro's validation does not say it.
std::optional<error> refusal_of_push(const submission& x, const push_verdict& verdict) {
  if (auto size = x.readable ? size_mistake(x.body, x.deps->limits().definition_max_bytes)
                             : std::nullopt)
    return bad_request(std::move(*size));
  if (verdict.invalid || verdict.unfit)
    return verdict.invalid ? verdict.invalid : verdict.unfit;
  if (x.stored.is_null() && !(x.body.properties && x.body.properties->owner))
    return bad_request("the first version needs an owner");
  return not_for_push(x.body);
}

json::value details_json(const submission& x, const push_verdict& verdict,
                         const std::string& retention_warning) {
  const auto refusal = refusal_of_push(x, verdict);
  const auto pushed = x.readable ? model::to_json(x.body) : json::value{};
  const auto known = !x.stored.is_null();
  json::object out{{"valid", !refusal}};
  out["errors"] = refusal ? dsl::locations_json(
                    located_errors(x.readable ? &x.body : nullptr, *refusal, yaml_of(x)))
                          : json::array{};
  out["hints"] = hints_json(x);
  out["definition"] = pushed;
  out["base_version_id"] = known ? x.stored.at("metadata").at("workflow_version_id")
                                 : json::value{};
  out["unchanged"] = known && dsl::repeats_version(x.stored, pushed);
  out["changes"] = known ? dsl::changes_of_push(x.stored, pushed) : json::array{};
  out["warnings"] = json::value_from(dsl::dropped_triggers(x.stored, pushed));
  for (const auto& warning : dsl::reactivated_triggers(x.stored, pushed))
    out["warnings"].get_array().emplace_back(warning);
  if (!retention_warning.empty())
    out["warnings"].get_array().emplace_back(retention_warning);
  for (const auto& warning : warnings_of_steps(x))
    out["warnings"].as_array().emplace_back(warning);
  for (const auto& warning : notes_of_push(x))
    out["warnings"].as_array().emplace_back(warning);
  return out;
}

response with_dangling_names(const submission& sent, json::value body) {
  // Maestro's clients get Maestro's response.
  const auto is_requested = sent.yaml || sent.details || asks_for_problems(sent.asked.accept);
  const auto dangling = sent.readable && is_requested
                          ? find_dangling_names(*sent.deps, sent.asked, sent.body.workflow)
                          : std::vector<dangling_name>{};
  if (!dangling)
    return to_response(dangling.error());
  json::array listed;
  for (const auto& name : *dangling)
    listed.push_back(response_json(name));
  if (!listed.empty())
    body.as_object()["dangling"] = std::move(listed);
  return json_response(body);
}

void validate(submission& x, push_verdict verdict) {
  const auto& to = x.to;
  const auto retention_warning = preview_retention_warning(*x.deps, x.body.workflow.id,
                                                           x.body.properties);
  if (!retention_warning)
    return to(to_response(retention_warning.error()));
  if (x.details)
    return to(with_dangling_names(x, details_json(x, verdict, *retention_warning)));
  if (verdict.invalid)
    return to(definition_error(x, *verdict.invalid));
  if (verdict.unfit) {
    auto failure = bad_request("Invalid workflow create request");
    failure.details = std::move(verdict.unfit->details);
    failure.fields = std::move(verdict.unfit->fields);
    return to(definition_error(x, std::move(failure)));
  }
  model::timeline_event event;
  event.timestamp = x.deps->now();
  event.type = model::timeline_type::action;
  event.action = "VALIDATE";
  event.author = x.asked.user;
  event.message = "the workflow definition is valid.";
  auto answer = model::to_json(event);
  if (auto hints = x.yaml ? hints_json(x) : json::array{}; !hints.empty())
    answer.get_object()["hints"] = std::move(hints);
  auto warnings = warnings_of_steps(x);
  if (!retention_warning->empty())
    warnings.push_back(*retention_warning);
  if (!warnings.empty())
    answer.get_object()["warnings"] = json::value_from(warnings);
  if (const auto notes = notes_of_push(x); !notes.empty())
    answer.get_object()["notes"] = json::value_from(notes);
  to(with_dangling_names(x, std::move(answer)));
}

} // namespace

void add_push_routes(route_table& to, const deps_ptr& deps) {
  auto add = [&](const char* method, std::string path, body_kind kind, verdict_use then) {
    to.add(then == push
             ? needs::in_handler(access::role::edit, access::resource::workflow)
             : needs::in_handler(access::role::view, access::resource::workflow).unaudited(),
           {method, std::move(path),
            [deps, then, kind](request asked, responder answer) {
              submit(deps, kind, std::move(asked), std::move(answer), then);
            },
            kind, true});
  };
  add("POST", workflows_path, body_kind::json, push);
  add("POST", workflows_path + "/yaml", body_kind::yaml, push);
  add("POST", trials_path, body_kind::json, push);
  add("POST", trials_path + "/yaml", body_kind::yaml, push);
  add("PUT", workflows_path + "/actions/validate", body_kind::json, validate);
  add("PUT", workflows_path + "/actions/validate/yaml", body_kind::yaml, validate);
  add_editor_routes(to, deps);
}

} // namespace tutti::http
