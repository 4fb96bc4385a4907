#pragma once

#include "actors/api/api_parts.hpp"

#include <string>
#include <string_view>

/// Selects the environment of a request: that of its step token, or else the one that the header
/// `Tutti-Environment` names.
namespace tutti::http {

/// Sets `request::environment`, and replaces the names in the path and the query. Call it before
/// permissions are checked. Handlers replace the names in bodies.
status select_environment(const api_deps& deps, request& req, const route& way);

/// `sales@pr-42` for itself, or for `pr-42` if the caller can view only one with that name.
/// `sales@~` is the caller's personal environment.
result<std::string> full_environment_name(const api_deps& deps, const request& req,
                                          const std::string& name);

/// Replaces the name in `signal:NAME`, `source:NAME`, `workflow:ID` or `NAME`.
std::string focus_in_environment(std::string_view environment, std::string_view focus);

/// What a list shows: what the caller may view, and only in the environment if one is selected.
engine::visibility visibility_in(const std::string& environment,
                                 const std::shared_ptr<permissions>& rights);

/// Sets that visibility for a request, and where its lists look.
void limit_to_caller(engine::shard_reader& rows, const request& req);

} // namespace tutti::http
