#include "runtime/engine/job/worker.hpp"

#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/step/failure.hpp"
#include "runtime/engine/step/processor.hpp"

#include <algorithm>

namespace tutti::engine {

using model::step_status;

// Jobs for workers. The step owns fence and lease; the timer `sleep` ends the lease, or the pause
// before the next offer.
namespace {

/// The former leader may have handed the job out unrecorded. Its worker has this time to say so.
constexpr std::int64_t claim_grace_ms = 3000;
/// A job that found no room is offered again after an eighth of the time that it has waited, within
/// these bounds. The broker cannot recall it: the names of jobs are what fills its queue.
constexpr std::int64_t deferred_pause_min_ms = 15'000;
constexpr std::int64_t deferred_pause_max_ms = 300'000;
/// A job that kills its workers must not go round for ever.
constexpr std::int64_t expired_leases_max = 5;

/// A message is cut only here, after it was masked, and between two characters.
std::string short_message(const worker_report& x) {
  constexpr std::size_t bytes_max = 2000;
  auto end = std::min(bytes_max, x.message.size());
  while (end > 0 && (static_cast<unsigned char>(x.message[end]) & 0xC0U) == 0x80U)
    --end;
  return x.message.substr(0, end);
}

bool could_hold_secrets(const worker_report& x) {
  return !x.message.empty() || !x.log.empty() || x.external_id || !x.outputs_json.empty()
         || !x.artifacts_json.empty();
}

/// For a job that ends while no worker has it in hand.
std::string left_running_note(const worker_state& job) {
  return "No worker has confirmed the stop, so [" + job.external_id + "] may still be running";
}

/// The receipt for a report that changes nothing.
std::optional<worker_receipt> screen_report(const step_memory& mem, const worker_report& x) {
  const auto& job = mem.state.worker;
  const auto refused = [](std::string why) {
    return worker_receipt{report_verdict::refused, std::move(why)};
  };
  if (!job || mem.definition().sub_type != x.type)
    return refused("there is no such job");
  if (x.fence == job->settled_fence && x.status == job->settled_as)
    return worker_receipt{};
  if (x.fence != job->fence)
    return refused("the job has fence " + std::to_string(job->fence) + " now");
  if (!mem.state.external)
    return refused("the step is " + std::string{to_string(mem.state.state.status)});
  if (!x.masked && mem.definition().secrets && could_hold_secrets(x))
    return worker_receipt{report_verdict::mask_first, {}, credentials_of(mem)};
  return std::nullopt;
}

} // namespace

void step_processor::begin_worker_job() {
  auto& job = mem_.state.worker;
  if (!job) {
    auto external_id = earlier_external_id(mem_.id, *ctx_.rows);
    if (!external_id) {
      broken_ = external_id.error();
      return;
    }
    job.emplace().external_id = std::move(*external_id);
  }
  auto labels = worker_labels_of(mem_);
  if (!labels)
    return fail_at_once(labels.error().message);
  job->labels = std::move(*labels);
  offer_job();
}

void step_processor::offer_job() {
  auto& job = *mem_.state.worker;
  ++job.fence;
  job.holder.clear();
  job.message.clear();
  job.progress_permille.reset();
  job.seq = 0;
  changed_ = true;
  auto made = make_worker_job(mem_);
  if (!made)
    return fail_at_once(made.error().message);
  mem_.state.external = true;
  out_.effects.emplace_back(worker_order{.type = mem_.definition().sub_type.value_or(""),
                                         .job = std::move(*made),
                                         .labels = job.labels,
                                         .since = mem_.state.state.start_time.value_or(ctx_.now)});
}

void step_processor::tell_broker(worker_order::kind_type kind) {
  out_.effects.emplace_back(
    worker_order{.kind = kind,
                 .type = mem_.definition().sub_type.value_or(""),
                 .job = {.step = mem_.id, .fence = mem_.state.worker->fence}});
}

void step_processor::void_fence() {
  using enum worker_order::kind_type;
  tell_broker(mem_.state.worker->holder.empty() ? withdraw : revoke);
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  mem_.state.external = false;
  changed_ = true;
}

void step_processor::on(const worker_report& x) {
  if (auto receipt = screen_report(mem_, x)) {
    out_.answer = std::move(*receipt);
    out_.at_rest = over();
    return;
  }
  const auto unclaimed = mem_.state.worker->holder.empty();
  out_.answer = worker_receipt{};
  if (x.status == report_status::deferred) {
    const auto waited = ctx_.now - mem_.state.state.start_time.value_or(ctx_.now);
    if (unclaimed)
      wake_after(std::clamp(waited / 8, deferred_pause_min_ms, deferred_pause_max_ms));
    out_.at_rest = true;
  } else if (x.status == report_status::running
             || (x.status == report_status::taken && unclaimed)) {
    renew_lease(x);
  } else if (x.status != report_status::taken) {
    settle_job(x);
  }
}

void step_processor::renew_lease(const worker_report& x) {
  // The broker need not say any more who has taken the job.
  if (mem_.state.worker->holder.empty() && x.status != report_status::taken)
    tell_broker(worker_order::kind_type::withdraw);
  record_report(x);
  if (mem_.state.ending) {
    out_.answer = worker_receipt{report_verdict::stop};
    return;
  }
  if (mem_.state.timeout_due == 0)
    arm_long_timeout();
  wake_after(x.lease_ms + lease_slack_ms(x.lease_ms));
}

void step_processor::record_report(const worker_report& x) {
  auto& job = *mem_.state.worker;
  auto& state = mem_.state.state;
  changed_ = true;
  job.holder = x.worker;
  job.lease_ms = x.lease_ms;
  if (state.status == step_status::starting && x.status != report_status::released) {
    move(step_status::running);
    state.execute_time = std::max(ctx_.now - x.held_ms, state.start_time.value_or(0));
  }
  if (x.seq != 0 && x.seq <= job.seq)
    return;
  job.seq = std::max(job.seq, x.seq);
  if (x.progress_permille)
    job.progress_permille = x.progress_permille;
  if (!x.message.empty())
    job.message = short_message(x);
  if (x.external_id)
    job.external_id = *x.external_id;
  if (x.log.empty() || job.log_bytes > worker_log_max_bytes)
    return;
  worker_log_piece piece{ctx_.now, x.log};
  if (const auto room = worker_log_max_bytes - job.log_bytes; std::ssize(piece.text) > room) {
    piece.text.resize(static_cast<std::size_t>(room));
    piece.text += "\n[The log is full; further lines are dropped.]\n";
  }
  job.log_bytes += std::ssize(piece.text);
  write_row(worker_log_key(mem_.id, mem_.state.attempt, job.log_bytes), piece);
}

void step_processor::settle_job(const worker_report& x) {
  void_fence();
  record_report(x);
  if (!x.artifacts_json.empty())
    take_artifacts("{\"artifacts\":" + x.artifacts_json + "}");
  const auto failure = [&] {
    return "The job of worker [" + x.worker + "] has failed" + (x.message.empty() ? "" : ": ")
           + short_message(x);
  };
  if (mem_.state.ending) {
    end_as_asked();
    if (x.status == report_status::succeeded) {
      out_.answer = worker_receipt{report_verdict::refused, "the step was told to stop before"};
      return;
    }
  } else if (x.status == report_status::succeeded) {
    if (!take_outputs(x.outputs_json)) {
      out_.answer = worker_receipt{report_verdict::refused, failure_text(mem_.state)};
      return;
    }
    succeed();
  } else if (x.status == report_status::released) {
    offer_job();
  } else if (x.status == report_status::user_failed) {
    fail_by_job(failure());
  } else if (x.status == report_status::platform_failed) {
    fail(step_status::platform_failed, failure());
  } else {
    fail_at_once(failure());
  }
  mem_.state.worker->settled_fence = x.fence;
  mem_.state.worker->settled_as = x.status;
}

void step_processor::on_worker_timer() {
  auto& job = *mem_.state.worker;
  if (job.holder.empty())
    return offer_job();
  void_fence();
  note(model::log_level::warn, "The lease of worker [" + job.holder + "] has expired (fence "
                                 + std::to_string(job.fence) + ")");
  if (mem_.state.ending && !job.external_id.empty())
    note(model::log_level::warn, left_running_note(job));
  if (mem_.state.ending)
    end_as_asked();
  else if (++job.expired_count < expired_leases_max)
    offer_job();
  else
    fail(step_status::platform_failed,
         "Its workers fell silent " + std::to_string(job.expired_count) + " times");
}

/// No heartbeat could arrive while the shard had no leader, so the lease begins anew.
void step_processor::resume_worker_job() {
  const auto& job = *mem_.state.worker;
  const auto lease_ms = claim_grace_ms + (job.holder.empty() ? 0 : job.lease_ms);
  wake_after(lease_ms);
  // The broker here may not know that the job takes a place at its worker.
  if (!job.holder.empty())
    out_.effects.emplace_back(worker_order{.kind = worker_order::kind_type::hold,
                                           .type = mem_.definition().sub_type.value_or(""),
                                           .job = {.step = mem_.id, .fence = job.fence},
                                           .holder = job.holder,
                                           .lease_ms = lease_ms});
  out_.at_rest = true;
}

/// A known holder has the rest of its lease to confirm.
void step_processor::stop_worker_job() {
  tell_broker(worker_order::kind_type::stop);
  const auto& job = *mem_.state.worker;
  if (!job.holder.empty())
    return;
  if (!job.external_id.empty())
    note(model::log_level::warn, left_running_note(job));
  mem_.state.external = false;
  end_as_asked();
}

} // namespace tutti::engine
