#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/entities/deployment/receiver.hpp"
#include "runtime/engine/entities/signal/checks.hpp"
#include "runtime/engine/entities/signal/declarations.hpp"
#include "runtime/engine/entities/signal/entity.hpp"
#include "runtime/engine/entities/signal/index.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/payload.hpp"
#include "runtime/engine/entities/signal/retention.hpp"
#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/entities/signal/search.hpp"
#include "runtime/engine/entities/signal/source/rules.hpp"
#include "runtime/engine/entities/signal/unblocked.hpp"
#include "runtime/engine/entities/signal/unchanged_writes.hpp"
#include "runtime/engine/entities/signal/watch_route.hpp"
#include "runtime/engine/entities/signal/withdrawal.hpp"
#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/table_names.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace tutti::engine {

namespace {

/// Listeners that are looked at with one message.
constexpr std::size_t told_max = 250;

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
class signal_processor : public processor {
public:
  using inbox = signal_inbox;

  signal_processor(signal_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory),
      before_(memory.state) {}

  status on(const announce_signal& x) {
    auto& name = mem_.name();
    stored_signal next{x.what, x.request, x.producer};
    if (all_speak(protocol_8, ctx_))
      next.date = x.date;
    if (x.by && x.by->position < 0) {
      const auto marker = TUTTI_TRY(read_row<std::int64_t>(reported_signal_key(name)));
      if (!marker && mem_.state.latest > 0) {
        answer_step(*x.by, -1, 0);
        return unit{};
      }
      // An earlier run is no news for a trigger that is already listening.
      if (x.request == earlier_run_request && mem_.state.listeners > 0)
        return unit{};
      if (x.request == unchanged_write_request)
        if (const auto known = TUTTI_TRY(confirmed_event(mem_, x, ctx_.now, *ctx_.rows))) {
          write_row(rows::signal_instance(name, known->what.seq_id), *known);
          answer_step(*x.by, -1, 0);
          return unit{};
        }
      next.request = reported_event_request;
    }
    next.what.name = name;
    next.what.create_time = ctx_.now;
    if (next.what.request_time == 0)
      next.what.request_time = ctx_.now;
    if (next.what.instance_id.empty())
      next.what.instance_id = instance_id_of(name, next.what.params);
    auto row = read_row<std::int64_t>(rows::signal_request(name, next.what.instance_id));
    if (!row)
      return row.error();
    if (*row)
      return x.producer ? announce_again(x, std::move(next), **row) : tell_known(x, next, **row);
    return publish(x, std::move(next));
  }

  status on(const withdraw_partition& request) {
    const auto& name = mem_.name();
    const auto done
      = TUTTI_TRY(read_row<std::int64_t>(rows::signal_request(name, request.request_id)));
    if (done) {
      auto known = TUTTI_TRY(read_signal(name, *done, *ctx_.rows));
      out_.answer = announced{std::move(known.what)};
      return unit{};
    }
    auto events = TUTTI_TRY(withdraw_events(name, request, ctx_, out_));
    for (auto& event : events) {
      event.what.seq_id = ++mem_.state.latest;
      store(event);
      out_.answer = announced{event.what};
    }
    // Not in this decision, which cannot read its own rows.
    if (!events.empty() && !std::exchange(mem_.state.telling, true))
      send(mem_.id, tell_signal{});
    return unit{};
  }

  status on(const record_checks& report) {
    // The removal of an environment finds its signals by this row.
    if (mem_.state.latest == 0 && !model::environment_of(mem_.name()).empty())
      write_row(rows::signal(mem_.name()), mem_.state);
    return store_checks(mem_.name(), report, ctx_, out_);
  }

  status on(const watch_signal& x) {
    if (is_step(x.by))
      return search(x, signal_search{mem_.state.latest, {}, 0}, false);
    auto partitions = x.wants_repeats ? read_partition_scheme(*ctx_.rows, mem_.name())
                                      : model::partition_scheme{};
    if (!partitions)
      return partitions.error();
    send(x.by.who,
         signal_watched{x.by.token, mem_.name(), mem_.state.latest, std::move(*partitions)});
    return add(x);
  }

