#include "actors/admin/platform_problems.hpp"
#include "actors/admin/shell/actor_names.hpp"
#include "actors/admin/shell/actor_state.hpp"
#include "actors/admin/shell/command.hpp"
#include "actors/admin/shell/context.hpp"
#include "actors/admin/shell/live_tables.hpp"
#include "actors/admin/shell/support_report.hpp"
#include "actors/admin/sql/query.hpp"
#include "actors/api/version.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "config/options/nearest.hpp"

#include <boost/json.hpp>

#include <algorithm>

// The read-only commands of the admin shell, such as `status`, `actors`, `shards` and `sql`. The
// table at the end declares their options and roles. Most lists are fixed SQL queries over the
// shell's tables, so a command and a user's own query cannot disagree, and both have limits on rows
// and time. Commands that reveal the names or data of workflows require the role `admin`.
namespace tutti::shell {

namespace {

using boost::json::array;
using boost::json::object;

constexpr std::int64_t look_timeout_ms = 10'000;
constexpr std::int64_t look_rows_max = 100'000;

std::vector<sql::table> all_tables(const context& ctx, live_reader& live) {
  auto tables = live.tables();
  tables.insert(tables.end(), ctx.tables.begin(), ctx.tables.end());
  return tables;
}

/// The response has `truncated`, and a `message` if the rows of some member are missing.
answer query_cluster(context& ctx, const sql::query& query) {
  live_reader live{ctx, true};
  auto found = TUTTI_TRY(sql::run_query(all_tables(ctx, live), query, ctx.stopping));
  object out;
  out["columns"] = std::move(found.columns);
  out["rows"] = std::move(found.rows);
  out["truncated"] = found.truncated;
  if (const auto warning = live.warning(); !warning.empty())
    out["message"] = warning;
  return out;
}

/// Responds to a command with the result of a query, cut at the option `max` if the command has it.
/// One more row is requested to find out whether there are more.
answer list_rows(context& ctx, const arguments& args, const std::string& text,
                 sql::row parameters = {}) {
  const auto max = args.numbers.contains("max") ? args.number("max") : look_rows_max;
  auto out = TUTTI_TRY(query_cluster(ctx, {text + " limit " + std::to_string(max + 1),
                                           std::move(parameters), max, look_timeout_ms}));
  if (out.at("truncated") == true) {
    const auto* gaps = out.if_contains("message");
    out["message"] = "These are the first " + std::to_string(out.at("rows").as_array().size())
                     + "; --max shows more." + (gaps ? " " + std::string{gaps->as_string()} : "");
  }
  out.erase("truncated");
  return out;
}

answer list_table(context& ctx, const arguments& args) {
  return list_rows(ctx, args, "select * from " + args.command);
}

/// The glob pattern for a list of actors. A mistyped name is an error, because an empty list would
/// look like an idle node.
result<std::string> pattern_in(const arguments& args) {
  auto word = args.word_or("*");
  if (is_actor_pattern(word))
    return word;
  const auto id = parse_actor_name(word);
  if (!id)
    return bad_request(id.error().message + "; or a pattern, such as *" + word + "*");
  return actor_name(*id);
}

answer list_actors(context& ctx, const arguments& args) {
  const auto pattern = TUTTI_TRY(pattern_in(args));
  const ordered_map<std::string> orders{
    {"mailbox", "mailbox"}, {"age", "age_ms"}, {"idle", "idle_ms"}, {"handled", "handled"}};
  const auto* order = orders.find(args.text("top"));
  if (!order)
    return bad_request("--top " + args.text("top") + ": must be mailbox, age, idle or handled");
  const auto& type = args.text("type");
  const auto types = actor_types();
  if (!type.empty() && std::find(types.begin(), types.end(), type) == types.end())
    return bad_request("--type " + type + ": unknown actor type"
                       + config::did_you_mean(type, types));
  return list_rows(ctx, args,
                   "select * from actors where actor glob ?1 and ?2 in ('', type) order by "
                     + *order + " desc, idle_ms",
                   sql::make_row(pattern, type));
}

answer list_types(context& ctx, const arguments& args) {
  return list_rows(ctx, args,
                   "select type, count(*) actors, sum(mailbox) mailbox, max(age_ms) oldest_ms "
                   "from actors group by 1 order by 2 desc");
}

answer list_mailbox(context& ctx, const arguments& args) {
  const auto pattern = TUTTI_TRY(pattern_in(args));
  return list_rows(ctx, args,
                   "select * from messages where actor glob ?1 order by age_ms desc, number",
                   sql::make_row(pattern));
}

answer list_timers(context& ctx, const arguments& args) {
  return list_rows(ctx, args, "select * from timers(?1) order by due_time",
                   sql::make_row(args.number("max") + 1));
}

answer list_outboxes(context& ctx, const arguments& args) {
  return list_rows(ctx, args, "select * from outboxes order by unconfirmed desc, total desc");
}

answer list_slow(context& ctx, const arguments& args) {
  return list_rows(ctx, args, "select * from slow order by decide_ms desc");
}

answer run_sql(context& ctx, const arguments& args) {
  const std::unique_lock turn{ctx.query_turn, std::chrono::seconds{1}};
  if (!turn)
    return error{ec::overloaded, "another query is running on this node; try again"};
  return query_cluster(ctx, {args.words[0], {}, args.number("max"), args.number("timeout")});
}

answer show_actor(context& ctx, const arguments& args) {
  const auto id = TUTTI_TRY(parse_actor_name(args.words[0]));
  const auto reports = TUTTI_TRY(ctx.node.inspect().keepers({.entities = true, .only = id}));
  auto state = TUTTI_TRY(actor_state(id, ctx.rows.of(id)));
  const auto& keeper = reports.front();
  if (state.is_null() && keeper.entities.empty())
    return error{ec::not_found, "there is no actor " + args.words[0]};
  object out{{"actor", actor_name(id)},
             {"shard", keeper.shard},
             {"leader", ctx.leader_of(keeper.shard)}};
  if (keeper.serving)
    out["in_memory"] = !keeper.entities.empty();
  for (const auto& x : keeper.entities)
    out.insert({{"mailbox", x.mailbox},
                {"handled", x.handled},
                {"age_ms", x.age_ms},
                {"idle_ms", x.idle_ms},
                {"held", x.held}});
  out["state"] = std::move(state);
  return object{{"value", std::move(out)}};
}

object node_summary(context& ctx) {
  const auto gauges = ctx.node.gauges();
  const auto& keepers = *ctx.node.counters().keepers;
  const auto trouble = ctx.node.trouble();
  object out{{"node", ctx.node.id()},
             {"version", actors::program_version},
             {"uptime_ms", gauges.uptime_ms},
             {"ready", ctx.node.is_operational() && !trouble},
             {"shards", ctx.node.shards()},
             {"shards_led", keepers.serving.load()},
             {"actors", keepers.active.load()},
             {"resident_bytes", gauges.resident_bytes},
             {"free_disk_bytes", gauges.free_disk_bytes}};
  if (const auto* cluster = ctx.node.cluster())
    out["cluster"] = cluster->seat().cluster;
  if (trouble)
    out["trouble"] = trouble->message;
  return out;
}

answer show_status(context& ctx, const arguments&) {
  auto out = node_summary(ctx);
  auto& problems = out["problems"].emplace_array();
  for (const auto& problem : ctx.sources.problems.current())
    problems.push_back(problem.at("message"));
  return object{{"value", std::move(out)}};
}

answer show_support_report(context& ctx, const arguments&) {
  return object{{"value", support_report(ctx, node_summary(ctx))}};
}

object command_json(const command& x) {
  array options;
  for (const auto& one : x.options)
    options.push_back(object{{"name", one.name}, {"value", one.value}, {"default", one.fallback}});
  return {{"name", x.name},
          {"words", array(x.words.begin(), x.words.end())},
          {"summary", x.summary},
          {"options", std::move(options)},
          {"needs", to_string(x.needs)},
          {"acts", x.acts}};
}

answer show_help(context& ctx, const arguments&) {
  auto out = node_summary(ctx);
  array commands;
  for (const auto& x : all_commands())
    commands.push_back(command_json(x));
  object tables;
  object stored;
  live_reader live{ctx, false};
  for (const auto& table : all_tables(ctx, live)) {
    auto& names = (table.read_cell ? stored : tables)[table.name].emplace_array();
    for (const auto& column : table.columns)
      if (column.type != sql::column_type::argument)
        names.emplace_back(column.name);
  }
  const auto types = actor_types();
  out["commands"] = std::move(commands);
  out["tables"] = std::move(tables);
  out["stored_tables"] = std::move(stored);
  out["types"] = array(types.begin(), types.end());
  return object{{"value", std::move(out)}};
}

} // namespace

std::vector<command> look_commands() {
  constexpr auto view = access::role::view;
  constexpr auto admin = access::role::admin;
  constexpr option max{"max", "N", "20", {1, 10'000}};
  // clang-format off
  return {
    {"help", {}, view, "list the commands, or the options of one", show_help},
    {"status", {}, view, "version, uptime and health of the node", show_status},
    {"problems", {}, view, "the faults of the cluster, with their remedies", list_table},
    {"members", {}, view, "the state of each member", list_table},
    {"types", {}, view, "number of actors in memory, by type", list_types},
    {"actors", {"[PATTERN]"}, admin, "the actors in memory", list_actors,
     {{"type", "TYPE"}, {"top", "mailbox|age|idle|handled", "mailbox"}, max}},
    {"actor", {"ACTOR"}, admin, "the state of an actor, as JSON", show_actor},
    {"mailbox", {"[PATTERN]"}, admin, "unhandled messages, oldest first", list_mailbox, {max}},
    {"slow", {}, admin, "recent slow decisions", list_slow, {max}},
    {"shards", {}, view, "leader, load, runs and state of each shard", list_table},
    {"queues", {}, view, "length and wait time of each queue", list_table},
    {"timers", {}, admin, "the timers that are due next", list_timers, {max}},
    {"outboxes", {}, view, "messages between shards", list_outboxes, {max}},
    {"executors", {}, view, "process slots, executors and workers", list_table},
    {"processes", {}, admin, "the steps that hold process slots", list_table},
    {"storage", {}, view, "sizes and activity of the store", list_table},
    {"config", {}, admin, "the options of the node", list_table},
    {"report", {}, admin, "this node's part of the support archive", show_support_report},
    {"sql", {"QUERY"}, admin, "a SELECT; 'help sql' lists the tables", run_sql,
     {{"max", "N", "1000", {1, look_rows_max}}, {"timeout", "TIME", "5s", {1, 20'000}}}},
  };
  // clang-format on
}

} // namespace tutti::shell
