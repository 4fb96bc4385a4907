#pragma once

#include <boost/json.hpp>
#include <caf/expected.hpp>

#include <tutti/client/errors.hpp>
#include <tutti/client/messages.hpp>

/// Between the values of messages and the JSON of the routes. What is missing reads as empty.
namespace tutti::client {

using document = boost::json::value;

/// Null if the text is no JSON.
document parse_document(std::string_view text);

const document& member_of(const document& object, std::string_view name);
std::string text_in(const document& object, std::string_view name);
std::int64_t number_in(const document& object, std::string_view name);
const boost::json::array& list_in(const document& object, std::string_view name);
run_name run_in(const document& object);

/// A node rejects JSON that is not UTF-8. If `text` is not valid UTF-8, each byte beyond ASCII
/// becomes `?`.
std::string readable_text(std::string text);

/// How a value is written in JSON: `plain` is `5`, and `typed` is a param such as `{"type": "LONG",
/// "value": 5}`.
enum class value_form : std::uint8_t {
  plain,
  typed,
  literal ///< typed, and `$` in a string starts no reference
};

value to_value(const document& x);
values to_values(const document& object, value_form form);

/// Sets a member of `into`, unless there are no values. Refuses those that JSON cannot hold.
caf::error put_values(boost::json::object& into, std::string_view name, const values& all,
                      value_form form);

/// The error that an answer of a route stands for.
caf::error error_of_answer(std::uint64_t http_status, std::string_view body);

} // namespace tutti::client
