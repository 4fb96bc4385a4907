#include "actors/executors/scheduler/executor_actor.hpp"
#include "actors/executors/scheduler/job_words.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace tutti::actors::execution {

void executor::on_offered(const wire::job_offered& x) {
  const auto& uuid = x.what->job.step_uuid;
  if (has_rivals())
    fence_.raise(x.what->step, x.what->term);
  if (fence_.is_finished(uuid))
    return accept(x.node, uuid, x.number);
  if (deps_.runner->knows(uuid)) {
    adopt(uuid, x.what->step);
    accept(x.node, uuid, x.number);
    return;
  }
  drop_offer(uuid);
  const auto& job = x.what->job;
  if (!room().open || !has_room_for_offer(job) || queue_.contains(uuid) || searches_.contains(uuid)
      || fence_.is_too_late(*x.what) || !in_touch())
    return refuse(x.node, uuid, x.number);
  if (abroad_.is_for(job.needs))
    abroad_.record_use();
  else
    abroad_.record_pass();
  places_.take(uuid, job.needs, job.share);
  auto& offer = offers_[uuid];
  offer = {x.node, x.number, *x.what, {}};
  ask_back(uuid, offer);
  look_later();
}

void executor::accept(jobs::node_no node, const std::string& uuid, std::uint64_t number) {
  answer(node, uuid, true, number);
  tell_room_again();
}

void executor::refuse(jobs::node_no node, const std::string& uuid, std::uint64_t number) {
  answer(node, uuid, false, number);
  // Whoever offered it knew too little.
  tell_room_again();
}

void executor::ask_back(const std::string& uuid, job_offer& x) {
  x.asked = clock().now();
  deps_.peers->send_job_request(x.from, {0, uuid, x.what.step, x.what.term, x.number});
}

void executor::drop_offer(const std::string& uuid) {
  if (offers_.erase(uuid) > 0)
    places_.free(uuid);
}

bool executor::decline_offer(const std::string& uuid) {
  const auto offer = offers_.find(uuid);
  if (offer == offers_.end())
    return false;
  refuse(offer->second.from, uuid, offer->second.number);
  drop_offer(uuid);
  return true;
}

bool executor::is_fresh(const job_offer& x) const {
  return clock().now() - x.asked < std::chrono::milliseconds{job_lease::base_ms / 4};
}

void executor::on_confirmed_offer(const wire::job_answer& x) {
  auto offer = std::move(offers_.at(x.step_uuid));
  drop_offer(x.step_uuid);
  const auto stands = x.found && is_fresh(offer) && in_touch() && !fence_.is_too_late(offer.what);
  auto ok = stands ? launch_here(offer.what) : error{ec::overloaded, ""};
  if (!ok && ok.error().code == ec::overloaded)
    return refuse(x.node, x.step_uuid, x.number);
  accept(x.node, x.step_uuid, x.number);
  if (ok)
    return;
  // As any other end, it is told until it is recorded.
  steps_[x.step_uuid] = offer.what.step;
  on_news(unfit_job(x.step_uuid, ok.error(), deps_.now()));
}

} // namespace tutti::actors::execution
