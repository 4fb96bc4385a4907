#include "actors/access/permissions.hpp"
#include "actors/http/api_parts.hpp"
#include "actors/http/errors.hpp"

#include <algorithm>

/// Our own additions: progress as an answer and as a stream, and reasons.
namespace tutti::http {

namespace json = boost::json;
namespace views = engine::views;
using std::chrono::milliseconds;
using views::json_result;

namespace {

constexpr milliseconds stream_pause{250};
constexpr milliseconds ping_pause{15'000};

// -- progress -------------------------------------------------------------------------------------

struct progress_stream {
  deps_ptr deps;
  views::run_name name;
  stream to;
  std::function<bool()> allowed;
  std::string last{}; ///< what was sent, without the time of sending
  milliseconds quiet{0};
};

bool has_ended(const json::object& progress) {
  auto& status = progress.at("status").as_string();
  auto read = model::parse_run_status({status.data(), status.size()});
  return read && is_terminal(*read);
}

/// Sends what changed; false when the stream is over.
bool send_progress(progress_stream& x) {
  auto now = views::progress(x.deps->rows, x.name, x.deps->now());
  if (!now) {
    x.to.send_event("end", to_response(now.error()).body);
    return false;
  }
  auto content = now->as_object();
  content.erase("now");
  if (auto text = model::to_text(content); text != x.last) {
    if (!x.to.send_event("progress", model::to_text(*now)))
      return false;
    x.last = std::move(text);
    x.quiet = milliseconds{0};
  } else if (x.quiet >= ping_pause) {
    if (!x.to.send_event("ping", {}))
      return false;
    x.quiet = milliseconds{0};
  }
  if (!has_ended(content))
    return true;
  json::object end{{"status", content.at("status")}};
  x.to.send_event("end", model::to_text(end));
  return false;
}

void go_on(std::shared_ptr<progress_stream> x) {
  if (x->to.client_gone() || !x->allowed() || !send_progress(*x)) {
    x->to.close();
    return;
  }
  x->quiet += stream_pause;
  auto& later = x->deps->later;
  later(stream_pause, [x = std::move(x)] { go_on(x); });
}

void open_progress(const deps_ptr& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto name = run_of(read);
  if (read.refusal())
    return to(*read.refusal());
  if (!name)
    return to(to_response(name.error()));
  // `latest` stays the run that it is now.
  auto now = views::progress(deps->rows, *name, deps->now());
  if (!now)
    return reply(to, now);
  name->run_id = now->as_object().at("workflow_run_id").as_int64();
  go_on(std::make_shared<progress_stream>(
    progress_stream{deps, std::move(*name), to.open_stream(), still_allowed(asked)}));
}

// -- reasons --------------------------------------------------------------------------------------

/// Rows do not know who has the process slots, so the node adds that.
void name_slot_holders(const api_deps& deps, json::array& reasons) {
  for (auto& reason : reasons) {
    auto& message = reason.as_object().at("message").as_string();
    if (reason.at("waits_for") == "process" && message.find("process slot") != json::string::npos)
      message.append("; ").append(deps.node->describe_slots());
  }
}

json_result why(const api_deps& deps, param_reader& read) {
  auto name = run_of(read);
  if (!name)
    return name.error();
  auto* step_id = read.text("stepId");
  auto rows = deps.rows;
  rows.visible = visibility_for(read.asked().rights);
  auto out = views::why(rows, *name, step_id ? *step_id : std::string{});
  if (out && !rows.visible)
    name_slot_holders(deps, out->as_object().at("reasons").as_array());
  return out;
}

} // namespace

void add_insight_routes(route_table& to, const deps_ptr& deps) {
  const auto run = instance_path + "/runs/{workflowRun}";
  add_read(to, needs::view_workflow.also_for_steps(), run + "/progress",
           [deps](param_reader& read) -> json_result {
             auto name = run_of(read);
             if (!name)
               return name.error();
             return views::progress(deps->rows, *name, deps->now());
           });
  to.add(needs::view_workflow.also_for_steps(),
         {"GET", run + "/progress/stream",
          [deps](request asked, responder answer) { open_progress(deps, asked, answer); },
          body_kind::any, false, "text/event-stream"});
  add_read(to, needs::view_workflow, workflow_path + "/why", [deps](param_reader& read) {
    return views::why_workflow(deps->rows, read.required_text("workflowId"));
  });
  add_read(to, needs::view_workflow.also_for_steps(), run + "/why",
           [deps](param_reader& read) { return why(*deps, read); });
  add_read(to, needs::view_workflow, run + "/steps/{stepId}/why",
           [deps](param_reader& read) { return why(*deps, read); });
}

} // namespace tutti::http
