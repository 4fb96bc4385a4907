#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/deployment/receiver.hpp"
#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/permit/entity.hpp"
#include "runtime/engine/permit/rows.hpp"
#include "runtime/engine/share/project_limits.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace tutti::engine {

namespace {

/// Requests in lines that are looked at with one message.
constexpr std::size_t looked_at_max = 200;
/// Places of a line that are read at a time.
constexpr std::int64_t places_read_max = 16;
/// Bounds the row of a tag. Further owners share one account for each priority.
constexpr std::size_t tag_accounts_max = 200;
/// Bounds the row of the entity. While so many tags have a wake, nothing is held or reserved.
constexpr std::size_t tag_wakes_max = 200;

bool has(const std::vector<std::string>& all, const std::string& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

/// About how much is written when a request gets its tags: each has a row that names the holder.
std::size_t bytes_to_hold(const attempt_name& who, const tag_request& x) {
  constexpr std::size_t numbers_bytes = 32;
  std::size_t bytes = 0;
  for (auto& name : x.tags)
    bytes += 2 * name.size() + who.step.workflow_id.size() + who.step.step_id.size()
             + numbers_bytes;
  return bytes;
}

/// One call of `decide`. Rows that it has changed are looked up here first.
class permit_processor : public processor {
public:
  using inbox = permit_inbox;

  permit_processor(permits_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory),
      state_(memory.state),
      before_(memory.state) {}

  void on(const ask_permits& x) {
    auto& mine = request(x.who);
    if (mine.now) {
      if (mine.now->held)
        tell(x.who);
      return;
    }
    tag_request made;
    for (auto& wanted : x.tags)
      if (!has(made.tags, wanted.name)) {
        made.tags.push_back(wanted.name);
        take_limit(wanted);
        if (wanted.weight > 1)
          made.weights.set(wanted.name, wanted.weight);
      }
    for (auto& who : x.above)
      hand_down(who, made.tags);
    // Whoever waits for a tag that got free has asked before.
    serve();
    made.number = ++state_.last;
    made.time = ctx_.now;
    made.share = x.share;
    mine.now = std::move(made);
    // Otherwise a stream of light requests would take each permit that a heavy one waits for.
    const auto& tags = mine.now->tags;
    const auto contended = std::ranges::find_if(
      tags, [this](const auto& name) { return tag(name).now.heavy_waiting > 0; });
    if (contended == tags.end())
      return settle(x.who, mine);
    mine.changed = true;
    mine.now->missing = *contended;
    enter_line(x.who, *mine.now);
    // It may have a higher priority, which counts once the rows show it in the line.
    if (can_serve(*contended) && !has(state_.open, *contended))
      put_off({*contended});
  }

  void on(const return_permits& what) {
    if (what.only) {
      hand_down(what.who, *what.only);
      serve();
      return;
    }
    auto& x = request(what.who);
    if (!x.now)
      return;
    auto gone = std::exchange(x.now, std::nullopt);
    x.changed = true;
    if (gone->held) {
      for (auto& name : gone->tags) {
        release(name, *gone);
        hold_for_next_step(name, *gone);
      }
    } else {
      leave_line(*gone);
      end_reservation(what.who, *gone);
    }
    serve();
  }

  void on(const change_tag_permit& x) {
    auto name = x.request.tag.value_or("");
    auto key = rows::tag_permit(name);
    auto known = read<model::tag_permit>(key);
    tag_permit_changed done;
    done.what.tag = name;
    if (x.limit_time != 0) {
      take_limit({name, x.request.max_allowed, x.limit_time});
    } else if (x.remove) {
      tag(name).now.permit.reset();
      if (known)
        erase_row(std::move(key));
      if (x.with_subtags)
        remove_subtags(name, x);
    } else {
      auto limit = std::to_string(x.request.max_allowed);
      auto text = "User [" + x.author.name + "]"
                  + (known ? " updated the tag permit to the new limit [" + limit + "]"
                           : " created the tag permit with limit [" + limit + "]");
      done.what.max_allowed = x.request.max_allowed;
      done.what.extras = x.request.extras;
      done.what.timeline = known ? std::move(known->timeline) : std::nullopt;
      if (!done.what.timeline)
        done.what.timeline.emplace();
      model::append_timeline(done.what.timeline->events,
                             model::log_event(ctx_.now, model::log_level::info, text));
      tag(name).now.permit = x.request.max_allowed;
      write_row(std::move(key), done.what);
    }
    out_.answer = std::move(done);
    free_.insert(name);
    serve();
  }

  void on(const resume_entity&) {
    goes_on_ = false;
    serve();
  }

  void on(const timer_fired& timer) {
    if (timer.due != state_.next_wake())
      return;
    for (const auto& wake : state_.wakes)
      if (wake.due <= timer.due) {
        free_.insert(wake.tag);
        tag(wake.tag).now.usage.expire(std::max(ctx_.now, timer.due));
      }
    serve();
    has_woken_ = true;
  }

  status finish() {
    update_wakes();
    if (broken_)
      return *broken_;
    for (const auto& [name, x] : tags_) {
      if (x.now == x.before)
        continue;
      invariant(x.now.used >= 0, "a tag is released only by its holders");
      invariant(x.now.waiting >= 0, "a request leaves only a line that it stands in");
      if (is_idle(x.now))
        erase_row(rows::tag_use(name));
      else
        write_row(rows::tag_use(name), x.now);
    }
    for (const auto& [key, x] : requests_) {
      if (x.changed && x.now)
        write_row(key, *x.now);
      else if (x.changed)
        erase_row(key);
    }
    if (state_ != before_)
      write_row(rows::permits(), state_);
    return unit{};
  }

private:
  struct known_tag {
    tag_use before;
    tag_use now;
  };

  struct known_request {
    std::optional<tag_request> now;
    bool changed = false;
  };

  /// The waiters of a tag, or those of one priority and owner, read piece by piece.
  struct waiting_line {
    std::pair<std::string, std::string> unread; ///< a range of keys
    std::deque<std::pair<std::int64_t, attempt_name>> places{};
    bool over = false;
    std::size_t passed_count = 0; ///< requests that were out of reach
  };

  /// The request that a tag would serve next is the first of `line`.
  struct turn {
    std::string tag;
    waiting_line* line = nullptr;
    std::int64_t priority = 0;
    bool promoted = false;

    auto rank() const { return std::pair{-priority, line->places.front().first}; }
  };

  // -- limits -------------------------------------------------------------------------------------

  /// Removes a slice of the limits, and sends the order again if more may be left.
  void remove_subtags(const std::string& name, const change_tag_permit& order) {
    auto [from, to] = rows::tag_permits_with_prefix(name + ":");
    slice_budget budget{looked_at_max};
    std::vector<std::string> found;
    auto ok = ctx_.rows->scan(from, to, [&](std::string_view key, std::string_view) {
      found.emplace_back(rows::first_text(key));
      return budget.spend(key.size());
    });
    if (!ok)
      broken_ = ok.error();
    for (auto& subtag : found) {
      tag(subtag).now.permit.reset();
      erase_row(rows::tag_permit(subtag));
      free_.insert(subtag);
    }
    if (!budget.has_room())
      send(mem_.id, order);
  }

  // -- tags ---------------------------------------------------------------------------------------

  /// Of limits that steps bring the newest counts, for those that wait already, too.
  void take_limit(const wanted_tag& x) {
    auto& use = tag(x.name).now;
    if (!x.limit || (use.brought && x.limit_time < use.brought_time))
      return;
    if (use.brought != x.limit)
      free_.insert(x.name);
    use.brought = x.limit;
    use.brought_time = x.limit_time;
  }

  /// A loop or subworkflow that waits for a step gives up the tags that this step needs: else they
  /// would wait for each other.
  void hand_down(const attempt_name& above, const std::vector<std::string>& tags) {
    auto& x = request(above);
    if (!x.now || !x.now->held)
      return;
    if (!x.now->is_parent) {
      x.now->is_parent = x.changed = true;
      for (const auto& name : x.now->tags)
      {
        tag(name).now.parents += x.now->weight(name);
        free_.insert(name);
      }
    }
    std::vector<std::string> kept;
    for (auto& name : x.now->tags)
      if (has(tags, name))
        release(name, *x.now);
      else
        kept.push_back(name);
    x.changed = x.changed || kept.size() != x.now->tags.size();
    x.now->tags = std::move(kept);
  }

  void release(const std::string& name, const tag_request& holder) {
    auto& use = tag(name).now;
    use.used -= holder.weight(name);
    use.parents -= holder.is_parent ? holder.weight(name) : 0;
    if (holder.share)
      use.usage.finish(*holder.share);
    erase_row(rows::tag_place(name, true, holder.number));
    free_.insert(name);
  }

  void enter_line(const attempt_name& who, tag_request& wish) {
    auto& use = tag(wish.missing).now;
    ++use.waiting;
    use.heavy_waiting += wish.weight(wish.missing) > 1 ? 1 : 0;
    write_row(rows::tag_place(wish.missing, false, wish.number), who);
    if (!wish.share)
      return;
    if (use.shares.accounts.size() >= tag_accounts_max && use.shares.find(*wish.share) == nullptr)
      wish.share->owner.clear();
    use.shares.add(*wish.share);
    write_row(rows::tag_class_place(wish.missing, *wish.share, wish.number), who);
  }

  void leave_line(const tag_request& wish) {
    auto& use = tag(wish.missing).now;
    --use.waiting;
    if (wish.weight(wish.missing) > 1) {
      --use.heavy_waiting;
      free_.insert(wish.missing);
    }
    erase_row(rows::tag_place(wish.missing, false, wish.number));
    if (!wish.share)
      return;
    use.shares.remove(*wish.share);
    erase_row(rows::tag_class_place(wish.missing, *wish.share, wish.number));
  }

  /// Whether a permit is left beside those that are reserved for, or held from, the request.
  bool has_room_for(const std::string& name, const attempt_name& who, const tag_request& wish,
                    bool promoted) {
    const auto& use = tag(name).now;
    const auto limit = use.limit();
    if (!limit || use.reserved_for == who)
      return use.has_room(wish.weight(name));
    const auto held = wish.share && !promoted ? use.usage.held_from(*wish.share).slots : 0;
    const auto* reserver = reserver_of(name);
    return use.has_room(wish.weight(name), held + (reserver ? reserver->weight(name) : 0));
  }

  /// Null if the request can have all its tags.
  const std::string* first_missing(const attempt_name& who, const tag_request& wish,
                                   bool promoted) {
    for (const auto& name : wish.tags)
      if (!has_room_for(name, who, wish, promoted) || has(state_.open, name))
        return &name;
    return nullptr;
  }

  /// All tags of a request at once, or a place in the line of the first that is missing.
  void settle(const attempt_name& who, known_request& x, bool promoted = false) {
    invariant(x.now && !x.now->held, "a request gets its tags once");
    auto& wish = *x.now;
    x.changed = true;
    const auto* missing = first_missing(who, wish, promoted);
    wish.held = missing == nullptr;
    wish.missing = wish.held ? std::string{} : *missing;
    if (!wish.held)
      return enter_line(who, wish);
    end_reservation(who, wish);
    for (auto& name : wish.tags) {
      auto& use = tag(name).now;
      use.used += wish.weight(name);
      if (wish.share)
        use.shares.count_overtake(*wish.share, promoted);
      if (wish.share)
        use.usage.start(*wish.share);
      write_row(rows::tag_place(name, true, wish.number), who);
    }
    tell(who);
  }

  void tell(const attempt_name& who) { send(who.step, permits_given{who.attempt}); }

  // -- held and reserved permits ------------------------------------------------------------------

  bool may_wake() const { return state_.wakes.size() < tag_wakes_max; }

  void hold_for_next_step(const std::string& name, const tag_request& finished) {
    if (auto& use = tag(name).now; finished.share && use.waiting > 0 && may_wake())
      use.usage.hold(*finished.share, ctx_.now);
  }

  /// Whether the permits that loops and subworkflows leave are too few for the request.
  bool is_out_of_reach(const std::string& name, const tag_request& wish) {
    const auto& use = tag(name).now;
    const auto limit = use.limit();
    return limit
           && use.parents > *limit - std::min(wish.weight(name), std::max<std::int64_t>(*limit, 1));
  }

  /// Until when the request may reserve permits; 0 if it may not. It must not hold back the steps
  /// below the loops and subworkflows that it waits for, nor wait for a tag whose limit is 0.
  /// An environment would reserve the slots that its pool leaves to production.
  time_ms reservable_until(const tag_request& wish) {
    const auto is_blocked = [&](const std::string& name) {
      return is_pool_tag(name) || is_out_of_reach(name, wish);
    };
    return wish.share && std::none_of(wish.tags.begin(), wish.tags.end(), is_blocked)
             ? reservation_end(wish.share->promote_time, ctx_.now)
             : 0;
  }

  /// A request reserves all its limited tags or none, and displaces younger requests. So no two
  /// reservations wait for each other, and the oldest request always gets its own.
  bool reserve(const attempt_name& who, const tag_request& wish) {
    if (!may_wake() || reservable_until(wish) == 0)
      return false;
    for (const auto& name : wish.tags)
      if (const auto* other = reserver_of(name); other != nullptr && other->number <= wish.number)
        return false;
    for (const auto& name : wish.tags) {
      auto& use = tag(name).now;
      if (const auto* other = reserver_of(name)) {
        end_reservation(attempt_name{use.reserved_for.value_or(who)}, *other);
        has_displaced_ = true;
      }
      if (use.limit())
        use.reserved_for = who;
    }
    return true;
  }

  const tag_request* reserver_of(const std::string& name) {
    const auto& who = tag(name).now.reserved_for;
    const auto* known = who ? &request(*who) : nullptr;
    return known != nullptr && known->now ? &*known->now : nullptr;
  }

  void end_reservation(const attempt_name& who, const tag_request& wish) {
    for (const auto& name : wish.tags)
      if (auto& reserved_for = tag(name).now.reserved_for; reserved_for == who) {
        reserved_for.reset();
        free_.insert(name);
      }
  }

  /// The request may stand in the line of another tag, and need not be first there.
  void serve_reservation(const std::string& name) {
    const auto* wish = reserver_of(name);
    const auto who = tag(name).now.reserved_for;
    if (wish == nullptr || !who)
      return;
    if (first_missing(*who, *wish, true) == nullptr) {
      leave_line(*wish);
      settle(*who, request(*who), true);
    } else if (reservable_until(*wish) == 0) {
      end_reservation(*who, *wish);
    }
  }

  /// A hold that has expired stays until its timer fires, which also serves the line.
  void update_wakes() {
    auto& wakes = state_.wakes;
    for (auto& [name, known] : tags_) {
      auto& use = known.now;
      if (use.waiting == 0)
        use.usage.holds.clear();
      auto due = use.usage.next_expiry();
      if (const auto* wish = reserver_of(name); wish != nullptr && wish->share) {
        const auto end = std::max(reservation_end(wish->share->promote_time, ctx_.now), ctx_.now);
        due = due == 0 ? end : std::min(due, end);
      }
      const auto at = std::ranges::find(wakes, name, &tag_wake::tag);
      if (at != wakes.end() && due != 0)
        at->due = due;
      else if (at != wakes.end())
        wakes.erase(at);
      else if (due != 0)
        wakes.push_back({name, due});
    }
    const auto armed = has_woken_ ? 0 : before_.next_wake();
    const auto next = state_.next_wake();
    if (armed != next && armed != 0)
      disarm(timer_kind::permit_hold, armed);
    if (armed != next && next != 0)
      arm(timer_kind::permit_hold, next);
  }

  // -- lines --------------------------------------------------------------------------------------

  /// Grants permits to the requests that wait for tags with free capacity. After a full batch,
  /// another message continues with the rest.
  void serve() {
    free_.insert(state_.open.begin(), state_.open.end());
    state_.open.clear();
    for (const auto& name : std::set{free_})
      serve_reservation(name);
    lines_.clear();
    slice_budget budget{looked_at_max};
    for (auto next = next_turn(free_); next && budget.has_room(); next = next_turn(free_)) {
      const auto who = std::move(next->line->places.front().second);
      next->line->places.pop_front();
      auto& x = request(who);
      budget.spend(bytes_to_hold(who, *x.now));
      auto& shares = tag(next->tag).now.shares;
      const auto starts = first_missing(who, *x.now, next->promoted) == nullptr;
      if (x.now->share && (starts || reserve(who, *x.now))) {
        shares.charge(*x.now->share);
        if (!starts)
          shares.count_overtake(*x.now->share, next->promoted);
      }
      leave_line(*x.now);
      settle(who, x, next->promoted);
    }
    // The rows do not show who has joined a line that a displaced reservation has just opened.
    if (std::exchange(has_displaced_, false) || (!budget.has_room() && next_turn(free_)))
      put_off(free_);
    free_.clear();
  }

  bool can_serve(const std::string& name) {
    const auto& use = tag(name).now;
    return !broken_ && use.waiting > 0 && use.has_room();
  }

  void put_off(const std::set<std::string>& names) {
    for (const auto& name : names)
      if (can_serve(name))
        state_.open.push_back(name);
    if (!std::exchange(goes_on_, true))
      send(mem_.id, resume_entity{});
  }

  /// Among several tags, the highest priority goes first, and then the oldest request.
  std::optional<turn> next_turn(const std::set<std::string>& names) {
    std::optional<turn> best;
    for (const auto& name : names)
      if (auto next = can_serve(name) ? turn_of(name) : std::nullopt;
          next && (!best || next->rank() < best->rank()))
        best = std::move(next);
    return best;
  }

  /// Nothing if the free permits are reserved, or held from the request whose turn it is.
  std::optional<turn> turn_of(const std::string& name) {
    const auto& use = tag(name).now;
    const auto* best = use.shares.next(use.usage);
    const auto by_age = best == nullptr || best->waiting == use.waiting
                        || use.shares.waiting() < use.waiting;
    const auto turn_in = [&](waiting_line* line, bool promoted) -> std::optional<turn> {
      if (line == nullptr)
        return std::nullopt;
      const auto& who = line->places.front().second;
      const auto& wish = *request(who).now;
      if (!has_room_for(name, who, wish, promoted))
        return std::nullopt;
      return turn{name, line, wish.share ? wish.share->priority : 0, promoted};
    };
    const auto all = rows::tag_places(name, false);
    auto* preferred
      = filled_line(name, by_age ? all : rows::tag_class_places(name, best->priority, best->owner));
    // All requests of the preferred class may be out of reach.
    if (preferred == nullptr && use.parents > 0 && use.heavy_waiting > 0)
      preferred = filled_line(name, all);
    const auto regular = turn_in(preferred, false);
    auto* line = use.shares.may_promote() ? filled_line(name, all) : nullptr;
    if (line == nullptr)
      return regular;
    const auto oldest = request(line->places.front().second).now->share.value_or(job_share{});
    const auto is_passed = !regular || oldest.priority < regular->priority;
    return is_passed && is_overdue(oldest.promote_time, ctx_.now) ? turn_in(line, true) : regular;
  }

  /// The line with these keys, whose first request still waits for the tag; null at its end.
  waiting_line* filled_line(const std::string& name,
                            const std::pair<std::string, std::string>& keys) {
    auto& line = lines_.try_emplace(keys.first, waiting_line{.unread = keys}).first->second;
    while (!broken_ && (!line.places.empty() || !line.over)) {
      if (line.places.empty()) {
        read_places(name, line);
        continue;
      }
      // The rows do not show who has left with this very message.
      const auto& first = request(line.places.front().second).now;
      if (first && !first->held && first->missing == name) {
        // A heavy request that waits for a loop must not block steps that the loop may wait for.
        if (!is_out_of_reach(name, *first) || line.passed_count == looked_at_max)
          return &line;
        ++line.passed_count;
      }
      line.places.pop_front();
    }
    return nullptr;
  }

  /// Reads as many places as may be needed.
  void read_places(const std::string& name, waiting_line& line) {
    const auto& use = tag(name).now;
    auto most = use.limit() ? std::min(*use.limit() - use.used, places_read_max) : places_read_max;
    const auto from = line.unread.first;
    const auto keep = [&](std::string_view key, attempt_name who) {
      line.unread.first = std::string{key} + '\0';
      line.places.emplace_back(rows::place_number(key), std::move(who));
      return --most > 0;
    };
    if (auto ok = scan_rows<attempt_name>(*ctx_.rows, from, line.unread.second, keep); !ok)
      broken_ = ok.error();
    line.over = most > 0;
  }

  // -- rows ---------------------------------------------------------------------------------------

  static bool is_idle(const tag_use& x) { return x.used == 0 && x.waiting == 0 && !x.permit && !x.reserved_for; }

  known_tag& tag(const std::string& name) {
    auto [i, fresh] = tags_.try_emplace(name);
    if (fresh)
      i->second.before = i->second.now = read<tag_use>(rows::tag_use(name)).value_or(tag_use{});
    return i->second;
  }

  known_request& request(const attempt_name& who) {
    auto [i, fresh] = requests_.try_emplace(rows::tag_request(who));
    if (fresh)
      i->second.now = read<tag_request>(i->first);
    return i->second;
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
  std::set<std::string> free_;                    ///< tags that somebody may go on with now
  std::map<std::string, waiting_line> lines_;     ///< by the prefix of their keys
  bool has_displaced_ = false;
  bool has_woken_ = false; ///< the timer has fired, so it is no longer set
  /// A message to go on is on its way.
  bool goes_on_ = !state_.open.empty();
};

} // namespace

result<outcome> decide(permits_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>())
    return decide_deployed(memory, *write, ctx);
  return process(permit_processor{memory, ctx}, what);
}

} // namespace tutti::engine
