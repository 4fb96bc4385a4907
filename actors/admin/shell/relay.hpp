#pragma once

#include "actors/api/system/shell.hpp"

#include <memory>

namespace tutti::actors {

class cluster_part;
class later;

} // namespace tutti::actors

namespace tutti::shell {

/// Carries commands to other members over the links of the cluster, and their answers back. A
/// command is sent once: after a timeout nobody knows whether it ran. Any thread.
class relay {
public:
  /// Commands of other members go to `local`. All three outlive it.
  relay(actors::cluster_part& cluster, actors::later& later, http::shell_api& local);
  relay(const relay&) = delete;
  relay& operator=(const relay&) = delete;
  ~relay();

  void forward(std::uint64_t node, http::shell_call call, const http::shell_api::on_answer& done);

private:
  class state;

  actors::cluster_part& cluster_;
  actors::later& later_;
  std::shared_ptr<state> state_;
};

} // namespace tutti::shell
