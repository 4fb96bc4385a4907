#include "tools/ctl/actions/iterations.hpp"

#include "config/options/values.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/restart_request.hpp"
#include "tools/ctl/actions/run_address.hpp"
#include "tools/ctl/actions/step_log.hpp"
#include "tools/ctl/api/failed_steps.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/run_param.hpp"

#include <algorithm>
#include <sstream>

// Lets the commands for runs address the iterations of loops, as in `tutti logs
// 'etl/7/load[region=eu]'` or `tutti restart etl 7 --failed`. An iteration is an instance under a
// generated workflow ID, which users should not have to know. If the address selects one iteration,
// the arguments are rewritten to that instance, and the ordinary command runs. If it selects
// several, `get`, `logs` and `restart` have forms here that list, print or restart them all. The
// jobs of a template call are addressed in the same way.
namespace tutti::ctl {

namespace {

bool takes_many_iterations(const command& x) {
  return x.name == "get" || x.name == "logs" || x.name == "restart";
}

bool has_iteration_flag(const command& x, const arguments& args) {
  const auto names = {"failed", "cause", "where", "status", "sort", "iterations"};
  return takes_many_iterations(x)
         && std::any_of(names.begin(), names.end(), [&](auto name) { return args.has(name); });
}

/// The flags under the names that the API has for them.
boost::json::object iteration_filters(const arguments& args) {
  boost::json::object out;
  for (const std::string name : {"where", "status", "cause", "sort"}) {
    auto values = args.all(name);
    if (name == "status" && args.has("failed"))
      values.emplace_back("failed");
    std::string joined;
    for (const auto& x : values)
      joined += (joined.empty() ? "" : ",") + x;
    if (!values.empty())
      out[name] = joined;
  }
  return out;
}

std::string iterations_target(const step_place& loop, const arguments& args) {
  std::string query;
  for (const auto& x : iteration_filters(args))
    query.append(query.empty() ? "?" : "&")
      .append(x.key())
      .append("=")
      .append(client::percent_encode(x.value().as_string()));
  return loop.path() + "/iterations" + query;
}

// -- get ------------------------------------------------------------------------------------------

exit_code list_iterations(const invocation& call, const step_place& loop) {
  const auto number
    = config::read_integer(call.given.has("number") ? call.given.text("number") : "50", {1, 200});
  if (!number)
    return report_usage(call.err(), "get", "-n: " + number.error().message);
  const auto page = get_list(call.link(), iterations_target(loop, call.given), *number,
                             call.given.text("after"));
  if (!page)
    return report(call, page.error());
  table rows{.head = {"ITERATION", "PARAMS", "STATUS", "ATTEMPTS", "DURATION", "WAITED", "MESSAGE"},
             .rows = {},
             .status_column = 2};
  for (const auto& x : elements_of(*page, "elements")) {
    const auto& timing = member(x, "timing");
    const auto duration_ms = timing.is_null() ? number_of(x, "duration_ms")
                                              : number_of(timing, "worked_ms");
    rows.rows.push_back(
      {text_of(x, "iteration"), cut(loop_params_text(member(x, "loop_params")), 80),
       text_of(x, "status"), text_of(x, "tries"),
       member(x, "duration_ms").is_null() ? "" : duration_text(duration_ms),
       timing.is_null() ? "" : duration_text(number_of(timing, "waited_ms")), message_of(x)});
  }
  auto text = rows.rows.empty() ? "no iteration of " + loop.shown + " matches\n"
                                : render(rows, call.how);
  if (const auto& info = member(*page, "page_info"); text_of(info, "has_next_page") == "true")
    text += text_of(*page, "total_count") + " match; for the next page, add --after "
            + text_of(info, "end_cursor") + "\n";
  print(call, *page, text);
  return exit_code::ok;
}

// -- logs -----------------------------------------------------------------------------------------

/// Prints one log of an iteration: that of `named_step`, or else that of the job that failed, which
/// may be in a nested loop. An iteration that has not started prints nothing.
status print_iteration_log(const invocation& call, const server_link& link, const step_place& loop,
                           const json_value& iteration, const std::string& named_step) {
  const auto& failed = member(iteration, "failed_step");
  const auto& source = named_step.empty() && failed.is_object() ? failed : iteration;
  const auto step_id = named_step.empty() ? text_of(source, "step_id") : named_step;
  const run_name run{text_of(source, "workflow_id"), number_of(source, "workflow_instance_id"),
                     number_of(source, "workflow_run_id")};
  if (run.run_id == 0)
    return unit{};
  call.out() << "==> " << loop.below(iteration, "").shown << " " << step_id << " <==\n"
             << std::flush;
  const auto end = print_step_log(call, link, run_with_step(link, run, step_id), step_id);
  if (!end && exit_code_of_error(end.error().code) != exit_code::refused)
    return end.error();
  if (!end)
    call.out() << one_line(failed.is_object() ? message_of(iteration) : end.error().message)
               << " (no log)\n";
  return unit{};
}

exit_code print_iteration_logs(const invocation& call, const step_place& loop,
                               const std::string& named_step) {
  const auto link = call.link();
  const auto printed = follow_cursors({}, [&](const std::string& cursor) -> result<json_value> {
    auto page = TUTTI_TRY(get_list(link, iterations_target(loop, call.given), 100, cursor));
    if (number_of(page, "total_count") == 0)
      call.err() << "tutti: no iteration of " << loop.shown << " matches\n";
    for (const auto& x : elements_of(page, "elements"))
      TUTTI_TRY(print_iteration_log(call, link, loop, x, named_step));
    return call.out().good() ? std::move(page) : json_value{};
  });
  return printed ? exit_code::ok : report(call, printed.error());
}

// -- restart --------------------------------------------------------------------------------------

exit_code restart_chosen_iterations(const invocation& call, const step_place& loop) {
  if (sets_params(call.given))
    return report_usage(call.err(), "restart",
                        "-p applies to a single iteration, but several are selected");
  if (call.given.has("file"))
    return report_usage(call.err(), "restart",
                        "--file does not apply to iterations; restart the run with it");
  auto body = iteration_filters(call.given);
  if (call.given.has("from-beginning"))
    body["restart_policy"] = "RESTART_FROM_BEGINNING";
  if (call.given.has("version"))
    body["version"] = call.given.text("version");
  add_restart_review(call, loop.step, body);
  const auto answer = send_action(call, "POST", loop.path() + "/actions/restart", compact(body));
  if (!answer)
    return report(call, answer.error(), "tutti run errors '" + loop.shown + "'");
  if (is_plan(*answer))
    return print_action_plan(call, *answer);
  const auto count = number_of(*answer, "restarted");
  const auto instance = loop.shown.substr(0,
                                          loop.shown.find_first_of("./", loop.shown.find('/') + 1));
  print_restart_notes(call, *answer);
  if (!call.given.has("version"))
    tell_newer_version(call, *answer);
  const auto is_dynamic = member(*answer, "is_dynamic") == true;
  const auto nothing = is_dynamic ? "no call of " + loop.shown + " has failed"
                                  : "no failed or stopped iteration of " + loop.shown
                                      + " matches; --from-beginning also restarts successful ones";
  print(call, *answer,
        count == 0 ? "nothing restarted: " + nothing + "\n"
                   : "restarted " + counted(count, is_dynamic ? "call" : "iteration") + " of "
                       + loop.shown + "\nNext: tutti run watch " + instance + "\n");
  // A filter for failures may match nothing. Iterations that the user has named must restart.
  return count == 0 && call.given.has("where") && !call.given.has("failed")
             && !call.given.has("status") && !call.given.has("cause")
           ? exit_code::refused
           : exit_code::ok;
}

// -- which form is meant --------------------------------------------------------------------------

/// Chooses the loop when the address names none: the only loop with failures, or, if none has
/// failures, the only loop of the run. For a restart, a dynamic step counts as a loop.
result<step_place> implied_loop(const server_link& link, step_place in, bool is_restart) {
  const auto progress = link.get(run_path(in.step) + "/progress");
  const auto failed = find_failed_steps(link, in);
  if (!progress || !failed)
    return progress ? failed.error() : progress.error();
  std::vector<std::string> loops;
  for (const auto& x : *failed)
    if (x.failures.is_object())
      loops.push_back(x.place.step.step_id);
  if (loops.empty())
    for (const auto& x : elements_of(*progress, "steps"))
      if ((is_loop_step(x) && member(x, "template").is_null())
          || (is_restart && member(x, "dynamic") == true))
        loops.push_back(text_of(x, "step_id"));
  if (loops.size() != 1)
    return error{ec::bad_request,
                 in.shown + (loops.empty() ? " has no loop" : " has several loops; specify one"),
                 loops};
  in.step.step_id = loops.front();
  in.shown += "/" + loops.front();
  return in;
}

/// Whether the last step of the address is a loop, which is the case if it has a list of
/// iterations.
bool ends_in_loop(const server_link& link, const nested_address& named) {
  const auto place = find_step_place(link, named);
  return place && link.get(place->path() + "/iterations?first=1");
}

/// Whether the address ends in `CALL/JOB`. The call of a job template with several jobs is stored
/// as a loop with one iteration, so only the server can tell it from `LOOP/STEP`.
bool ends_in_job_of_call(const server_link& link, nested_address named) {
  named.parts.pop_back();
  if (named.parts.back().where)
    return false;
  const auto parent = find_step_place(link, named);
  const auto page = parent ? find_iterations(link, *parent, "") : parent.error();
  return page && !member(elements_of(*page, "elements").front(), "template").is_null();
}

/// Runs `get`, `logs` or `restart` on all iterations of a loop that match the flags.
/// @param inner_step for `logs`, the step inside each iteration; may be empty
exit_code act_on_many(const command& x, const invocation& call, const step_place& named,
                      const std::string& inner_step) {
  const auto loop
    = named.step.step_id.empty() ? implied_loop(call.link(), named, x.name == "restart") : named;
  if (!loop)
    return report(call, loop.error());
  if (x.name == "logs")
    return print_iteration_logs(call, *loop, inner_step);
  return x.name == "get" ? list_iterations(call, *loop) : restart_chosen_iterations(call, *loop);
}

/// While it exists, `stream` prints the address of a call instead of its internal instance ID.
class call_naming_buffer : public std::stringbuf {
public:
  call_naming_buffer(std::ostream& stream, const step_place& job)
    : stream_(stream),
      target_(stream.rdbuf()) {
    const auto& id = job.step.workflow_id;
    const auto call = job.shown.substr(0, job.shown.rfind('/'));
    names_ = {{id + "/1", call},
              {"tutti why " + id + " 1 " + job.step.step_id, "tutti why " + job.shown},
              {"tutti get " + id + " 1", "tutti get " + call}};
    stream_.rdbuf(this);
  }

