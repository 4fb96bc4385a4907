#include "actors/executors/pool/executor_pool.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/rules/job/pod_grant.hpp"
#include "runtime/model/stored.hpp"

// The part of `executor_pool` that serves the executors connected to this member. It acknowledges
// their heartbeats, which renews their leases, forwards their reports to the leaders of the steps,
// and adds credentials to the jobs that it sends.
//
// A member without a majority closes the connection instead of acknowledging. It must not renew a
// lease while the rest of the cluster gives the jobs up. A second process with the same executor ID
// is rejected too, and so is an executor whose release is too old.
namespace tutti::actors {

namespace pool = jobs::pool;

namespace {

ordered_map<std::string> to_variable_map(const engine::default_environment& variables) {
  ordered_map<std::string> out;
  for (const auto& [name, value] : variables)
    out.set(name, value);
  return out;
}

pool::job_credentials to_job_credentials(const result<engine::credentials>& found) {
  if (!found)
    return {.failure = found.error().message, .failure_reason = std::string{found.error().reason}};
  return {.variables = to_variable_map(found->variables),
          .files = to_variable_map(found->files),
          .masked = found->masked,
          .masked_names = found->masked_names,
          .defaults = to_variable_map(found->defaults)};
}

} // namespace

void executor_pool::on_connected(std::uint64_t link, executor_connection connection) {
  connections_[link] = {.connection = std::move(connection)};
}

void executor_pool::on_disconnected(std::uint64_t link) {
  const auto closed = connections_.extract(link);
  const auto* info = closed ? slots_.find(closed.mapped().executor) : nullptr;
  if (!info || info->link != link)
    return;
  log::info("executor-disconnected",
            {{"name", info->ref.name}, {"running", std::to_string(info->running)}});
  // The first call updates the executor's route, and the second marks that route as disconnected.
  on_roster(deps_.node, slots_.list());
  slots_.remove(closed.mapped().executor);
  on_roster(deps_.node, slots_.list());
  roster_changed_ = true;
}

void executor_pool::on_executor_frame(std::uint64_t link, pool::frame frame) {
  const auto from = connections_.find(link);
  if (from == connections_.end())
    return;
  if (auto* beat = std::get_if<pool::heartbeat>(&frame.body))
    return on_heartbeat(link, std::move(*beat));
  frame.executor = from->second.executor;
  if (frame.executor == 0)
    return;
  if (auto* report = std::get_if<pool::job_report>(&frame.body)) {
    if (report->update && (pool::is_final(*report->update) || report->update->is_parked))
      slots_.on_job_ended(frame.executor, report->step_uuid, now_ms_);
    if (const auto leader = deps_.remote_leader ? deps_.remote_leader(report->step) : 0)
      return send_to_member(leader, frame);
    on_report(frame.executor, std::move(*report));
  } else if (auto* response = std::get_if<pool::log_response>(&frame.body)) {
    if (response->node != deps_.node)
      return send_to_member(response->node, frame);
    on_log_response(frame.executor, std::move(*response));
  }
}

void executor_pool::on_heartbeat(std::uint64_t link, pool::heartbeat beat) {
  auto& from = connections_.at(link);
  const auto ref = beat.info.ref;
  const auto* known = slots_.find(ref.id);
  if (!scheduler_.reaches_majority())
    return from.connection.close("this node does not reach a majority of the members");
  if (const auto ok = pool::check_executor_release(beat.info.version); !ok) {
    log::warning("executor-too-old", {{"name", ref.name}, {"why", ok.error().message}});
    return from.connection.close(ok.error().message);
  }
  if (known && known->ref.session != ref.session) {
    log::warning("executor-id-in-use", {{"name", ref.name}, {"other", known->ref.name}});
    return from.connection.close("another process with this data directory is connected");
  }
  // Link numbers grow, so this heartbeat came on a link that the executor has replaced already.
  if (known && known->link > link)
    return from.connection.close("the executor has a newer connection");
  if (!known)
    log::info("executor-connected", {{"name", ref.name}, {"address", from.connection.address}});
  from.executor = ref.id;
  beat.info.node = deps_.node;
  beat.info.link = link;
  beat.info.address = from.connection.address;
  const pool::heartbeat_ack ack{.sent_ms = beat.sent_ms,
                                .lease_ms = deps_.lease_ms,
                                .login_required = deps_.login_required && deps_.login_required(),
                                .may_exit = beat.info.draining && !slots_.has_grants(ref.id),
                                .is_member_unhealthy = deps_.is_healthy && !deps_.is_healthy(),
                                .is_single_node = !deps_.send};
  // A pod's executor sends a *pod grant*, which names the one attempt that it exists for. It gets
  // no slot grants; while it has no job, it is proposed to that attempt's step.
  const auto grant = std::exchange(beat.info.pod_grant, {});
  beat.info.is_pod = !grant.empty();
  const auto is_idle_pod = beat.info.is_pod && beat.jobs.empty();
  const auto changed = slots_.on_heartbeat(std::move(beat));
  write({ref.id, ack});
  if (changed) {
    routes_[ref.id] = {.info = *slots_.find(ref.id), .heard_ms = now_ms_};
    // Other members need the route before they get a grant.
    send_to_member(0, {.body = pool::roster{slots_.list()}});
  }
  if (is_idle_pod)
    propose_pod(ref, grant);
}

/// The step commits the first session that is proposed, so a pod that runs twice starts its job
/// once.
void executor_pool::propose_pod(const model::executor_ref& executor,
                                std::string_view encoded_grant) {
  const auto grant = model::decode<engine::pod_grant>(encoded_grant);
  if (!grant)
    return;
  engine::job_update proposal;
  proposal.step_uuid = grant->job_uuid;
  proposal.phase = engine::job_update::phase_type::placed;
  proposal.executor = executor;
  scheduler_.update_step(grant->step, proposal);
}

/// Sends a frame to an executor that is connected here. A request that may start a job, which is
/// one with a session, first gets the job's credentials.
void executor_pool::deliver(pool::frame frame) {
  const auto* run = std::get_if<pool::run_request>(&frame.body);
  if (run && run->session != 0 && deps_.credentials && slots_.find(frame.executor))
    deliver_with_credentials(std::move(frame));
  else
    write(frame);
}

/// Credentials are looked up on the executor's member, not on the step's leader, so that
/// `$TUTTI_SERVER` names a member that the executor can reach.
void executor_pool::deliver_with_credentials(pool::frame frame) {
  auto& run = std::get<pool::run_request>(frame.body);
  engine::credential_request request{.step = run.order.step,
                                     .step_uuid = run.order.job.step_uuid,
                                     .order = run.order.job.credentials,
                                     .is_local = true};
  auto& source = *deps_.credentials;
  run.credentials.allows_relay = true;
  if (const auto defaults = source.is_needed(request.order) ? std::nullopt
                                                            : source.defaults_for(request)) {
    run.credentials.defaults = to_variable_map(*defaults);
    return write(frame);
  }
  source.resolve(std::move(request),
                 [post = deps_.post, waiting = std::make_shared<pool::frame>(std::move(frame))](
                   const result<engine::credentials>& found) {
                   auto& credentials = std::get<pool::run_request>(waiting->body).credentials;
                   credentials = to_job_credentials(found);
                   credentials.allows_relay = true;
                   post([waiting](executor_pool& self) { self.write(*waiting); });
                 });
}

/// Writes a frame to the executor's connection. A request that may start a job uses up its grant;
/// one that only finds or stops the job returns it.
void executor_pool::write(const pool::frame& frame) {
  const auto* info = slots_.find(frame.executor);
  if (!info)
    return;
  connections_.at(info->link).connection.send(pool::encode_frame(frame));
  const auto* run = std::get_if<pool::run_request>(&frame.body);
  if (run && run->session != 0)
    slots_.on_start_sent(frame.executor, *run);
  else if (run)
    slots_.release(frame.executor, run->grant);
}

} // namespace tutti::actors
