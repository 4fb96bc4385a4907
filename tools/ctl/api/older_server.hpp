#pragma once

#include "runtime/base/error.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <functional>
#include <string_view>

namespace tutti::ctl {

struct rejected_request {
  std::string_view method;
  std::string_view target;
  std::string_view body;
};

/// Adds the remedy to a rejection, if the server is older than `cli_version`, and its OpenAPI
/// document lacks a field or query parameter that both the request and the rejection name.
/// @param read_openapi returns null if it fails; it is called only if there is such a name
error explain_older_server(error rejection, const rejected_request& request,
                           std::string_view cli_version,
                           const std::function<json_value()>& read_openapi);

} // namespace tutti::ctl
