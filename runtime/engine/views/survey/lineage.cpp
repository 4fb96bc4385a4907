#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/trigger/state.hpp"
#include "runtime/engine/views/survey/signals.hpp"

#include <deque>
#include <set>
#include <tuple>

/// The graph of workflows and signals, upstream and downstream of one of them.
namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t nodes_max = 200;
constexpr std::size_t edges_max = 1000;
constexpr std::size_t events_max = 10;
/// Listeners whose runs are matched with the events.
constexpr std::size_t listeners_max = 50;

struct lineage_node {
  bool is_signal = false;
  std::string name;

  std::string id() const { return (is_signal ? "signal:" : "workflow:") + name; }
};

struct lineage_edge {
  std::string workflow_id;
  signal_link link;
};

struct signal_facts {
  json::array events;
  json::array waiters;
};

class lineage_graph {
public:
  explicit lineage_graph(reader& read) : read_(read) {}

  /// Definitions name most edges. Events and waiting steps add those with computed names.
  std::vector<lineage_edge> edges_of(const lineage_node& node) {
    std::vector<lineage_edge> out;
    const auto add_links = [&](const std::string& id) {
      if (const auto* entry = read_.entry(id))
        for (const auto& link : entry->links)
          if (!node.is_signal || link.signal == node.name)
            out.push_back({id, link});
    };
    if (!node.is_signal) {
      add_links(node.name);
      return out;
    }
    const auto add_step = [&](const json::value& place, signal_role role) {
      const auto& x = place.as_object();
      if (const auto id = text_in(x, "workflow_id"); read_.entry(id))
        out.push_back({id, {node.name, role, text_in(x, "step_id")}});
    };
    for (const auto& event : facts(node.name).events)
      if (const auto* source = event.as_object().if_contains("source"))
        add_step(*source, signal_role::announces);
    for (const auto& waiter : facts(node.name).waiters)
      add_step(waiter, signal_role::awaited);
    merged_scan scan{read_};
    scan.add_all(rows::facet_prefix(facet::signal, node.name));
    for (auto at = scan.next(); at && out.size() < edges_max; at = scan.next())
      add_links(at->id());
    incomplete_ = incomplete_ || scan.more();
    return out;
  }

  /// Goes outwards level by level. A hop is from a signal to the next signal, or likewise from a
  /// workflow to the next workflow.
  void walk(const lineage_node& focus, std::int64_t hops) {
    add_node(focus, 0);
    std::deque<std::pair<lineage_node, std::int64_t>> open{{focus, -1}, {focus, 1}};
    for (; !open.empty() && !read_.failed(); open.pop_front()) {
      const auto& [node, depth] = open.front();
      if (std::abs(depth) > 2 * hops)
        break;
      for (const auto& edge : edges_of(node)) {
        const auto downstream = node.is_signal != (edge.link.role == signal_role::announces);
        if (downstream != (depth > 0))
          continue;
        const lineage_node next{!node.is_signal,
                                node.is_signal ? edge.workflow_id : edge.link.signal};
        if (add_node(next, depth))
          open.emplace_back(next, depth + (downstream ? 1 : -1));
        if (node_ids_.contains(next.id()))
          add_edge(edge);
      }
    }
  }

  json::object answer(const lineage_node& focus, std::int64_t event) {
    json::object out{{"focus", text(focus.id())},
                     {"nodes", std::move(nodes_)},
                     {"edges", std::move(edges_)}};
    if (focus.is_signal) {
      auto events = signal_events(read_, focus.name, event, events_max);
      for (auto& x : events)
        x.as_object()["started"].emplace_array();
      std::size_t listeners = 0;
      for (const auto& [id, name, role] : edge_ids_)
        if (name == focus.name && role == signal_role::triggers && ++listeners <= listeners_max)
          add_started_runs(events, read_, name, id);
      incomplete_ = incomplete_ || listeners > listeners_max;
      out["events"] = std::move(events);
      out["waiting"] = facts(focus.name).waiters;
    }
    out["incomplete"] = incomplete_;
    return out;
  }

private:
  const signal_facts& facts(const std::string& name) {
    const auto [at, fresh] = facts_.try_emplace(name);
    if (fresh)
      at->second = {signal_events(read_, name, 0, events_max), signal_waiters(read_, name)};
    return at->second;
  }

  json::object workflow_json(const std::string& id) {
    json::object out{{"name", text(id)}};
    const auto state = read_.workflow(id).value_or(workflow_state{});
    if (const auto& owner = state.snapshot.properties.owner)
      out["owner"] = text(owner->name);
    if (const auto& due = state.snapshot.properties.due)
      out["due"] = text(*due);
    if (state.paused)
      out["paused"] = true;
    for (const auto& run : read_.last_runs(id, 1))
      out["last_run"] = brief_json(run);
    return out;
  }

  bool add_node(const lineage_node& node, std::int64_t depth) {
    if (node_ids_.contains(node.id()) || (node.is_signal && !read_.from.shows_signal(node.name)))
      return false;
    if (nodes_.size() == nodes_max) {
      incomplete_ = true;
      return false;
    }
    node_ids_.insert(node.id());
    auto out = node.is_signal ? signal_json(read_, node.name) : workflow_json(node.name);
    out["id"] = text(node.id());
    out["kind"] = node.is_signal ? "signal" : "workflow";
    out["depth"] = depth;
    nodes_.push_back(std::move(out));
    return true;
  }

