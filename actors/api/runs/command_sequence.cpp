#include "actors/api/runs/command_sequence.hpp"

#include <algorithm>
#include <memory>
#include <mutex>

namespace tutti::http {

namespace {

std::int64_t runs_started_by(const engine::answer& response) {
  if (const auto* backfill = std::get_if<engine::backfill_changed>(&response))
    return backfill->started;
  const auto* run = std::get_if<engine::started>(&response);
  return run && run->status == engine::start_status::created ? 1 : 0;
}

class command_sequence : public std::enable_shared_from_this<command_sequence> {
public:
  command_sequence(deps_ptr deps, std::vector<run_command> commands, std::size_t batch_size,
                   commands_done done)
    : deps_(std::move(deps)),
      commands_(std::move(commands)),
      batch_size_(batch_size),
      done_(std::move(done)) {}

  /// @pre no command is under way
  void send_batch() {
    if (!outcome_ || next_ == commands_.size())
      return done_(outcome_ ? first_rejection_ : outcome_, started_);
    const auto first = next_;
    const auto end = std::min(first + batch_size_, commands_.size());
    next_ = end;
    open_ = end - first;
    for (auto at = first; at < end; ++at)
      deps_->ask(commands_[at].to, commands_[at].message,
                 [self = shared_from_this(), at](const result<engine::answer>& response) {
                   if (self->record(at, response))
                     self->send_batch();
                 });
  }

private:
  /// True for the last response of a batch. Responses may come on any thread.
  bool record(std::size_t at, const result<engine::answer>& response) {
    const std::lock_guard guard{lock_};
    if (response) {
      started_ += runs_started_by(*response);
    } else {
      auto why = response.error();
      why.message.insert(0, commands_[at].error_prefix);
      const auto continues = commands_[at].is_independent && why.code == ec::bad_request;
      if (auto& first = continues ? first_rejection_ : outcome_; first)
        first = std::move(why);
    }
    return --open_ == 0;
  }

  deps_ptr deps_;
  std::vector<run_command> commands_;
  std::size_t batch_size_;
  commands_done done_;
  std::mutex lock_;
  std::size_t next_ = 0;
  std::size_t open_ = 0;
  std::int64_t started_ = 0;
  status outcome_ = unit{};
  status first_rejection_ = unit{}; ///< of an independent command
};

} // namespace

void send_commands(const deps_ptr& deps, std::vector<run_command> commands, std::size_t batch_size,
                   commands_done done) {
  std::make_shared<command_sequence>(deps, std::move(commands), batch_size, std::move(done))
    ->send_batch();
}

} // namespace tutti::http
