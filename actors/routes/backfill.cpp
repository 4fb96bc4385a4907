#include "actors/routes/backfill.hpp"

#include "actors/access/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "actors/routes/named_values.hpp"
#include "runtime/engine/views/backfill.hpp"

#include <mutex>

namespace tutti::http {

namespace views = engine::views;

namespace {

/// Starts the missing runs in the order of their times, a batch at a time, and answers when all are
/// on disk. After a refusal it starts no further batch.
class backfill_starter : public std::enable_shared_from_this<backfill_starter> {
public:
  backfill_starter(deps_ptr deps, views::backfill_plan plan, std::string caller, responder to)
    : deps_(std::move(deps)),
      plan_(std::move(plan)),
      caller_(std::move(caller)),
      to_(std::move(to)) {}

  /// @pre no start is under way
  void start_batch() {
    constexpr std::size_t batch_max = 50;
    std::vector<std::size_t> batch;
    for (; !refusal_ && next_ < plan_.slots.size() && batch.size() < batch_max; ++next_)
      if (plan_.slots[next_].state == views::backfill_state::missing)
        batch.push_back(next_);
    if (batch.empty())
      return answer();
    open_ = batch.size();
    for (const auto at : batch)
      deps_->ask(engine::workflow_entity(plan_.asked.workflow_id),
                 engine::make_message(views::backfill_start(plan_, plan_.slots[at], caller_)),
                 [self = shared_from_this(), at](const result<engine::answer>& got) {
                   if (self->settle(self->plan_.slots[at], got))
                     self->start_batch();
                 });
  }

private:
  /// True for the last answer of a batch. Answers may come on any thread.
  bool settle(views::backfill_slot& slot, const result<engine::answer>& got) {
    const std::lock_guard guard{lock_};
    if (const auto* run = got ? std::get_if<engine::started>(&*got) : nullptr) {
      slot.instance_id = std::max(run->instance_id, run->known_instance_id);
      slot.state = run->status == engine::start_status::stopped ? views::backfill_state::failed
                                                                : views::backfill_state::queued;
      plan_.started += run->status == engine::start_status::created ? 1 : 0;
    } else if (!got && !refusal_) {
      refusal_ = got.error();
      refusal_->message = "the run for " + slot.label + " did not start: " + refusal_->message;
    }
    return --open_ == 0;
  }

  void answer() {
    if (!refusal_)
      return to_(json_response(views::backfill_json(plan_)));
    if (plan_.started > 0)
      refusal_->message += "; " + std::to_string(plan_.started)
                           + " others did, and the same request goes on with the rest";
    to_(to_response(*refusal_));
  }

  deps_ptr deps_;
  views::backfill_plan plan_;
  std::string caller_;
  responder to_;
  std::mutex lock_;
  std::size_t next_ = 0;
  std::size_t open_ = 0;
  std::optional<error> refusal_;
};

result<views::backfill_plan> read_backfill(const api_deps& deps, const request& asked,
                                           const named_values& given) {
  const auto daily = given.flag("daily");
  if (!daily)
    return daily.error();
  views::backfill_request out{.workflow_id = param_reader{asked}.required_text("workflowId"),
                              .from = given.text("from"),
                              .to = given.text("to"),
                              .timezone = given.text("timezone"),
                              .daily = *daily,
                              .name = given.text("name")};
  if (const auto text = given.text("run_params"); !text.empty()) {
    auto read = model::parse_json<model::param_map>(text, {.root = "run_params"});
    if (!read)
      return body_error(read.error());
    model::workflow_start_request start;
    start.run_params = *read;
    if (auto found = model::violations(start, deps.limits); !found.empty())
      return error{ec::bad_request, validation_failure, std::move(found)};
    if (auto ok = check_param_rights(asked, out.workflow_id, "default", *read); !ok)
      return ok.error();
    out.run_params = std::move(*read);
  }
  return views::plan_backfill(deps.rows, std::move(out), deps.now());
}

void serve_backfill(const deps_ptr& deps, const request& asked, const responder& to) {
  const auto given = named_values::read(asked, {"from", "to", "timezone", "daily", "name",
                                                "run_params", "dry_run"});
  if (!given)
    return to(to_response(given.error()));
  const auto dry_run = given->flag("dry_run");
  auto plan = read_backfill(*deps, asked, *given);
  if (!dry_run || !plan)
    return to(to_response(plan ? dry_run.error() : plan.error()));
  if (*dry_run || asked.method != "POST")
    return to(json_response(views::backfill_json(*plan)));
  if (auto allowed = views::check_backfill_strategy(*plan); !allowed)
    return to(to_response(allowed.error()));
  std::make_shared<backfill_starter>(deps, std::move(*plan), asked.user, to)->start_batch();
}

} // namespace

void add_backfill_routes(route_table& to, const deps_ptr& deps) {
  const auto serve = [deps](const request& asked, const responder& answer) {
    serve_backfill(deps, asked, answer);
  };
  to.add(needs::view_workflow, {"GET", workflow_path + "/backfill", serve});
  to.add(needs::run_workflow,
         {"POST", workflow_path + "/actions/backfill", serve, body_kind::json, true});
}

} // namespace tutti::http
