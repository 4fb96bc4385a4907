#include "actors/executors/kubernetes/pods_actor.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/rules/job/reported_outcome.hpp"
#include "runtime/params/masked.hpp"

// Reads the log of a pod that has finished, and then reports its end. A plain pod can print its
// outputs to the log, so the result is not known before that. The log is streamed through the
// masking of secrets, scanned for outputs, and stored if it is long. Only a few logs are read at a
// time.
//
// If an outage keeps the log of a successful pod unreadable, the attempt fails, so that later steps
// do not run without its outputs. If logs are forbidden or removed, a retry would not help, so the
// step only gets a warning.
namespace tutti::remote::pod_actor {

void pods::read_log(const std::string& uuid, awaited_pod& x, const pod_seen& now) {
  x.reading = true;
  x.tries = 0;
  // Cancel the stream that followed the log. Its end, which stores the outputs that it has found,
  // arrives before the end of any later stream.
  link_.cancel(x.log_stream);
  tell_reading(uuid, x, "its log is being read");
  log_queue_.push_back(now);
  read_next_logs();
}

awaited_pod* pods::reader_of(const pod_seen& now) {
  const auto i = pods_.find(now.step_uuid);
  return i != pods_.end() && i->second.reading && !i->second.end ? &i->second : nullptr;
}

void pods::read_next_logs() {
  for (; !log_queue_.empty() && log_reads_ < deps_.log_reads_max; log_queue_.pop_front()) {
    const auto& next = log_queue_.front();
    const auto* pod = reader_of(next);
    // A pod with a disk limit may have been evicted for it, which is checked first. A pod with a
    // Secret needs the values to mask before its log is read.
    if (pod && next.has_disk_limit)
      check_eviction(next);
    else if (pod)
      pod->credentials ? request_masks(next) : request_log(next, {});
  }
}

void pods::request_log(const pod_seen& now, masker masks) {
  ++log_reads_;
  auto text = std::make_shared<pod_log>(std::move(masks), deps_.log_store
                                                            ? pod_log_spool::open(*deps_.log_store)
                                                            : nullptr);
  auto ended
    = as_message<result<http_response>>([this, now, text](const result<http_response>& answer) {
        --log_reads_;
        text->finish();
        if (auto* x = reader_of(now))
          is_good(answer) ? end_with_log(*x, now, *text) : on_log_failed(*x, now, answer);
        read_next_logs();
      });
  // `text` belongs to the HTTP client's thread until `ended` is called.
  auto sent = deps_.client->stream(
    read_log_request(link_.place, now.name), [text](std::string_view bytes) { text->feed(bytes); },
    ended);
  if (!sent)
    ended(result<http_response>{sent.error()});
}

void pods::on_log_failed(awaited_pod& x, const pod_seen& now, const result<http_response>& answer) {
  // If this node no longer leads the step, the new leader reads the log, and may reach the API.
  if (!deps_.leads(x.step, x.term)) {
    pods_.erase(now.step_uuid);
    return;
  }
  const auto may_pass = is_passing(answer);
  // With few descriptors, the client has few streams. Waiting for one is no failure of the API, and
  // does not count as a try.
  const auto no_stream = !answer && answer.error().code == ec::overloaded;
  const auto tries = no_stream ? 1 : may_pass ? ++x.tries : ++x.log_refusals;
  if (tries >= (may_pass ? tries_max : log_refusals_max))
    return end_without_log(x, now, answer);
  if (const auto reason = "retrying the request for its log: " + why(answer); reason != x.told)
    tell_reading(now.step_uuid, x, reason);
  link_.later(pause_before(link_, tries), [this, now] {
    log_queue_.push_back(now);
    read_next_logs();
  });
}

engine::pod_update pods::end_of(const pod_seen& now) const {
  if (now.phase == pod_seen::phase_type::succeeded)
    return news_of(now.step_uuid, phase::succeeded);
  auto update = news_of(now.step_uuid, phase::failed,
                        now.message.empty() ? "" : "The pod failed: " + now.message);
  update.out_of_memory = now.out_of_memory;
  return update;
}

void pods::end_without_log(awaited_pod& x, const pod_seen& now,
                           const result<http_response>& answer) {
  auto update = end_of(now);
  const auto loss = "The pod's log cannot be read, so any outputs that it has printed are lost: "
                    + why(answer);
  if (update.phase == phase::succeeded && is_passing(answer))
    return end(x, news_of(now.step_uuid, phase::gone, loss));
  update.last_lines = not_readable;
  update.warning = loss;
  end(x, std::move(update));
}

void pods::end_with_log(awaited_pod& x, const pod_seen& now, pod_log& text) {
  const auto has_final_outputs = text.has_outputs();
  if (x.early_outputs)
    text.inherit_outputs(*x.early_outputs);
  auto update = end_of(now);
  update.last_lines = text.last_lines();
  masked_places masked;
  auto outputs = text.outputs(&masked);
  update.masked_outputs = params::to_masked_outputs(masked);
  if (outputs)
    update.outputs_json = *std::move(outputs);
  else if (update.phase == phase::succeeded) {
    // A job whose outputs cannot be read has failed its contract.
    update.phase = phase::failed;
    update.reason = failure_reason::invalid_outputs;
    update.message = "Its output data cannot be used: " + outputs.error().message;
    if (!update.masked_outputs.empty())
      update.message += "; " + params::describe_masked(update.masked_outputs.back());
  }
  // A log without outputs may have lost them in a rotation.
  if (update.phase == phase::succeeded && !has_final_outputs)
    return check_rotation(x, now, std::move(update), text.spool());
  end_after_storing(x, now, std::move(update), text.spool());
}

void pods::end_after_storing(awaited_pod& pod, const pod_seen& now, engine::pod_update update,
                             std::shared_ptr<pod_log_spool> spool) {
  // Report the end, after storing the log unless `last_lines` already has all of it.
  if (!spool || spool->size() <= std::ssize(update.last_lines))
    return end(pod, std::move(update));
  ++log_reads_;
  auto done = as_message<result<model::log_archive>>(
    [this, now, update = std::move(update)](const result<model::log_archive>& logs) mutable {
      --log_reads_;
      if (logs) {
        update.logs = *logs;
        update.logs->member_time = update.time;
      } else {
        log::warning("step-log-truncated", {{"job", now.step_uuid}, {"why", logs.error().message}});
      }
      if (auto* reader = reader_of(now))
        end(*reader, std::move(update));
      read_next_logs();
    });
  deps_.log_store->call_aside([spool = std::move(spool), uuid = now.step_uuid, scope = pod.scope,
                               done = std::move(done)] { done(spool->store(uuid, scope)); });
}

} // namespace tutti::remote::pod_actor
