#include "tools/ctl/actions/send_definition.hpp"

#include "actors/api/workflows/yaml_definition.hpp"

namespace tutti::ctl {

namespace {

bool has_format_version(const definition_file& file) {
  if (!file.json)
    return http::is_strict_yaml(file.text);
  const auto request = read_json(file.text);
  return request && !member(member(*request, "workflow"), "tutti").is_null();
}

/// False if the caller may not read the version. Release 0.3.0 reports 0.2.0.
bool predates_format_version(const server_link& link) {
  const auto node = link.get("/api/v3/node");
  const auto version = node ? text_of(*node, "version") : std::string{};
  return version.starts_with("0.1.") || version.starts_with("0.2.");
}

} // namespace

result<json_value> send_definition(const server_link& link, const std::string& method,
                                   const std::string& target, const definition_file& file,
                                   const std::string& body) {
  auto response = link.send(method, target, body, file.content_type());
  if (response || response.error().code != ec::bad_request || !has_format_version(file)
      || !predates_format_version(link))
    return response;
  return error{ec::conflict,
               "the server is too old for this definition; upgrade it to release 0.4.0 or later"};
}

} // namespace tutti::ctl
