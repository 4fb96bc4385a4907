#include "actors/api/deployments/dependents.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/api/uses/consumer_warnings.hpp"
#include "actors/api/uses/dangling_names.hpp"
#include "actors/security/authorization/grants.hpp"
#include "runtime/engine/definition/uses.hpp"
#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/params/template_changes.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/engine/rules/params/unpassed_params.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/uses/dependents.hpp"
#include "runtime/views/uses/signal_contract.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

// Finds what a deployment would break in other workflows before it is committed: callers of a
// retired or changed workflow, users of a template or connection, and consumers of a signal that
// loses a param or its last producer. It also reports the workflows of other owners that a template
// changes without breaking them, and names that refer to nothing.
//
// The question is who uses an object *after* the deployment, but the index of uses describes the
// present. So the first pass collects the uses in the new definitions. The second pass combines
// those with the index, without the workflows that the deployment rewrites or retires. An object
// and its users can therefore change together without a false alarm.
namespace tutti::http {

namespace {

class dependent_checks {
public:
  dependent_checks(const api_deps& deps, const request& req, deployment_draft& draft)
    : deps_(deps),
      req_(req),
      draft_(draft) {
    for (std::size_t index = 0; index < draft.objects.size(); ++index)
      if (const auto& object = draft.objects[index]; object.action != action::skip)
        indexes_[{object.kind, object.name}] = index;
  }

  /// First pass: records what a new definition uses, which the index does not know yet, and reports
  /// its dangling names, which refer to nothing. `checks_unchanged` looks for such names in
  /// unchanged workflows too.
  status read_uses(std::size_t index, bool checks_unchanged) {
    const auto& object = draft_.objects[index];
    if (const auto* source = std::get_if<model::source>(&object.definition))
      check_connection_of(*source);
    if (object.kind != kind::workflow
        || !(object.is_written() || (checks_unchanged && object.action == action::unchanged)))
      return unit{};
    const auto definition = TUTTI_TRY(planned_definition(object.name));
    // A name in this deployment counts as existing. No value means: look it up on the server.
    const auto exists = [this](const engine::use& used) {
      return is_in_project(used) ? std::optional{true} : std::nullopt;
    };
    auto dangling = TUTTI_TRY(find_dangling_names(deps_, req_, definition, exists));
    for (auto& name : dangling)
      draft_.report(index,
                    {.kind = consequence_kind::dangling_name, .message = std::move(name.message)});
    for (const auto& used :
         object.is_written() ? engine::uses_of(definition) : std::vector<engine::use>{})
      if (used.kind == engine::use_kind::signal || is_in_project(used))
        new_users_[{used.kind, used.name}].insert(index);
      else if (used.kind == engine::use_kind::workflow)
        TUTTI_TRY(check_call_permission(index, used.name));
    return unit{};
  }

  /// Second pass: reports the dependents that updating or retiring this object would break.
  /// @pre all uses are read
  status check(std::size_t index) {
    const auto& object = draft_.objects[index];
    const auto is_retired = object.action == action::retire;
    if (!is_retired && object.action != action::update)
      return unit{};
    if (object.kind == kind::workflow)
      return check_workflow(index);
    if (object.kind == kind::job_template)
      return check_template(index);
    // An environment also retires its sources when its triggers are turned off.
    if (is_retired && object.kind == kind::source && draft_.target.environment.empty())
      return report_consumers(
        index, engine::views::consumers_of_retired_source(object.name, planned_signals(index)));
    if (is_retired && object.kind == kind::connection)
      return check_users(index, {.kind = engine::use_kind::connection, .name = object.name}, {});
    return unit{};
  }

private:
  using action = engine::object_action;
  using kind = engine::object_kind;
  using dependent = engine::views::dependent;
  using problem_finder = std::function<std::vector<std::string>(const model::workflow&,
                                                                const std::vector<engine::use>&)>;

  const engine::project_object* find(kind of_kind, const std::string& name) const {
    const auto found = indexes_.find({of_kind, name});
    return found != indexes_.end() ? &draft_.objects[found->second] : nullptr;
  }

