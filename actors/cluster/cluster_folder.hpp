#pragma once

#include "actors/transport/peer/trust.hpp"
#include "actors/transport/peer/words.hpp"
#include "runtime/cluster/placement.hpp"
#include "runtime/cluster/protocol.hpp"
#include "runtime/engine/messages/address.hpp"

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace tutti::config {

struct node_options;

} // namespace tutti::config

namespace tutti::actors {

/// What a node keeps of its cluster beside the shards: what it needs to speak to the others before
/// it can read anything. File `cluster` of the data folder, readable by its owner only.
struct cluster_seat {
  std::string cluster;
  cluster::node_no node = 0;
  std::string address; ///< at which others reach its links, `HOST:PORT`
  std::int64_t shards = 0;
  /// PEM; all empty where links are in the clear.
  std::string certificate;
  std::string key;
  std::string authority;
  /// Of the founder until the cluster keeps it.
  std::string authority_key;
  /// As this node has last heard of them.
  std::vector<link::member_address> members;
  /// This node began the cluster: its groups begin with it.
  bool founder = false;
  /// Of the word about members: an older one that somebody passes on is no news after a restart.
  std::uint64_t members_term = 0;
  std::uint64_t members_count = 0;
  /// The newest protocol that this node has heard the cluster use: an older program must not start.
  std::uint64_t protocol = 1;
  /// The cluster has taken this node out; the folder is of no use to it any more.
  bool removed = false;
  /// Another member has required a login. Only a start with `--login none` takes it back.
  bool login_required = false;
  std::string settings{}; ///< from the response to its join; the file `settings` supersedes them
  std::string listen{}; ///< where its links listen; empty: at `address`
  std::uint64_t authority_generation = 0;
  /// As in `link::node_identity`.
  std::string cross_chain{};
  std::vector<std::string> pinned{};

  bool operator==(const cluster_seat&) const = default;

  template <class self = cluster_seat>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "cluster", &self::cluster), model::field(2, "node", &self::node),
      model::field(3, "address", &self::address), model::field(4, "shards", &self::shards),
      model::field(5, "certificate", &self::certificate), model::field(6, "key", &self::key),
      model::field(7, "authority", &self::authority),
      model::field(8, "authority_key", &self::authority_key),
      model::field(9, "members", &self::members), model::field(10, "founder", &self::founder),
      model::field(11, "members_term", &self::members_term),
      model::field(12, "members_count", &self::members_count),
      model::field(13, "protocol", &self::protocol), model::field(14, "removed", &self::removed),
      model::field(15, "login_required", &self::login_required),
      model::field(270, "listen", &self::listen), model::field(1000, "settings", &self::settings),
      model::field(1020, "authority_generation", &self::authority_generation),
      model::field(1021, "cross_chain", &self::cross_chain),
      model::field(1022, "pinned", &self::pinned));
  }
};

/// How long certificates of nodes and of the authority hold, in days.
inline constexpr std::int64_t node_certificate_days = 3650;
/// A node gets a new one that long before.
inline constexpr std::int64_t renew_certificate_days = 365;
inline constexpr std::int64_t authority_certificate_days = 7300;

/// The seat of a node: as its folder says, or made now because the options ask to begin a cluster
/// or to join one; none for a node that is alone. `now_s` is Unix time. Errors say what to do.
/// @pre the data folder exists
result<std::optional<cluster_seat>> take_seat(const config::node_options& options,
                                              const std::string& version,
                                              const cluster::protocol_range& speaks,
                                              std::int64_t now_s);

/// Makes the data folder that of the first node of a new cluster. A node that waits to join on
/// this folder notices it. Refused if the folder belongs to a cluster, or a node in `join` listens.
/// @pre the data folder exists
status init_cluster(const config::node_options& options, std::int64_t now_s);

/// Writes the file anew, as one step.
status save_seat(const std::filesystem::path& data, const cluster_seat& what);

/// What this node shows to others; none where links are in the clear.
std::optional<link::node_identity> identity_of(const cluster_seat& what);

/// Whether both have the same CA, or one has a successor of the other's.
bool is_same_cluster(const cluster_seat& first, const cluster_seat& second);

/// Why a node that was removed does not start on its folder `data`.
error removed_seat(const std::string& data, const cluster_seat& seat);

} // namespace tutti::actors