  status on(const unwatch_signal& x) {
    auto key = rows::signal_listener(mem_.name(), watch_signal{x.by, x.conditions});
    const auto listener = read_row<watch_signal>(key);
    if (!listener)
      return listener.error();
    if (*listener && (*listener)->wants_repeats) {
      --mem_.state.repeat_listeners;
      mem_.state.had_repeat_listener = true;
    }
    if (*listener)
      remove(std::move(key));
    return unit{};
  }

  /// An instance that came while the search went on has taken the listener away.
  status on(const search_signal& x) {
    auto there = ctx_.rows->get(rows::signal_listener(mem_.name(), x.what));
    if (!there)
      return there.error();
    return *there ? search(x.what, x.search, true) : status{unit{}};
  }

  status on(const tell_signal&) {
    mem_.state.telling = false;
    return tell();
  }

  status on(const declare_signal& request) {
    return change_declaration(mem_.name(), mem_.state, request, ctx_, out_);
  }

  status on(const replay_signal& request) {
    return replay_events(mem_.name(), request, ctx_, out_);
  }

  void on(const probe_key& probe) {
    auto next = probe;
    next.is_early = probe.is_early || mem_.state.told < mem_.state.latest;
    if (!probe.path.empty())
      send(triggers_entity(probe.path.back().consumer.workflow_id), std::move(next));
  }

  status on(const erase_signal&) {
    if (model::environment_of(mem_.name()).empty()) {
      out_.refusal = bad_request("signal [" + mem_.name() + "] belongs to no environment");
      return unit{};
    }
    const auto is_erased = erase_signal_rows(mem_, ctx_, out_);
    if (!is_erased)
      return is_erased.error();
    if (*is_erased)
      before_ = mem_.state;
    if (const auto workflow = announcing_workflow(mem_.name()); workflow && *is_erased)
      send(*workflow, follow_run_ends{.signal = mem_.name(), .is_erased = true});
    out_.answer = workflow_acted{mem_.name(), 0, {}};
    return unit{};
  }

  status on(const resume_entity&) { return replan_forgetting(mem_, ctx_, out_); }

  status on(const timer_fired& x) {
    TUTTI_TRY(forget_instances(mem_, x, ctx_, out_));
    if (mem_.state == signal_state{})
      before_ = mem_.state;
    return unit{};
  }

  status on(const put_source& request) { return change_source(mem_.name(), request, ctx_, out_); }

  status on(const delete_source& request) {
    return change_source(mem_.name(), request, ctx_, out_);
  }

  status on(const commit_source& request) {
    return change_source(mem_.name(), request, ctx_, out_);
  }

  status on(const seek_source& request) {
    return change_source(mem_.name(), request, mem_.state.latest, ctx_, out_);
  }

  status on(const review_source_messages& request) {
    return change_source(mem_.name(), request, ctx_, out_);
  }

  status on(const count_source_rejections& request) {
    return change_source(mem_.name(), request, ctx_, out_);
  }

  status on(const record_uses&) {
    out_.rows = TUTTI_TRY(missing_signal_index(mem_.name(), *ctx_.rows));
    return unit{};
  }

  status on(const ask_values& request) {
    auto response = payload_value(mem_.name(), request, ctx_);
    if (!response)
      return response.error();
    send(request.asker, std::move(*response));
    return unit{};
  }

  status finish() {
    if (auto ok = plan_forgetting(mem_, ctx_, out_); !ok)
      return ok;
    const auto& state = mem_.state;
    invariant(state.latest >= before_.latest, "a signal never uses a number twice");
    invariant(state.told >= before_.told, "listeners never hear of an instance twice");
    invariant(state.told <= state.latest, "listeners hear only of instances that exist");
    if (state != before_)
      write_row(rows::signal(mem_.name()), state);
    return update_signal_grams(mem_.name(), before_.latest > 0, ctx_, out_);
  }

private:
  // -- instances ----------------------------------------------------------------------------------