  void add_edge(const lineage_edge& edge) {
    const auto& [id, link] = edge;
    incomplete_ = incomplete_ || edges_.size() == edges_max;
    if (edges_.size() == edges_max || !edge_ids_.emplace(id, link.signal, link.role).second)
      return;
    json::object out{{"from", text("signal:" + link.signal)}, {"to", text("workflow:" + id)}};
    if (!link.step_id.empty())
      out["step_id"] = text(link.step_id);
    if (link.role == signal_role::announces)
      describe_announcement(out, edge);
    else if (link.role == signal_role::triggers)
      describe_trigger(out, edge);
    else
      describe_wait(out, edge);
    edges_.push_back(std::move(out));
  }

  static void mark_missing(json::object& out, const std::string& message) {
    out["missing"] = json::object{{"message", text(message)}};
  }

  void describe_announcement(json::object& out, const lineage_edge& edge) {
    out["kind"] = "announces";
    out["from"].swap(out["to"]);
    const auto& events = facts(edge.link.signal).events;
    std::int64_t announced_by = 0;
    for (const auto& event : events) {
      const auto* source = event.as_object().if_contains("source");
      if (!source || text_in(source->as_object(), "workflow_id") != edge.workflow_id)
        continue;
      out.emplace("last_time", number_in(event.as_object(), "time"));
      announced_by = std::max(announced_by, number_in(source->as_object(), "workflow_instance_id"));
    }
    const auto known_since
      = events.size() < events_max ? 0 : number_in(events.back().as_object(), "time");
    for (const auto& run : read_.last_runs(edge.workflow_id, 1))
      if (has_failed(run.summary.status) && run.name.instance_id > announced_by
          && run.summary.create_time >= known_since)
        mark_missing(out, edge.workflow_id + "/" + std::to_string(run.name.instance_id)
                            + " failed and did not send it");
  }

  bool has_candidate(const std::string& id, const std::string& uuid, const trigger_signal& x) {
    auto found = false;
    read_.take(read_.from.of(triggers_entity(id))
                 .scan(rows::trigger_candidate(id, uuid, x.name, x.used + 1),
                       rows::trigger_candidates(id, uuid, x.name).second, [&](auto, auto) {
                         found = true;
                         return false;
                       }));
    return found;
  }

  void describe_trigger(json::object& out, const lineage_edge& edge) {
    out["kind"] = "triggers";
    out["disabled"] = true;
    const auto id = triggers_entity(edge.workflow_id);
    const auto all = read_.take(load_triggers(id, read_.from.of(id))).value_or(triggers_memory{});
    for (const auto& [uuid, trigger] : all.triggers) {
      const auto own = std::ranges::find(trigger.signals, edge.link.signal, &trigger_signal::name);
      if (own == trigger.signals.end())
        continue;
      out.erase("disabled");
      put_time(out, "last_time", std::max(number_in(out, "last_time"), trigger.last_time));
      if (trigger.signals.size() == 1 || has_candidate(edge.workflow_id, uuid, *own))
        continue;
      for (const auto& other : trigger.signals)
        if (!out.contains("missing") && has_candidate(edge.workflow_id, uuid, other))
          mark_missing(out,
                       other.name + " has arrived, and the trigger is waiting for this signal too");
    }
  }

  void describe_wait(json::object& out, const lineage_edge& edge) {
    out["kind"] = "awaited";
    const auto& known = facts(edge.link.signal);
    if (!known.events.empty())
      out["last_time"] = number_in(known.events.front().as_object(), "time");
    for (const auto& waiter : known.waiters) {
      const auto& x = waiter.as_object();
      const auto conditions = text_in(x, "conditions");
      if (text_in(x, "workflow_id") == edge.workflow_id && !out.contains("missing"))
        mark_missing(out, edge.workflow_id + "/"
                            + std::to_string(number_in(x, "workflow_instance_id")) + " waits for "
                            + (conditions.empty() ? "it" : conditions));
    }
  }

  reader& read_;
  std::map<std::string, signal_facts> facts_;
  std::set<std::string> node_ids_;
  std::set<std::tuple<std::string, std::string, signal_role>> edge_ids_;
  json::array nodes_;
  json::array edges_;
  bool incomplete_ = false;
};

} // namespace

json_result lineage(const shard_reader& from, const std::string& focus, std::int64_t hops,
                    std::int64_t event) {
  reader read{from};
  lineage_graph graph{read};
  const auto exists = [&](const lineage_node& x) {
    if (!x.is_signal)
      return read.entry(x.name) != nullptr;
    if (!from.shows_signal(x.name))
      return false;
    return read.row<signal_state>(signal_entity(x.name), rows::signal(x.name))
           || !graph.edges_of(x).empty();
  };
  lineage_node node{true, focus};
  if (focus.starts_with("signal:") || focus.starts_with("workflow:"))
    node = {focus.starts_with("signal:"), focus.substr(focus.find(':') + 1)};
  else
    node.is_signal = exists(node);
  if (!exists(node) && !read.failed())
    return error{ec::not_found, "no signal or workflow is named [" + focus + "]"};
  graph.walk(node, hops);
  return read.finish(graph.answer(node, event));
}

} // namespace tutti::engine::views::survey
