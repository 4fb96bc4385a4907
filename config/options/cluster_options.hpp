#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The options that say where a node and its peers are.
namespace tutti::config {

struct node_options;

/// An address to listen on that names no machine.
bool is_wildcard(std::string_view host);

/// Whether the options or the data directory make the node a member of a cluster.
bool is_cluster_member(const node_options& options);

/// `HOST:PORT` at which other nodes reach this one.
std::string advertised_address(const node_options& options);

/// The addresses in `join`, without those of this node.
std::vector<std::string> join_addresses_of(const node_options& options);

/// Checks `advertise`, `join`, `zone` and `init-cluster`.
status validate_cluster(const node_options& options);

} // namespace tutti::config
