#include "actors/executors/scheduler/job_words.hpp"

#include "actors/executors/files/staging_request.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/entities/blob/client.hpp"
#include "runtime/engine/rules/job/process_spec.hpp"
#include "runtime/engine/rules/job/reported_outcome.hpp"

#include <algorithm>
#include <csignal>

namespace tutti::actors {

namespace {

engine::job_update news_of(const std::string& uuid, engine::job_update::phase_type phase,
                           engine::time_ms now) {
  engine::job_update out;
  out.step_uuid = uuid;
  out.phase = phase;
  out.time = now;
  return out;
}

} // namespace

engine::job_update refused_job(const std::string& uuid, engine::time_ms now) {
  return news_of(uuid, engine::job_update::phase_type::refused, now);
}

engine::job_update unfit_job(const std::string& uuid, const error& why, engine::time_ms now) {
  auto out = news_of(uuid, engine::job_update::phase_type::failed_to_start, now);
  out.message = why.message;
  out.reason = why.reason.empty() ? failure_reason::start_failed : why.reason;
  return out;
}

engine::job_update lost_job(const std::string& uuid, engine::time_ms now) {
  auto out = news_of(uuid, engine::job_update::phase_type::lost, now);
  out.message = "the node it may have run on is gone";
  return out;
}

engine::job_update vanished_job(const std::string& uuid, engine::time_ms now) {
  auto out = news_of(uuid, engine::job_update::phase_type::lost, now);
  out.message = "its process was lost: no node has its run directory any more";
  return out;
}

engine::job_update storing_job(const std::string& uuid, engine::time_ms start_time,
                               std::string obstacle) {
  auto out = news_of(uuid, engine::job_update::phase_type::started, start_time);
  out.start_time = start_time;
  out.is_storing = true;
  out.message = std::move(obstacle);
  return out;
}

engine::job_update unstarted_job(const std::string& uuid, engine::time_ms now) {
  auto out = news_of(uuid, engine::job_update::phase_type::ended, now);
  out.message = "ended before it was started";
  out.signal = SIGTERM;
  return out;
}

worker::job_spec spec_of(const engine::launch_job& job, const worker::job_limits& limits,
                         std::int64_t grace_ms) {
  worker::job_spec spec;
  spec.step_uuid = job.step_uuid;
  spec.argv = job.argv;
  spec.script = job.script;
  spec.interpreter = job.interpreter;
  for (auto& [name, value] : job.env)
    spec.env.emplace_back(name, value);
  spec.params_json = engine::all_params_json(job);
  spec.working_dir = job.working_dir;
  spec.grace_ms = grace_ms;
  spec.repeated = job.again;
  spec.allocated = {.cpu_millis = job.needs.cpu_millis, .memory_mb = job.needs.memory_mb};
  if (const auto& python = job.python)
    spec.python = worker::python_job{.entry = python->entry,
                                     .preload = python->preload,
                                     .allows_warm_start = python->warm,
                                     .warm = {job.isolation.owner, python->job_variables},
                                     .run = python->run,
                                     .reuse = python->reuse,
                                     .is_last_of_run = python->is_last_of_run,
                                     .packages = python->packages};
  spec.limits = limits;
  spec.limits.graceful_stop_ms = job.graceful_stop_ms;
  // Two segments of a log always stay, so they must be small beside its bound.
  spec.limits.segment_bytes = std::min(limits.segment_bytes,
                                       std::max<std::int64_t>(1, limits.log_max_bytes / 4));
  return spec;
}

worker::job_spec staged_spec_of(const jobs::launch_order& order, const worker::job_limits& limits,
                                std::int64_t grace_ms) {
  auto spec = spec_of(order.job, limits, grace_ms);
  spec.staging = std::make_shared<const files::staging_request>(
    files::staging_request{.step = order.step,
                           .scope = engine::blob_scope_of(order.job.credentials, order.step),
                           .files = order.job.files,
                           .isolation = order.job.isolation,
                           .copies_bundle = !order.job.python});
  return spec;
}

engine::job_update to_update(const std::string& step_uuid, const worker::job_event& event,
                             engine::time_ms now, model::job_file_report stored) {
  engine::job_update news;
  news.files = std::move(stored);
  news.step_uuid = step_uuid;
  news.time = now;
  auto* ended = std::get_if<worker::job_ended>(&event);
  if (!ended) {
    news.phase = engine::job_update::phase_type::started;
    news.start_time = std::get<worker::job_started>(event).time;
    news.is_parked = std::get<worker::job_started>(event).is_parked;
    news.process.emplace();
    if (const auto& report = std::get<worker::job_started>(event).external_id; report.seq != 0) {
      news.external_id = report.id;
      news.external_id_seq = report.seq;
    }
    return news;
  }
  auto& r = ended->result;
  using outcome = worker::job_result::outcome;
  news.phase = r.how == outcome::lost ? engine::job_update::phase_type::lost
               : r.how == outcome::refused_to_start
                 ? engine::job_update::phase_type::failed_to_start
                 : engine::job_update::phase_type::ended;
  news.start_time = r.start_time;
  // It may have ended long ago, before a timeout that its step has met meanwhile.
  if (!r.terminated && r.how != outcome::lost && r.end_time != 0)
    news.time = r.end_time;
  news.process = {.cpu_ms = r.cpu_ms, .peak_memory_bytes = r.max_rss_bytes};
  news.external_id = r.external_id;
  news.was_terminated = r.terminated;
  news.exit_code = r.exit_code;
  news.signal = r.signal;
  news.out_of_memory = r.out_of_memory;
  news.outputs_json = r.outputs_json;
  news.masked_outputs = params::to_masked_outputs(r.masked_outputs);
  news.message = r.message;
  news.reason = r.reason;
  news.failure_log = r.failure_log;
  news.excerpt = r.excerpt;
  news.stdout_bytes = r.stdout_bytes;
  news.stderr_bytes = r.stderr_bytes;
  if (r.log_unwritten_bytes > 0)
    news.files.warnings.push_back("The log is incomplete: " + std::to_string(r.log_unwritten_bytes)
                                  + " bytes were lost because the node's disk was full or failing");
  if (!r.outputs_error.empty() && news.exit_code == 0 && news.signal == 0)
    news.outputs_error = r.outputs_error;
  return news;
}

} // namespace tutti::actors
