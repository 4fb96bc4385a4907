#include "config/options/values.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/units.hpp"
#include "tools/ctl/actions/ca_rotation.hpp"
#include "tools/ctl/actions/cluster_health.hpp"
#include "tools/ctl/actions/cluster_settings.hpp"
#include "tools/ctl/actions/cluster_wait.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/executor_text.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

constexpr std::int64_t dead_after_max_ms = ms_per_s * 3600 * 24 * 30;

std::string list_of(const boost::json::array& numbers, std::size_t most) {
  std::string out;
  for (std::size_t i = 0; i < numbers.size() && i < most; ++i)
    out += (out.empty() ? "" : ", ") + compact(numbers[i]);
  return numbers.size() > most ? out + ", …" : out;
}

std::string health_of(const json_value& answer) {
  const auto& shards = member(answer, "shards");
  const auto total = number_of(shards, "total");
  const auto whole = number_of(shards, "whole");
  const auto& without = elements_of(shards, "without_leader");
  const auto& waiting = elements_of(shards, "waiting_for_clock");
  const auto available = total - std::ssize(without) - std::ssize(waiting);
  constexpr std::size_t shown = 12;
  std::string out = std::to_string(whole) + " of " + counted(total, "shard") + " fully replicated ("
                    + counted(number_of(answer, "replicas_wanted"), "replica") + " each)";
  if (whole < total || available < total)
    out += (available == total ? "; all " : "; ") + std::to_string(available) + " available";
  if (auto moving = number_of(shards, "moving"); moving > 0)
    out += "; " + std::to_string(moving) + " moving";
  out += "\n";
  if (!without.empty())
    out += "No leader: shards " + list_of(without, shown)
           + ". They become available when a majority of their nodes is reachable.\n";
  if (!waiting.empty())
    out += "Stopped: shards " + list_of(waiting, shown)
           + ". They become available when the clocks of their leaders are verified.\n";
  return available == total ? out + tolerance_text(answer) : out;
}

std::string labels_of(const json_value& node) {
  std::string out;
  for (const auto& x : elements_of(node, "labels"))
    out += (out.empty() ? "" : ", ") + one_line(compact(x));
  out.erase(std::remove(out.begin(), out.end(), '"'), out.end());
  return out;
}

/// The day on which the certificate of a node ends; it renews itself long before.
std::string certificate_of(const json_value& node) {
  constexpr std::size_t date_size = 10;
  const auto end = number_of(node, "certificate_until_ms");
  return end > 0 ? "until " + time_text(end).substr(0, date_size) : "";
}

std::string cluster_page(const json_value& answer, const look& how) {
  std::string out = "cluster " + one_line(text_of(answer, "name")) + ", seen from node "
                    + text_of(answer, "node")
                    + (text_of(answer, "encrypted") == "true" ? "" : ", connections not encrypted")
                    + "\n" + health_of(answer);
  if (text_of(answer, "paused") == "true")
    out += "Paused after a restore, so no work runs. Resume with: tutti cluster resume\n";
  out += "\n";
  table nodes;
  nodes.head = {"NODE", "STATE",   "LEADER",      "REPLICAS", "JOBS",
                "API",  "ADDRESS", "CERTIFICATE", "LABELS"};
  nodes.status_column = 1;
  for (const auto& x : elements_of(answer, "nodes")) {
    auto copies = text_of(x, "replicas");
    if (auto filling = number_of(x, "learners"); filling > 0)
      copies += "+" + std::to_string(filling);
    nodes.rows.push_back({text_of(x, "node"), upper(text_of(x, "state")), text_of(x, "leads"),
                          copies, text_of(x, "jobs") + "/" + text_of(x, "job_slots"),
                          one_line(text_of(x, "http")), one_line(text_of(x, "address")),
                          certificate_of(x), labels_of(x)});
  }
  out += render(nodes, how);
  for (const auto& x : elements_of(answer, "nodes"))
    if (auto why = text_of(x, "why"); !why.empty())
      out += "node " + text_of(x, "node") + ": " + one_line(why) + "\n";
  for (const auto& x : elements_of(answer, "warnings"))
    if (const auto* text = x.if_string())
      out += "Warning: " + one_line(std::string{*text}) + "\n";
  return out;
}

exit_code set_cluster(const invocation& call) {
  if (!call.given.words.empty())
    return set_cluster_settings(call);
  if (!call.given.has("replicas") && !call.given.has("dead-after"))
    return report_usage(call, "--replicas, --dead-after or both are required, or NAME=VALUE");
  std::string target = "/api/v3/cluster/settings?";
  if (call.given.has("replicas")) {
    auto replicas = config::read_integer(call.given.text("replicas"), {1, 7});
    if (!replicas)
      return report_usage(call, "--replicas: " + replicas.error().message);
    target += "replicas=" + std::to_string(*replicas) + "&";
  }
  if (call.given.has("dead-after")) {
    auto time = config::read_duration(call.given.text("dead-after"), {ms_per_s, dead_after_max_ms});
    if (!time)
      return report_usage(call, "--dead-after: " + time.error().message);
    target += "dead_after_s=" + std::to_string(*time / ms_per_s);
  }
  auto answer = call.link().send("POST", target);
  if (!answer)
    return report(call, answer.error(), "tutti cluster status");
  print(call, *answer,
        "replicas " + text_of(*answer, "replicas") + ", dead-after "
          + duration_text(number_of(*answer, "dead_after_ms"))
          + ". Follow the replication with: tutti cluster status\n");
  return exit_code::ok;
}

