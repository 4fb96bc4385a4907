#pragma once

#include "actors/transport/http_client/http_client.hpp"
#include "config/load/environment.hpp"

#include <functional>
#include <map>
#include <string>

namespace tutti::ctl {

struct invocation;

/// A server, and how to log in there.
struct context {
  std::string server{};
  client::credentials login{};
};

/// The file `tutti/contexts.json` in the user's folder of configuration.
struct context_file {
  std::string current{};
  std::map<std::string, context> contexts{};
};

/// Empty if there is no file.
result<context_file> read_contexts(const config::environment& variables);

/// Reads, changes and writes the file, while no other `tutti` does.
status change_contexts(const config::environment& variables,
                       const std::function<status(context_file&)>& change);

error unknown_context(const std::string& name);

/// Sets the context, server and credentials of a call. Those of a context go to its own server
/// only. With `may_be_new` the named context need not exist, or may get another server.
status apply_context(invocation& call, bool may_be_new);

} // namespace tutti::ctl
