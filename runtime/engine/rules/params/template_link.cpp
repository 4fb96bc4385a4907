#include "runtime/engine/rules/params/template_link.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/definition/linked_calls.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rules/params/arguments.hpp"
#include "runtime/engine/rules/params/template_arguments.hpp"
#include "runtime/engine/rules/params/template_credentials.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/model/push_defaults.hpp"
#include "runtime/model/template_calls.hpp"
#include "runtime/model/validate.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/references.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// NOLINTBEGIN(misc-no-recursion): the nesting of loops and calls is limited

// Copies the jobs of a template into the step that calls it (decision 90). The call becomes a
// `while` step with one iteration, whose body is the template's jobs, so permissions, approvals and
// restarts see ordinary steps. Nested calls are linked recursively. A `link_frame` carries the
// constant arguments down, because the names of secrets, connections and signals must be known when
// permissions are checked.
//
// A push links every call. A new instance *relinks* the calls whose templates have changed since.
// Nobody's permissions are checked then, so the new jobs may use only what the pushed ones did, and
// must fit the limit of steps. A call that cannot be relinked keeps its jobs and gets a `problem`,
// which fails that step when it starts.
namespace tutti::engine {

namespace {

constexpr std::size_t template_depth_max = 5;
constexpr std::size_t linked_bytes_max = std::size_t{4} << 20U;

/// What a call inherits from the workflow or template around it.
struct link_frame {
  credential_scope credentials{};
  model::string_map constants{}; ///< the params of the template that are constant strings
  std::size_t depth = 0;
  // Whether a call here may be *pinned*: keep the jobs of the push permanently, because its
  // template is deployed with the workflow. False inside a template that follows new revisions.
  bool may_pin = true;

  // The value of an argument that is a constant string, or only a reference to a constant. Else
  // null.
  const std::string* constant_of(const model::param& param) const {
    if (const auto* text = constant_string(param))
      return text;
    const auto* text = param.literal ? param.literal->as<std::string>() : nullptr;
    return text && !param.expression ? constants.find(whole_reference(*text)) : nullptr;
  }

