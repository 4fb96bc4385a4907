#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <map>
#include <set>

// `tutti signal lineage`: prints the graph around a signal, workflow or dataset as tables: the
// edges, the latest events, the workflows upstream, and those that are affected if it is late. The
// server limits the nodes of one response and returns cursors at the border. With `--all` they are
// followed, and the overlapping pages are merged. The footer says what is still left out. Without a
// name, the command lists the signals.
namespace tutti::ctl {

namespace {

std::string edge_verb(const std::string& kind) {
  if (kind == "awaited")
    return "awaited by";
  if (kind == "uses")
    return "used by";
  if (kind == "watches")
    return "watched by";
  return kind == "reads" ? "read by" : kind;
}

list_row linked_workflow_row(const json_value& workflow) {
  return {shown_workflow_id(workflow, "name"), text_of(workflow, "owner"), text_of(workflow, "due"),
          member(workflow, "restricted") == true ? "(restricted)"
                                                 : text_of(member(workflow, "last_run"), "status")};
}

boost::json::array edges_with_present_ids(const json_value& lineage) {
  std::map<std::string, std::string> renamed;
  for (const auto& node : elements_of(lineage, "nodes"))
    if (const auto id = text_of(node, "renamed_to"); !id.empty())
      renamed[text_of(node, "id")] = "workflow:" + id;
  auto edges = elements_of(lineage, "edges");
  for (auto& edge : edges)
    for (const auto* end : {"from", "to"})
      if (const auto found = renamed.find(text_of(edge, end)); found != renamed.end())
        edge.as_object()[end] = found->second;
  return edges;
}

list_row edge_row(const json_value& x) {
  const auto missing = message_of(member(x, "missing"));
  const std::string off = text_of(x, "disabled") == "true" ? "the trigger is disabled" : "";
  return {text_of(x, "from"),        edge_verb(text_of(x, "kind")),
          text_of(x, "to"),          text_of(x, "step_id"),
          time_cell(x, "last_time"), missing.empty() ? off : "missing: " + missing};
}

std::string unblocked_cell(const json_value& event) {
  constexpr std::size_t shown_max = 3;
  const auto& steps = elements_of(event, "unblocked");
  std::string cell;
  for (std::size_t i = 0; i < std::min(steps.size(), shown_max); ++i)
    cell += (i == 0 ? "" : ", ") + run_label(steps[i]) + " " + text_of(steps[i], "step_id");
  if (steps.size() > shown_max || member(event, "more_unblocked") == true)
    return cell.empty() ? "(restricted)" : cell + " and more";
  return cell.empty() ? "-" : cell;
}

list_row event_row(const json_value& x) {
  const auto& source = member(x, "source");
  const auto is_restricted = elements_of(x, "started").empty()
                             && member(x, "started_visible_only") == true;
  return {text_of(x, "seq_id"),
          time_cell(x, "time"),
          cut(text_of(x, "params"), 60),
          source.is_null() ? "a client or source" : run_label(source),
          is_restricted ? "(restricted)" : run_labels(x, "started"),
          unblocked_cell(x)};
}

/// The workflows upstream of the focus, so that a consumer knows whom to ask.
boost::json::array upstream_workflows(const json_value& lineage) {
  boost::json::array workflows;
  for (const auto& node : elements_of(lineage, "nodes"))
    if (text_of(node, "kind") == "workflow" && number_of(node, "depth") < 0)
      workflows.push_back(node);
  return workflows;
}

/// Merges the pages of a lineage, which overlap.
class lineage_pages {
public:
  void add(const json_value& page) {
    // Depths count from the node at which the page continues.
    const auto offset = depths_[text_of(page, "focus")];
    for (const auto* list : {"nodes", "edges", "affected"})
      for (auto element : elements_of(page, list)) {
        const auto id = text_of(element, "id");
        if (!id.empty())
          element.as_object()["depth"]
            = depths_.emplace(id, offset + number_of(element, "depth")).first->second;
        if (seen_.emplace(list, id.empty() ? edge_key(element) : id).second)
          lists_[list].push_back(std::move(element));
      }
    for (const auto* direction : {"next_cursors", "upstream_cursors"})
      for (const auto& cursor : strings_of(page, direction))
        if (seen_.emplace("cursors", cursor).second)
          cursors_.push_back(cursor);
  }