  /// Whether the deployment has an object of this name, even one that it retires. The use of a
  /// retired object is reported as a broken dependent, and not as a dangling name.
  bool is_in_project(const engine::use& used) const {
    if (used.kind == engine::use_kind::job_template)
      return find(kind::job_template,
                  used.name + ":" + (used.version.empty() ? "default" : used.version))
             != nullptr;
    return (used.kind == engine::use_kind::workflow && find(kind::workflow, used.name))
           || (used.kind == engine::use_kind::connection && find(kind::connection, used.name));
  }

  /// Warns if the project may not run a subworkflow of another team. Otherwise only the first run
  /// would show that the permission is missing.
  status check_call_permission(std::size_t index, const std::string& callee) {
    if (req_.rights == nullptr || !draft_.target.environment.empty()
        || !checked_callees_.insert(callee).second)
      return unit{};
    const auto owner = model::project_owner(draft_.target.project);
    const auto facts = TUTTI_TRY(read_access_facts(deps_, callee));
    const auto role = TUTTI_TRY(role_of_user(*deps_.records, owner, callee, facts));
    if (!facts.owner.empty() && role < access::role::run)
      draft_.objects[index].warnings.push_back(fmt::format(
        "the project may not run the subworkflow [{0}]; its administrator can allow that with: "
        "tutti role grant run {1} --on workflow:{0}",
        callee, owner));
    return unit{};
  }

  /// The definition that a workflow will have after the deployment, as it is stored.
  result<model::workflow> planned_definition(const std::string& id) const {
    const auto* object = find(kind::workflow, id);
    if (!object || !object->is_written())
      return stored_definition(deps_, id);
    auto push = TUTTI_TRY(std::get<engine::packed_push>(object->definition).unpack());
    return std::move(push.request.workflow);
  }

  /// A definition with the jobs that new runs get from the templates before the deployment.
  result<model::workflow> with_present_templates(const model::workflow& definition) const {
    return engine::with_current_templates(definition, {.find = draft_.stored_templates,
                                                       .language = deps_.language.get()});
  }

  result<model::workflow> with_planned_templates(const model::workflow& definition) const {
    return engine::with_current_templates(definition, {.find = draft_.template_reader(),
                                                       .language = deps_.language.get()});
  }

  /// The active workflows of the target that use a name after the deployment.
  result<std::vector<dependent>> users_of(std::size_t index,
                                          engine::views::dependents_query query) {
    constexpr std::size_t checked_max = 20'000;
    auto users = TUTTI_TRY(written_users_of(query));
    for (auto more = true; more;) {
      auto page = TUTTI_TRY(engine::views::read_dependents(deps_.rows, query));
      for (auto& user : page.dependents)
        if (remains_dependent(user, query))
          users.push_back(std::move(user));
      query.cursor = std::move(page.cursor);
      more = page.more && users.size() < checked_max;
      if (page.more && !more)
        draft_.objects[index].warnings.push_back(
          fmt::format("only the first {} dependents were checked", users.size()));
    }
    return users;
  }

  /// The users among the workflows that this deployment writes, from the first pass.
  result<std::vector<dependent>> written_users_of(const engine::views::dependents_query& query) {
    std::vector<dependent> users;
    for (const auto index : new_users_[{query.kind, query.name}]) {
      dependent user;
      user.workflow_id = draft_.objects[index].name;
      user.owner = model::project_owner(draft_.target.full_name());
      user.uses = engine::uses_of(TUTTI_TRY(planned_definition(user.workflow_id)));
      std::erase_if(user.uses, [&](const auto& used) {
        return used.kind != query.kind || used.name != query.name
               || (!query.version.empty() && used.version != query.version);
      });
      if (!user.uses.empty())
        users.push_back(std::move(user));
    }
    return users;
  }

  /// Whether a user from the index still counts after the deployment. It must be active, in the
  /// target, and not rewritten or retired. If it uses the name only through templates, one of them
  /// must still use the name.
  bool remains_dependent(const dependent& user,
                         const engine::views::dependents_query& query) const {
    const auto* own = find(kind::workflow, user.workflow_id);
    // The index lists a use through a template as the template is now.
    const auto is_through_changed_template = [&](const engine::use& used) {
      const auto* through = used.kind == engine::use_kind::job_template
                              ? find(kind::job_template, used.name + ":" + used.version)
                              : nullptr;
      return through && through->is_written() && query.kind != engine::use_kind::job_template
             && std::ranges::count(
                  engine::uses_of(*std::get<model::job_template>(through->definition).definition),
                  query.name, &engine::use::name)
                  == 0;
    };
    return user.is_active && model::environment_of(user.workflow_id) == draft_.environment.name
           && !(own && (own->is_written() || own->action == action::retire))
           && !std::ranges::all_of(user.uses, is_through_changed_template);
  }

