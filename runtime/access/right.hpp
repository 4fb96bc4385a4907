#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::access {

/// Each role includes those before it. Stored: never renumber.
enum class role : std::uint8_t {
  none = 0,
  view = 1,
  run = 2,
  edit = 3,
  admin = 4
};

/// What a role is held on. Stored: append only.
enum class resource : std::uint8_t {
  cluster = 0,
  name_space = 1, ///< the workflows and signals whose names begin with a prefix
  workflow = 2,
  signal = 3,
  secret = 4,    ///< `view` lists it, `run` gives it to steps, `edit` sets and deletes it
  step_type = 5, ///< `run` takes its jobs as a worker
  metrics = 6,
  connection = 7, ///< `view` lists it, `run` gives it to steps, `edit` pushes and deletes it
  project = 8,    ///< all names under its prefix, and its environments
};

struct right {
  role level = role::admin;
  resource on = resource::cluster;
  std::string name{}; ///< empty for the cluster and the metrics

  bool operator==(const right&) const = default;
};

std::string_view to_string(role x);
std::string_view to_string(resource x);

/// `cluster`, `workflow:etl`, `secret:db/*`.
std::string scope_text(const right& x);

/// `run on workflow:etl`.
std::string to_string(const right& x);

result<role> parse_role(std::string_view text);

/// Reads a role and what `scope_text` writes.
result<right> parse_right(std::string_view role_name, std::string_view scope);

} // namespace tutti::access
