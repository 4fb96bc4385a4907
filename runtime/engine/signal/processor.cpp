#include "runtime/engine/signal/entity.hpp"

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/signal/match.hpp"
#include "runtime/engine/signal/retention.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/signal/search.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/stored.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <utility>
#include <vector>

namespace tutti::engine {

namespace {

/// Listeners that are looked at with one message.
constexpr std::size_t told_max = 250;

error missing(const std::string& name, std::int64_t seq_id) {
  return {ec::corrupt,
          "instance " + std::to_string(seq_id) + " of signal [" + name + "] has no row"};
}

error already_there(const model::signal_instance& x) {
  auto shown = model::to_json(x).as_object();
  // Clients know this text, with a number that is none.
  boost::json::object out;
  for (auto& member : shown) {
    out[member.key()] = member.value();
    if (member.key() == "name")
      out["seq_id"] = 0;
  }
  return {ec::conflict, "Signal instance [" + model::to_text(out)
                          + "] already exists. If needed, please set a different request_id to "
                            "announce it again"};
}

/// One call of `decide`.
class signal_judge {
public:
  signal_judge(signal_memory& memory, const surroundings& around) : mem_(memory), around_(around) {}

  status handle(const message& what) {
    if (auto* order = std::get_if<announce_signal>(&what))
      return on_announce(*order);
    if (auto* wish = std::get_if<watch_signal>(&what))
      return on_watch(*wish);
    if (auto* wish = std::get_if<unwatch_signal>(&what))
      return on_unwatch({wish->by, wish->conditions});
    if (auto* search = std::get_if<search_signal>(&what))
      return on_search(*search);
    if (std::holds_alternative<tell_signal>(what)) {
      mem_.state.telling = false;
      return tell();
    }
    if (auto* timer = std::get_if<timer_fired>(&what))
      return forget_instances(mem_, *timer, around_, out_);
    return unit{}; // Nothing else is meant for a signal.
  }

  result<outcome> take(const signal_state& before) {
    if (auto ok = plan_forgetting(mem_, around_, out_); !ok)
      return ok.error();
    if (!(mem_.state == before))
      out_.rows.push_back({rows::signal(mem_.name()), model::encode(mem_.state)});
    return std::move(out_);
  }

private:
  // -- instances ----------------------------------------------------------------------------------

  status on_announce(const announce_signal& x) {
    auto& name = mem_.name();
    stored_signal next{x.what, x.request};
    next.what.name = name;
    next.what.create_time = around_.now;
    if (next.what.request_time == 0)
      next.what.request_time = around_.now;
    if (next.what.instance_id.empty())
      next.what.instance_id = instance_id_of(name, next.what.params);
    auto row = around_.rows->get(rows::signal_request(name, next.what.instance_id));
    if (!row)
      return row.error();
    if (*row)
      return tell_known(x, next, **row);
    next.what.seq_id = ++mem_.state.latest;
    store(next);
    if (x.by)
      answer_step(*x.by, next.what.seq_id, next.what.create_time);
    else
      out_.answer = announced{next.what};
    newest_ = std::move(next);
    return tell();
  }

  /// Such an instance is there already: by this very request, or by another one.
  status tell_known(const announce_signal& x, const stored_signal& next, const std::string& row) {
    auto number = model::decode<std::int64_t>(row);
    if (!number)
      return number.error();
    auto known = read_signal(mem_.name(), *number, *around_.rows);
    if (!known)
      return known.error();
    if (x.by)
      answer_step(*x.by, -1, 0);
    else if (!x.request.empty() && x.request == known->request)
      out_.answer = announced{std::move(known->what)};
    else
      out_.refusal = already_there(next.what);
    return unit{};
  }

  void store(const stored_signal& x) {
    auto& name = mem_.name();
    auto number = x.what.seq_id;
    out_.rows.push_back({rows::signal_instance(name, number), model::encode(x)});
    out_.rows.push_back({rows::signal_request(name, x.what.instance_id), model::encode(number)});
    if (x.what.params)
      for (auto& [param, value] : *x.what.params)
        out_.rows.push_back({rows::signal_value(name, param, index_text(value), number), ""});
  }

  void answer_step(const signal_listener& by, std::int64_t number, time_ms time) {
    out_.sends.push_back(
      {by.who, make_message(signal_announced{by.token, by.position, number, time})});
  }

  // -- listeners ----------------------------------------------------------------------------------

  static bool is_step(const signal_listener& x) { return x.who.kind == entity_kind::step; }

  status on_watch(const watch_signal& x) {
    if (is_step(x.by))
      return search(x, signal_search{mem_.state.latest, {}, 0}, false);
    out_.sends.push_back(
      {x.by.who, make_message(signal_watched{x.by.token, mem_.name(), mem_.state.latest})});
    return add(x);
  }

  status add(const watch_signal& x) {
    auto key = rows::signal_listener(mem_.name(), x);
    auto there = around_.rows->get(key);
    if (!there)
      return there.error();
    if (!*there)
      ++mem_.state.listeners;
    out_.rows.push_back({std::move(key), model::encode(x)});
    return unit{};
  }