  /// Without `find_problems`, the object is retired, which breaks all its users.
  status check_users(std::size_t index, const engine::views::dependents_query& query,
                     const problem_finder& find_problems) {
    const auto users = TUTTI_TRY(users_of(index, query));
    for (const auto& user : users) {
      if (!find_problems) {
        report(index, consequence_kind::broken_dependent, user, "still uses it");
        continue;
      }
      report_if_broken(index, user,
                       find_problems(TUTTI_TRY(planned_definition(user.workflow_id)), user.uses));
    }
    return unit{};
  }

  bool report_if_broken(std::size_t index, const dependent& user,
                        const std::vector<std::string>& problems) {
    if (!problems.empty())
      report(index, consequence_kind::broken_dependent, user,
             is_visible(user) ? "would break: " + problems.front()
                              : "would break: it relies on the present params or outputs, or "
                                "would have more steps than steps-max allows");
    return !problems.empty();
  }

  status check_workflow(std::size_t index) {
    const auto& object = draft_.objects[index];
    const auto before = TUTTI_TRY(stored_definition(deps_, object.name));
    const auto after = TUTTI_TRY(object.is_written() ? planned_definition(object.name)
                                                     : model::workflow{});
    const auto running = TUTTI_TRY(with_present_templates(before));
    TUTTI_TRY(report_consumers(index, engine::views::affected_consumers(running, after,
                                                                        planned_signals(index))));
    const engine::views::dependents_query query{.kind = engine::use_kind::workflow,
                                                .name = object.name};
    if (!object.is_written()) {
      for (const auto is_failure : {false, true})
        TUTTI_TRY(report_followers(index, model::run_end_signal{object.name, is_failure}.name()));
      return check_users(index, query, {});
    }
    if (before.params == after.params && before.param_schema == after.param_schema)
      return unit{};
    return check_users(index, query, [&](const auto& caller, const auto& calls) {
      return engine::broken_calls(caller, calls, before, after, deps_.language.get());
    });
  }

  /// `signal` announces the ends of the runs of a workflow that is retired.
  status report_followers(std::size_t index, const std::string& signal) {
    const auto users
      = TUTTI_TRY(users_of(index, {.kind = engine::use_kind::signal, .name = signal}));
    for (const auto& user : users)
      report(index, consequence_kind::broken_dependent, user,
             fmt::format("waits for the signal [{}], which loses its last producer",
                         model::plain_name(signal)));
    return unit{};
  }

  status check_template(std::size_t index) {
    const auto& name = draft_.objects[index].name;
    const auto colon = name.find(':');
    const engine::views::dependents_query query{.kind = engine::use_kind::job_template,
                                                .name = name.substr(0, colon),
                                                .version = name.substr(colon + 1)};
    if (!draft_.objects[index].is_written())
      return check_users(index, query, {});
    const auto users = TUTTI_TRY(users_of(index, query));
    for (const auto& user : users)
      TUTTI_TRY(check_template_user(index, user));
    return unit{};
  }

