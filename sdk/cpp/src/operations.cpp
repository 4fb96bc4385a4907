#include "actors/transport/http_client/percent_encode.hpp"

#include "sdk/cpp/src/commands.hpp"
#include "sdk/cpp/src/documents.hpp"

#include <algorithm>

// Implements the messages of operations.hpp. Each builds one `api_call`, and reads the response
// into its result type. Changes are retried only if that is harmless: a backfill is, unless it
// restarts failed runs, while answers to approvals and writes to the state store are not. An answer
// names the run and attempt that the caller has seen, so it cannot apply to a later request.
namespace tutti::client {

namespace {

/// Passes on an error, or what `read` makes of the response.
template <class T, class Read>
void call_and_read(channel& by, const api_call& request, const reply_to<T>& then, Read read) {
  perform(by, request, [then, read = std::move(read)](const caf::expected<api_response>& got) {
    if (!got)
      return then(got.error());
    then(read(parse_document(got->body)));
  });
}

template <class Element>
void read_page(channel& by, const list_page& list, const reply_to<page<Element>>& then,
               Element (*read)(const document&)) {
  api_call request{"GET", list.path, list.filters};
  if (!list.cursor.empty())
    request.query.emplace_back("cursor", list.cursor);
  // The lists that are compatible with Maestro have no default page size, so set one.
  const auto is_size = [](const auto& filter) { return filter.first == "first"; };
  if (std::ranges::none_of(list.filters, is_size) && list.path.find("first=") == std::string::npos)
    request.query.emplace_back("first", "50");
  call_and_read(
    by, request, then,
    [read, path = list.path](const document& response) -> caf::expected<page<Element>> {
      const auto& info = member_of(response, "page_info");
      if (info.is_null())
        return make_error(errc::bad_request, path + " has no pages; read it with api_call");
      page<Element> out{
        {}, member_of(info, "has_next_page") == true ? text_in(info, "end_cursor") : ""};
      for (const auto& element : list_in(response, "elements"))
        out.elements.push_back(read(element));
      return out;
    });
}

named_strings::value_type wait_parameter(milliseconds wait) {
  return {"wait_ms", std::to_string(std::clamp<std::int64_t>(wait.count(), 0, 60'000))};
}

/// Adds each value as a top-level field of the body. `name` appears only in error messages.
caf::error put_fields(boost::json::object& body, std::string_view name, const values& fields) {
  boost::json::object outer;
  auto why = put_values(outer, name, fields, value_form::plain);
  if (const auto* inner = outer[name].if_object())
    for (const auto& field : *inner)
      body[field.key()] = field.value();
  return why;
}

} // namespace

void perform(channel& by, const list_page& x, const reply_to<page<values>>& then) {
  read_page<values>(by, x, then,
                    [](const document& element) { return to_values(element, value_form::plain); });
}

void perform(channel& by, const list_runs& x, const reply_to<page<run_info>>& then) {
  read_page<run_info>(by, {"/runs", x.filters, x.cursor}, then, [](const document& run) {
    return run_info{run_in(run), text_in(run, "status"), {}, {serialize(run)}};
  });
}

void perform(channel& by, const start_backfill& x, const reply_to<backfill_started>& then) {
  boost::json::object body{{"from", x.from}, {"to", x.to}};
  if (const auto why = put_fields(body, "settings", x.settings))
    return then(why);
  if (const auto why = put_values(body, "run_params", x.params, value_form::literal))
    return then(why);
  const api_call request{.method = "POST",
                         .path = path_of(x.workflow) + "/actions/backfill",
                         .body = serialize(body),
                         .idempotent = !body.contains("restart_failed")};
  call_and_read(by, request, then, [](const document& response) {
    return backfill_started{number_in(response, "backfill_id"), {serialize(response)}};
  });
}

void perform(channel& by, const read_backfill& x, const reply_to<backfill_info>& then) {
  const auto path = path_of(x.workflow) + "/backfills/" + std::to_string(x.id);
  call_and_read(by, {"GET", path, {wait_parameter(x.wait)}}, then, [](const document& response) {
    const auto& counts = member_of(response, "counts");
    return backfill_info{text_in(response, "status"),
                         number_in(response, "total"),
                         number_in(counts, "done"),
                         number_in(counts, "failed"),
                         {serialize(response)}};
  });
}

void perform(channel& by, const list_approvals& x, const reply_to<page<approval>>& then) {
  read_page<approval>(by, {"/approvals", x.filters, x.cursor}, then, [](const document& open) {
    return approval{run_in(open),
                    text_in(open, "step_id"),
                    number_in(open, "step_attempt_id"),
                    text_in(open, "prompt"),
                    {serialize(open)}};
  });
}

void perform(channel& by, const answer_approval& x, const reply_to<accepted>& then) {
  boost::json::object body{{"comment", x.comment}};
  if (const auto why = put_values(body, "values", x.inputs, value_form::plain))
    return then(why);
  const auto& run = x.request.run;
  const auto step = path_of(run.workflow, run.instance) + "/steps/"
                    + percent_encode(x.request.step);
  api_call request{
    "POST", step + (x.approved ? "/actions/approve" : "/actions/reject"), {}, serialize(body)};
  if (run.run != 0)
    request.query.emplace_back("expected_run_id", std::to_string(run.run));
  if (x.request.attempt != 0)
    request.query.emplace_back("expected_attempt_id", std::to_string(x.request.attempt));
  call_and_read(by, request, then, [](const document&) { return accepted{}; });
}

void perform(channel& by, const read_log& x, const reply_to<chunk>& then) {
  const auto path = path_of(x.run) + "/steps/" + percent_encode(x.step) + "/attempts/"
                    + (x.attempt == 0 ? "latest" : std::to_string(x.attempt)) + "/logs";
  const named_strings query{{"stream", x.stream},
                            {"offset", std::to_string(x.offset)},
                            wait_parameter(x.wait)};
  call_and_read(by, {"GET", path, query}, then, [](const document& piece) {
    return chunk{text_in(piece, "text"), number_in(piece, "next_offset"),
                 member_of(piece, "complete") == true, number_in(piece, "dropped")};
  });
}

void perform(channel& by, const list_files& x, const reply_to<page<file_info>>& then) {
  const auto step = x.step.empty() ? "" : "/steps/" + percent_encode(x.step);
  call_and_read(by, {"GET", path_of(x.run) + step + "/files"}, then, [](const document& response) {
    page<file_info> out;
    for (const auto& file : list_in(response, "files"))
      if (auto path = text_in(file, "url"); !path.empty())
        out.elements.push_back({text_in(file, "step_id"), text_in(file, "name"),
                                number_in(file, "size"), text_in(file, "sha256"), std::move(path)});
    return out;
  });
}

void perform(channel& by, const read_file& x, const reply_to<chunk>& then) {
  constexpr std::int64_t chunk_bytes = std::int64_t{1} << 20U;
  const auto size = x.file.size;
  const auto offset = x.offset;
  if (offset < 0 || offset > size)
    return then(make_error(errc::bad_request, "the offset " + std::to_string(offset)
                                                + " is outside the file of " + std::to_string(size)
                                                + " bytes"));
  if (offset == size)
    return then(chunk{{}, size, true});
  const auto last = offset + std::min(chunk_bytes, size - offset) - 1;
  api_call request{"GET", x.file.path};
  request.headers.emplace_back("range",
                               "bytes=" + std::to_string(offset) + "-" + std::to_string(last));
  perform(by, request, [then, offset, size](const caf::expected<api_response>& got) {
    if (!got)
      return then(got.error());
    const auto next = offset + std::ssize(got->body);
    then(chunk{got->body, next, next >= size});
  });
}

void perform(channel& by, const read_state& x, const reply_to<state_entry>& then) {
  const api_call request{"GET", path_of(x.workflow) + "/state", {{"key", x.key}}};
  call_and_read(by, request, then, [](const document& response) {
    const auto& found = list_in(response, "elements");
    return found.empty()
             ? state_entry{}
             : state_entry{to_value(member_of(found[0], "value")), number_in(found[0], "version")};
  });
}

void perform(channel& by, const write_state& x, const reply_to<state_entry>& then) {
  boost::json::object body;
  if (x.expected_version)
    body["expected_version"] = *x.expected_version;
  if (x.ttl)
    body["ttl_ms"] = x.ttl->count();
  api_call request{"DELETE", path_of(x.workflow) + "/state", {{"key", x.key}}};
  if (x.content) {
    if (const auto why = put_fields(body, "content", {{"value", *x.content}}))
      return then(why);
    request.method = "PUT";
    request.body = serialize(body);
  } else if (!body.empty()) {
    return then(make_error(errc::bad_request, "a deletion takes no expected_version or ttl"));
  }
  call_and_read(by, request, then, [content = x.content](const document& response) {
    return state_entry{content, number_in(response, "version")};
  });
}

} // namespace tutti::client
