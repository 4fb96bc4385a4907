#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/permit/roles.hpp"
#include "runtime/engine/permit/rows.hpp"
#include "runtime/engine/permit/tag_names.hpp"
#include "runtime/engine/share/project_limits.hpp"

#include <algorithm>
#include <deque>
#include <limits>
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
/// Bounds each of the other lists in the row of a tag.
constexpr std::size_t tag_list_max = 64;
/// How long a claim keeps permits while it waits for a provisional holder to start or yield.
constexpr time_ms contested_wait_ms = 5000;
constexpr time_ms rate_window_ms = 60'000;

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

/// The queues of the tags of one owner. Rows that it has changed are looked up here first.
class permit_processor : public processor {
public:
  using inbox = message_list<take_permits, settle_permits, mark_blocked, apply_tag_limit,
                             holders_counted, resume_entity, timer_fired, ask_permits,
                             return_permits>;

  permit_processor(permits_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory),
      state_(memory.state),
      before_(memory.state) {}

  /// Before the hand-over, steps ask and return directly.
  void on(const ask_permits& x) {
    on(take_permits{.who = x.who, .terms = {.tags = x.tags}, .above = x.above, .share = x.share});
  }

  void on(const return_permits& x) { on(settle_permits{.who = x.who, .only = x.only}); }

  void on(const take_permits& x) {
    auto& mine = request(x.who);
    if (mine.now && x.mode == take_mode::acquire) {
      if (mine.now->held)
        tell(x.who, *mine.now);
      return;
    }
    tag_request made;
    for (auto& wanted : x.terms.tags)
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
    if (x.mode == take_mode::hand_down)
      return;
    made.number = x.number != 0 ? x.number : next_number();
    made.time = ctx_.now;
    made.share = x.share;
    made.is_parent = x.is_parent;
    if (x.mode == take_mode::count)
      return count_holder(x.who, made);
    if (x.terms.serial != 0)
      made.terms = x.terms;
    mine.now = std::move(made);
    admit(x.who, mine);
    if (!mine.now->held && !mine.now->is_parked && !x.terms.groups.empty())
      report_wait(x.who, *mine.now);
  }

  void on(const settle_permits& what) {
    auto& x = request(what.who);
    if (what.only)
      hand_down(what.who, *what.only);
    else if (x.now && what.mode == settle_mode::confirm)
      confirm(x);
    else if (x.now)
      remove(what.who, x);
    serve();
  }

  void on(const mark_blocked& x) {
    const auto key = rows::parked_request(x.group, 0);
    auto mark = read<blocked_mark>(key);
    if (x.is_blocked) {
      if (!mark || x.number < mark->number)
        write_row(key, blocked_mark{x.number});
    } else if (mark && mark->number == x.number) {
      erase_row(key);
      resume_parked(x.group, std::nullopt);
    } else if (x.number == 0) {
      resume_parked(x.group, mark);
    }
  }

  void on(const apply_tag_limit& x) {
    for (const auto& name : x.tags) {
      if (x.limit_time != 0)
        take_limit({name, x.limit, x.limit_time});
      else
        set_limit(name, x);
      free_.insert(name);
    }
    auto& count = tag(x.tags.at(0)).now.count;
    if (count && count->receipts.size() < tag_list_max)
      count->receipts.push_back(x.receipt);
    else
      send_receipt(x.receipt);
    serve();
  }

  void on(const holders_counted& x) {
    auto& count = tag(x.tag).now.count;
    if (!count || count->id != x.count_id || --count->shards_left > 0)
      return;
    end_count(x.tag);
    serve();
  }

  void on(const resume_entity&) {
    goes_on_ = false;
    serve();
  }

  void on(const timer_fired& timer) {
    if (timer.kind == timer_kind::permit_rate)
      return expire_starts(timer);
    if (timer.due != state_.next_wake())
      return;
    for (const auto& wake : state_.wakes)
      if (wake.due <= timer.due) {
        free_.insert(wake.tag);
        tag(wake.tag).now.usage.expire(std::max(ctx_.now, timer.due));
      }
    serve();
    woken_time_ = timer.due;
  }

