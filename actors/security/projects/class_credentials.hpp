#pragma once

#include "runtime/base/error.hpp"

#include <map>
#include <string>
#include <string_view>

/// Finds the secrets and connections that environments share. Each function takes a stored name,
/// and may wait for another node.
namespace tutti::actors {

class record_store;

/// The secret that supplies the value. The argument if there is no other, as in production.
result<std::string> secret_source(record_store& records, const std::string& name);

/// The same for all secrets with a prefix, by the rest of their names.
result<std::map<std::string, std::string>> secret_sources(record_store& records,
                                                          std::string_view prefix);

/// The connection that the class gives for this name, else the argument. With `checks_rights`, it
/// fails unless the class may give it.
result<std::string> connection_source(record_store& records, const std::string& name,
                                      bool checks_rights = false);

} // namespace tutti::actors
