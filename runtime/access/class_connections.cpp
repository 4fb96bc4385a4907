#include "runtime/access/class_connections.hpp"

#include "runtime/model/projects/project.hpp"

namespace tutti::access {

status require_class_connection(
  const std::string& environment, const std::string& connection,
  const std::function<status(const std::string& user, const right&)>& require_of_user) {
  const right required{role::run, resource::connection, connection};
  auto allowed = require_of_user(model::project_owner(environment), required);
  if (allowed || allowed.error().code != ec::forbidden)
    return allowed;
  return require_of_user(model::project_owner(model::base_project_of(environment)), required);
}

} // namespace tutti::access
