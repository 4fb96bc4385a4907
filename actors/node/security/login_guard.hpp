#pragma once

#include "config/options/node_options.hpp"

#include <cstdint>

/// Keeps a node from serving openly by accident.
namespace tutti::actors {

/// How a data folder has been served. Its file `login` holds one of these words; a folder with data
/// and without that file is of an earlier release, and counts as `open`.
enum class login_history : std::uint8_t {
  loopback, ///< not yet, or on loopback only
  open,
  required,
};

/// Call it before the node starts. Turns `auto` into `required` where the folder, other options
/// or a cluster beyond loopback demand it. Otherwise, `auto` is rejected beyond loopback.
result<login_history> settle_login(config::node_options& options, bool loopback);

/// Call it when the API listens: remembers how it is served, and warns of what is unsafe.
status record_login(const config::node_options& options, bool loopback, login_history before);

} // namespace tutti::actors