  // The frame for the body of a loop. The loop's params and loop values hide constants of the same
  // name.
  link_frame inside_loop(const model::step& loop) const {
    auto inner = *this;
    for (const auto& [name, param] : loop.params.value_or(model::param_map{})) {
      inner.constants.erase(name);
      if (const auto* items = param.literal ? param.literal->as<model::param_map>() : nullptr)
        inner.constants.erase_if([&](const auto& entry) { return items->contains(entry.first); });
    }
    return inner;
  }
};

/// Makes a param constant after its value was copied into the jobs, so that a run cannot override
/// it.
void make_link_constant(model::template_link& link, const std::string& param,
                        const std::string& value) {
  link.params.set(param, model::make_param(model::value{value})).mode = model::param_mode::constant;
}

/// A signal name that starts with a reference would need a role on all signals, so a constant
/// argument is put in its place.
void bind_signal_prefix(std::string& name, const model::step& step, const link_frame& frame,
                        model::template_link& link) {
  const auto references = params::references_in(name);
  if (references.empty() || (step.params && step.params->contains(references.front())))
    return;
  const auto& param = references.front();
  const auto prefix = name.starts_with("${") ? "${" + param + "}" : "$" + param;
  if (const auto* value = frame.constants.find(param); value && name.starts_with(prefix)) {
    name.replace(0, prefix.size(), *value);
    make_link_constant(link, param, *value);
  }
}

void bind_signal_prefixes(std::vector<model::step>& steps, const link_frame& frame,
                          model::template_link& link) {
  for (auto& step : steps) {
    if (step.signal_outputs)
      for (auto& signal : *step.signal_outputs)
        bind_signal_prefix(signal.name, step, frame, link);
    if (step.signal_dependencies)
      for (auto& signal : *step.signal_dependencies)
        bind_signal_prefix(signal.name, step, frame, link);
    if (step.steps)
      bind_signal_prefixes(*step.steps, frame.inside_loop(step), link);
  }
}

status check_call_keys(const model::step& call) {
  // A hook gets a retry policy by default.
  if ((call.retry_policy && !call.runs_on) || call.secrets || call.cache)
    return bad_request("retry, secrets and cache belong on the jobs inside the template, which "
                       "can take them from its params");
  return unit{};
}

status check_call_arguments(const model::param_map& arguments,
                            const model::job_template_definition& callee,
                            const params::expression_evaluator* language) {
  const auto problems = check_arguments(model::as_workflow(callee), arguments, language);
  if (!problems.empty())
    return bad_request(problems.front().message);
  for (const auto& name : callee.required.value_or(std::vector<std::string>{}))
    if (!arguments.contains(name))
      return bad_request(fmt::format("the param [{}] is required; set it under params", name));
  return unit{};
}

/// Rejects a reference to an output that the template does not declare. `references` are those of
/// the steps beside the call.
status check_read_outputs(const model::step& call, const params::reference_set& references) {
  const auto& link = *call.job_template;
  for (const auto& reference : references)
    if (const auto name = params::referenced_param(reference, call.id);
        name && !link.outputs.contains(*name) && !link.params.contains(*name)
        && !is_call_setting(*name) && !name->starts_with("MAESTRO_"))
      return bad_request(fmt::format("the output [{}] is read, but not declared", *name));
  return unit{};
}

params::reference_set references_of_level(const std::vector<model::step>& steps) {
  params::reference_set references;
  for (const auto& step : steps) {
    references.merge(params::step_references(step));
    references.merge(params::body_references(step));
  }
  return references;
}

/// Whether `current` is newer than the linked revision. A lower revision is not, because the copy
/// in a shard can be behind the one that a push has read. Two cases cannot be compared and always
/// count as newer: a template that is only planned (revision 0), and the template of an
/// environment, whose numbers start again after a deletion.
bool replaces_link(const model::job_template& current, const model::template_link& link) {
  return current.revision == 0 || current.revision > *link.revision
         || !model::environment_of(current.definition->job_type).empty();
}

class template_linker {
public:
  template_linker(const model::workflow& user, const link_context& context)
    : user_(user),
      context_(context) {}

  /// Links the calls among `steps` and inside their loops. With `problems`, an invalid call is
  /// added there and linking continues. Without, the first invalid call is returned as an error.
  status link_level(std::vector<model::step>& steps, const link_frame& frame,
                    std::vector<std::string>* problems) {
    std::optional<params::reference_set> references;
    for (auto& step : steps) {
      if (step.job_template)
        model::unlink_call(step);
      if (step.steps)
        TUTTI_TRY(link_level(*step.steps, frame.inside_loop(step), problems));
      if (!model::is_unlinked_call(step))
        continue;
      if (!references)
        references = references_of_level(steps);
      auto ok = link_call(step, frame, *references);
      if (!ok && (problems == nullptr || ok.error().code != ec::bad_request))
        return ok;
      if (!ok)
        problems->push_back(ok.error().message);
    }
    return unit{};
  }

  /// Whether a template in the step has changed.
  result<bool> is_stale(const model::step& step) const {
    if (const auto& link = step.job_template; link && link->revision) {
      const auto found = find(link->name, link->version);
      if (!found && found.error().code != ec::bad_request)
        return found.error();
      if (!found || !*found || !(*found)->definition || replaces_link(**found, *link))
        return true;
    }
    if (step.steps)
      for (const auto& inner : *step.steps)
        if (auto stale = is_stale(inner); !stale || *stale)
          return stale;
    return false;
  }

