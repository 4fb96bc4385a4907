#include "runtime/engine/rules/job/request_escaping.hpp"

#include "runtime/base/escapes.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/rules/job/inserted_values.hpp"
#include "runtime/model/hooks/conditions.hpp"
#include "runtime/model/step_types/http/escaping_mark.hpp"
#include "runtime/params/coerce.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>

// The author writes the structure of a request, and references fill in values. The text before a
// reference tells its position, such as a path segment or a JSON string, and that decides how its
// value is escaped. A reference that stands for structure, such as the start of the URL or a whole
// body, is inserted as it is.
//
// A step without the mark of `escaping_mark.hpp` pastes its values, as Maestro does. It fails if a
// value cuts off the URL or leaves its path, or if an unchecked value would have needed an escape.
namespace tutti::engine {

namespace {

namespace http_type = model::step_types::http;

/// Left as they are in a value that is a whole path or query.
constexpr std::string_view url_syntax = "/?:@!$&'()*+,;=%";

enum class url_part : std::uint8_t {
  start,
  authority,
  path,
  query
};

/// The part that continues after `before`.
url_part url_part_after(std::string_view before) {
  if (before.find_first_of("?#") != std::string_view::npos)
    return url_part::query;
  if (before.starts_with('/'))
    return url_part::path;
  const auto scheme_end = before.find("://");
  if (scheme_end == std::string_view::npos)
    return url_part::start;
  return before.find('/', scheme_end + 3) == std::string_view::npos ? url_part::authority
                                                                    : url_part::path;
}

error misplaced_value(const inserted_value& value, std::string_view problem) {
  return bad_request("the value of [" + value.name + "] " + std::string{problem});
}

/// As in `https://host/api$path`, with a value that brings its own separator.
bool is_whole_path(std::string_view before, std::string_view text) {
  return (text.starts_with('/') || text.starts_with('?')) && is_alphanumeric(before.back());
}

/// As in `?$query`, with a value that has its own names.
bool is_whole_query(std::string_view before, const inserted_value& value) {
  return (before.ends_with('?') || before.ends_with('&'))
         && value.text.find('=') < value.text.size()
         && (value.suffix.empty() || value.suffix.starts_with('&'));
}

/// @param rest what the author has written after the value, without the later references
result<std::string> in_authority(const inserted_value& value, std::string_view rest) {
  const auto authority_rest = rest.substr(0, rest.find_first_of("/?#"));
  if (authority_rest.find('@') != std::string_view::npos)
    return percent_encoded(value.text);
  if (!authority_rest.empty() && !value.text.starts_with('/')
      && value.text.find_first_of("/?#@\\") != std::string::npos)
    return misplaced_value(value, "is part of the URL's host, so it cannot contain / ? # @ or \\");
  return percent_encoded(value.text, std::string{url_syntax} + "[]");
}

result<std::string> in_url(std::string_view before, const inserted_value& value,
                           std::string_view rest) {
  const auto part = url_part_after(before);
  if (part == url_part::start)
    return value.text;
  if (part == url_part::authority)
    return in_authority(value, rest);
  const auto is_whole = part == url_part::path ? is_whole_path(before, value.text)
                                               : is_whole_query(before, value);
  return percent_encoded(value.text, is_whole ? url_syntax : std::string_view{});
}

/// Whether `.` or `..` is a segment of the path that overlaps with the text in [begin, end).
bool has_dot_segment(std::string_view url, std::size_t begin, std::size_t end) {
  url = url.substr(0, url.find_first_of("?#"));
  if (begin == end || begin >= url.size())
    return false;
  const auto first = url.rfind('/', begin) + 1;
  const auto segments = split_list(url.substr(first, url.find('/', end) - first), '/');
  return std::ranges::any_of(segments, [](const auto& one) { return one == "." || one == ".."; });
}

/// `/teams/$team` without a team is the collection of all teams.
bool is_empty_segment(std::string_view before, std::string_view inserted, std::string_view after) {
  return inserted.empty() && before.ends_with('/') && url_part_after(before) == url_part::path
         && (after.starts_with('/')
             || ((after.empty() || after.starts_with('?'))
                 && url_part_after(before.substr(0, before.size() - 1)) == url_part::path));
}

bool is_json_text(std::string_view text) {
  boost::system::error_code failure;
  boost::json::parse_options options;
  options.max_depth = 256;
  boost::json::parse(text, failure, {}, options);
  return !failure;
}

bool ends_in_json_string(std::string_view json) {
  auto is_inside = false;
  for (std::size_t at = 0; at < json.size(); ++at)
    if (json[at] == '\\' && is_inside)
      ++at;
    else if (json[at] == '"')
      is_inside = !is_inside;
  return is_inside;
}

std::string json_quoted(const std::string& text) {
  return params::to_json_text(model::value{text});
}

/// Outside a string, a value that is JSON stays JSON, and so do the items of a list.
bool needs_json_quotes(std::string_view before, const std::string& text) {
  return !is_json_text(trimmed(before).ends_with(':') ? text : "[" + text + "]");
}

class request_builder {
public:
  request_builder(const model::param_map& own, const step_scope& in)
    : own_(own),
      in_(in),
      escapes_(http_type::escapes_values(*in.definition)) {}

