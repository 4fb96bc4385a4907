#include "runtime/engine/permit/entity.hpp"

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/permit/rows.hpp"
#include "runtime/model/stored.hpp"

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
class permit_judge {
public:
  permit_judge(permits_memory& memory, const surroundings& around)
    : mem_(memory),
      state_(memory.state),
      around_(around) {}

  void handle(const message& what) {
    if (auto* wish = std::get_if<ask_permits>(&what))
      on_ask(*wish);
    else if (auto* end = std::get_if<return_permits>(&what))
      on_return(*end);
    else if (auto* change = std::get_if<change_tag_permit>(&what))
      on_change(*change);
    else if (std::holds_alternative<resume_entity>(what)) {
      goes_on_ = false;
      serve();
    }
  }

  const std::optional<error>& broken() const { return broken_; }

  outcome take(const permits_state& before) {
    for (auto& [name, x] : tags_)
      if (!(x.now == x.before))
        write(rows::tag_use(name), is_idle(x.now) ? nullptr : &x.now);
    for (auto& [key, x] : requests_)
      if (x.changed)
        write(key, x.now ? &*x.now : nullptr);
    if (!(state_ == before))
      write(rows::permits(), &state_);
    return std::move(out_);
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

  /// The line of a tag, read piece by piece.
  struct waiting_line {
    std::string tag;
    std::deque<std::pair<std::int64_t, attempt_name>> places{};
    std::string behind{};
    bool over = false;
  };

  // -- messages -----------------------------------------------------------------------------------

  void on_ask(const ask_permits& x) {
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
      }
    for (auto& who : x.above)
      hand_down(who, made.tags);
    // Whoever waits for a tag that got free has asked before.
    serve();
    made.number = ++state_.last;
    made.time = around_.now;
    mine.now = std::move(made);
    settle(x.who, mine);
  }

  void on_return(const return_permits& what) {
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
    if (gone->held)
      for (auto& name : gone->tags)
        release(name, gone->number);
    else
      leave_line(gone->missing, gone->number);
    serve();
  }

