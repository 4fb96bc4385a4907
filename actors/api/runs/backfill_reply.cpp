#include "actors/api/runs/backfill_reply.hpp"

#include "runtime/base/reason.hpp"

// Sends a backfill request, and delays the response until it can describe the result. A small
// request is one message to the workflow, and a larger one is a stored bulk action. Either is
// durable once it is accepted. `backfill_waiter` then polls the rows, without holding a thread,
// until the runs exist or have stopped. If its time runs out, the work still continues.
namespace tutti::http {

namespace {

class backfill_waiter : public std::enable_shared_from_this<backfill_waiter> {
public:
  backfill_waiter(backfill_reply response, std::int64_t started)
    : response_(std::move(response)),
      started_(started) {}

  /// Waits for the first `count` items of a bulk action, and then for the runs. `is_large` says
  /// that the action has further pages, which the response does not wait for.
  void await_items(std::int64_t action_id, std::int64_t count, bool is_large) {
    action_id_ = action_id;
    item_count_ = count;
    is_large_ = is_large;
    await_runs();
  }

  void await_runs() {
    deps_.later(std::chrono::milliseconds{10}, [self = shared_from_this()] { self->check(); });
  }

private:
  static constexpr engine::time_ms wait_max_ms = 20'000;

  void check() {
    const auto session = deps_.read_session();
    read_results();
    if (is_changing() && deps_.now() < deadline_ && !deps_.node->ending())
      return await_runs();
    if (!rejection_ && next_item_ < item_count_)
      rejection_ = {ec::unavailable,
                    "the backfill request is accepted, but has not been applied yet"};
    if (!rejection_)
      return reply(response_.to, response_.view(started_));
    if (started_ > 0 && !is_large_)
      rejection_->message += "; " + std::to_string(started_) + " other runs have started"
                             + (rejection_->code == ec::bad_request
                                  ? ""
                                  : ", and the same request continues with the rest");
    reply(response_.to, *rejection_);
  }

  /// Whether the response should wait longer.
  bool is_changing() const {
    if (next_item_ < item_count_ || rejection_)
      return next_item_ < item_count_;
    const auto workflow = engine::views::backfilled_workflow(deps_.rows, response_.workflow_id);
    // Under `strict_sequential`, failed runs block the queue until the action restarts them. Wait
    // for that, so that the response does not show a block that is about to go.
    if (is_large_)
      return workflow && engine::blocking_epoch(*workflow) != 0 && workflow->blocking_failures > 0;
    const auto changing = engine::views::backfills_are_changing(deps_.rows, response_.workflow_id,
                                                                response_.backfill_id);
    return changing && *changing;
  }

  /// Takes the results of the items that have finished, in order. Each one extends the deadline.
  void read_results() {
    for (; next_item_ < item_count_; ++next_item_) {
      const auto item = engine::read_bulk_item(response_.store.rows(), action_id_, next_item_);
      if (!item || !engine::is_finished(item->status.state))
        return;
      const auto& outcome = item->status;
      deadline_ = deps_.now() + wait_max_ms;
      started_ += outcome.started_count;
      if (outcome.state != engine::bulk_item_state::failed || rejection_)
        continue;
      const auto prefix = item->label.empty() ? ""
                                              : "the run for " + item->label + " did not restart: ";
      rejection_ = with_reason({outcome.code.value_or(ec::not_found), prefix + outcome.message},
                               intern_reason(outcome.reason));
    }
  }

  backfill_reply response_;
  const api_deps& deps_ = *response_.store.deps;
  std::int64_t started_;
  engine::time_ms deadline_ = deps_.now() + wait_max_ms;
  std::int64_t action_id_ = 0;
  std::int64_t item_count_ = 0;
  std::int64_t next_item_ = 0;
  bool is_large_ = false;
  std::optional<error> rejection_;
};

} // namespace

void send_backfill_request(backfill_reply response, engine::message_ptr request) {
  const auto deps = response.store.deps;
  const auto workflow = engine::workflow_entity(response.workflow_id);
  deps->ask(workflow, std::move(request),
            [response = std::move(response)](const result<engine::answer>& changed) {
              if (!changed)
                return reply(response.to, changed.error());
              std::make_shared<backfill_waiter>(
                response, std::get<engine::backfill_changed>(*changed).started)
                ->await_runs();
            });
}

void start_backfill_sweep(backfill_reply response, engine::backfill_sweep sweep) {
  const auto& items = sweep.creation.items;
  const auto count = std::ssize(items);
  const auto is_large = sweep.creation.selector.has_value();
  if (count == 0)
    return std::make_shared<backfill_waiter>(std::move(response), 0)->await_runs();
  // A single item that names no instance is a message to the workflow, and needs no bulk action.
  if (count == 1 && !is_large && items.front().instance_id == 0)
    return send_backfill_request(std::move(response),
                                 engine::decode_envelope(items.front().command).value().what);
  response.store.create(
    std::move(sweep.creation),
    [response, count, is_large, started = sweep.later_count](const result<std::int64_t>& id) {
      if (!id)
        return reply(response.to, id.error());
      std::make_shared<backfill_waiter>(response, started)->await_items(*id, count, is_large);
    });
}

} // namespace tutti::http
