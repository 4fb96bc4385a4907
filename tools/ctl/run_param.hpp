#pragma once

#include "runtime/base/error.hpp"
#include "tools/ctl/api/server_link.hpp"
#include "tools/ctl/arguments.hpp"

#include <boost/json.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace tutti::ctl {

/// The param definition that a text on the command line means, in the type of the `declared` one.
///
/// Without one, or if the text does not fit it: a number that would keep its spelling is LONG or
/// DOUBLE, true and false BOOLEAN; a JSON array is an array of one kind, a JSON object of texts
/// STRING_MAP, another MAP; a JSON text in quotes is STRING, and so is the rest.
/// Refuses only a JSON array or object that no param type can hold, or that is not readable.
result<boost::json::object> read_param(std::string_view text, const json_value& declared = {});

/// Refuses what is not `NAME=VALUE`, and a name given twice.
status check_param_texts(const std::vector<std::string>& texts);

/// `NAME=VALUE` texts to the member `run_params`.
result<boost::json::object> read_params(const std::vector<std::string>& texts,
                                        const boost::json::object& declared = {});

inline constexpr flag literal_flag{"literal", 0, "NAME=VALUE",
                                   "as -p, but an undeclared param is always a string"};

/// The values of `-p` and `--literal`.
std::vector<std::string> param_texts(const arguments& given);

inline bool sets_params(const arguments& given) {
  return given.has("param") || given.has(literal_flag.name);
}

/// `-p` and `--literal` to the member `run_params`, in which `$` is no reference. The value of
/// `--literal` is a string, unless `declared` has another type for it.
result<boost::json::object> read_param_flags(const arguments& given,
                                             const boost::json::object& declared = {});

/// A version of a workflow in the JSON form. Null if it cannot be read; the action that follows
/// then says why.
json_value stored_workflow(const server_link& link, const std::string& workflow_id,
                           const std::string& version);

/// The params of such a version, and over them those of one of its steps.
boost::json::object declared_params(const server_link& link, const std::string& workflow_id,
                                    const std::string& version, const std::string& step_id = {});

/// A sentence for each built-in date that is set without the others.
std::vector<std::string> date_param_hints(const boost::json::object& params);

} // namespace tutti::ctl