  status publish(const announce_signal& request, stored_signal event) {
    event.what.seq_id = ++mem_.state.latest;
    store(event);
    if (request.by)
      answer_step(*request.by, event.what.seq_id, event.what.create_time);
    else
      out_.answer = announced{event.what};
    newest_ = std::move(event);
    return tell();
  }

  /// A step announces an event that exists. Where `start_on` is involved, each run creates one
  /// repeat. Otherwise it is a duplicate, as in Maestro, and only its time is kept for partitions.
  status announce_again(const announce_signal& request, stored_signal event, std::int64_t number) {
    // Each write of a table is a new version, also the second one of a run.
    if (event.request == reported_event_request) {
      event.what.instance_id
        = model::name_uuid(fmt::format("{}:{}", event.what.instance_id, mem_.state.latest));
      event.chain = request.chain;
      return publish(request, std::move(event));
    }
    auto known = read_signal(mem_.name(), number, *ctx_.rows);
    if (!known)
      return known.error();
    if (known->producer == request.producer)
      return tell_known(request, event, number);
    if (mem_.state.repeat_listeners == 0 && !mem_.state.had_repeat_listener
        && request.chain.empty()) {
      known->producer = request.producer;
      known->refresh_time = ctx_.now;
      write_row(rows::signal_instance(mem_.name(), number), *known);
      return tell_known(request, event, number);
    }
    const auto& run = *request.producer;
    event.what.instance_id = model::name_uuid(fmt::format(
      "{}:{}:{}:{}", event.what.instance_id, run.workflow_id, run.instance_id, run.run_id));
    event.is_repeat = true;
    event.chain = request.chain;
    const auto repeat
      = read_row<std::int64_t>(rows::signal_request(mem_.name(), event.what.instance_id));
    if (!repeat)
      return repeat.error();
    return *repeat ? tell_known(request, event, **repeat) : publish(request, std::move(event));
  }

  /// Such an instance is there already: by this very request, or by another one.
  status tell_known(const announce_signal& x, const stored_signal& next, std::int64_t number) {
    auto known = read_signal(mem_.name(), number, *ctx_.rows);
    if (!known)
      return known.error();
    if (x.by)
      answer_step(*x.by, -1, 0);
    else if (!x.request.empty() && x.request == known->request)
      out_.answer = announced{std::move(known->what)};
    else
      out_.refusal = already_there(next.what);
    return x.by ? report_duplicate(next.what) : status{unit{}};
  }

  /// Tells the triggers that a new event would have reached. One decision visits a bounded number
  /// of listeners; the workflow of the step reports the duplicate in any case.
  status report_duplicate(const model::signal_instance& event) {
    const auto params = event.params.value_or(model::signal_values{});
    const auto params_bytes = model::encode(params).size();
    slice_budget budget{told_max};
    const auto visit = [&](std::string_view, const watch_signal& listener) {
      if (!is_step(listener.by) && !listener.wants_repeats && all_hold(listener.conditions, params))
        send(listener.by.who, signal_duplicated{.trigger_uuid = listener.by.token,
                                                .name = mem_.name(),
                                                .params = params});
      return budget.spend(params_bytes);
    };
    for (const auto& [from, to] : rows::signal_listeners(mem_.name(), params))
      if (auto ok = budget.has_room() ? scan_rows<watch_signal>(*ctx_.rows, from, to, visit)
                                      : unit{};
          !ok)
        return ok;
    return unit{};
  }

  /// Whether writes of a table, or ends of runs, may follow the signal's first event. They must not
  /// repeat the events that a workflow announces itself under such a name.
  bool takes_automatic_events(const stored_signal& first) const {
    if (first.request == reported_event_request || model::is_table_signal(mem_.name()))
      return true;
    return !first.producer && announcing_workflow(mem_.name());
  }

  void store(const stored_signal& x) {
    auto& name = mem_.name();
    auto number = x.what.seq_id;
    // The change log recognizes a new event by these two rows, in this order.
    write_row(rows::signal_instance(name, number), x);
    write_row(rows::signal_request(name, x.what.instance_id), number);
    if (number == 1 && takes_automatic_events(x))
      write_row(reported_signal_key(name), number);
    if (x.what.params)
      for (auto& [param, value] : *x.what.params)
        write_bytes(rows::signal_value(name, param, index_text(value), number), {});
  }

