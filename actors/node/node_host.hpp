#pragma once

#include "actors/cluster/cluster_folder.hpp"
#include "actors/cluster/node_clock.hpp"
#include "actors/cluster/node_links.hpp"
#include "actors/cluster/picture_courier.hpp"
#include "actors/node/threads/later.hpp"
#include "config/options/node_options.hpp"

#include <memory>

namespace tutti::actors {

/// The process and machine that a member of a cluster runs on, real or simulated. Any thread.
class node_host : public node_clock {
public:
  virtual transport_maker network() = 0;
  virtual result<std::shared_ptr<picture_carrier>>
  start_carrier(courier_deps deps, const picture_limits& limits) = 0;
  virtual status save_seat(const cluster_seat& seat) = 0;
  /// Ends the process in order, because it is no member any more.
  virtual void shut_down() = 0;
  virtual cluster::protocol_range speaks() const = 0;
};

cluster::protocol_range spoken_by(const config::node_options& options);

/// Sockets, system clocks and the data folder. `calls` must end before whatever its calls use.
std::shared_ptr<node_host> make_daemon_host(const config::node_options& options, later& calls);

} // namespace tutti::actors
