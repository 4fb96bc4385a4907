#include "tools/ctl/api/answer.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"

namespace tutti::ctl {

namespace {

constexpr std::size_t body_shown_max = 300;

ec code_of(unsigned status) {
  switch (status) {
    case 401:
      return ec::unauthorized;
    case 403:
      return ec::forbidden;
    case 404:
    case 410:
      return ec::not_found;
    case 408:
      return ec::timeout;
    case 409:
      return ec::conflict;
    case 412:
      return ec::precondition_failed;
    case 413:
      return ec::too_large;
    case 422:
      return ec::unprocessable;
    case 429:
      return ec::overloaded;
    default:
      return status < 500 ? ec::bad_request : ec::internal;
  }
}

std::string first_text(const json_value& body, std::initializer_list<std::string_view> names) {
  for (auto name : names)
    if (auto text = text_of(body, name); !text.empty())
      return text;
  return {};
}

/// For a body that is not made by a Tutti server; a page of a proxy is of no use to anyone.
std::string stranger_text(std::string_view body, unsigned status) {
  const auto line = one_line(body);
  const auto text = line.empty() || line.front() == '<' ? std::string{} : cut(line, body_shown_max);
  return "HTTP " + std::to_string(status) + (text.empty() ? "" : ": " + text)
         + " (the response is not JSON; check that this is a Tutti server)";
}

std::string server_text(const json_value& body, unsigned status) {
  const auto words = one_line(first_text(body, {"message", "detail"}));
  if (!words.empty())
    return status < 500 ? words
                        : (status == 503 ? "server unavailable: " : "server error: ") + words;
  const auto title = first_text(body, {"title", "error"});
  return one_line("the server returned HTTP " + std::to_string(status)
                  + (title.empty() ? "" : " " + title));
}

} // namespace

error refusal_of(unsigned status, std::string_view body) {
  const auto parsed = read_json(body);
  const auto said = parsed ? *parsed : json_value{};
  error made{code_of(status), {}};
  made.reason = intern_reason(text_of(said, "reason"));
  if (!object_of(said, "fields").empty())
    made.fields = compact(member(said, "fields"));
  made.message = said.is_object() ? server_text(said, status) : stranger_text(body, status);
  // Only the client knows that it asked for a route that a current server has.
  if (made.reason == error_reason::route_not_found
      || made.reason == error_reason::method_not_allowed)
    made.message = "the server does not support this request; it may be an older version. Upgrade "
                   "the server, or use the CLI of its release";
  for (const auto& x : elements_of(said, "errors"))
    if (x.is_string())
      made.details.push_back(one_line(x.get_string()));
  return made;
}

bool worth_repeating(unsigned status) {
  return status == 429 || status == 502 || status == 503 || status == 504;
}

} // namespace tutti::ctl