  void on_change(const change_tag_permit& x) {
    auto name = x.request.tag.value_or("");
    auto key = rows::tag_permit(name);
    auto known = read<model::tag_permit>(key);
    tag_permit_changed done;
    done.what.tag = name;
    if (x.remove) {
      tag(name).now.permit.reset();
      if (known)
        out_.rows.push_back({std::move(key), std::nullopt});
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
                             model::log_event(around_.now, model::log_level::info, text));
      tag(name).now.permit = x.request.max_allowed;
      write(std::move(key), &done.what);
    }
    out_.answer = std::move(done);
    free_.insert(name);
    serve();
  }

  /// Removes a slice of the limits, and sends the order again if more may be left.
  void remove_subtags(const std::string& name, const change_tag_permit& order) {
    auto [from, to] = rows::tag_permits_with_prefix(name + ":");
    slice_budget budget{looked_at_max};
    std::vector<std::string> found;
    auto ok = around_.rows->scan(from, to, [&](std::string_view key, std::string_view) {
      found.emplace_back(rows::first_text(key));
      return budget.spend(key.size());
    });
    if (!ok)
      broken_ = ok.error();
    for (auto& subtag : found) {
      tag(subtag).now.permit.reset();
      out_.rows.push_back({rows::tag_permit(subtag), std::nullopt});
      free_.insert(subtag);
    }
    if (!budget.has_room())
      out_.sends.push_back({mem_.id, make_message(order)});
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
    std::vector<std::string> kept;
    for (auto& name : x.now->tags)
      if (has(tags, name))
        release(name, x.now->number);
      else
        kept.push_back(name);
    x.changed = x.changed || kept.size() != x.now->tags.size();
    x.now->tags = std::move(kept);
  }

  void release(const std::string& name, std::int64_t number) {
    --tag(name).now.used;
    out_.rows.push_back({rows::tag_place(name, true, number), std::nullopt});
    free_.insert(name);
  }

  void leave_line(const std::string& name, std::int64_t number) {
    --tag(name).now.waiting;
    out_.rows.push_back({rows::tag_place(name, false, number), std::nullopt});
  }

  /// All tags of a request at once, or a place in the line of the first that is missing.
  void settle(const attempt_name& who, known_request& x) {
    auto& wish = *x.now;
    x.changed = true;
    auto missing = std::find_if(wish.tags.begin(), wish.tags.end(), [&](auto& name) {
      return !tag(name).now.has_room() || has(state_.open, name);
    });
    wish.held = missing == wish.tags.end();
    wish.missing = wish.held ? std::string{} : *missing;
    if (!wish.held) {
      ++tag(wish.missing).now.waiting;
      write(rows::tag_place(wish.missing, false, wish.number), &who);
      return;
    }
    for (auto& name : wish.tags) {
      ++tag(name).now.used;
      write(rows::tag_place(name, true, wish.number), &who);
    }
    tell(who);
  }

  void tell(const attempt_name& who) {
    out_.sends.push_back({who.step, make_message(permits_given{who.attempt})});
  }

  // -- lines --------------------------------------------------------------------------------------

  /// Lets those go on who wait for tags that can be had again: the oldest request first, whatever
  /// line it stands in. What is left after many of them comes with another message.
  void serve() {
    free_.insert(state_.open.begin(), state_.open.end());
    state_.open.clear();
    std::vector<waiting_line> lines;
    for (auto& name : std::exchange(free_, {}))
      if (tag(name).now.waiting > 0)
        lines.push_back({name});
    slice_budget budget{looked_at_max};
    while (auto* line = next_of(lines)) {
      if (!budget.has_room()) {
        put_off(lines);
        return;
      }
      auto [number, who] = std::move(line->places.front());
      line->places.pop_front();
      auto& x = request(who);
      budget.spend(x.now ? bytes_to_hold(who, *x.now) : 0);
      // It has gone with this very message.
      if (!x.now || x.now->held || x.now->missing != line->tag)
        continue;
      leave_line(line->tag, number);
      settle(who, x);
    }
  }

  void put_off(std::vector<waiting_line>& lines) {
    for (auto& x : lines)
      if (tag(x.tag).now.has_room() && fill(x))
        state_.open.push_back(x.tag);
    if (!std::exchange(goes_on_, true))
      out_.sends.push_back({mem_.id, make_message(resume_entity{})});
  }

  /// The line with the oldest request, of those whose tag can be had; null if there is none.
  waiting_line* next_of(std::vector<waiting_line>& lines) {
    waiting_line* next = nullptr;
    for (auto& x : lines)
      if (!broken_ && tag(x.tag).now.has_room() && fill(x)
          && (!next || x.places.front().first < next->places.front().first))
        next = &x;
    return next;
  }

  /// Reads as many places as may be needed; false at the end of the line.
  bool fill(waiting_line& x) {
    if (!x.places.empty() || x.over)
      return !x.places.empty();
    auto& use = tag(x.tag).now;
    auto most = use.limit() ? std::min(*use.limit() - use.used, places_read_max) : places_read_max;
    auto [from, to] = rows::tag_places(x.tag, false);
    auto ok = around_.rows->scan(x.behind.empty() ? from : x.behind + '\0', to,
                                 [&](std::string_view key, std::string_view value) {
                                   x.behind = key;
                                   auto who = model::decode<attempt_name>(value);
                                   if (who)
                                     x.places.emplace_back(rows::place_number(key),
                                                           std::move(*who));
                                   else
                                     broken_ = who.error();
                                   return who && --most > 0;
                                 });
    if (!ok)
      broken_ = ok.error();
    x.over = most > 0;
    return !x.places.empty();
  }

  // -- rows ---------------------------------------------------------------------------------------

  static bool is_idle(const tag_use& x) { return x.used == 0 && x.waiting == 0 && !x.permit; }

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
    auto row = around_.rows->get(key);
    auto x = row && *row ? model::decode<T>(**row) : result<T>{T{}};
    if (!row)
      broken_ = row.error();
    else if (!x)
      broken_ = x.error();
    else if (*row)
      return std::move(*x);
    return std::nullopt;
  }

  /// Null erases the row.
  template <class T>
  void write(std::string key, const T* value) {
    out_.rows.push_back(
      {std::move(key), value ? std::optional{model::encode(*value)} : std::nullopt});
  }

  permits_memory& mem_;
  permits_state& state_;
  const surroundings& around_;
  outcome out_;
  std::optional<error> broken_; ///< rows could not be read: what was decided does not count
  std::map<std::string, known_tag> tags_;
  std::map<std::string, known_request> requests_; ///< by key
  std::set<std::string> free_;                    ///< tags that somebody may go on with now
  /// A message to go on is on its way.
  bool goes_on_ = !state_.open.empty();
};

} // namespace

result<outcome> decide(permits_memory& memory, const message& what, const surroundings& around) {
  auto before = memory.state;
  permit_judge j{memory, around};
  j.handle(what);
  if (j.broken())
    return *j.broken();
  return j.take(before);
}

result<permits_memory> load_permits(const entity_id& id, const row_reader& reader) {
  permits_memory mem{id, {}};
  auto row = reader.get(rows::permits());
  if (!row)
    return row.error();
  if (!*row)
    return mem;
  auto state = model::decode<permits_state>(**row);
  if (!state)
    return error{ec::corrupt, "row of the tag permits: " + state.error().message};
  mem.state = std::move(*state);
  return mem;
}

} // namespace tutti::engine
