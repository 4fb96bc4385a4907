#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <string>

namespace tutti::sim {

/// Pods in the outside world, and who tells of them. They survive crashes of the node. Some are
/// refused, some vanish, and the news of some come late.
class pod_yard {
public:
  using tell_fn = std::function<void(const engine::entity_id& step, engine::pod_update news)>;

  /// `say` hears of laws that are broken.
  pod_yard(std::mt19937_64& random, std::function<void(std::string)> say)
    : random_(random),
      say_(std::move(say)) {}

  void on_order(const engine::entity_id& step, const engine::run_pod& order);
  void on_end(const engine::entity_id& step, const engine::end_remote& order);

  /// Something happens, or is told; false if there is nothing.
  bool act(const tell_fn& tell);

  /// No pod runs, and nothing is left to tell.
  bool calm() const;

private:
  using phase = engine::pod_update::phase_type;

  struct pod {
    engine::entity_id step;
    bool made = false;
    bool forgotten = false;
    std::optional<phase> end;

    bool runs() const { return made && !end; }
  };

  std::uint64_t dice(std::uint64_t sides) { return random_() % sides; }

  std::mt19937_64& random_;
  std::function<void(std::string)> say_;
  std::map<std::string, pod> pods_; ///< by the uuid of the attempt
  std::deque<std::string> news_;
};

} // namespace tutti::sim