  /// Links the stale calls at or below `step`, which is a copy of one of `level`.
  status refresh(model::step& step, const std::vector<model::step>& level,
                 const link_frame& frame) {
    const auto stale = TUTTI_TRY(is_stale(step));
    if (!stale)
      return unit{};
    // A loop or a pinned call stays as it is, but may contain stale calls.
    if (!step.job_template || !step.job_template->revision) {
      const auto inner = step.job_template ? frame_of(step, {}, frame) : frame.inside_loop(step);
      for (auto& one : *step.steps)
        TUTTI_TRY(refresh(one, *step.steps, inner));
      return unit{};
    }
    auto next = relinked(step, references_of_level(level), frame);
    if (next)
      step = std::move(*next);
    else if (next.error().code == ec::bad_request)
      step.job_template->problem = next.error().message;
    else
      return next.error();
    return unit{};
  }

  /// A template that is missing or unreadable is reported when the step is checked.
  void add_defaults_beside_templates(std::vector<model::step>& steps) const {
    for (auto& step : steps) {
      if (step.steps && !step.job_template)
        add_defaults_beside_templates(*step.steps);
      const auto selector = step.params && step.params->contains("copy")
                              ? template_selector(user_, step, nullptr)
                              : std::nullopt;
      if (!selector)
        continue;
      const auto schema = template_of(*selector, nullptr, [this](auto name, auto version) {
        return find(std::string{name}, std::string{version});
      });
      if (schema)
        model::add_push_defaults(step, *schema ? (*schema)->params : model::param_map{});
    }
  }

private:
  /// An environment's own template hides the shared one.
  result<std::optional<model::job_template>> find(const std::string& name,
                                                  const std::string& version) const {
    const auto own = model::name_used_by(user_.id, name);
    auto found = context_.find(own, version);
    return found && !*found && own != name ? context_.find(name, version) : found;
  }

  status link_call(model::step& call, const link_frame& frame,
                   const params::reference_set& references) {
    const auto name = *call.sub_type;
    const auto version = call.sub_type_version.value_or("default");
    const auto found = find(name, version);
    if (found && !*found && context_.allows_missing)
      return unit{};
    auto ok = found ? check_callee(*found, frame) : found.error();
    if (ok)
      ok = insert_jobs(call, **found, frame);
    if (ok)
      ok = check_read_outputs(call, references);
    if (ok || ok.error().code != ec::bad_request)
      return ok;
    return bad_request(template_problem(call.id, name, version, ok.error().message));
  }

  status check_callee(const std::optional<model::job_template>& callee, const link_frame& frame) {
    if (!callee || !callee->definition)
      return bad_request(std::string{missing_template_advice});
    if (!callee->definition->steps)
      return bad_request("the template has no jobs; name its step type in the step");
    if (frame.depth == template_depth_max)
      return bad_request(fmt::format("templates call themselves, or are nested over {} levels deep",
                                     template_depth_max));
    linked_bytes_ += model::json_text(*callee->definition).size();
    if (linked_bytes_ > linked_bytes_max)
      return bad_request(fmt::format("the templates of the workflow exceed {} MiB; call them in a "
                                     "loop or in subworkflows",
                                     linked_bytes_max >> 20U));
    return unit{};
  }

  // Turns the call into a `while` step that runs the template's jobs once, and links the calls
  // among those jobs.
  status insert_jobs(model::step& call, const model::job_template& callee,
                     const link_frame& outer) {
    const auto& definition = *callee.definition;
    TUTTI_TRY(check_call_keys(call));
    TUTTI_TRY(check_call_arguments(call.params.value_or(model::param_map{}), definition,
                                   context_.language));
    auto& link = call.job_template.emplace();
    link.name = definition.job_type;
    link.version = definition.version;
    link.params = definition.params.value_or(model::param_map{});
    link.param_schema = definition.param_schema;
    link.outputs = definition.outputs.value_or(model::string_map{});
    // A link without a revision is pinned. One with a revision follows later changes of the
    // template.
    if (!outer.may_pin || !context_.is_deployed_along
        || !context_.is_deployed_along(link.name, link.version)) {
      link.revision = callee.revision;
      link.bundle_holder = model::project_owner(callee.bundle_project);
    }
    call.kind = model::step_kind::while_;
    call.type = model::step_type::while_;
    call.condition = "false";
    call.sub_type.reset();
    call.sub_type_version.reset();
    call.retry_policy.reset();
    call.steps = definition.steps;
    const auto frame = frame_of(call, model::project_of_template(callee), outer);
    TUTTI_TRY(bind_credential_names(*call.steps, [&](const auto& param) -> result<std::string> {
      const auto* name = frame.constants.find(param);
      if (name == nullptr)
        return bad_request(fmt::format("the param [{}] names a connection or a secret, so it must "
                                       "be a string without references",
                                       param));
      make_link_constant(link, param, *name);
      return *name;
    }));
    bind_signal_prefixes(*call.steps, frame, link);
    TUTTI_TRY(frame.credentials.check(*call.steps));
    return link_level(*call.steps, frame, nullptr);
  }

