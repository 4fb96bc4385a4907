#include "tools/ctl/output/pages.hpp"

#include "tools/ctl/api/address.hpp"
#include "tools/ctl/output/statuses.hpp"
#include "tools/ctl/output/summary_text.hpp"
#include "tools/ctl/output/text.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

namespace tutti::ctl {

namespace json = boost::json;

namespace {

constexpr std::size_t events_shown_max = 8;

/// Lines of "key   value".
class fact_sheet {
public:
  explicit fact_sheet(const look& how) : how_(how) {}

  void say(std::string_view key, const std::string& value, std::string_view status = {}) {
    if (value.empty())
      return;
    const auto room = how_.width > key_width + 2 ? how_.width - key_width - 2 : 0;
    page_ += "  " + pad(key, key_width) + coloured(cut(one_line(value), room), status, how_) + "\n";
  }

  void title(const std::string& text, std::string_view status) {
    page_ += coloured(status_word(status, how_), status, how_) + (status.empty() ? "" : "  ")
             + cut(printable(text), how_.width) + "\n";
  }

  void section(const std::string& text) { page_ += "\n" + printable(text) + "\n"; }

  void line(const std::string& text) {
    page_ += "  " + cut(printable(text), how_.width > 2 ? how_.width - 2 : 0) + "\n";
  }

  void raw(const std::string& text) { page_ += text; }

  std::string page() const { return page_; }

  const look& how() const { return how_; }

private:
  static constexpr std::size_t key_width = 12;

