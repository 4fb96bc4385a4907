#include "runtime/engine/rules/job/http_polling.hpp"

#include "runtime/engine/rules/job/request_escaping.hpp"
#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

// Lets an HTTP step submit work once and then poll it. The ID from the first response is stored, so
// later requests ask for the status instead of submitting again. The status URL always has the
// origin of the first request, so a response cannot direct the step's credentials to another host.
namespace tutti::engine {

namespace {

constexpr std::string_view id_placeholder = "{id}";
constexpr std::size_t polled_id_max_chars = 1024;

std::string string_field(const model::value_map& fields, std::string_view name) {
  const auto* field = fields.find(name);
  const auto* text = field != nullptr ? field->as<std::string>() : nullptr;
  return text != nullptr ? *text : std::string{};
}

} // namespace

std::string http_polling::status_url(std::string_view id) const {
  auto path = status_path;
  return origin
         + path.replace(path.find(id_placeholder), id_placeholder.size(), percent_encoded(id));
}

result<std::string> http_polling::read_id(std::string_view response_body) const {
  const auto body = model::parse_text(response_body);
  boost::system::error_code missing;
  const auto* found = body ? body->find_pointer(id_pointer, missing) : nullptr;
  std::string id;
  if (found != nullptr && found->is_string())
    id = found->get_string().c_str();
  else if (found != nullptr && (found->is_int64() || found->is_uint64()))
    id = model::to_text(*found);
  const auto is_printable = [](char character) { return character >= ' ' && character <= '~'; };
  if (id.find_first_not_of('.') == std::string::npos || id.size() > polled_id_max_chars
      || !std::all_of(id.begin(), id.end(), is_printable))
    return error{ec::bad_request, "the response has no usable ID at " + id_pointer
                                    + " (http.external_id); expected JSON with a string or an "
                                      "integer there. The submitted work may still be running"};
  return id;
}

bool is_http_polling_field(std::string_view name) {
  return name == "external_id" || name == "status_path";
}

result<std::optional<http_polling>> http_polling_of(const model::param_map& params) {
  const auto* http = params.find("http");
  const auto* fields = http != nullptr && http->evaluated_result
                         ? http->evaluated_result->as<model::value_map>()
                         : nullptr;
  if (fields == nullptr || (!fields->contains("external_id") && !fields->contains("status_path")))
    return std::optional<http_polling>{};
  http_polling out{.id_pointer = string_field(*fields, "external_id"),
                   .origin = string_field(*fields, "url"),
                   .status_path = string_field(*fields, "status_path")};
  if (!out.id_pointer.starts_with('/'))
    return error{ec::bad_request, "http.external_id must be a JSON pointer to the ID in the "
                                  "response, such as /job/id"};
  if (!out.status_path.starts_with('/')
      || out.status_path.find(id_placeholder) == std::string::npos)
    return error{ec::bad_request,
                 "http.status_path must be a path that contains {id}, such as /jobs/{id}"};
  const auto authority = out.origin.find_first_not_of('/', out.origin.find(':') + 1);
  if (authority == std::string::npos)
    return error{ec::bad_request, "http.status_path requires http.url"};
  out.origin.resize(std::min(out.origin.find_first_of("/?#", authority), out.origin.size()));
  return std::optional{std::move(out)};
}

} // namespace tutti::engine
