#pragma once

#include "actors/executors/http/http_caller.hpp"
#include "actors/executors/scheduler/executor.hpp"

#include <functional>
#include <memory>

namespace tutti::actors {

class step_input_reader;
class deadline_checker;

/// Hands effects to the node's HTTP caller, its actor for pods and its background readers.
class remote_dispatch final : public remote_jobs {
public:
  using step_sender = std::function<void(const engine::entity_id&, engine::message_ptr)>;

  /// `pods` is null on a node that knows no Kubernetes.
  remote_dispatch(std::shared_ptr<remote::http_caller> caller, wire::pods_actor pods,
                  std::shared_ptr<deadline_checker> deadlines,
                  std::shared_ptr<step_input_reader> step_inputs, step_sender send)
    : caller_(std::move(caller)),
      pods_(std::move(pods)),
      deadlines_(std::move(deadlines)),
      step_inputs_(std::move(step_inputs)),
      send_(std::move(send)) {}

  void carry_out(const wire::work& order) override;

private:
  std::shared_ptr<remote::http_caller> caller_;
  wire::pods_actor pods_;
  std::shared_ptr<deadline_checker> deadlines_;
  std::shared_ptr<step_input_reader> step_inputs_;
  step_sender send_;
};

} // namespace tutti::actors
