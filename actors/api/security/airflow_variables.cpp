#include "actors/api/security/airflow_variables.hpp"

#include "actors/api/environments/store.hpp"
#include "actors/api/security/secret_disclosure.hpp"
#include "actors/api/trials/callers.hpp"
#include "actors/executors/blobs/sha256.hpp"
#include "actors/http/utf8.hpp"
#include "actors/security/authentication/jwt.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/projects/class_credentials.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "runtime/engine/entities/workflow/state_store.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/airflow_secrets.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/json.hpp"

#include <fmt/format.h>

#include <future>
#include <set>

// Stores Airflow's Variables as secrets under a prefix, so that they get the encryption,
// permissions and quota of secrets. A trial cannot change them.
//
// Tasks that were pushed with 0.4.0 do not change the secret. They write an *override* to the state
// store of the workflow `airflow-state`. An override has a new value, or none for a deletion, and
// the digest of the secret's value that it replaced. It applies whenever the secret has that value.
// For example, if it replaces A with B, the Variable reads B. After `tutti secret set` to C it
// reads C, but setting the secret back to A makes it read B again. A write through this class
// erases the override.
namespace tutti::http {

namespace {

/// `set` puts this mark before each value, and reads remove it. A secret must have at least four
/// bytes to be masked in logs, and the mark pads a shorter or empty Variable. A secret that was
/// stored with `tutti secret set` has no mark, and is read as it is.
constexpr std::string_view variable_value_mark = "airflow-value:";
constexpr auto variable_override_prefix = "variables/";

constexpr std::size_t variable_part_max_bytes = 800;
constexpr std::size_t variable_description_max_bytes = 4096;

result<std::optional<engine::state_entry>> read_variable_override(const api_deps& deps,
                                                                  const std::string& workflow_id,
                                                                  const std::string& key) {
  return engine::read_row<engine::state_entry>(
    deps.rows.of(engine::workflow_entity(workflow_id)),
    engine::state_entry_key(workflow_id, variable_override_prefix + key));
}

/// Combines the value of the secret and the override into the value of the Variable, if it has one.
/// The override is a string with JSON: `{"replaces": "16 digits of a digest", "value": "B"}`.
std::optional<std::string> resolve_variable(std::optional<std::string> secret,
                                            const std::optional<engine::state_entry>& entry) {
  const auto text = model::parse_text(entry ? entry->value_json : "null");
  auto change = text && text->is_string() ? auth::read_object(text->get_string()) : std::nullopt;
  if (change
      && auth::text_claim(*change, "replaces")
           == blobs::sha256_hex(secret.value_or("")).substr(0, 16))
    return (*change)["value"].is_string() ? std::optional{auth::text_claim(*change, "value")}
                                          : std::nullopt;
  if (secret && secret->starts_with(variable_value_mark))
    secret->erase(0, variable_value_mark.size());
  return secret;
}

} // namespace

airflow_variables::airflow_variables(const api_deps& deps, const request& req,
                                     std::string_view prefix)
  : deps_(deps),
    req_(req),
    secret_prefix_(model::name_in_environment(
      req.environment, std::string{prefix} + model::airflow_variables_prefix)),
    state_workflow_(
      model::name_in_environment(req.environment, std::string{prefix} + "airflow-state")) {}

result<std::vector<std::string>> airflow_variables::keys() const {
  std::set<std::string> found;
  const auto sources = TUTTI_TRY(actors::secret_sources(*deps_.records, secret_prefix_));
  for (const auto& source : sources)
    found.insert(model::airflow_key_of(source.first));
  std::map<std::string, engine::state_entry> overrides;
  const auto range = engine::rows::range_of_prefix(
    engine::state_entry_key(state_workflow_, variable_override_prefix));
  const auto collect = [&](std::string_view row, const engine::state_entry& entry) {
    overrides.emplace(row.substr(range.first.size()), entry);
    return true;
  };
  TUTTI_TRY(engine::scan_rows<engine::state_entry>(
    deps_.rows.of(engine::workflow_entity(state_workflow_)), range.first, range.second, collect));
  // An override can create a Variable that has no secret, or delete one that has.
  for (const auto& [key, entry] : overrides) {
    const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
    auto secret = TUTTI_TRY(deps_.secrets->find(name));
    if (resolve_variable(std::move(secret.value), entry))
      found.insert(key);
    else
      found.erase(key);
  }
  std::erase_if(found, [&](const std::string& key) {
    return !is_utf8(key)
           || !may(req_, {access::role::view, access::resource::secret,
                          secret_prefix_ + model::airflow_secret_part(key)});
  });
  return std::vector<std::string>(found.begin(), found.end());
}

result<std::optional<airflow_variable>> airflow_variables::get(const std::string& key) const {
  const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
  TUTTI_TRY(
    require_secret_disclosure(deps_, req_, secret_prefix_, name.substr(secret_prefix_.size())));
  auto found = TUTTI_TRY(read(key));
  if (found && !is_utf8(found->value))
    return bad_request("the secret [" + name + "] is not UTF-8");
  return found;
}

status airflow_variables::set(const std::string& key, const std::string& value,
                              const std::optional<std::string>& description) const {
  TUTTI_TRY(require_change(key));
  const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
  const auto description_bytes = description ? description->size() : 0;
  if (value.size() > model::airflow_variable_max_bytes
      || description_bytes > variable_description_max_bytes
      || name.size() > secret_prefix_.size() + variable_part_max_bytes)
    return error{ec::too_large,
                 fmt::format("the Variable [{}] is too large: a value has at most {} bytes, a "
                             "description {}, and a key {}, in which special bytes count as four",
                             key, model::airflow_variable_max_bytes, variable_description_max_bytes,
                             variable_part_max_bytes)};
  const auto marked = std::string{variable_value_mark} + value;
  TUTTI_TRY(deps_.secrets->overwrite(name, marked, description, req_.user, deps_.now()));
  return erase_override(key);
}

result<bool> airflow_variables::remove(const std::string& key) const {
  TUTTI_TRY(require_change(key));
  const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
  const auto before = TUTTI_TRY(read(key));
  // An environment can inherit a shared secret, whose name is then `source`. That secret is not the
  // environment's to delete.
  const auto source = TUTTI_TRY(actors::secret_source(*deps_.records, name));
  if (before && source != name)
    return bad_request("cannot delete the Variable [" + key
                       + "], which the environment gets from the shared secret [" + source + "]");
  if (source != name)
    return false;
  if (auto removed = deps_.secrets->remove(name); !removed && removed.error().code != ec::not_found)
    return removed.error();
  TUTTI_TRY(erase_override(key));
  return before.has_value();
}

result<std::optional<airflow_variable>> airflow_variables::read(const std::string& key) const {
  const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
  auto secret = TUTTI_TRY(deps_.secrets->find(name));
  const auto entry = TUTTI_TRY(read_variable_override(deps_, state_workflow_, key));
  std::optional<airflow_variable> found;
  if (auto value = resolve_variable(std::move(secret.value), entry))
    found = {key, std::move(*value), std::move(secret.description)};
  return found;
}

/// Fails unless the caller may set or delete the Variable. That usually takes `edit` on its secret.
status airflow_variables::require_change(const std::string& key) const {
  using access::resource;
  using access::role;
  const auto name = TUTTI_TRY(airflow_secret_name(deps_, secret_prefix_, key));
  const auto trial_user = TUTTI_TRY(trial_user_of(deps_, req_));
  if (!trial_user.empty())
    return error{ec::forbidden, "the step cannot change the Variable [" + key
                                  + "], which is outside its trial; use an environment"};
  // A step has two other ways, if it may read the Variable. With `edit` on `airflow-state`, it
  // could change the Variable through an override anyway. And a step that runs as a project may
  // change the Variables of that project.
  if (req_.caller.step) {
    TUTTI_TRY(
      require_secret_disclosure(deps_, req_, secret_prefix_, name.substr(secret_prefix_.size())));
    const auto project = model::project_of_name(name);
    const auto may_override
      = TUTTI_TRY(allows(req_, {role::edit, resource::workflow, state_workflow_}));
    if (may_override || (project && req_.user == model::project_owner(*project)))
      return unit{};
  }
  return require(req_, {role::edit, resource::secret, name});
}

status airflow_variables::erase_override(const std::string& key) const {
  const auto entry = TUTTI_TRY(read_variable_override(deps_, state_workflow_, key));
  if (!entry)
    return unit{};
  auto done = std::make_shared<std::promise<status>>();
  auto future = done->get_future();
  deps_.ask(engine::workflow_entity(state_workflow_),
            engine::make_message(engine::change_state_entry{.key = variable_override_prefix + key}),
            [done = std::move(done)](const result<engine::answer>& got) {
              done->set_value(got ? status{unit{}} : got.error());
            });
  try {
    return future.get();
  } catch (const std::future_error&) {
    return error{ec::unavailable, "this node is shutting down"};
  }
}

result<std::string> airflow_secret_name(const api_deps& deps, const std::string& prefix,
                                        const std::string& key) {
  if (key.empty() || !is_utf8(key))
    return bad_request("the key must be UTF-8, and not empty");
  // Special bytes of a key are escaped in the secret's name, so `a/b` is not stored as `a/b`. But
  // `tutti secret set` can have stored it literally. Use such a secret if it exists, unless the key
  // itself looks like an escaped one: that name belongs to another key.
  const auto source = TUTTI_TRY(actors::secret_source(*deps.records, prefix + key));
  const auto all = TUTTI_TRY(deps.records->table(actors::secrets_table));
  const auto is_unescaped = all->contains(source) && model::airflow_key_of(key) == key;
  return prefix + (is_unescaped ? key : model::airflow_secret_part(key));
}

} // namespace tutti::http
