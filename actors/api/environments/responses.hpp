#pragma once

#include "runtime/model/projects/project.hpp"
#include "runtime/model/response/declare.hpp"

#include <string>
#include <vector>

namespace tutti::http {

struct environment_class_response : model::environment_class {
  static void describe(response_fields<environment_class_response>& out);
};

struct environment_response : model::project {
  std::vector<std::string> shared_secrets{};
  std::vector<std::string> warnings{};
  static void describe(response_fields<environment_response>& out);
};

} // namespace tutti::http