  status on_unwatch(const watch_signal& x) {
    auto key = rows::signal_listener(mem_.name(), x);
    auto there = around_.rows->get(key);
    if (!there)
      return there.error();
    if (*there)
      remove(std::move(key));
    return unit{};
  }

  void remove(std::string key) {
    out_.rows.push_back({std::move(key), std::nullopt});
    --mem_.state.listeners;
  }

  /// An instance that came while the search went on has taken the listener away.
  status on_search(const search_signal& x) {
    auto there = around_.rows->get(rows::signal_listener(mem_.name(), x.what));
    if (!there)
      return there.error();
    return *there ? search(x.what, x.search, true) : status{unit{}};
  }

  status search(const watch_signal& x, signal_search progress, bool is_listener) {
    auto page = search_on(x, progress, *around_.rows, mem_.name());
    if (!page)
      return page.error();
    if (page->found) {
      if (is_listener)
        remove(rows::signal_listener(mem_.name(), x));
      send(x.by, page->found->what);
      return unit{};
    }
    if (!page->over)
      out_.sends.push_back({mem_.id, make_message(search_signal{x, std::move(progress)})});
    return is_listener ? status{unit{}} : add(x);
  }

  void send(const signal_listener& to, const model::signal_instance& x) {
    out_.sends.push_back(
      {to.who, make_message(signal_came{to.token, to.position, mem_.name(), x.seq_id,
                                        x.params.value_or(model::signal_values{})})});
  }

  // -- telling ------------------------------------------------------------------------------------

  /// Tells listeners of the next instance that they have not heard of; instance after instance, so
  /// that each hears of them in their order. Many listeners are told in several passes.
  status tell() {
    auto& state = mem_.state;
    if (state.telling)
      return unit{};
    if (state.listeners == 0) {
      state.told = state.latest;
      state.told_ranges = 0;
      state.told_behind.clear();
    }
    if (state.told < state.latest)
      if (auto ok = tell_next(); !ok)
        return ok;
    if (state.told < state.latest) {
      state.telling = true;
      out_.sends.push_back({mem_.id, make_message(tell_signal{})});
    }
    return unit{};
  }

  status tell_next() {
    auto& state = mem_.state;
    auto number = state.told + 1;
    auto next = newest_ && newest_->what.seq_id == number
                  ? result<stored_signal>{*newest_}
                  : read_signal(mem_.name(), number, *around_.rows);
    if (!next)
      return next.error();
    auto params = next->what.params.value_or(model::signal_values{});
    auto ranges = rows::signal_listeners(mem_.name(), params);
    // Each listener gets a copy.
    const auto params_bytes = model::encode(params).size();
    slice_budget budget{told_max};
    for (; state.told_ranges < static_cast<std::int64_t>(ranges.size()); ++state.told_ranges) {
      if (auto ok = tell_range(ranges[static_cast<std::size_t>(state.told_ranges)], next->what,
                               params_bytes, budget);
          !ok)
        return ok;
      if (!budget.has_room())
        return unit{};
      state.told_behind.clear();
    }
    state.told = number;
    state.told_ranges = 0;
    return unit{};
  }

  status tell_range(const rows::key_range& range, const model::signal_instance& x,
                    std::size_t params_bytes, slice_budget& budget) {
    auto& behind = mem_.state.told_behind;
    std::vector<std::pair<std::string, std::string>> found;
    auto ok = around_.rows->scan(behind.empty() ? range.first : behind + '\0', range.second,
                                 [&](std::string_view key, std::string_view value) {
                                   found.emplace_back(key, value);
                                   return budget.spend(key.size() + value.size() + params_bytes);
                                 });
    if (!ok)
      return ok;
    for (auto& [key, value] : found) {
      auto listener = model::decode<watch_signal>(value);
      if (!listener)
        return listener.error();
      behind = key;
      if (!all_hold(listener->conditions, x.params.value_or(model::signal_values{})))
        continue;
      send(listener->by, x);
      if (is_step(listener->by))
        remove(std::move(key));
    }
    return unit{};
  }

  signal_memory& mem_;
  const surroundings& around_;
  outcome out_;
  std::optional<stored_signal> newest_; ///< announced right now: its row cannot be read yet
};

} // namespace

result<outcome> decide(signal_memory& memory, const message& what, const surroundings& around) {
  auto before = memory.state;
  signal_judge j{memory, around};
  if (auto ok = j.handle(what); !ok)
    return ok.error();
  return j.take(before);
}

result<signal_memory> load_signal(const entity_id& id, const row_reader& reader) {
  signal_memory mem{id, {}};
  auto row = reader.get(rows::signal(id.workflow_id));
  if (!row)
    return row.error();
  if (!*row)
    return mem;
  auto state = model::decode<signal_state>(**row);
  if (!state)
    return error{ec::corrupt, "row of " + to_string(id) + ": " + state.error().message};
  mem.state = std::move(*state);
  return mem;
}

result<stored_signal> read_signal(const std::string& name, std::int64_t seq_id,
                                  const row_reader& reader) {
  auto row = reader.get(rows::signal_instance(name, seq_id));
  if (!row)
    return row.error();
  if (!*row)
    return missing(name, seq_id);
  return model::decode<stored_signal>(**row);
}

} // namespace tutti::engine
