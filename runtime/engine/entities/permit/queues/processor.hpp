#pragma once

#include "runtime/engine/entities/permit/roles.hpp"
#include "runtime/engine/machine/processor.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

/// The owner's side of permits: it counts the holders of each tag, and queues the requests that do
/// not fit (decision 19). A request gets all its tags at this owner together, or waits in the
/// *line* of the first one that is full. When permits are released, `serve` picks the next requests
/// by priority, fair share and age.
///
/// Three rules keep this fair. A request that has waited too long can *reserve* permits as they
/// become free, so lighter ones cannot starve it. A request is *parked* while an older claim for
/// the same tags is blocked at another owner. A loop or subworkflow *hands down* a tag that one of
/// its own steps needs, since the two would wait for each other. The sections of the class name the
/// files that implement them.
///
/// A *claim* is the step's side: it collects the permits of one attempt from all owners
/// (../claim.cpp). A grant is *provisional* until the claim has them all. A request's *weight* is
/// the number of permits that it takes, and its *share* has its priority and the user that it
/// counts for in fair sharing.
namespace tutti::engine {

/// The queues of the tags of one owner. Rows that it has changed are looked up here first.
class permit_processor : public processor {
public:
  using inbox = message_list<take_permits, settle_permits, mark_blocked, apply_tag_limit,
                             holders_counted, resume_entity, timer_fired, return_permits>;

  permit_processor(permits_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory),
      state_(memory.state),
      before_(memory.state) {}

  void on(const return_permits& x);
  void on(const take_permits& x);
  void on(const settle_permits& what);
  void on(const mark_blocked& x);
  void on(const apply_tag_limit& x);
  void on(const holders_counted& x);
  void on(const resume_entity&);
  void on(const timer_fired& timer);
  status finish();

private:
  /// The most waiting requests that one decision examines.
  static constexpr std::size_t looked_at_max = 200;
  /// The most entries of a line that are read at a time.
  static constexpr std::int64_t places_read_max = 16;
  /// Bounds the row of a tag. Further owners share one account for each priority.
  static constexpr std::size_t tag_accounts_max = 200;
  /// Bounds the row of the entity, which lists the next due time (*wake*) of each tag. While this
  /// many tags have one, nothing more is held or reserved.
  static constexpr std::size_t tag_wakes_max = 200;
  /// Bounds each of the other lists in the row of a tag.
  static constexpr std::size_t tag_list_max = 64;
  /// How long a claim keeps permits while it waits for a provisional holder to start or yield.
  static constexpr time_ms contested_wait_ms = 5000;
  static constexpr time_ms rate_window_ms = 60'000;

  /// The cached row of a tag, as it was read and as it is now.
  struct known_tag {
    tag_use before;
    tag_use now;
    bool has_start = false; ///< a step has started with it
  };

  /// The cached row of a request. `now` is empty if there is none.
  struct known_request {
    std::optional<tag_request> now;
    bool changed = false;
  };

  /// The waiters of a tag, or those of one priority and owner, read piece by piece.
  struct waiting_line {
    std::pair<std::string, std::string> unread; ///< a range of keys
    // The entries that have been read: the number of each request, and its attempt.
    std::deque<std::pair<std::int64_t, attempt_name>> places{};
    // No entry is left to read.
    bool over = false;
    std::size_t passed_count = 0; ///< requests that were out of reach
  };

  /// The request that a tag would serve next is the first of `line`.
  struct turn {
    std::string tag;
    waiting_line* line = nullptr;
    std::int64_t priority = 0;
    // The request is overdue, and overtakes higher priorities.
    bool promoted = false;

    auto rank() const { return std::pair{-priority, line->places.front().first}; }
  };

  // -- limits.cpp ---------------------------------------------------------------------------------

  void set_limit(const std::string& name, const apply_tag_limit& change);
  bool is_copied(const std::string& name);
  void copy_to_shards(const std::string& name, bool is_limited);
  void end_count(const std::string& name);
  void send_receipt(const std::string& receipt);
  void count_holder(const attempt_name& who, const tag_request& added);
  void record_start(const std::string& name);
  void arm_rate_timer(const std::string& name, time_ms due);
  void expire_starts(const timer_fired& timer);
  void take_limit(const wanted_tag& x);
  void restore_limits(const tag_request& wish);