  void answer_step(const signal_listener& by, std::int64_t number, time_ms time) {
    if (by.position != signal_listener::unawaited_write)
      send(by.who, signal_announced{by.token, by.position, number, time});
  }

  // -- listeners ----------------------------------------------------------------------------------

  static bool is_step(const signal_listener& x) { return x.who.kind == entity_kind::step; }

  status add(const watch_signal& x) {
    auto key = rows::signal_listener(mem_.name(), x);
    auto there = ctx_.rows->get(key);
    if (!there)
      return there.error();
    if (!*there)
      ++mem_.state.listeners;
    if (!*there && x.wants_repeats)
      ++mem_.state.repeat_listeners;
    write_row(std::move(key), x);
    return unit{};
  }

  void remove(std::string key) {
    erase_row(std::move(key));
    --mem_.state.listeners;
  }

  status search(const watch_signal& x, signal_search progress, bool is_listener) {
    auto page = search_on(x, progress, *ctx_.rows, mem_.name());
    if (!page)
      return page.error();
    if (page->found) {
      if (is_listener)
        remove(rows::signal_listener(mem_.name(), x));
      deliver(x, *page->found);
      return unit{};
    }
    if (!page->over)
      send(mem_.id, search_signal{x, std::move(progress)});
    return is_listener ? status{unit{}} : add(x);
  }

  void deliver(const watch_signal& listener, const stored_signal& event) {
    record_unblocked(mem_.name(), event.what.seq_id, listener, out_);
    const auto& to = listener.by;
    auto params = event.what.params.value_or(model::signal_values{});
    if (event.is_repeat && !is_step(to) && !listener.wants_repeats)
      send(to.who, signal_duplicated{
                     .trigger_uuid = to.token, .name = mem_.name(), .params = std::move(params)});
    else
      send(to.who,
           signal_came{to.token, to.position, mem_.name(), event.what.seq_id, std::move(params),
                       event.chain, event.producer, 0, event.is_withdrawal, event.date});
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
      send(mem_.id, tell_signal{});
    }
    return unit{};
  }

  status tell_next() {
    auto& state = mem_.state;
    auto number = state.told + 1;
    auto next = newest_ && newest_->what.seq_id == number
                  ? result<stored_signal>{*newest_}
                  : read_signal(mem_.name(), number, *ctx_.rows);
    if (!next)
      return next.error();
    auto params = next->what.params.value_or(model::signal_values{});
    auto ranges = rows::signal_listeners(mem_.name(), params);
    // Each listener gets a copy.
    const auto params_bytes = model::encode(params).size();
    slice_budget budget{told_max};
    for (; state.told_ranges < static_cast<std::int64_t>(ranges.size()); ++state.told_ranges) {
      if (auto ok = tell_range(ranges[static_cast<std::size_t>(state.told_ranges)], *next,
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

  status tell_range(const rows::key_range& range, const stored_signal& x, std::size_t params_bytes,
                    slice_budget& budget) {
    auto& behind = mem_.state.told_behind;
    std::vector<std::pair<std::string, std::string>> found;
    auto ok = ctx_.rows->scan(behind.empty() ? range.first : behind + '\0', range.second,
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
      if (x.is_withdrawn || (x.is_withdrawal && !listener->wants_repeats))
        continue;
      if (!all_hold(listener->conditions, x.what.params.value_or(model::signal_values{}),
                    date_match_of(*listener)))
        continue;
      deliver(*listener, x);
      if (is_step(listener->by))
        remove(std::move(key));
    }
    return unit{};
  }

  signal_memory& mem_;
  signal_state before_;
  std::optional<stored_signal> newest_; ///< announced right now: its row cannot be read yet
};

} // namespace

result<outcome> decide(signal_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>())
    return decide_deployed(memory, *write, ctx);
  return process(signal_processor{memory, ctx}, what);
}

} // namespace tutti::engine