  status finish() {
    for (auto& [name, known] : tags_)
      review_keeping(name, known);
    update_wakes();
    if (broken_)
      return *broken_;
    for (const auto& [name, x] : tags_) {
      if (x.now == x.before)
        continue;
      invariant(x.now.used >= 0, "a tag is released only by its holders");
      invariant(x.now.waiting >= 0, "a request leaves only a line that it stands in");
      invariant(x.now.provisional >= 0 && x.now.provisional <= x.now.used && x.now.parked >= 0,
                "provisional and parked requests are counted once");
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
    return unit{};
  }

private:
  struct known_tag {
    tag_use before;
    tag_use now;
    bool has_start = false; ///< a step has started with it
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

  void set_limit(const std::string& name, const apply_tag_limit& change) {
    auto& use = tag(name).now;
    const auto was_limited = std::exchange(use.permit, change.limit).has_value();
    if (was_limited == change.limit.has_value() || change.is_counted || is_always_requested(name))
      return;
    end_count(name);
    if (change.limit)
      use.count = holder_count{++state_.serial, ctx_.options->shards};
    copy_limited_tags copy{{name}, !was_limited, use.count ? use.count->id : 0};
    send_to_all_permits(make_message(std::move(copy)), ctx_, out_);
  }

  void end_count(const std::string& name) {
    if (const auto count = std::exchange(tag(name).now.count, std::nullopt))
      for (const auto& receipt : count->receipts)
        send_receipt(receipt);
    free_.insert(name);
  }

  void send_receipt(const std::string& receipt) {
    if (receipt.empty())
      return;
    if (auto decoded = decode_envelope(receipt))
      send(std::move(*decoded));
    else
      broken_ = decoded.error();
  }

  /// Adds tags to a running step, whatever their limits.
  void count_holder(const attempt_name& who, const tag_request& added) {
    auto& x = request(who);
    x.changed = true;
    if (!x.now) {
      x.now = added;
      x.now->tags.clear();
      x.now->held = true;
    }
    invariant(x.now->held, "a running step waits for no permit");
    for (const auto& name : added.tags) {
      const auto& count = tag(name).now.count;
      const auto is_handed_down = count && added.is_parent
                                  && (count->handed_down.size() == tag_list_max
                                      || std::ranges::count(count->handed_down, who) > 0);
      if (is_handed_down || has(x.now->tags, name))
        continue;
      x.now->tags.push_back(name);
      if (added.weight(name) > 1)
        x.now->weights.set(name, added.weight(name));
      occupy(name, who, *x.now);
    }
  }

  // -- rates --------------------------------------------------------------------------------------

  void record_start(const std::string& name) {
    auto& starts = tag(name).now.starts;
    const auto until = ctx_.now + rate_window_ms;
    if (starts.empty())
      arm_rate_timer(name, until);
    if (starts.empty() || (starts.back().until / 1000 < until / 1000 && starts.size() < tag_list_max))
      starts.emplace_back();
    starts.back().until = std::max(starts.back().until, until);
    ++starts.back().count;
  }

  void arm_rate_timer(const std::string& name, time_ms due) {
    write_row(rows::rate_timer(++state_.serial), tag_wake{name, due});
    arm(timer_kind::permit_rate, due, state_.serial);
  }

  void expire_starts(const timer_fired& timer) {
    const auto wake = read<tag_wake>(rows::rate_timer(timer.generation));
    if (!wake)
      return;
    erase_row(rows::rate_timer(timer.generation));
    auto& starts = tag(wake->tag).now.starts;
    std::erase_if(starts, [&](auto& x) { return x.until <= std::max(ctx_.now, timer.due); });
    if (!starts.empty())
      arm_rate_timer(wake->tag, starts.front().until);
    free_.insert(wake->tag);
    serve();
  }

  // -- requests -----------------------------------------------------------------------------------

  /// Unique in the cluster and ordered by time, because a claim uses it at all its owners.
  std::int64_t next_number() {
    constexpr std::int64_t per_ms = 16;
    constexpr std::int64_t entities_max = 65'536;
    if (mem_.stage() == hand_over_stage::central)
      return ++state_.last;
    state_.last = std::max(state_.last + 1, ctx_.now * per_ms);
    return state_.last * entities_max + mem_.id.instance_id;
  }

  /// Grants, queues or parks a request that is in no line.
  void admit(const attempt_name& who, known_request& x) {
    x.changed = true;
    restore_limits(*x.now);
    // Otherwise a stream of light requests would take each permit that a heavy one waits for.
    const auto& tags = x.now->tags;
    const auto contended = std::ranges::find_if(
      tags, [this](const auto& name) { return tag(name).now.heavy_waiting > 0; });
    if (contended == tags.end())
      return settle(who, x);
    x.now->missing = *contended;
    enter_line(who, *x.now);
    // It may have a higher priority, which counts once the rows show it in the line.
    if (can_serve(*contended) && !has(state_.open, *contended))
      put_off({*contended});
  }

  bool is_rate(const std::string& name) { return is_rate_tag(name) && tag(name).now.brought; }

  void confirm(known_request& x) {
    auto& holder = *x.now;
    invariant(holder.is_provisional, "only a provisional grant is confirmed");
    for (const auto& name : holder.tags) {
      tag(name).has_start = true;
      if (is_rate(name)) {
        release(name, holder);
        record_start(name);
      } else {
        end_provisional(name, holder);
      }
    }
    std::erase_if(holder.tags, [this](const auto& name) { return is_rate(name); });
    holder.is_provisional = false;
    x.changed = true;
  }

  void remove(const attempt_name& who, known_request& x) {
    auto gone = *std::exchange(x.now, std::nullopt);
    x.changed = true;
    if (gone.held) {
      for (auto& name : gone.tags) {
        release(name, gone);
        if (!gone.is_provisional)
          hold_for_next_step(name, gone);
      }
    } else if (gone.is_parked) {
      unpark(gone);
    } else {
      leave_line(gone);
      end_reservation(who, gone);
      leave_group(gone);
    }
  }

  // -- claims with several owners -----------------------------------------------------------------

  void respond(const attempt_name& who, const tag_request& wish, permit_verdict verdict,
               bool may_reserve = false) {
    send(wish.terms->claimant,
         permits_decided{who, wish.terms->serial, wish.number, verdict, may_reserve});
  }

  void report_wait(const attempt_name& who, tag_request& wish) {
    auto& keeping = tag(wish.missing).now.keeping;
    const auto until = keeping.size() < tag_list_max && may_wake() ? may_keep_until(wish) : 0;
    wish.terms->is_last = false;
    wish.terms->holds_others = until != 0;
    if (until != 0)
      keeping.push_back({who, until});
    respond(who, wish, until != 0 ? permit_verdict::queued_keeping : permit_verdict::queued);
  }

  /// Two claims that each yield to the other's provisional permit would never start. So one of
  /// them keeps its permits until some step starts with the tag. An overdue claim keeps them longer.
  time_ms may_keep_until(const tag_request& wish) {
    if (!wish.terms->holds_lower)
      return 0;
    if (const auto end = wish.terms->may_reserve ? reservable_until(wish) : 0; end != 0)
      return end;
    const auto& known = tag(wish.missing);
    const auto& use = known.now;
    const auto is_pending = use.provisional > 0 || has(state_.open, wish.missing);
    return is_pending && !known.has_start && use.has_room(wish.weight(wish.missing), -use.provisional)
             ? ctx_.now + contested_wait_ms
             : 0;
  }

  void review_keeping(const std::string& name, known_tag& known) {
    for (auto& entry : std::exchange(known.now.keeping, {})) {
      auto& x = request(entry.who);
      if (!x.now || x.now->held || !x.now->terms->holds_others)
        continue;
      // Only the changes of this tag cause a review.
      const auto is_watched = x.now->missing == name || known.now.reserved_for == entry.who;
      if (is_watched && entry.until > std::max(ctx_.now, woken_time_) && may_keep_until(*x.now) != 0) {
        known.now.keeping.push_back(std::move(entry));
        continue;
      }
      x.now->terms->holds_others = false;
      x.changed = true;
      respond(entry.who, *x.now, permit_verdict::queued);
    }
  }

  /// One holder of each tag may reserve, so that a backlog cannot leave all its permits idle.
  bool offer_reservation(const tag_request& holder) {
    const auto is_taken = [this](auto& name) { return tag(name).now.reserving_number != 0; };
    if (!holder.share || !is_overdue(holder.share->promote_time, ctx_.now)
        || std::ranges::any_of(holder.tags, is_taken))
      return false;
    for (const auto& name : holder.tags)
      tag(name).now.reserving_number = holder.number;
    return true;
  }

  void end_provisional(const std::string& name, const tag_request& holder) {
    auto& use = tag(name).now;
    use.provisional -= holder.is_provisional ? holder.weight(name) : 0;
    if (use.reserving_number == holder.number)
      use.reserving_number = 0;
  }

  /// A group of the request in which an older claim is blocked, or 0.
  std::uint64_t blocked_group(const tag_request& wish) {
    if (!wish.terms || wish.terms->holds_others)
      return 0;
    for (const auto group : wish.terms->groups)
      if (const auto mark = read<blocked_mark>(rows::parked_request(group, 0));
          mark && mark->number < wish.number)
        return group;
    return 0;
  }

  /// Otherwise a backlog would move between the queues of two full tags at each start.
  void park(const attempt_name& who, tag_request& wish, std::uint64_t group) {
    wish.is_parked = true;
    wish.group = group;
    wish.missing = wish.tags.front();
    ++tag(wish.missing).now.parked;
    write_row(rows::parked_request(group, wish.number), who);
    respond(who, wish, permit_verdict::parked);
  }

  void unpark(tag_request& wish) {
    wish.is_parked = false;
    --tag(wish.missing).now.parked;
    erase_row(rows::parked_request(wish.group, wish.number));
  }

  void leave_group(tag_request& wish) {
    if (wish.group != 0)
      send(mem_.id, mark_blocked{.group = std::exchange(wish.group, 0)});
  }

  void resume_parked(std::uint64_t group, const std::optional<blocked_mark>& mark) {
    const auto end = mark ? mark->number + 1 : std::numeric_limits<std::int64_t>::max();
    std::optional<attempt_name> first;
    const auto ok = scan_rows<attempt_name>(*ctx_.rows, rows::parked_request(group, 1),
                                            rows::parked_request(group, end), [&](auto, auto who) {
                                              first = std::move(who);
                                              return false;
                                            });
    if (!ok)
      broken_ = ok.error();
    if (auto* x = first ? &request(*first) : nullptr; x && x->now) {
      unpark(*x->now);
      admit(*first, *x);
    }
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

  /// The row of a tag is erased while its requests all wait for other tags.
  void restore_limits(const tag_request& wish) {
    if (wish.terms)
      for (const auto& wanted : wish.terms->tags)
        if (!tag(wanted.name).now.brought)
          take_limit(wanted);
  }

  /// A loop or subworkflow that waits for a step gives up the tags that this step needs: else they
  /// would wait for each other.
  void hand_down(const attempt_name& above, const std::vector<std::string>& tags) {
    for (const auto& name : tags)
      if (auto& count = tag(name).now.count; count && count->handed_down.size() < tag_list_max
                                             && std::ranges::count(count->handed_down, above) == 0)
        count->handed_down.push_back(above);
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
      if (has(tags, name) && !is_rate(name))
        release(name, *x.now);
      else
        kept.push_back(name);
    x.changed = x.changed || kept.size() != x.now->tags.size();
    x.now->tags = std::move(kept);
  }

  void occupy(const std::string& name, const attempt_name& who, const tag_request& holder) {
    auto& use = tag(name).now;
    use.used += holder.weight(name);
    use.provisional += holder.is_provisional ? holder.weight(name) : 0;
    use.parents += holder.is_parent ? holder.weight(name) : 0;
    // A heavy request may now be out of reach, and stop blocking the line.
    if (holder.is_parent)
      free_.insert(name);
    if (holder.share)
      use.usage.start(*holder.share);
    write_row(rows::tag_place(name, true, holder.number), who);
  }

  void release(const std::string& name, const tag_request& holder) {
    end_provisional(name, holder);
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
    restore_limits(wish);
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
    wish.missing = missing != nullptr ? *missing : std::string{};
    if (missing != nullptr)
      return enter_line(who, wish);
    end_reservation(who, wish);
    leave_group(wish);
    if (const auto group = blocked_group(wish); group != 0)
      return park(who, wish, group);
    wish.held = true;
    wish.is_provisional = wish.terms && !wish.terms->is_last;
    for (auto& name : wish.tags) {
      auto& known = tag(name);
      known.has_start = known.has_start || !wish.is_provisional;
      if (wish.share)
        known.now.shares.count_overtake(*wish.share, promoted);
      occupy(name, who, wish);
    }
    tell(who, wish);
  }

  void tell(const attempt_name& who, const tag_request& holder) {
    if (!holder.terms)
      send(who.step, permits_given{who.attempt});
    else if (holder.is_provisional)
      respond(who, holder, permit_verdict::provisional, offer_reservation(holder));
    else
      respond(who, holder, permit_verdict::granted);
  }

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
      for (const auto& entry : use.keeping)
        due = due == 0 ? entry.until : std::min(due, entry.until);
      const auto at = std::ranges::find(wakes, name, &tag_wake::tag);
      if (at != wakes.end() && due != 0)
        at->due = due;
      else if (at != wakes.end())
        wakes.erase(at);
      else if (due != 0)
        wakes.push_back({name, due});
    }
    const auto armed = woken_time_ != 0 ? 0 : before_.next_wake();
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
      if (x.now->share && blocked_group(*x.now) == 0 && (starts || reserve(who, *x.now))) {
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
      if (first && !first->held && !first->is_parked && first->missing == name) {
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

  static bool is_idle(const tag_use& x) {
    return x.taken() == 0 && x.waiting + x.parked == 0 && !x.permit && !x.reserved_for;
  }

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
  time_ms woken_time_ = 0; ///< the timer has fired, so it is no longer set
  /// A message to go on is on its way.
  bool goes_on_ = !state_.open.empty();
};

} // namespace

result<outcome> decide_queues(permits_memory& memory, const message& what,
                              const surroundings& ctx) {
  return process(permit_processor{memory, ctx}, what);
}

} // namespace tutti::engine
