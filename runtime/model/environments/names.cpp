#include "runtime/model/environments/names.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>

namespace tutti::model {

namespace {

constexpr std::string_view environment_separator = "--";

bool is_environment_name(std::string_view name) {
  const auto is_allowed = [](char c) { return is_digit(c) || (c >= 'a' && c <= 'z') || c == '-'; };
  return !name.empty() && name.size() <= environment_name_max && name.front() != '-'
         && name.back() != '-' && name.find(environment_separator) == std::string_view::npos
         && std::ranges::all_of(name, is_allowed);
}

bool is_environment_base(std::string_view project) {
  return !project.empty() && std::ranges::all_of(project, [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z') || c == '-' || c == '_';
  });
}

} // namespace

status check_environment(std::string_view environment) {
  const auto at = environment.find('@');
  if (at != std::string_view::npos && is_environment_base(environment.substr(0, at))
      && is_environment_name(environment.substr(at + 1)))
    return unit{};
  return bad_request("invalid environment [" + std::string{environment}
                     + "]: expected PROJECT@NAME, such as sales@pr-42, where NAME has up to "
                     + std::to_string(environment_name_max)
                     + " lowercase letters, digits and single hyphens between them");
}

std::string_view base_project_of(std::string_view environment) {
  return environment.substr(0, environment.find('@'));
}

std::string environment_prefix(std::string_view environment) {
  if (environment.empty())
    return {};
  return std::string{environment_marker}
    .append(base_project_of(environment))
    .append(environment_separator)
    .append(environment.substr(environment.find('@') + 1))
    .append(".");
}

std::string name_in_environment(std::string_view environment, std::string_view name) {
  auto prefix = environment_prefix(environment);
  return name.starts_with(prefix) ? std::string{name} : std::move(prefix.append(name));
}

std::string environment_of(std::string_view stored_name) {
  if (!stored_name.starts_with(environment_marker))
    return {};
  stored_name.remove_prefix(environment_marker.size());
  const auto dot = stored_name.find('.');
  const auto head = stored_name.substr(0, dot);
  const auto split = head.rfind(environment_separator);
  if (dot == std::string_view::npos || split == std::string_view::npos)
    return {};
  const auto project = head.substr(0, split);
  const auto name = head.substr(split + environment_separator.size());
  if (!is_environment_base(project) || !is_environment_name(name))
    return {};
  return std::string{project}.append("@").append(name);
}

std::string_view plain_name(std::string_view stored_name) {
  return environment_of(stored_name).empty() ? stored_name
                                             : stored_name.substr(stored_name.find('.') + 1);
}

bool deploys_workflow(std::string_view environment, std::string_view workflow_id) {
  return workflow_id.starts_with(std::string{base_project_of(environment)} + ".")
         || workflow_id.starts_with(environment_marker);
}

} // namespace tutti::model
