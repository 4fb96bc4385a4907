#include "actors/api/uses/consumer_warnings.hpp"

#include "actors/api/security/permissions.hpp"
#include "actors/api/uses/disclosure.hpp"
#include "actors/security/authorization/checks.hpp"
#include "runtime/engine/entities/signal/source/state.hpp"
#include "runtime/engine/rules/params/template_changes.hpp"
#include "runtime/engine/state/deployment_history.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/uses/signal_contract.hpp"

#include <fmt/format.h>

namespace tutti::http {

namespace {

constexpr std::size_t checked_consumers_max = 200;

/// A single push names only the first consumers, and says so in `warnings`.
result<std::vector<engine::views::dependent>>
first_signal_users(const api_deps& deps, const std::string& signal,
                   std::vector<std::string>& warnings) {
  auto page = TUTTI_TRY(engine::views::dependents_reader{deps.rows}.page(
    {.name = signal, .first = checked_consumers_max, .index_only = true},
    [](const auto& user) { return user.is_active; }));
  if (page.more)
    warnings.push_back(fmt::format("the events of the signal [{}] change, and only its first {} "
                                   "users were checked; 'tutti signal usages' lists all",
                                   signal, page.dependents.size()));
  return std::move(page.dependents);
}

result<model::workflow> running_definition(const api_deps& deps, const std::string& id,
                                           const engine::template_reader& templates) {
  auto definition = TUTTI_TRY(stored_definition(deps, id));
  return engine::with_current_templates(std::move(definition),
                                        {.find = templates, .language = deps.language.get()});
}

} // namespace

result<model::workflow> stored_definition(const api_deps& deps, const std::string& id) {
  const auto state = TUTTI_TRY(engine::views::read_workflow(deps.rows, id));
  if (!state)
    return model::workflow{};
  const engine::named_versions names{state->active_version, state->latest_version};
  auto version = TUTTI_TRY(engine::views::read_version(deps.rows, id, names.by_default()));
  return version ? std::move(version->workflow) : model::workflow{};
}

result<bool> has_stored_source(const api_deps& deps, const std::string& signal) {
  const auto source
    = TUTTI_TRY(engine::read_source_state(deps.rows.of(engine::signal_entity(signal)), signal));
  return source.has_value();
}

result<consumer_findings> find_affected_consumers(const api_deps& deps, const request& req,
                                                  const model::workflow& producer,
                                                  const engine::template_reader& templates) {
  using engine::views::survey::disclosure;
  consumer_findings found;
  const std::string id = producer.id;
  const engine::views::planned_signals planned{
    .users_of
    = [&](const std::string& signal) { return first_signal_users(deps, signal, found.warnings); },
    .definition_of = [&](const std::string& other) -> result<model::workflow> {
      return other == id ? producer : running_definition(deps, other, templates);
    },
    .has_source = [&](const std::string& signal) { return has_stored_source(deps, signal); }};
  const auto before
    = TUTTI_TRY(running_definition(deps, id, engine::views::templates_of(deps.rows)));
  const auto affected = TUTTI_TRY(engine::views::affected_consumers(before, producer, planned));
  const auto facts = TUTTI_TRY(read_access_facts(deps, id));
  for (const auto& consumer : affected) {
    const auto& user = consumer.user;
    auto& lines = user.owner == facts.owner ? found.warnings : found.broken;
    const auto is_visible = may(req,
                                {access::role::view, access::resource::workflow, user.workflow_id});
    const auto level = disclosure_of(deps, req, engine::use_kind::signal, consumer.signal);
    if (is_visible || level == disclosure::names)
      lines.push_back(fmt::format("workflow [{}] of [{}] {}", user.workflow_id, user.owner,
                                  consumer.text(is_visible)));
    else if (level == disclosure::count)
      lines.push_back("a workflow that you cannot view " + consumer.problem);
  }
  return found;
}

} // namespace tutti::http
