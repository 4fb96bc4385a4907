#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/process/isolation/system_users.hpp"
#include "actors/node/hooks/mail_setup.hpp"
#include "actors/node/kubernetes_place.hpp"
#include "actors/node/node.hpp"
#include "actors/node/runner_setup.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/authorization/connection_tags.hpp"
#include "actors/security/authorization/grants.hpp"
#include "actors/security/projects/project_store.hpp"
#include "config/options/owner_weights.hpp"
#include "runtime/base/list_text.hpp"

#include <caf/send.hpp>

// This directory assembles a node from the lower layers. Each subdirectory has the part of the node
// for one subject, such as the cluster, security or metrics.
//
// This file builds the `engine_options` that entities decide with, from the cluster's settings and
// the node's parts. The engine does no I/O, so lookups such as roles and projects are passed in as
// functions. When a setting changes, the options are replaced as a whole, and a changed retention
// wakes each shard's census so that it takes effect at once.
namespace tutti::actors {

void node::apply_settings() {
  const auto retentions = [this] {
    return std::tuple{engine_options_->retention, engine_options_->signal_retention_ms,
                      engine_options_->partition_retention_ms};
  };
  const auto before = retentions();
  engine_options_.replace(make_engine_options());
  if (retentions() != before)
    wake_censuses();
}

void node::wake_censuses() {
  // A coordinator that does not lead drops this, and checks its census when it starts to lead.
  for (engine::shard_no shard = 0; shard < shards_; ++shard)
    caf::anon_send(map_->keeper(shard),
                   wire::request{.to = engine::census_entity(shard),
                                 .what = engine::make_message(engine::resume_entity{})});
}

std::shared_ptr<const engine::engine_options> node::make_engine_options() const {
  const auto& options = settings_->current();
  auto limits = std::make_shared<engine::engine_options>();
  limits->set_limits(options);
  limits->shards = shards_;
  limits->login_required = [this] { return login_required(); };
  limits->role_on_workflow = [records = records_](const auto& user, const auto& id,
                                                  const auto& facts) {
    return http::role_of_user(*records, user, id, facts);
  };
  limits->find_project
    = [records = records_](std::string_view name) -> result<std::shared_ptr<const model::project>> {
    auto found = TUTTI_TRY(find_project(*records, name));
    return found ? std::make_shared<const model::project>(std::move(*found)) : nullptr;
  };
  limits->identity_token_max_lifetime_ms = options.identity_token_max_lifetime_ms;
  limits->public_url = [part = credentials_] { return part->public_url(); };
  limits->restricted_step_types = split_list(options.restricted_step_types);
  limits->require_of_user = [records = records_](const std::string& user,
                                                 const access::right& right) -> status {
    // A limit tag `connection:NAME` is checked as a permission on a connection. If no such
    // connection exists, the tag takes nobody's permits, and is allowed. The check of a real
    // connection never matches here, because no connection has a colon in its name.
    if (right.on == access::resource::connection
        && TUTTI_TRY(http::is_unclaimed_connection_tag(*records, right.name)))
      return unit{};
    return http::require_of_user(*records, user, right);
  };
  limits->retention = {.max_age_ms = options.run_retention_ms == 0 ? model::forever_ms
                                                                   : options.run_retention_ms,
                       .keep_failed_ms = options.failed_run_retention_ms,
                       .max_runs = options.runs_kept_max,
                       .min_runs = options.runs_kept_min};
  if (auto weights = ::tutti::config::parse_owner_weights(options.owner_weights))
    limits->owner_weights = std::move(*weights);
  limits->priority_aging_ms = options.priority_aging_ms;
  limits->retention_delay_ms = std::bind_front(&settings_part::retention_delay_ms, settings_);
  limits->retention_grace_ms = options.retention_grace_ms;
  limits->run_as = isolation_->policy();
  limits->server_account = own_account_names();
  limits->may_switch_users = can_switch_users() || !options.executor_listen.empty();
  limits->local_server = options.local_server;
  limits->environment = options.environment;
  limits->runs_steps = options.process_slots > 0;
  limits->job_lease_ms = options.executor_lease_ms;
  limits->cluster_name = options.cluster_name;
  limits->kubernetes = static_cast<bool>(pods_);
  limits->kubernetes_pod_rules = pod_rules_;
  limits->default_params = {settings_, settings_->default_params().get()};
  limits->notebook_ignore_image = options.notebook_ignore_image;
  limits->has_mail_relay = !mail_settings_of(options).relay.empty();
  limits->mail_from = mail_sender_of(options);
  limits->sendmail = find_sendmail(options).value_or(options.sendmail);
  limits->papermill = program_path(options.papermill, real_surroundings());
  return limits;
}

} // namespace tutti::actors