  // The frame for the jobs of a linked call. If the template belongs to another `project`, its jobs
  // may name only that project's credentials, and those that the caller passes and may name itself.
  link_frame frame_of(const model::step& call, const std::string& project,
                      const link_frame& outer) const {
    link_frame frame{.depth = outer.depth + 1, .may_pin = !call.job_template->revision};
    if (model::project_of_name(model::plain_name(user_.id)) != project)
      frame.credentials.project = project;
    for (const auto& [name, declared] : call.job_template->params) {
      const auto* argument = call.params ? call.params->find(name) : nullptr;
      const auto* text = argument ? outer.constant_of(*argument) : constant_string(declared);
      if (text != nullptr)
        frame.constants.set(name, *text);
      if (text != nullptr && argument != nullptr)
        (outer.credentials.allows(*text) ? frame.credentials.granted : frame.credentials.denied)
          .insert(*text);
    }
    return frame;
  }

  // A copy of the call with the template's present jobs. Fails if they need a permission that the
  // pushed jobs did not need.
  result<model::step> relinked(const model::step& pushed, const params::reference_set& references,
                               const link_frame& frame) {
    auto call = pushed;
    model::unlink_call(call);
    TUTTI_TRY(link_call(call, frame, references));
    TUTTI_TRY(adapt_linked_steps(user_, *call.steps, [&](const std::string& name) {
      const auto own = context_.find(model::name_used_by(user_.id, name), any_template_version);
      return own && *own;
    }));
    const auto allowed = checked_uses(*pushed.steps, context_.restricted_step_types);
    for (const auto& use : checked_uses(*call.steps, context_.restricted_step_types))
      if (!allowed.contains(use))
        return bad_request(template_problem(
          call.id, call.job_template->name, call.job_template->version,
          fmt::format("the template now needs [{}]; push the workflow again to accept that", use)));
    return call;
  }

