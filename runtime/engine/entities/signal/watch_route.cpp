#include "runtime/engine/entities/signal/watch_route.hpp"

#include "runtime/model/signals/run_end_names.hpp"

namespace tutti::engine {

std::optional<entity_id> announcing_workflow(const std::string& name) {
  const auto signal = model::parse_run_end_signal(name);
  if (!signal)
    return std::nullopt;
  return workflow_entity(signal->workflow_id);
}

envelope route_to_signal(const std::string& name, watch_signal request) {
  if (const auto workflow = announcing_workflow(name))
    return {*workflow, make_message(follow_run_ends{.signal = name, .watch = std::move(request)})};
  return {signal_entity(name), make_message(std::move(request))};
}

envelope route_to_signal(const std::string& name, unwatch_signal request) {
  if (const auto workflow = announcing_workflow(name))
    return {*workflow,
            make_message(follow_run_ends{.signal = name, .unwatch = std::move(request)})};
  return {signal_entity(name), make_message(std::move(request))};
}

} // namespace tutti::engine
