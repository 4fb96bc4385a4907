#include "actors/node/bulk/bulk_runner.hpp"

#include "actors/api/bulk/caller.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/shard/entity/shard_rows.hpp"

#include <chrono>
#include <utility>

// This directory runs bulk actions on a node. The actions are stored by an entity, and
// `engine::bulk_driver` applies their items. The driver runs only on the leader of that entity's
// shard and keeps nothing that is not stored, so a new leader simply continues. Each item is
// checked against the present permissions of the action's author.
namespace tutti::actors {

namespace {

constexpr std::chrono::milliseconds bulk_poll_interval{500};

} // namespace

bulk_runner::bulk_runner(node& owner, std::shared_ptr<const http::api_deps> deps)
  : node_(owner),
    deps_(std::move(deps)) {
  task_.start(bulk_poll_interval);
}

http::bulk_store bulk_runner::store() const {
  return {.deps = deps_, .wake_driver = [task = task_.make_handle()] { task.wake(); }};
}

background_task::time_point bulk_runner::step() {
  if (!has_work())
    driver_.reset();
  else if (!driver_)
    driver_.emplace(driver_ports());
  if (driver_) {
    const auto session = deps_->read_session();
    driver_->poll(deps_->now());
  }
  return background_task::clock::now() + bulk_poll_interval;
}

/// Reads only the local replica, so that an idle cluster stays quiet.
bool bulk_runner::has_work() const {
  const auto shard = engine::shard_of(engine::bulk_entity(), node_.shards());
  if (node_.cluster() && !node_.cluster()->is_leader_of(shard))
    return false;
  const shard_rows reader{node_.rows(), shard};
  const auto stored = engine::load_bulk(engine::bulk_entity(), reader);
  return stored && engine::bulk_driver::has_work(*stored, deps_->now());
}

engine::bulk_driver::ports bulk_runner::driver_ports() const {
  const auto ask = [this](engine::entity_id to, engine::message_ptr what,
                          engine::bulk_driver::response_handler done) {
    auto post = [task = task_.make_handle(),
                 done = std::move(done)](result<engine::answer> response) {
      task.post([done, response = std::move(response)] { done(response); });
      task.wake();
    };
    node_.ask(std::move(to), std::move(what), std::move(post));
  };
  const auto authorize = [this](const engine::bulk_spec& spec, const std::string& workflow_id) {
    if (!spec.caller)
      return status{unit{}};
    return http::permissions{deps_, *spec.caller}.require(
      {{access::role::run, access::resource::workflow, workflow_id}, {}});
  };
  return {.rows = deps_->rows,
          .ask = ask,
          .authorize = authorize,
          .select = std::bind_front(http::select_for_author, deps_)};
}

} // namespace tutti::actors
