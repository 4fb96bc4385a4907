#include "runtime/model/projects/project.hpp"

#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/table_names.hpp"

namespace tutti::model {

bool is_project_name_part(std::string_view part) {
  return !part.empty() && part.size() <= project_name_max && part.front() != '-'
         && part.back() != '-' && part.find("--") == std::string_view::npos
         && part.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-")
              == std::string_view::npos;
}

status check_project_name(std::string_view name) {
  if (name.starts_with("maestro_"))
    return bad_request("project names that start with maestro_ are reserved");
  if (is_project_name_part(name))
    return unit{};
  return bad_request("invalid project name [" + std::string{name.substr(0, 2 * project_name_max)}
                     + "]: use up to " + std::to_string(project_name_max)
                     + " lowercase letters, digits and '_', with single '-' between them");
}

bool is_full_project_name(std::string_view name) {
  const auto base = base_project_of(name);
  return is_project_name_part(base)
         && (base == name || is_project_name_part(environment_part_of(name)));
}

std::string_view base_project_of(std::string_view full_name) {
  return full_name.substr(0, full_name.find('@'));
}

std::string_view environment_part_of(std::string_view full_name) {
  const auto at = full_name.find('@');
  return at == std::string_view::npos ? std::string_view{} : full_name.substr(at + 1);
}

std::string project_owner(std::string_view full_name) {
  return std::string{project_owner_prefix}.append(full_name);
}

std::optional<std::string_view> project_of_owner(std::string_view owner) {
  if (!owner.starts_with(project_owner_prefix))
    return std::nullopt;
  owner.remove_prefix(project_owner_prefix.size());
  return is_full_project_name(owner) ? std::optional{owner} : std::nullopt;
}

std::optional<std::string_view> project_of_account(std::string_view user) {
  const auto slash = user.find('/');
  if (slash == std::string_view::npos || !is_project_name_part(user.substr(slash + 1)))
    return std::nullopt;
  const auto project = project_of_owner(user.substr(0, slash));
  return project && is_project_name_part(*project) ? project : std::nullopt;
}

std::optional<std::string> project_of_name(std::string_view object_name) {
  if (auto environment = environment_of(object_name); !environment.empty())
    return environment;
  // A table belongs to the project of its connection.
  const auto connection = connection_of_table(object_name);
  if (!connection.empty())
    object_name = connection;
  const auto end = object_name.find_first_of("./");
  if (end == std::string_view::npos || !is_project_name_part(object_name.substr(0, end)))
    return std::nullopt;
  return std::string{object_name.substr(0, end)};
}

} // namespace tutti::model