exit_code show_cluster(const invocation& call) {
  auto answer = call.link().get("/api/v3/cluster");
  if (!answer)
    return report(call, answer.error(),
                  answer.error().code == ec::internal
                    ? "tutti admin shell --data DIR -e 'cluster status'"
                    : "tutti node");
  auto page = call.json ? std::string{} : cluster_page(*answer, call.how);
  if (const auto executors = call.json ? answer : call.link().get("/api/v3/executors"))
    if (const auto summary = executor_summary(*executors); !summary.empty())
      page += "\n" + summary + "List the executors with: tutti executor list\n";
  print(call, *answer, page);
  return exit_code::ok;
}

std::string resume_plan_page(const json_value& plan, const look& how) {
  if (text_of(plan, "paused") != "true")
    return "The cluster is not paused.\n";
  std::string out;
  if (const auto downtime_ms = number_of(plan, "downtime_ms"); downtime_ms > 0)
    out += "The restored state is " + duration_text(downtime_ms)
           + " old. Timeouts are extended by that time.\n";
  for (const auto& key : elements_of(plan, "secret_keys"))
    out += "Secrets need the key " + one_line(text_of(key, "id"))
           + (text_of(key, "available") == "true"
                ? ", which this node has.\n"
                : ", which is MISSING; add it to secret-key-file before you resume.\n");
  table page{{"KIND", "RUN", "STEP", "WHAT HAPPENS"}, {}};
  for (const auto& item : elements_of(plan, "elements")) {
    const auto loop = text_of(item, "loop_step_id");
    page.rows.push_back({text_of(item, "kind"), run_label(item),
                         one_line(text_of(item, "step_id") + (loop.empty() ? "" : " in " + loop)),
                         one_line(text_of(item, "message"))});
  }
  const auto is_incomplete = text_of(plan, "incomplete") == "true";
  out += page.rows.empty() && !is_incomplete ? "Nothing fires or repeats at the resume.\n"
                                             : render(page, how);
  if (const auto more = number_of(plan, "count") - std::ssize(page.rows); more > 0)
    out += (is_incomplete ? "and at least " : "and ") + counted(more, "further item") + "\n";
  else if (is_incomplete)
    out += "There are too many timers to check them all.\n";
  if (text_of(member(plan, "page_info"), "has_next_page") == "true")
    out += "List everything with: tutti cluster resume --list-all\n";
  return out + "Nothing was changed. Resume with: tutti cluster resume\n";
}

result<json_value> read_resume_plan(const invocation& call) {
  const std::string route = "/api/v3/cluster/resume-plan";
  auto plan = TUTTI_TRY(call.link().get(route));
  if (!call.given.has("list-all") || text_of(member(plan, "page_info"), "has_next_page") != "true")
    return plan;
  auto items = TUTTI_TRY(read_all_pages(call.link(), route));
  auto& whole = plan.as_object();
  whole.erase("page_info");
  whole["incomplete"] = false;
  whole["count"] = std::ssize(items);
  whole["elements"] = std::move(items);
  return plan;
}

exit_code plan_resume(const invocation& call) {
  const auto plan = read_resume_plan(call);
  if (!plan)
    return report(call, plan.error());
  print(call, *plan, resume_plan_page(*plan, call.how));
  return exit_code::ok;
}

exit_code resume_cluster(const invocation& call) {
  if (call.given.has("dry-run") || call.given.has("list-all"))
    return plan_resume(call);
  const auto response = call.link().send_again("POST", "/api/v3/cluster/resume", {}, {});
  if (!response)
    return report(call, response.error());
  print(call, *response,
        text_of(*response, "was_paused") == "true" ? "Resumed the cluster.\n"
                                                   : "The cluster is not paused.\n");
  return exit_code::ok;
}

std::vector<command> cluster_subcommands() {
  return {
    {
      .name = "status",
      .summary = "show the nodes and the replication of the shards",
      .run = show_cluster,
    },
    cluster_wait_subcommand(),
    {
      .name = "settings",
      .summary = "show the cluster settings, and where members differ",
      .flags = {{"all", 0, "", "include the settings that have their default"}},
      .run = show_cluster_settings,
    },
    {
      .name = "set",
      .summary = "change cluster settings",
      .arguments = {"[NAME=VALUE...]", 0, SIZE_MAX},
      .flags = {{"force", 0, "", "allow a change that deletes history"},
                {"replicas", 0, "N", "replicas of each shard: 1, 3, 5 or 7"},
                {"dead-after", 0, "TIME", "time until an unreachable node's replicas move"}},
      .run = set_cluster,
    },
    {
      .name = "unset",
      .summary = "return settings to the members' options or the default",
      .arguments = {"NAME...", 1, SIZE_MAX},
      .flags = {{"force", 0, "", "allow a change that deletes history"}},
      .run = unset_cluster_settings,
    },
    {
      .name = "resume",
      .summary = "let a restored node or cluster run work again",
      .flags = {{"dry-run", 0, "", "list what will fire or repeat, and change nothing"},
                {"list-all", 0, "", "like --dry-run, but list more than the first 200 items"}},
      .run = resume_cluster,
    },
    {
      .name = "finalize",
      .summary = "finalize a held upgrade, which rules out a rollback",
      .run = finalize_cluster_upgrade,
    },
    rotate_ca_subcommand(),
  };
}

} // namespace

command cluster_command() {
  return {
    .name = "cluster",
    .summary = "show the cluster status, or change cluster settings",
    .help = "  Any node can respond. A shard is fully replicated when the configured\n"
            "  number of reachable nodes have a replica.\n",
    .examples = "  tutti cluster status\n"
                "  tutti cluster status -o json | jq .shards\n"
                "  tutti cluster set run-retention=365d replicas=5\n",
    .subcommands = cluster_subcommands(),
    .default_subcommand = "status",
  };
}

} // namespace tutti::ctl
