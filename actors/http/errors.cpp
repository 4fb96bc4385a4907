#include "actors/http/errors.hpp"

#include "actors/http/plain_problem.hpp"
#include "actors/http/utf8.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <array>
#include <cctype>
#include <cstdio>

namespace tutti::http {

namespace {

/// How long a client should wait before it asks a busy or absent node again.
constexpr unsigned overloaded_retry_s = 1;
constexpr unsigned unavailable_retry_s = 2;
/// An upgrade takes an administrator.
constexpr unsigned upgrade_retry_s = 60;

void append_escaped(std::string& out, char c) {
  switch (c) {
    case '"':
      out += "\\\"";
      return;
    case '\\':
      out += "\\\\";
      return;
    case '\b':
      out += "\\b";
      return;
    case '\t':
      out += "\\t";
      return;
    case '\n':
      out += "\\n";
      return;
    case '\f':
      out += "\\f";
      return;
    case '\r':
      out += "\\r";
      return;
    default:
      break;
  }
  if (static_cast<unsigned char>(c) >= 0x20U) {
    out += c;
    return;
  }
  std::array<char, 8> code{};
  std::snprintf(code.data(), code.size(), "\\u%04X", static_cast<unsigned>(c));
  out += code.data();
}

std::string_view reason_of_status(unsigned http_status) {
  static constexpr std::pair<unsigned, std::string_view> by_status[] = {
    {401, error_reason::not_authenticated},
    {403, error_reason::permission_denied},
    {404, error_reason::not_found},
    {405, error_reason::method_not_allowed},
    {406, error_reason::unsupported_media_type},
    {408, error_reason::request_timeout},
    {409, error_reason::conflict},
    {410, error_reason::not_found},
    {412, error_reason::precondition_failed},
    {413, error_reason::too_large},
    {415, error_reason::unsupported_media_type},
    {422, error_reason::unprocessable},
    {429, error_reason::limit_reached},
    {431, error_reason::too_large},
    {503, error_reason::unavailable},
  };
  for (const auto& [code, reason] : by_status)
    if (code == http_status)
      return reason;
  return http_status < 500 ? error_reason::bad_request : error_reason::internal_error;
}

} // namespace

unsigned http_status(ec code) {
  switch (code) {
    case ec::ok:
      return 200;
    case ec::bad_request:
      return 400;
    case ec::unauthorized:
      return 401;
    case ec::forbidden:
      return 403;
    case ec::not_found:
      return 404;
    case ec::conflict:
      return 409;
    case ec::precondition_failed:
      return 412;
    case ec::unprocessable:
      return 422;
    case ec::timeout:
      return 408;
    case ec::unavailable:
    case ec::disk_full:
      return 503;
    case ec::overloaded:
      return 429;
    case ec::too_large:
      return 413;
    case ec::io:
    case ec::corrupt:
    case ec::internal:
      return 500;
  }
  return 500;
}

std::string_view status_title(unsigned http_status) {
  static constexpr std::pair<unsigned, std::string_view> titles[] = {
    {100, "Continue"},
    {200, "OK"},
    {201, "Created"},
    {202, "Accepted"},
    {204, "No Content"},
    {206, "Partial Content"},
    {301, "Moved Permanently"},
    {302, "Found"},
    {304, "Not Modified"},
    {307, "Temporary Redirect"},
    {308, "Permanent Redirect"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {406, "Not Acceptable"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {410, "Gone"},
    {412, "Precondition Failed"},
    {413, "Payload Too Large"},
    {415, "Unsupported Media Type"},
    {416, "Range Not Satisfiable"},
    {422, "Unprocessable Entity"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {500, "Internal Server Error"},
    {501, "Not Implemented"},
    {502, "Bad Gateway"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
    {505, "HTTP Version Not Supported"},
  };
  for (const auto& [code, title] : titles)
    if (code == http_status)
      return title;
  return "Unknown";
}

void append_json(std::string& out, std::string_view text) {
  out += '"';
  for (std::size_t i = 0; i < text.size();) {
    const auto n = utf8_char_size(text, i);
    if (n == 1)
      append_escaped(out, text[i]);
    else if (n == 0)
      out += "\xEF\xBF\xBD";
    else
      out += text.substr(i, n);
    i += n == 0 ? 1 : n;
  }
  out += '"';
}

response details(unsigned http_status, std::string_view name, std::string_view message,
                 const std::vector<std::string>& errors, bool retryable) {
  response answer;
  answer.status = http_status;
  answer.body = R"({"status":)";
  append_json(answer.body, name);
  // An empty message is left out, as the type `Details` does.
  if (!message.empty()) {
    answer.body += R"(,"message":)";
    append_json(answer.body, message);
  }
  if (!errors.empty()) {
    answer.body += R"(,"errors":)";
    char before = '[';
    for (const auto& item : errors) {
      answer.body += before;
      append_json(answer.body, item);
      before = ',';
    }
    answer.body += ']';
  }
  if (retryable)
    answer.body += R"(,"retryable":true)";
  answer.body += '}';
  return answer;
}

response to_response(const error& why) {
  const bool retryable = why.code == ec::overloaded || why.code == ec::unavailable
                         || why.code == ec::disk_full;
  // Failed expressions hold the kinds of their causes, which the message has put into words.
  auto readable = why.details;
  if (!why.kind.empty())
    std::erase_if(readable, [](const std::string& x) {
      return x == "ERROR" || x == "NULL"
             || (x.find(' ') == std::string::npos
                 && (x.ends_with("Exception") || x.ends_with("Error")));
    });
  auto answer = details(http_status(why.code), to_string(why.code), why.message, readable,
                        retryable);
  answer.reason = why.reason.empty() && why.code == ec::disk_full ? error_reason::disk_full
                                                                  : why.reason;
  answer.reason_fields = why.fields;
  if (why.code == ec::overloaded)
    answer.retry_after_s = overloaded_retry_s;
  if (why.code == ec::unavailable || why.code == ec::disk_full)
    answer.retry_after_s = why.reason == error_reason::upgrade_pending ? upgrade_retry_s
                                                                       : unavailable_retry_s;
  return answer;
}

response problem(unsigned http_status, std::string_view title, std::string_view detail,
                 std::string_view instance) {
  response answer;
  answer.status = http_status;
  answer.content_type = "application/problem+json";
  answer.body = R"({"type":"about:blank","title":)";
  append_json(answer.body, title);
  answer.body += R"(,"status":)" + std::to_string(http_status) + R"(,"detail":)";
  append_json(answer.body, detail);
  answer.body += R"(,"instance":)";
  append_json(answer.body, instance);
  answer.body += R"(,"properties":null})";
  return answer;
}

response as_problem(response failure, std::string_view instance) {
  const auto title = status_title(failure.status);
  std::string code{title};
  for (auto& c : code)
    c = c == ' ' ? '_' : static_cast<char>(std::toupper(c));
  boost::json::object out{{"type", "about:blank"},
                          {"title", title},
                          {"status", failure.status},
                          {"detail", title},
                          {"instance", instance},
                          {"code", code},
                          {"errors", boost::json::array{}},
                          {"retryable", failure.status == 429 || failure.status == 503}};
  if (const auto body = model::parse_text(failure.body); body && body->is_object())
    for (const auto& [name, value] : body->get_object()) {
      if (name == "status" && value.is_string())
        out["code"] = value;
      else if (name == "message")
        out["detail"] = value;
      else if (name != "status" && name != "type" && name != "properties")
        out[name] = value;
    }
  out["reason"] = failure.reason.empty() ? reason_of_status(failure.status) : failure.reason;
  const auto fields = model::parse_text(failure.reason_fields);
  out["fields"] = fields && fields->is_object() ? fields->get_object() : boost::json::object{};
  reword_problem(out);
  failure.content_type = "application/problem+json";
  failure.body = model::to_text(out);
  return failure;
}

} // namespace tutti::http