  /// Reports whether the planned templates break or change a workflow, and the consumers of the
  /// signal events that it then no longer sends.
  status check_template_user(std::size_t index, const dependent& user) {
    const auto definition = TUTTI_TRY(planned_definition(user.workflow_id));
    const auto is_broken = report_if_broken(
      index, user,
      engine::broken_by(definition, draft_.stored_templates, draft_.template_reader(),
                        deps_.language.get(), deps_.limits().steps_max));
    // `check_workflow` compares the workflows that this deployment writes.
    if (const auto* own = find(kind::workflow, user.workflow_id);
        (own && own->is_written()) || !compared_users_.insert(user.workflow_id).second)
      return unit{};
    const auto before = TUTTI_TRY(with_present_templates(definition));
    const auto after = TUTTI_TRY(with_planned_templates(definition));
    auto change = engine::first_changed_call(before, after);
    if (change.empty())
      change = engine::first_changed_template_param(definition, draft_.stored_templates,
                                                    draft_.template_reader());
    if (!is_broken && !change.empty() && !is_own(user))
      report(index, consequence_kind::changed_dependent, user,
             "changes with its next run" + (is_visible(user) ? ": " + change : std::string{}));
    if (const auto unpassed = engine::newly_unpassed_param(before, after))
      report(index, consequence_kind::broken_dependent, user,
             "does not pass a new param"
               + (is_visible(user) ? ": " + *unpassed : ", although it has one of that name"));
    return report_consumers(index, engine::views::affected_consumers(before, after,
                                                                     planned_signals(index)));
  }

  engine::views::planned_signals planned_signals(std::size_t index) {
    return {.users_of =
              [this, index](const std::string& signal) {
                return users_of(index, {.kind = engine::use_kind::signal, .name = signal});
              },
            .definition_of = [this](const std::string& id) -> result<model::workflow> {
              const auto definition = TUTTI_TRY(planned_definition(id));
              return with_planned_templates(definition);
            },
            .has_source = [this](const std::string& signal) -> result<bool> {
              if (const auto* planned = find(kind::source, signal))
                return planned->action != action::retire;
              return has_stored_source(deps_, signal);
            }};
  }

  status report_consumers(std::size_t index,
                          const result<std::vector<engine::views::affected_consumer>>& consumers) {
    if (!consumers)
      return consumers.error();
    for (const auto& consumer : *consumers)
      if (reported_consumers_.emplace(consumer.user.workflow_id, consumer.signal).second)
        report(index, consequence_kind::broken_dependent, consumer.user,
               consumer.text(is_visible(consumer.user)));
    return unit{};
  }

  void check_connection_of(const model::source& source) {
    const auto found = indexes_.find({kind::connection, source.connection});
    if (found != indexes_.end() && draft_.objects[found->second].action == action::retire)
      draft_.report(found->second,
                    {.message = fmt::format("source [{}] still uses it", source.signal),
                     .owner = source.owner});
  }

  bool is_own(const dependent& user) const {
    return user.owner == model::project_owner(draft_.target.full_name());
  }

  bool is_visible(const dependent& user) const {
    return may(req_, {access::role::view, access::resource::workflow, user.workflow_id});
  }

  /// Reports a dependent. The editors of the project always learn its name and owner, even if they
  /// cannot view it. Other callers learn only that there is one.
  void report(std::size_t index, consequence_kind of_kind, const dependent& user,
              const std::string& text) {
    if (!is_visible(user) && !draft_.is_editor)
      return draft_.report(index,
                           {.kind = of_kind, .message = "a workflow that you cannot view " + text});
    draft_.report(
      index, {.kind = of_kind,
              .message = fmt::format("workflow [{}]{} {}", user.workflow_id,
                                     is_own(user) ? "" : fmt::format(" of [{}]", user.owner), text),
              .workflow_id = user.workflow_id,
              .owner = user.owner});
  }

  const api_deps& deps_;
  const request& req_;
  deployment_draft& draft_;
  /// The index of each object in the draft, by kind and stored name.
  std::map<std::pair<kind, std::string>, std::size_t> indexes_;
  /// For each used name, the indexes of the written workflows that use it.
  std::map<std::pair<engine::use_kind, std::string>, std::set<std::size_t>> new_users_;
  std::set<std::string> checked_callees_;
  /// The users of templates. One comparison covers all the templates that change.
  std::set<std::string> compared_users_;
  std::set<std::pair<std::string, std::string>> reported_consumers_; ///< workflows and signals
};

} // namespace

status report_dependents(const api_deps& deps, const request& req, deployment_draft& draft,
                         bool checks_unchanged) {
  dependent_checks checks{deps, req, draft};
  for (std::size_t index = 0; index < draft.objects.size(); ++index)
    TUTTI_TRY(checks.read_uses(index, checks_unchanged));
  for (std::size_t index = 0; index < draft.objects.size(); ++index)
    TUTTI_TRY(checks.check(index));
  return unit{};
}

} // namespace tutti::http