  // -- requests.cpp -------------------------------------------------------------------------------

  std::int64_t next_number();
  void admit(const attempt_name& who, known_request& x);
  bool is_rate(const std::string& name);
  void confirm(known_request& x);
  void remove(const attempt_name& who, known_request& x);
  void hand_down(const attempt_name& above, const std::vector<std::string>& tags);
  void occupy(const std::string& name, const attempt_name& who, const tag_request& holder);
  void release(const std::string& name, const tag_request& holder);
  void enter_line(const attempt_name& who, tag_request& wish);
  void leave_line(const tag_request& wish);
  bool has_room_for(const std::string& name, const attempt_name& who, const tag_request& wish,
                    bool promoted);
  const std::string* first_missing(const attempt_name& who, const tag_request& wish, bool promoted);
  void settle(const attempt_name& who, known_request& x, bool promoted = false);
  void tell(const attempt_name& who, const tag_request& holder);

  // -- contention.cpp -----------------------------------------------------------------------------

  void respond(const attempt_name& who, const tag_request& wish, permit_verdict verdict,
               bool may_reserve = false);
  void report_wait(const attempt_name& who, tag_request& wish);
  time_ms may_keep_until(const tag_request& wish);
  void review_keeping(const std::string& name, known_tag& known);
  bool offer_reservation(const tag_request& holder);
  void end_provisional(const std::string& name, const tag_request& holder);
  std::uint64_t blocked_group(const tag_request& wish);
  void park(const attempt_name& who, tag_request& wish, std::uint64_t group);
  void unpark(tag_request& wish);
  void leave_group(tag_request& wish);
  void resume_parked(std::uint64_t group, const std::optional<blocked_mark>& mark);

  // -- reservations.cpp ---------------------------------------------------------------------------

  bool may_wake() const;
  void hold_for_next_step(const std::string& name, const tag_request& finished);
  bool is_out_of_reach(const std::string& name, const tag_request& wish);
  time_ms reservable_until(const tag_request& wish);
  bool reserve(const attempt_name& who, const tag_request& wish);
  const tag_request* reserver_of(const std::string& name);
  void end_reservation(const attempt_name& who, const tag_request& wish);
  void serve_reservation(const std::string& name);
  void update_wakes();

  // -- serving.cpp --------------------------------------------------------------------------------

  void serve();
  bool can_serve(const std::string& name);
  void put_off(const std::set<std::string>& names);
  std::optional<turn> next_turn(const std::set<std::string>& names);
  std::optional<turn> turn_of(const std::string& name);
  waiting_line* filled_line(const std::string& name,
                            const std::pair<std::string, std::string>& keys);
  void read_places(const std::string& name, waiting_line& line);

  // -- processor.cpp ------------------------------------------------------------------------------

  known_tag& tag(const std::string& name);
  known_request& request(const attempt_name& who);

  static bool has(const std::vector<std::string>& all, const std::string& one) {
    return std::find(all.begin(), all.end(), one) != all.end();
  }

  static bool is_idle(const tag_use& x) {
    return x.taken() == 0 && x.waiting + x.parked == 0 && !x.permit && !x.reserved_for;
  }

  template <class T>
  std::optional<T> read(const std::string& key) {
    auto row = read_row<T>(key);
    if (row)
      return std::move(*row);
    broken_ = row.error();
    return std::nullopt;
  }

  permits_memory& mem_;
  permits_state& state_;
  permits_state before_;
  std::optional<error> broken_; ///< rows could not be read: what was decided does not count
  std::map<std::string, known_tag> tags_;
  std::map<std::string, known_request> requests_; ///< by key
  std::set<std::string> free_;                    ///< tags whose waiters may proceed
  std::map<std::string, waiting_line> lines_;     ///< by the prefix of their keys
  /// An older request has taken over a reservation in this pass of `serve`.
  bool has_displaced_ = false;
  time_ms woken_time_ = 0; ///< the timer has fired, so it is no longer set
  /// A continuation message is in flight.
  bool goes_on_ = !state_.open.empty();
};

} // namespace tutti::engine