  result<std::string> url(const std::string& written) const {
    const auto parts = TUTTI_TRY(split_at_references(written, own_, in_));
    auto out = parts.prefix;
    std::string rest;
    for (const auto& value : parts.values)
      rest += value.suffix;
    std::vector<std::pair<std::size_t, std::size_t>> spans;
    for (const auto& value : parts.values) {
      const auto text = TUTTI_TRY(url_value(out, value, rest));
      spans.emplace_back(out.size(), out.size() + text.size());
      out.append(text).append(value.suffix);
      rest.erase(0, value.suffix.size());
    }
    for (std::size_t i = 0; i < spans.size(); ++i)
      TUTTI_TRY(check_position(out, spans[i].first, spans[i].second, parts.values[i]));
    return out;
  }

  result<std::string> body(const std::string& written, std::string_view content_type) const {
    const auto parts = TUTTI_TRY(split_at_references(written, own_, in_));
    const auto start = trimmed(parts.prefix);
    const auto is_object = start.starts_with('{') && trimmed(start.substr(1)).starts_with('"');
    if (is_object
        || (content_type.find("json") != std::string_view::npos
            && start.find_first_of("{[\"") == 0))
      return json_body(parts);
    const auto is_form = content_type.starts_with("application/x-www-form-urlencoded");
    auto out = parts.prefix;
    for (const auto& value : parts.values) {
      const auto is_data = is_form && !is_whole_query("&" + out, value) && !is_encoded(value);
      const auto text
        = TUTTI_TRY(choose(value, is_data ? percent_encoded(value.text) : value.text, "the form"));
      out.append(text).append(value.suffix);
    }
    return out;
  }

private:
  result<std::string> url_value(std::string_view before, const inserted_value& value,
                                std::string_view rest) const {
    if (is_encoded(value) || (!is_escaped(value) && !value.is_unchecked))
      return value.text;
    return choose(value, TUTTI_TRY(in_url(before, value, rest)), "the URL");
  }

  status check_position(std::string_view url, std::size_t begin, std::size_t end,
                        const inserted_value& value) const {
    const auto before = url.substr(0, begin);
    const auto inserted = url.substr(begin, end - begin);
    if (url_part_after(before) == url_part::start)
      return unit{};
    if (inserted.find('#') != std::string_view::npos)
      return misplaced_value(value,
                             "contains #, which would cut off the URL; use the strict format "
                             "(tutti: 2), which encodes values");
    if (has_dot_segment(url, begin, end))
      return misplaced_value(value, "puts the segment . or .. into the URL, which would select "
                                    "another path");
    if (escapes_ && is_empty_segment(before, inserted, url.substr(end)))
      return misplaced_value(value, "is empty, so the URL would lack a segment; for an optional "
                                    "segment, put its slash into the value");
    return unit{};
  }