  call_naming_buffer(const call_naming_buffer&) = delete;
  call_naming_buffer(call_naming_buffer&&) = delete;
  call_naming_buffer& operator=(const call_naming_buffer&) = delete;
  call_naming_buffer& operator=(call_naming_buffer&&) = delete;

  ~call_naming_buffer() override {
    stream_.flush();
    stream_.rdbuf(target_.rdbuf());
  }

protected:
  int sync() override {
    auto text = str();
    str("");
    // Turn `ID/1.2` into `ID/1` first, because the address of a call has no run number.
    const auto restarted = names_.front().first + ".";
    for (auto at = text.find(restarted); at != std::string::npos;
         at = text.find(restarted, at + 1)) {
      const auto dot = at + restarted.size() - 1;
      text.erase(dot, text.find_first_not_of("0123456789", dot + 1) - dot);
    }
    for (const auto& [from, to] : names_)
      for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
        text.replace(at, from.size(), to);
    return target_ << text << std::flush ? 0 : -1;
  }

private:
  std::ostream& stream_;
  std::ostream target_;
  std::vector<std::pair<std::string, std::string>> names_;
};

exit_code act_on_job_of_call(const command& verb, const invocation& call, const step_place& job) {
  std::optional<call_naming_buffer> errors;
  std::optional<call_naming_buffer> output;
  errors.emplace(call.err(), job);
  // Logs and files are the job's own bytes.
  if (verb.name != "logs" && verb.name != "files")
    output.emplace(call.out(), job);
  return verb.run(call);
}

/// Runs the ordinary command on one iteration, which is an instance like any other.
exit_code act_on_one(const command& x, invocation& call, const step_place& place) {
  set_run_arguments(x, call.given, place.step);
  // A template call is stored as a `while` loop, but is addressed without brackets.
  if (!call.json && place.step.workflow_id.starts_with("maestro_while")
      && place.shown.find('[') == std::string::npos)
    return act_on_job_of_call(x, call, place);
  if (!call.json && !call.given.has("web") && (x.name == "get" || x.name == "why"))
    call.out() << place.shown << "\n";
  return x.run(call);
}

/// Handles an address that ends in `loop[where]`, or for `logs` in `loop[where]/step`.
exit_code act_on_match(const command& x, invocation& call, const step_place& loop,
                       const std::string& where, const std::string& inner_step) {
  const auto page = find_iterations(call.link(), loop, where);
  if (!page)
    return report(call, page.error(), "tutti get '" + loop.shown + "' --iterations");
  const auto iteration = only_iteration(loop, *page);
  // Even a single match goes through the form for many iterations if there are filters, or if it is
  // a restart without new params, which is an action on the loop.
  const auto as_set = number_of(*page, "total_count") > 1 || has_iteration_flag(x, call.given)
                      || (x.name == "restart" && !sets_params(call.given))
                      || (x.name == "get" && !iteration);
  if (as_set && takes_many_iterations(x)) {
    call.given.flags["where"].push_back(where);
    return act_on_many(x, call, loop, inner_step);
  }
  if (!iteration)
    return report(call, iteration.error());
  auto place = loop.below(*iteration, inner_step);
  if (x.name == "logs" && inner_step.empty()) {
    const auto& failed = member(*iteration, "failed_step");
    const auto& source = failed.is_object() ? failed : *iteration;
    place.step = {text_of(source, "workflow_id"), number_of(source, "workflow_instance_id"),
                  text_of(source, "step_id")};
  }
  return act_on_one(x, call, place);
}

/// Whether the arguments have the form `ID RUN CALL/JOB`, for a command that takes a step.
bool names_job_of_call(const command& target, const arguments& args) {
  if (args.words.size() > 3 || target.arguments.usage.find("STEP") == std::string_view::npos)
    return false;
  const auto named = read_nested_address(args.words);
  return named && named->parts.size() > 1;
}

} // namespace

std::vector<flag> with_iteration_flags(std::vector<flag> flags) {
  flags.insert(
    flags.end(),
    {{"failed", 0, "", "select the failed iterations of a loop, or calls to restart"},
     {"cause", 0, "N", "select iterations by their cause in 'tutti run errors'"},
     {"where", 0, "NAME=VALUE", "select iterations by loop param, like 'LOOP[NAME=VALUE]'"},
     {"status", 0, "LIST", "select iterations by status: failed, running, stopped, ..."}});
  return flags;
}

std::vector<flag> with_iteration_list_flags(std::vector<flag> flags) {
  flags = with_iteration_flags(std::move(flags));
  flags.insert(flags.end(),
               {{"iterations", 0, "", "list all iterations of a loop"},
                {"sort", 0, "KEY",
                 "iteration, worked, or duration with waits; -worked: slowest first"},
                {"number", 'n', "N", "list at most N iterations, 1 to 200; 50 by default"},
                {"after", 0, "CURSOR", "show the next page of iterations"}});
  return flags;
}

bool names_iterations(const command& x, const arguments& args) {
  const auto has_bracket = [](const std::string& word) {
    return word.find('[') != std::string::npos;
  };
  return takes_run(x) && !args.words.empty()
         && (has_iteration_flag(x, args) || names_job_of_call(x, args)
             || std::any_of(args.words.begin(), args.words.end(), has_bracket));
}

exit_code act_on_iterations(const command& x, invocation call) {
  if (x.name == "errors")
    return x.run(call);
  auto named = read_nested_address(call.given.words);
  if (!named)
    return report_usage(call, named.error().message);
  auto& parts = named->parts;
  const auto by_flags = has_iteration_flag(x, call.given);
  // In `logs etl/7/load/fetch`, the last part may name a step inside each iteration of the loop
  // `load`. It is split off, so that the rest of the address resolves to the loop.
  std::string inner_step;
  if (x.name == "logs" && parts.size() > 1 && !parts.back().where
      && (by_flags ? !ends_in_loop(call.link(), *named)
                   : !ends_in_job_of_call(call.link(), *named))) {
    inner_step = parts.back().step_id;
    parts.pop_back();
  }
  const auto place = find_step_place(call.link(), *named);
  if (!place)
    return report(call, place.error(), "tutti get " + named->root.workflow_id);
  if (!parts.empty() && parts.back().where)
    return act_on_match(x, call, *place, *parts.back().where, inner_step);
  return by_flags || !inner_step.empty() ? act_on_many(x, call, *place, inner_step)
                                         : act_on_one(x, call, *place);
}

} // namespace tutti::ctl
