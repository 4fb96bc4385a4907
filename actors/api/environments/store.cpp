#include "actors/api/environments/store.hpp"

#include "actors/api/preconditions.hpp"
#include "actors/security/projects/project_store.hpp"
#include "actors/shard/records/record_store.hpp"
#include "runtime/engine/definition/environment_settings.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/stored.hpp"

// Creates, changes and marks for deletion the record of an environment. Every change reads the
// record, applies a function, and writes it on condition that its version is the same, with a few
// retries, so concurrent requests do not overwrite each other. Deletion only sets a flag, and a
// sweeper does the work. While the flag is set, changes are rejected, so nothing new appears behind
// the sweeper.
namespace tutti::http {

namespace {

error environment_is_deleting(const std::string& name) {
  return {ec::conflict, "the environment [" + name
                          + "] is being deleted; wait until it is gone, and create it again"};
}

status check_new_environment(const api_deps& deps, const std::string& base, bool dry_run) {
  if (const auto project = actors::require_project(*deps.records, base); !project && !dry_run)
    return project.error();
  const auto others = TUTTI_TRY(actors::environments_of(*deps.records, base));
  if (others.size() < engine::environments_per_project_max)
    return unit{};
  return bad_request("the project [" + base + "] has " + std::to_string(others.size())
                     + " environments, which is the limit; delete one with 'tutti env delete'");
}

/// Reads, changes and writes the record. `change` gets an empty record if there is none, and
/// returns whether to store its result. It is called again if another request has changed the
/// record meanwhile.
result<model::project>
change_environment(const api_deps& deps, const request& req, const std::string& name,
                   const std::function<result<bool>(model::project&)>& change) {
  constexpr int attempts_max = 5;
  auto ok = model::check_environment(name);
  ok = ok ? require(req, {access::role::edit, access::resource::project, name}) : ok;
  TUTTI_TRY(ok);
  for (int attempt = 1;; ++attempt) {
    const auto row = TUTTI_TRY(deps.records->get(actors::projects_table, name));
    auto record = TUTTI_TRY(row ? model::decode<model::project>(row->value) : model::project{});
    record.declared
      = TUTTI_TRY(actors::read_declared_environments(*deps.records, model::base_project_of(name)));
    const auto is_changed = TUTTI_TRY(change(record));
    if (!is_changed)
      return model::with_class_settings(std::move(record));
    ++record.version;
    record.modify_time = deps.now();
    record.modified_by = req.user;
    const auto written = deps.records->write_and_wait(
      {{actors::projects_table, name, model::encode(record), row ? row->version : 0}});
    if (written)
      return model::with_class_settings(std::move(record));
    if (written.error().code != ec::conflict || attempt == attempts_max)
      return written.error();
  }
}

} // namespace

result<model::project> require_environment(const api_deps& deps, const std::string& name,
                                           bool for_change) {
  const auto valid = model::check_environment(name);
  auto record = valid ? actors::require_project(*deps.records, name) : valid.error();
  if (record && record->deleting && for_change)
    return environment_is_deleting(name);
  return record;
}

result<model::project> open_environment(const api_deps& deps, const request& req,
                                        const std::string& name,
                                        const boost::json::object& settings, bool dry_run,
                                        const model::declared_environments* of_file) {
  return change_environment(deps, req, name, [&](model::project& record) -> result<bool> {
    if (record.deleting)
      return environment_is_deleting(name);
    const auto before = model::encode(record);
    if (record.name.empty()) {
      record.name = name;
      record.base = model::base_project_of(name);
      record.create_time = deps.now();
      TUTTI_TRY(check_new_environment(deps, record.base, dry_run));
      if (name == personal_environment(req, record.base) && !record.own_class().lifetime_ms)
        record.lifetime_ms = engine::trial_lifetime_ms;
    }
    if (of_file) {
      record.has_classes_in_file = !of_file->classes.empty();
      // Take the settings of the file's class that the caller could also set directly. A class that
      // is deployed to production takes precedence.
      engine::adopt_undeployed_class(record, of_file->class_of(name));
    }
    TUTTI_TRY(engine::apply_environment_settings(record, settings, deps.now()));
    return !dry_run && model::encode(record) != before;
  });
}

std::string personal_environment(const request& req, std::string_view project) {
  return std::string{project} + "@" + model::personal_environment_name(req.user);
}

result<model::project> close_environment(const api_deps& deps, const request& req,
                                         const std::string& name) {
  return change_environment(deps, req, name, [&](model::project& record) -> result<bool> {
    TUTTI_TRY(require_environment(deps, name, false));
    return !record.name.empty() && !std::exchange(record.deleting, true);
  });
}

result<bool> has_own_template(const api_deps& deps, const std::string& environment,
                              const std::string& job_type) {
  const auto name = model::name_in_environment(environment, job_type);
  const auto [from, to] = engine::rows::range_of_prefix(engine::rows::job_template_prefix(name));
  auto exists = false;
  const auto ok = deps.rows.of(engine::template_entity(name)).scan(from, to, [&](auto, auto) {
    exists = true;
    return false;
  });
  return ok ? result<bool>{exists} : ok.error();
}

} // namespace tutti::http