  const model::workflow& user_;
  const link_context& context_;
  std::size_t linked_bytes_ = 0;
};

/// The outermost calls whose templates have changed: as they were pushed, and as they are now.
struct changed_calls {
  std::vector<const model::step*> pushed{};
  std::vector<model::step> current{};
};

status add_relinked_calls(template_linker& linker, const std::vector<model::step>& level,
                          changed_calls& calls) {
  for (const auto& step : level) {
    if (!step.job_template) {
      TUTTI_TRY(step.steps ? add_relinked_calls(linker, *step.steps, calls) : unit{});
      continue;
    }
    const auto stale = TUTTI_TRY(linker.is_stale(step));
    if (!stale)
      continue;
    calls.pushed.push_back(&step);
    TUTTI_TRY(linker.refresh(calls.current.emplace_back(step), level, {}));
  }
  return unit{};
}

/// If a push would reject the workflow with its current calls as too large, each call that has
/// grown gets a problem instead of its new jobs.
void reject_growth_over_limit(const model::workflow& definition, std::int64_t steps_max,
                              changed_calls& calls) {
  auto relinked = definition;
  replace_linked_calls(relinked.steps, calls.current);
  const auto count = model::steps_toward_limit(relinked, steps_max);
  // A workflow that was pushed under a higher limit keeps working while it does not grow.
  if (std::cmp_less_equal(count, steps_max)
      || count <= model::steps_toward_limit(definition, steps_max))
    return;
  for (std::size_t at = 0; at < calls.current.size(); ++at) {
    auto& call = calls.current[at];
    const auto& pushed = *calls.pushed[at];
    if (access::all_steps(*call.steps).size() <= access::all_steps(*pushed.steps).size())
      continue;
    call = pushed;
    call.job_template->problem = template_problem(
      call.id, call.job_template->name, call.job_template->version,
      fmt::format("the template has grown, so the workflow would have {} steps, but the limit is "
                  "{} (option steps-max); call the template in a loop or in subworkflows",
                  count, steps_max));
  }
}

} // namespace

void add_defaults_beside_templates(model::workflow& definition, const template_reader& find) {
  const link_context context{.find = find};
  template_linker{definition, context}.add_defaults_beside_templates(definition.steps);
}

void add_defaults_beside_templates(model::job_template_definition& definition,
                                   const template_reader& find) {
  if (!definition.steps)
    return;
  const auto user = model::as_workflow(definition);
  const link_context context{.find = find};
  template_linker{user, context}.add_defaults_beside_templates(*definition.steps);
}

status link_templates(model::workflow& definition, const link_context& context) {
  std::vector<std::string> problems;
  template_linker linker{definition, context};
  TUTTI_TRY(linker.link_level(definition.steps, {}, &problems));
  if (problems.empty())
    return unit{};
  return error{ec::bad_request, problems.front(), problems};
}

result<std::vector<model::step>> relink_templates(const model::workflow& definition,
                                                  const link_context& context) {
  changed_calls calls;
  template_linker linker{definition, context};
  TUTTI_TRY(add_relinked_calls(linker, definition.steps, calls));
  if (context.steps_max > 0 && !calls.current.empty())
    reject_growth_over_limit(definition, context.steps_max, calls);
  return std::move(calls.current);
}

result<std::vector<model::step>> relink_for_run(const model::workflow& definition,
                                                const surroundings& ctx) {
  if (std::ranges::none_of(definition.steps,
                           [](const auto& step) { return step.steps.has_value(); }))
    return std::vector<model::step>{};
  return relink_templates(definition, {.find = templates_in(*ctx.rows),
                                       .language = ctx.language,
                                       .restricted_step_types = ctx.options->restricted_step_types,
                                       .steps_max = ctx.options->steps_max});
}

std::vector<std::string> template_problems(const model::workflow& user, const template_reader& find,
                                           const params::expression_evaluator* language,
                                           std::int64_t steps_max) {
  const auto calls = relink_templates(user,
                                      {.find = find, .language = language, .steps_max = steps_max});
  if (!calls)
    return {calls.error().message};
  std::vector<std::string> problems;
  for (const auto* step : access::all_steps(*calls))
    if (step->job_template && !step->job_template->problem.empty())
      problems.push_back(step->job_template->problem);
  for (const auto* step : access::all_steps(user.steps)) {
    std::ranges::move(ignored_template_settings(user, *step, nullptr, find),
                      std::back_inserter(problems));
    std::ranges::move(unmet_template_params(user, *step, find, language),
                      std::back_inserter(problems));
  }
  return problems;
}

std::vector<std::string> broken_by(const model::workflow& user, const template_reader& before,
                                   const template_reader& after,
                                   const params::expression_evaluator* language,
                                   std::int64_t steps_max) {
  auto problems = template_problems(user, after, language, steps_max);
  if (problems.empty())
    return problems;
  const auto known = template_problems(user, before, language, steps_max);
  std::erase_if(problems, [&](const auto& one) { return std::ranges::count(known, one) > 0; });
  return problems;
}

} // namespace tutti::engine

// NOLINTEND(misc-no-recursion)