  result<std::string> json_body(const split_text& parts) const {
    auto out = parts.prefix;
    const inserted_value* quoted = nullptr;
    for (const auto& value : parts.values) {
      auto escaped = json_quoted(value.text);
      if (ends_in_json_string(out))
        escaped = escaped.substr(1, escaped.size() - 2);
      else if (!needs_json_quotes(out, value.text))
        escaped = value.text;
      else if (value.plain != value.text)
        escaped = value.plain;
      else if (is_escaped(value))
        quoted = &value;
      const auto text = TUTTI_TRY(choose(value, std::move(escaped), "the JSON body"));
      out.append(text).append(value.suffix);
    }
    if (quoted != nullptr && !is_json_text(out))
      return misplaced_value(*quoted, "is not JSON, and the body is not valid with it as a string; "
                                      "write the reference inside a JSON string");
    return out;
  }

  /// No author can have encoded what Tutti reports to a hook, so that is escaped in every version.
  bool is_escaped(const inserted_value& value) const {
    return escapes_
           || (in_.definition->runs_on
               && std::ranges::count(model::hook_param_names, value.name) > 0);
  }

  bool is_encoded(const inserted_value& value) const {
    return http_type::is_encoded_param(*in_.definition, value.name);
  }

  /// The escaped or the pasted value, whichever the step inserts.
  result<std::string> choose(const inserted_value& value, std::string escaped,
                             std::string_view place) const {
    if (is_escaped(value))
      return escaped;
    if (value.is_unchecked && escaped != value.text)
      return unchecked_value_error(value, place,
                                   "push the workflow in the strict format (tutti: 2)");
    return value.text;
  }

  const model::param_map& own_;
  const step_scope& in_;
  bool escapes_;
};

/// An expression that joins strings, as an f-string of Python does, hides where its values are.
status check_computed_url(const model::param& written, const model::value_map& request) {
  const auto* entries = written.literal ? written.literal->as<model::param_map>() : nullptr;
  const auto* entry = entries != nullptr ? entries->find("url") : nullptr;
  const auto* url = request.contains("url") ? request.find("url")->as<std::string>() : nullptr;
  if (entry == nullptr || url == nullptr
      || entry->expression.value_or("").find('+') == std::string::npos
      || (url->find('#') == std::string::npos && !has_dot_segment(*url, 0, url->size())))
    return unit{};
  return bad_request(
    "the computed URL contains # or the segment . or .., so the request would go to "
    "another path; encode its values with Util.urlEncode, or in Python with "
    "urllib.parse.quote(value, safe='')");
}

std::string content_type_of(const model::value_map& request) {
  std::string type;
  const auto* entry = request.find("headers");
  // The step's own header follows the default, which may differ from it in case.
  if (const auto* headers = entry != nullptr ? entry->as<model::string_map>() : nullptr)
    for (const auto& [name, text] : *headers)
      if (lower(name) == "content-type" && (type.empty() || text != "application/json"))
        type = lower(trimmed(text));
  return type;
}

} // namespace

std::string percent_encoded(std::string_view text, std::string_view kept) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  constexpr std::string_view unreserved = "-._~";
  std::string out;
  for (const auto character : text) {
    const auto byte = static_cast<unsigned char>(character);
    if (is_alphanumeric(character) || unreserved.find(character) != std::string_view::npos
        || kept.find(character) != std::string_view::npos)
      out += character;
    else
      out += {'%', digits[byte >> 4U], digits[byte & 15U]};
  }
  return out;
}

result<model::param_map> escape_request(model::param_map evaluated, const step_scope& in) {
  auto* param = in.definition->type == model::step_type::http ? evaluated.find("http") : nullptr;
  auto* request = param != nullptr && param->evaluated_result
                    ? std::get_if<model::value_map>(&param->evaluated_result->v)
                    : nullptr;
  if (request == nullptr)
    return evaluated;
  TUTTI_TRY(check_computed_url(*param, *request));
  const request_builder builder{evaluated, in};
  for (const std::string key : {"url", "status_path", "body"}) {
    const auto entry = written_entry(evaluated, "http", key);
    const auto* written = entry ? entry->as<std::string>() : nullptr;
    if (written == nullptr || written->find('$') == std::string::npos)
      continue;
    auto text = TUTTI_TRY(key == "body" ? builder.body(*written, content_type_of(*request))
                                        : builder.url(*written));
    request->set(key, model::value{std::move(text)});
  }
  return evaluated;
}

} // namespace tutti::engine
