#pragma once

#include "actors/executors/process/job_runner.hpp"
#include "runtime/engine/messages/message.hpp"
#include "runtime/model/job_needs.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace tutti::actors {

/// Runs the processes that check sources. They are isolated like the steps of the same owner, but
/// take no process slots.
class check_jobs {
public:
  static constexpr std::size_t running_max = 8;
  static constexpr std::string_view uuid_prefix = "source-";

  using sandbox_planner
    = std::function<result<std::optional<worker::sandbox_plan>>(const model::job_isolation&)>;
  /// Must not wait.
  using update_handler = std::function<void(engine::job_update)>;

  void open(std::shared_ptr<worker::job_runner> runner, sandbox_planner plan,
            worker::job_limits limits);

  void set_handler(update_handler handler);

  /// May wait. @pre the uuid starts with `uuid_prefix`
  status launch(worker::job_spec spec, const std::string& owner) const;
  void terminate(const std::string& uuid) const;

  /// Takes an update if it is about a check.
  bool take_update(engine::job_update& update);

private:
  std::shared_ptr<worker::job_runner> runner_;
  sandbox_planner plan_;
  worker::job_limits limits_;
  std::mutex mutex_;
  update_handler handler_;
};

} // namespace tutti::actors
