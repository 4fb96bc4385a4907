#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/connections/connection.hpp"

#include <string>
#include <vector>

/// Reads the connections of the cluster. It checks no permissions. For threads that may wait.
namespace tutti::actors {

class record_store;
class secret_store;

using model::connections_table;

result<model::connection> find_connection(record_store& records, const std::string& name);

/// Clear values. Never stored or logged.
struct resolved_connection {
  /// The file that a job gets: `name`, `kind`, `url`, and `options` with the values of secrets.
  std::string json{};
  std::vector<std::string> masked{};
  std::vector<std::string> masked_names{}; ///< of the secret of each masked value
};

result<resolved_connection> resolve_connection(record_store& records, const secret_store& secrets,
                                               const std::string& name);

} // namespace tutti::actors