  look how_;
  std::string page_;
};

std::string span_text(std::int64_t begin_ms, std::int64_t end_ms, std::int64_t now_ms) {
  if (begin_ms <= 0)
    return "";
  return duration_text((end_ms > 0 ? end_ms : now_ms) - begin_ms);
}

std::string user_text(const json_value& user) {
  return user.is_object() ? text_of(user, "name") : std::string{};
}

std::string named(const json_value& object, std::string_view name) {
  const auto& x = member(object, name);
  return x.is_object() ? user_text(x) : text_of(object, name);
}

void say_params(fact_sheet& sheet, const json_value& owner) {
  const auto& params = object_of(owner, "params");
  if (!params.empty())
    sheet.section("Params");
  for (const auto& x : params)
    sheet.line(one_line(x.key()) + " = " + param_text(x.value()));
}

void say_values(fact_sheet& sheet, const std::string& title, const json::array& values) {
  if (!values.empty())
    sheet.section(title);
  for (const auto& value : values)
    sheet.line(one_line(text_of(value, "name") + " = " + text_of(value, "text")));
}

/// A script that reads the text gets all params. So does a person if the server has no summaries,
/// because nothing else tells which are generated.
void say_inputs_and_outputs(fact_sheet& sheet, const json_value& owner) {
  const auto& summary = member(owner, "summary");
  if (summary.is_null() || !sheet.how().terminal)
    return say_params(sheet, owner);
  say_values(sheet, "Inputs", elements_of(summary, "inputs"));
  say_values(sheet, "Outputs", elements_of(summary, "outputs"));
}

std::string event_text(const json_value& event, const look& how) {
  auto text = time_text(number_of(event, "timestamp"));
  for (auto key : {"level", "status", "action"})
    if (auto word = one_line(text_of(event, key)); !word.empty() && word != "INFO")
      text += "  " + status_word(word, how);
  const auto words = event_words(event);
  return words.empty() ? text : text + "  " + words;
}

void say_timeline(fact_sheet& sheet, const json_value& owner) {
  // The words for a terminal do not distinguish these from their neighbors.
  constexpr std::string_view phases[] = {"INITIALIZED", "EVALUATING_PARAMS", "STARTING",
                                         "FINISHING"};
  json::array events;
  for (const auto& event : elements_of(owner, "timeline"))
    if (!sheet.how().terminal || std::ranges::count(phases, text_of(event, "status")) == 0)
      events.push_back(event);
  if (events.empty())
    return;
  sheet.section("Timeline");
  const auto skipped = events.size() > events_shown_max ? events.size() - events_shown_max : 0;
  if (skipped > 0)
    sheet.line(counted(static_cast<std::int64_t>(skipped), "earlier event") + ": -o json");
  for (auto i = skipped; i < events.size(); ++i)
    sheet.line(event_text(events[i], sheet.how()));
}

void say_times(fact_sheet& sheet, const json_value& times, const json_value& summary,
               std::int64_t now_ms) {
  const auto start = number_of(times, "start_time");
  const auto end = number_of(times, "end_time");
  sheet.say("created", time_text(number_of(times, "create_time")));
  sheet.say("started", time_text(start));
  sheet.say("finished", time_text(end));
  sheet.say("duration", summary.is_null() ? span_text(start, end, now_ms) : timing_text(summary));
  sheet.say("overhead", overhead_text(summary));
}

/// `view` is the step's entry in the aggregate, and `progress` that in the progress of the run.
std::vector<std::string> step_row(const std::string& step_id, const json_value& view,
                                  const json_value& progress, std::int64_t now_ms) {
  const auto label = text_of(progress, "label");
  const auto& timing = member(progress, "timing");
  // Commands take the step ID, so it follows a label.
  return {text_of(view, "status"),
          one_line(label.empty() ? step_id : label + " (step " + step_id + ")"),
          timing.is_null()
            ? span_text(number_of(view, "start_time"), number_of(view, "end_time"), now_ms)
            : duration_text(number_of(timing, "worked_ms")),
          timing.is_null() ? "" : duration_text(number_of(timing, "waited_ms")),
          text_of(view, "workflow_run_id")};
}

/// Empty if all steps are hidden.
std::string steps_table(const json::object& views, const json_value& progress, std::int64_t now_ms,
                        const look& how) {
  table steps{{"STATUS", "STEP", "TIME", "WAITED", "RUN ATTEMPT"}, {}, 0};
  std::map<std::string, json_value> progress_by_id;
  for (const auto& step : elements_of(progress, "steps"))
    progress_by_id[text_of(step, "step_id")] = step;
  // In the order in which they began; those that have not come last.
  const auto order = [](const json::key_value_pair& x) {
    const auto start = number_of(x.value(), "start_time");
    return std::tuple{start == 0, start, number_of(x.value(), "end_time"),
                      std::string_view{x.key()}};
  };
  std::vector<std::reference_wrapper<const json::key_value_pair>> sorted{views.begin(),
                                                                         views.end()};
  std::sort(sorted.begin(), sorted.end(), [&](auto a, auto b) { return order(a) < order(b); });
  for (const json::key_value_pair& x : sorted)
    if (const std::string id{x.key()}; member(progress_by_id[id], "is_hidden") != true)
      steps.rows.push_back(step_row(id, x.value(), progress_by_id[id], now_ms));
  return steps.rows.empty() ? std::string{} : render(steps, how);
}

/// The id and type of a wrapped step, `{"foreach": {"id": …}}`.
std::string wrapped_step_text(const json_value& wrapped) {
  const auto* object = wrapped.if_object();
  if (!object || object->empty())
    return "?";
  const auto& [kind, step] = *object->begin();
  const auto type = text_of(step, "type") + text_of(member(step, "job_template"), "name");
  return one_line(text_of(step, "id")) + "  "
         + (type.empty() || std::string_view{kind} == "foreach" ? std::string{kind} : type);
}

/// A line for each step with its successors. The steps of a loop are indented below it.
void say_step_graph(fact_sheet& sheet, const json_value& owner, const std::string& indent) {
  for (const auto& wrapped : elements_of(owner, "steps")) {
    const auto* object = wrapped.if_object();
    const auto& step = object && !object->empty() ? object->begin()->value() : wrapped;
    std::string successors;
    for (const auto& edge : object_of(member(step, "transition"), "successors"))
      successors.append(successors.empty() ? "  -> " : ", ")
        .append(one_line(edge.key()))
        .append(edge.value() == "true" ? "" : " (conditional)");
    // Not cut to the terminal's width, which would hide edges.
    sheet.raw(printable(indent + wrapped_step_text(wrapped)).append(successors).append("\n"));
    say_step_graph(sheet, step, indent + "  ");
  }
}

bool concerns(const json_value& reason, const std::string& step_id) {
  // What keeps the run in its queue keeps each of its steps waiting.
  return step_id.empty() || text_of(reason, "step_id") == step_id
         || text_of(reason, "waits_for") == "queue";
}

void append_facts(fact_sheet& sheet, const json_value& facts, const std::string& prefix) {
  if (!facts.is_object())
    return;
  for (const auto& x : facts.get_object()) {
    const auto name = prefix + std::string{x.key()};
    if (x.value().is_object()) {
      append_facts(sheet, x.value(), name + ".");
      continue;
    }
    if (name == "disk.largest_workflows" && x.value().is_array()) {
      for (const auto& one : x.value().get_array())
        sheet.line("disk.workflow " + one_line(text_of(one, "workflow_id")) + " = about "
                   + size_text(number_of(one, "bytes")));
      continue;
    }
    // These two are in the title.
    if (name == "version" || name == "uptime_ms")
      continue;
    auto value = text_of(facts, x.key());
    if (name.size() > 3 && name.substr(name.size() - 3) == "_ms")
      value += " (" + duration_text(number_of(facts, x.key())) + ")";
    if (name.starts_with("disk.") && name.ends_with("_bytes"))
      value += " (" + size_text(number_of(facts, x.key())) + ")";
    sheet.line(name + " = " + one_line(value));
  }
}

/// The server's explanations name statuses as the API does.
std::string with_plain_failures(std::string message, const look& how) {
  if (!how.terminal)
    return message;
  for (const std::string_view before : {"] is ", "finished as "})
    for (const std::string_view kind : {"FATALLY_", "USER_"}) {
      const auto phrase = std::string{before}.append(kind).append("FAILED");
      for (auto at = message.find(phrase); at != std::string::npos; at = message.find(phrase, at))
        message.erase(at + before.size(), kind.size());
    }
  return message;
}

/// A failure is worded as in the summary. A script also gets the status of the API.
std::string reason_text(const json_value& reason, const look& how) {
  if (const auto detail = text_of(member(reason, "fields"), "detail"); !detail.empty())
    return one_line(detail);
  const auto cause = cause_text(reason);
  if (cause.empty())
    return with_plain_failures(message_of(reason), how);
  return how.terminal ? cause : cause + " (" + text_of(member(reason, "failure"), "status") + ")";
}

/// Empty if there are none.
std::string reasons_table(const json_value& answer, const std::string& step_id, std::int64_t now_ms,
                          const look& how) {
  table reasons{{"SUBJECT", "WAITS FOR", "SINCE", "UNTIL", "MESSAGE"}, {}};
  for (const auto& x : elements_of(answer, "reasons")) {
    if (!concerns(x, step_id) && text_of(member(x, "fields"), "driver_step_id") != step_id)
      continue;
    auto subject = text_of(x, "subject");
    // The cause of the run is above the table.
    if ((subject == "run" && !cause_text(x).empty())
        || (step_id.empty() && member(x, "is_hidden") == true))
      continue;
    if (auto step = text_of(x, "step_id"); !step.empty() && !subject.ends_with(" " + step))
      subject += (subject.empty() ? "" : " ") + step;
    const auto until = number_of(x, "until");
    reasons.rows.push_back(
      {one_line(subject), one_line(text_of(x, "waits_for")),
       span_text(number_of(x, "since"), 0, now_ms),
       until > now_ms ? "in " + duration_text(until - now_ms) : (until > 0 ? "now" : ""),
       reason_text(x, how)});
  }
  if (reasons.rows.empty())
    return {};
  return render(reasons, how);
}

std::string active_version_cell(const json_value& workflow) {
  const auto version = number_of(workflow, "active_version_id");
  std::string causes;
  for (const auto& cause : strings_of(member(workflow, "off"), "causes"))
    causes += (causes.empty() ? "off:" : ",") + one_line(cause);
  if (!causes.empty())
    return version == 0 ? causes : std::to_string(version) + "," + causes;
  return version == 0 ? "disabled" : std::to_string(version);
}

/// Says why the workflow of a response does not start by itself; empty if it does.
std::string off_line(const json_value& response) {
  const auto& off = member(response, "off");
  if (off.is_null())
    return {};
  const auto command = one_line(text_of(off, "command"));
  return one_line(shown_workflow_id(response)) + " is off: " + message_of(off)
         + (command.empty() ? "" : "; next: " + command) + "\n";
}

} // namespace

std::string run_label(const json_value& run) {
  auto id = one_line(shown_workflow_id(run));
  if (member(run, "workflow_instance_id").is_null())
    return id;
  const auto attempt = number_of(run, "workflow_run_id");
  // Without its attempt, the address would name the restart.
  return run_text(id, number_of(run, "workflow_instance_id"), attempt)
         + (attempt == 1 && member(run, "restarted") == true ? ".1" : "");
}

std::string more_text(const json_value& answer) {
  const auto& info = member(answer, "page_info");
  if (text_of(info, "has_next_page") != "true")
    return {};
  return "More results: use -n N, or --after " + one_line(text_of(info, "end_cursor")) + "\n";
}

std::string param_text(const json_value& param) {
  for (auto key : {"evaluated_result", "value"})
    if (const auto& x = member(param, key); !x.is_null())
      return one_line(compact(x));
  if (const auto bytes = number_of(param, "omitted_bytes"); bytes > 0)
    return "(too large to show: " + counted(bytes, "byte") + ")";
  if (auto code = text_of(param, "expression"); !code.empty())
    return "`" + one_line(code) + "`";
  return "-";
}

std::string workflows_page(const json_value& answer, const look& how) {
  table workflows{{"WORKFLOW", "OWNER", "ACTIVE", "LATEST", "RUNS", "UNFINISHED"}, {}};
  const auto& all = elements_of(answer, "elements");
  const auto timed = std::any_of(all.begin(), all.end(), [](const json_value& x) {
    return number_of(x, "next_execution_time") > 0;
  });
  const auto has_runs
    = std::ranges::any_of(all, [](const json_value& x) { return !elements_of(x, "runs").empty(); });
  if (has_runs)
    workflows.head.emplace_back("LAST RUN");
  if (timed)
    workflows.head.emplace_back("NEXT RUN");
  workflows.head.emplace_back("NAME");
  for (const auto& x : all) {
    workflows.rows.push_back({one_line(shown_workflow_id(x)), one_line(named(x, "owner")),
                              active_version_cell(x), text_of(x, "latest_version_id"),
                              text_of(x, "latest_instance_id"),
                              text_of(x, "nonterminal_instances")});
    auto& row = workflows.rows.back();
    if (const auto& runs = elements_of(x, "runs"); has_runs)
      row.push_back(runs.empty() ? "" : status_word(text_of(runs.front(), "status"), how));
    if (timed)
      row.push_back(time_text(number_of(x, "next_execution_time")));
    row.push_back(one_line(text_of(x, "name")));
  }
  if (workflows.rows.empty() && number_of(answer, "total_count") == 0)
    return "No workflows yet. Push one: tutti push FILE\n";
  auto page = render(workflows, how);
  const auto total = number_of(answer, "total_count");
  const auto shown = static_cast<std::int64_t>(workflows.rows.size());
  if (total > shown)
    page += "Showing " + std::to_string(shown) + " of " + std::to_string(total) + ".\n";
  return page + more_text(answer);
}

std::string instance_page(const json_value& instance, std::int64_t now_ms, const look& how,
                          const json_value& progress) {
  fact_sheet sheet{how};
  const auto& summary = member(instance, "summary");
  const auto& aggregate = member(instance, "aggregated_info");
  auto status = text_of(aggregate, "workflow_instance_status");
  if (status.empty())
    status = text_of(instance, "status");
  sheet.title(run_label(instance), status);
  sheet.say("cause", cause_text(summary));
  sheet.say("date", logical_time_text(summary));
  sheet.say("version", text_of(instance, "workflow_version_id"));
  if (const auto number = text_of(instance, "deployment_number"); !number.empty())
    sheet.say("deployment", number);
  sheet.say("owner", named(member(instance, "run_properties"), "owner"));
  const auto& initiator = member(instance, "initiator");
  const auto user = named(initiator, "user");
  std::string followed;
  for (const auto& run : elements_of(summary, "followed_runs"))
    followed += (followed.empty() ? "the end of " : ", ") + run_label(run);
  const auto starter = followed.empty() ? user : followed;
  sheet.say("started by",
            text_of(initiator, "type") + (starter.empty() ? "" : " (" + starter + ")"));
  if (const auto backfill = text_of(instance, "backfill_id"); !backfill.empty())
    sheet.say("backfill", backfill);
  say_times(sheet, instance, summary, now_ms);
  if (const auto& note = member(summary, "note"); note.is_object()) {
    sheet.section("Note by " + one_line(text_of(note, "author")) + ", "
                  + time_text(number_of(note, "time")));
    sheet.raw("  " + one_line(text_of(note, "text")) + "\n");
  }
  say_inputs_and_outputs(sheet, instance);
  const auto steps = steps_table(object_of(aggregate, "step_aggregated_views"), progress, now_ms,
                                 how);
  if (!steps.empty()) {
    sheet.section("Steps");
    sheet.raw(steps);
  }
  say_timeline(sheet, instance);
  return sheet.page();
}

std::string step_page(const json_value& step, std::int64_t now_ms, const look& how) {
  fact_sheet sheet{how};
  const auto& state = member(step, "runtime_state");
  const auto status = text_of(state, "status");
  sheet.title(run_label(step) + "/" + one_line(text_of(step, "step_id")) + " attempt "
                + text_of(step, "step_attempt_id"),
              status);
  const auto& summary = member(step, "summary");
  sheet.say("cause", cause_text(summary));
  sheet.say("date", logical_time_text(summary));
  sheet.say("version", text_of(summary, "workflow_version_id"));
  sheet.say("definition", wrapped_step_text(member(step, "definition")));
  say_times(sheet, state, summary, now_ms);
  const auto& retry = member(step, "step_retry");
  if (retry.is_object())
    sheet.say("retries", "user errors " + text_of(retry, "error_retries") + " of "
                           + text_of(retry, "error_retry_limit") + ", platform errors "
                           + text_of(retry, "platform_retries") + " of "
                           + text_of(retry, "platform_retry_limit"));
  say_inputs_and_outputs(sheet, step);
  for (const auto& x : object_of(step, "artifacts")) {
    if (how.terminal && x.key() == "tracing_context")
      continue;
    sheet.section("Artifact " + one_line(std::string{x.key()}));
    sheet.line(one_line(compact(x.value())));
  }
  say_timeline(sheet, step);
  return sheet.page();
}

std::string definition_page(const json_value& definition, const look& how) {
  fact_sheet sheet{how};
  const auto& metadata = member(definition, "metadata");
  const auto& workflow = member(definition, "workflow");
  sheet.title(
    shown_workflow_id(workflow, "id") + " version " + text_of(metadata, "workflow_version_id"), "");
  sheet.say("first ID", text_of(workflow, "renamed_to").empty() ? "" : text_of(workflow, "id"));
  sheet.say("name", text_of(workflow, "name"));
  sheet.say("owner", named(member(definition, "properties_snapshot"), "owner"));
  sheet.say("author", named(metadata, "version_author"));
  sheet.say("created", time_text(number_of(metadata, "create_time")));
  sheet.say("active", text_of(definition, "is_active"));
  say_params(sheet, workflow);
  sheet.section("Steps");
  say_step_graph(sheet, workflow, "  ");
  return sheet.page();
}

std::string overview_page(const json_value& overview, const look& how) {
  fact_sheet sheet{how};
  const auto id = shown_workflow_id(overview);
  sheet.title(id + " has never run", "");
  sheet.say("owner", named(member(overview, "properties_snapshot"), "owner"));
  sheet.say("active", text_of(overview, "active_version_id"));
  sheet.say("latest", text_of(overview, "latest_version_id"));
  sheet.say("next", "tutti run " + id);
  return sheet.page();
}

std::string why_page(const json_value& answer, const std::string& step_id, std::int64_t now_ms,
                     const look& how) {
  const auto status = text_of(answer, "status");
  fact_sheet sheet{how};
  sheet.title(run_label(answer) + (step_id.empty() ? "" : "/" + step_id), status);
  if (const auto cause = cause_text(answer);
      !cause.empty()
      && (step_id.empty() || text_of(member(answer, "failure"), "top_step_id") == step_id))
    sheet.raw("  " + cause + "\n\n");
  const auto reasons = reasons_table(answer, step_id, now_ms, how);
  sheet.raw(reasons.empty() ? "  Not waiting for anything.\n" : reasons);
  for (const auto& reason : elements_of(answer, "reasons")) {
    const auto version = text_of(reason, "newer_version_id");
    const auto child = one_line(text_of(reason, "newer_subworkflow"));
    if (concerns(reason, step_id) && (!version.empty() || !child.empty())) {
      sheet.raw(
        (child.empty() ? "\nVersion " + version + " is newer" : "\nThere is a newer " + child)
        + ". To use it: " + one_line(text_of(reason, "command")) + "\n");
      break;
    }
    if (const auto active = text_of(reason, "older_active_version_id");
        concerns(reason, step_id) && !active.empty()) {
      sheet.raw("\nThe older version " + active + " is active. To use it: "
                + one_line(text_of(reason, "command")) + " --version active\n");
      break;
    }
  }
  return sheet.page();
}

std::string triggers_page(const json_value& answer, std::int64_t now_ms, const look& how) {
  const auto reasons = reasons_table(answer, "", now_ms, how);
  const auto& all = elements_of(answer, "reasons");
  const auto has_signals = std::any_of(all.begin(), all.end(), [](const json_value& x) {
    return text_of(x, "subject") == "signal trigger" || text_of(x, "subject") == "output signal";
  });
  const std::string title = has_signals ? "Triggers and signals of " : "Time triggers of ";
  return off_line(answer)
         + (reasons.empty() ? reasons : title + shown_workflow_id(answer) + "\n" + reasons);
}

std::string permits_page(const json_value& answer, const look& how) {
  table tags{{"LIMIT", "RUNNING", "WAITING", "TAG"}, {}};
  for (const auto& x : elements_of(answer, "elements")) {
    const auto limit = text_of(x, "max_allowed");
    tags.rows.push_back({limit.empty() ? "-" : limit, text_of(x, "running"), text_of(x, "waiting"),
                         one_line(text_of(x, "tag"))});
  }
  if (tags.rows.empty())
    return "No tag has a limit or is in use. Set a limit: tutti limit set TAG N\n";
  return render(tags, how) + more_text(answer);
}

std::string permit_page(const json_value& permit, const look& how) {
  fact_sheet sheet{how};
  sheet.title("tag " + one_line(text_of(permit, "tag")), "");
  sheet.say("limit", text_of(permit, "max_allowed"));
  say_timeline(sheet, permit);
  return sheet.page();
}

std::string node_page(const json_value& answer, const look& how) {
  fact_sheet sheet{how};
  sheet.title("node, version " + text_of(answer, "version") + ", up for "
                + duration_text(number_of(answer, "uptime_ms")),
              "");
  append_facts(sheet, answer, "");
  return sheet.page();
}

} // namespace tutti::ctl