  status complete(const server_link& link, const std::string& target, json_value& first) {
    add(first);
    if (cursors_.empty())
      return unit{};
    auto& merged = first.as_object();
    merged["incomplete"] = false;
    while (!cursors_.empty()) {
      const auto page
        = TUTTI_TRY(link.get(target + "&cursor=" + client::percent_encode(cursors_.back())));
      cursors_.pop_back();
      add(page);
      if (member(page, "incomplete") == true)
        merged["incomplete"] = true;
      if (number_of(page, "restricted_count") > number_of(first, "restricted_count"))
        merged["restricted_count"] = member(page, "restricted_count");
    }
    merged.erase("next_cursors");
    merged.erase("upstream_cursors");
    for (auto& [name, elements] : lists_)
      merged[name] = std::move(elements);
    return unit{};
  }

private:
  static std::string edge_key(const json_value& edge) {
    return text_of(edge, "from") + '\0' + text_of(edge, "to") + '\0' + text_of(edge, "kind") + '\0'
           + text_of(edge, "step_id");
  }

  std::map<std::string, boost::json::array> lists_;
  std::map<std::string, std::int64_t> depths_;
  std::set<std::pair<std::string, std::string>> seen_;
  std::vector<std::string> cursors_;
};

result<json_value> get_lineage(const invocation& call) {
  const auto link = call.link();
  const auto target = with_filters(call, "/api/v3/lineage?datasets=true&affected=true&focus="
                                           + client::percent_encode(call.given.words[0]));
  auto lineage = TUTTI_TRY(link.get(target));
  if (call.given.has("all"))
    TUTTI_TRY(lineage_pages{}.complete(link, target, lineage));
  return lineage;
}

std::string lineage_footer(const json_value& lineage) {
  auto footer = list_footer(lineage);
  if (!elements_of(lineage, "next_cursors").empty())
    footer += "To list everything downstream, use --all.\n";
  else if (!elements_of(lineage, "upstream_cursors").empty())
    footer += "To list everything upstream, use --all.\n";
  if (number_of(lineage, "restricted_count") > 0)
    footer += "Not listed: linked workflows that you cannot view.\n";
  return footer;
}

list_row signal_name_row(const json_value& x) {
  const auto& last = member(x, "last_event");
  return {text_of(x, "name"), text_of(x, "kept"), time_cell(last, "time"), text_of(last, "params")};
}

exit_code handle_lineage(const invocation& call) {
  if (call.given.words.empty() && call.given.has("all"))
    return report_usage(call, "--all requires NAME");
  if (call.given.words.empty())
    return show_list(
      call, "signal-names",
      {{"SIGNAL", "EVENTS", "LAST", "PARAMS"}, signal_name_row, "No signal matches."});
  const auto answer = get_lineage(call);
  if (!answer)
    return report(call, answer.error(), "tutti help " + call.command_name);
  const auto* none = number_of(*answer, "restricted_count") > 0
                       ? "No producers or consumers that you can view."
                       : "No producers or consumers.";
  auto page = list_text(edges_with_present_ids(*answer),
                        {{"FROM", "", "TO", "STEP", "LAST", "NOTE"}, edge_row, none}, call.how);
  if (const auto& events = elements_of(*answer, "events"); !events.empty())
    page += "\n"
            + list_text(events,
                        {{"EVENT", "TIME", "PARAMS", "BY", "STARTED", "UNBLOCKED"}, event_row, ""},
                        call.how);
  if (const auto upstream = upstream_workflows(*answer); !upstream.empty())
    page += "\n"
            + list_text(upstream,
                        {{"UPSTREAM", "OWNER", "DUE", "LAST RUN"}, linked_workflow_row, ""},
                        call.how);
  if (const auto& affected = elements_of(*answer, "affected"); !affected.empty())
    page += "\n"
            + list_text(affected,
                        {{"AFFECTED IF LATE", "OWNER", "DUE", "LAST RUN"}, linked_workflow_row, ""},
                        call.how);
  print(call, *answer, page + lineage_footer(*answer));
  return exit_code::ok;
}

} // namespace

command lineage_subcommand() {
  return {
    .name = "lineage",
    .summary = "show the producers and consumers of a signal or dataset",
    .arguments = {"[NAME]", 0, 1},
    .flags = {{"hops", 0, "N", "lineage depth, 1 to 6; 2 by default"},
              {"all", 0, "", "continue beyond 200 nodes, in both directions"},
              {"event", 0, "N", "show the events up to this number"},
              {"match", 0, "TEXT", "without NAME: only signals that contain TEXT"},
              list_size_flag,
              list_after_flag},
    .help
    = "  NAME is a signal, workflow, table or dataset. The prefixes signal:, workflow:, dataset:\n"
      "  and source: tell them apart.\n",
    .examples = "  tutti signal lineage sales/daily\n"
                "  tutti signal lineage dataset:shop.public.orders\n"
                "  tutti signal lineage table:dwh/orders\n",
    .run = handle_lineage,
  };
}

} // namespace tutti::ctl
