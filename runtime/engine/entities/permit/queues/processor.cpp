#include "runtime/engine/entities/permit/queues/processor.hpp"

#include "runtime/engine/entities/permit/rows.hpp"

// The message handlers of a tag's owner; `processor.hpp` describes its rules. A handler changes
// cached copies of the tags and requests, notes in `free_` which tags may have gained capacity, and
// calls `serve`. `finish` then writes only the rows that have changed. The cache is needed because
// a decision cannot read its own writes from rows.
//
// A *line* is the queue of one tag. A *claim* collects the permits of one attempt from all owners,
// and sends `take_permits` and `settle_permits`. `broken_` keeps a read error until `finish` fails
// the decision with it.
namespace tutti::engine {

/// Until the migration to owner shards (../hand_over.cpp), there are no claims, and the steps that
/// have asked under an older release return their permits directly.
void permit_processor::on(const return_permits& x) {
  on(settle_permits{.who = x.who, .only = x.only});
}

void permit_processor::on(const take_permits& x) {
  auto& mine = request(x.who);
  // A repeated request keeps its position, or gets its grant again.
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
      // Steps that could not exceed the limit alone have started without a permit. They must be
      // counted before this one is granted.
      if (wanted.counts_exempt_steps && mem_.stage() != hand_over_stage::central
          && !is_copied(wanted.name))
        copy_to_shards(wanted.name, true);
      if (wanted.weight > 1)
        made.weights.set(wanted.name, wanted.weight);
    }
  // The enclosing loops and subworkflows give up the tags that this step needs.
  for (auto& who : x.above)
    hand_down(who, made.tags);
  // The requests that already wait for the released tags go before this one.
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

void permit_processor::on(const settle_permits& what) {
  auto& x = request(what.who);
  if (what.only)
    hand_down(what.who, *what.only);
  else if (x.now && what.mode == settle_mode::confirm)
    confirm(x);
  else if (x.now)
    remove(what.who, x);
  serve();
}

/// Records the oldest claim of a group (the claims for the same tags) that waits at another owner.
/// Entry 0 of the group's rows is that mark, and the parked requests follow. A message with number
/// 0 only resumes the next parked request.
void permit_processor::on(const mark_blocked& x) {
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

void permit_processor::on(const apply_tag_limit& x) {
  for (const auto& name : x.tags) {
    if (x.limit_time != 0)
      take_limit({name, x.limit, x.limit_time});
    else
      set_limit(name, x);
    free_.insert(name);
  }
  // The receipt confirms the limit to its sender. It waits while the running holders are being
  // counted.
  auto& count = tag(x.tags.at(0)).now.count;
  if (count && count->receipts.size() < tag_list_max)
    count->receipts.push_back(x.receipt);
  else
    send_receipt(x.receipt);
  serve();
}

void permit_processor::on(const holders_counted& x) {
  auto& count = tag(x.tag).now.count;
  if (!count || count->id != x.count_id || --count->shards_left > 0)
    return;
  end_count(x.tag);
  serve();
}

void permit_processor::on(const resume_entity&) {
  goes_on_ = false;
  serve();
}

void permit_processor::on(const timer_fired& timer) {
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

status permit_processor::finish() {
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

permit_processor::known_tag& permit_processor::tag(const std::string& name) {
  auto [i, fresh] = tags_.try_emplace(name);
  if (fresh)
    i->second.before = i->second.now = read<tag_use>(rows::tag_use(name)).value_or(tag_use{});
  return i->second;
}

permit_processor::known_request& permit_processor::request(const attempt_name& who) {
  auto [i, fresh] = requests_.try_emplace(rows::tag_request(who));
  if (fresh)
    i->second.now = read<tag_request>(i->first);
  return i->second;
}

result<outcome> decide_queues(permits_memory& memory, const message& what,
                              const surroundings& ctx) {
  return process(permit_processor{memory, ctx}, what);
}

} // namespace tutti::engine
