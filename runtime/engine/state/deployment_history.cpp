#include "runtime/engine/state/deployment_history.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <algorithm>
#include <limits>

// Lets a run see its project as of one deployment, so that a long run does not call a subworkflow
// or template of a later one. A run is *pinned* to a deployment number. Each deployment stores only
// what it replaces, so the state as of N is what the first later deployment has replaced, or else
// the present state.
//
// While a deployment is being applied, a workflow that it has not reached yet pins its runs to the
// previous one.
namespace tutti::engine {

namespace {

rows::key_builder replaced_versions_prefix(std::string_view workflow_id, std::string_view target,
                                           char kind) {
  rows::key_builder builder{rows::table_named("replaced_versions")};
  builder.text(workflow_id).text(target).key += kind;
  return builder;
}

template <class KeyOf>
result<std::optional<std::string>>
first_replacement_after(const row_reader& reader, const deployment_pin& pin, KeyOf key_of) {
  std::optional<std::string> found;
  const auto take = [&](std::string_view, std::string_view row) {
    found = row;
    return false;
  };
  TUTTI_TRY(reader.scan(key_of({pin.target, pin.number + 1}),
                        key_of({pin.target, std::numeric_limits<std::int64_t>::max()}), take));
  return found;
}

} // namespace

std::string publication_key(std::string_view target) {
  return rows::key_builder{rows::table_named("published_deployments")}.text(target).key;
}

std::string replaced_template_key(const deployment_pin& by, std::string_view template_key) {
  return rows::key_builder{rows::table_named("published_deployments")}
    .text(by.target)
    .text(template_key)
    .number(by.number)
    .key;
}

std::string replaced_versions_key(std::string_view workflow_id, const deployment_pin& by) {
  return replaced_versions_prefix(workflow_id, by.target, 'd').number(by.number).key;
}

std::string last_deployment_key(std::string_view workflow_id, std::string_view target,
                                std::int64_t version) {
  return replaced_versions_prefix(workflow_id, target, 'v').number(version).key;
}

result<publish_deployment> read_publication(const row_reader& reader, std::string_view target) {
  const auto row = TUTTI_TRY(read_row<publish_deployment>(reader, publication_key(target)));
  return row.value_or(publish_deployment{});
}

result<bool> is_incomplete(const row_reader& reader, const deployment_pin& pin) {
  const auto published = TUTTI_TRY(read_publication(reader, pin.target));
  return published.latest == pin && !published.is_complete;
}

std::string deployment_target_of(const workflow_state& state) {
  if (!state.deployed)
    return {};
  const auto environment = model::environment_of(state.workflow_id);
  return environment.empty() ? state.deployed->project : environment;
}

result<std::optional<deployment_pin>>
deployment_of_run(const row_reader& reader, const workflow_state& state, std::int64_t version,
                  const std::optional<deployment_pin>& caller) {
  if (!state.deployed)
    return std::optional<deployment_pin>{};
  const auto& mark = *state.deployed;
  const auto target = deployment_target_of(state);
  if (caller && caller->target == target)
    return caller;
  const auto published = TUTTI_TRY(read_publication(reader, target));
  if (published.latest.number == 0 || (!published.pins_runs && !mark.pins_runs))
    return std::optional<deployment_pin>{};
  // A version that is no longer the deployed one belongs to the last deployment that included it.
  if (version != mark.version || mark.is_retired)
    if (auto last
        = read_row<deployment_pin>(reader, last_deployment_key(state.workflow_id, target, version));
        !last || *last)
      return last;
  auto pin = published.latest;
  // The deployment may be about to replace this version.
  if (!published.is_complete && mark.number != pin.number)
    --pin.number;
  return std::optional{std::move(pin)};
}

result<named_versions> versions_as_of(const row_reader& reader, const workflow_state& state,
                                      const std::optional<deployment_pin>& pin) {
  const named_versions present{state.active_version, state.latest_version};
  if (!pin || pin->target != deployment_target_of(state))
    return present;
  const auto key_of = [&](const deployment_pin& by) {
    return replaced_versions_key(state.workflow_id, by);
  };
  const auto row = TUTTI_TRY(first_replacement_after(reader, *pin, key_of));
  return row ? model::decode<named_versions>(*row) : present;
}

result<std::int64_t> deployed_version_as_of(const row_reader& reader, const workflow_state& state,
                                            const deployment_pin& pin) {
  if (pin.target != deployment_target_of(state))
    return std::int64_t{0};
  auto version = TUTTI_TRY(versions_as_of(reader, state, pin)).latest;
  // Passes over the versions that were pushed outside a deployment.
  for (; version > 0 && version != state.deployed->version; --version) {
    const auto row
      = TUTTI_TRY(reader.get(last_deployment_key(state.workflow_id, pin.target, version)));
    if (row)
      break;
  }
  return version;
}

result<std::optional<std::string>> template_row_as_of(const row_reader& reader,
                                                      const std::string& template_key,
                                                      const std::optional<deployment_pin>& pin) {
  // Read first: if a deployment comes in between, the second read finds what it has replaced.
  auto present = TUTTI_TRY(reader.get(template_key));
  if (!pin)
    return present;
  const auto key_of = [&](const deployment_pin& by) {
    return replaced_template_key(by, template_key);
  };
  const auto row = TUTTI_TRY(first_replacement_after(reader, *pin, key_of));
  if (!row)
    return present;
  return row->empty() ? std::nullopt : row;
}

bool depends_on_deployment(const model::workflow& definition) {
  return std::ranges::any_of(access::all_steps(definition.steps), [](const model::step* step) {
    return step->type == model::step_type::subworkflow || step->type == model::step_type::template_
           || (step->sub_type && model::step_types::runs_job(step->type))
           || (step->params && step->params->contains("tutti_subworkflows"));
  });
}

} // namespace tutti::engine
