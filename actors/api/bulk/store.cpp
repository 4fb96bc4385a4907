#include "actors/api/bulk/store.hpp"

#include "runtime/engine/entities/bulk/entity.hpp"

// How routes create and change bulk actions: they send a message to the one entity that stores
// them, and wake the driver that executes them.
namespace tutti::http {

const engine::row_reader& bulk_store::rows() const {
  return deps->rows.of(engine::bulk_entity());
}

void bulk_store::create(engine::create_bulk_action creation, change_handler done) const {
  change(engine::make_message(std::move(creation)), std::move(done));
}

void bulk_store::change(engine::message_ptr request, change_handler done) const {
  auto on_response = [store = *this,
                      done = std::move(done)](const result<engine::answer>& response) {
    store.wake_driver();
    // A read may wait for another node, which the thread of a response must not.
    store.deps->later(std::chrono::milliseconds{0}, [store, done, response] {
      const auto session = store.deps->read_session();
      done(response ? result<std::int64_t>{std::get<engine::bulk_action_changed>(*response).id}
                    : response.error());
    });
  };
  deps->ask(engine::bulk_entity(), std::move(request), std::move(on_response));
}

} // namespace tutti::http
