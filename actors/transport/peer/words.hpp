#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// What the ends of a link say to one another themselves. Sent as stored records: fields are added,
/// never changed (docs/develop/protocol.md).
namespace tutti::link {

using node_no = std::uint64_t;

/// Kinds of the link's own frames.
enum class word : std::uint16_t {
  hello = 1,
  ping = 2,
  pong = 3,
  join_request = 4,
  join_answer = 5,
  bye = 6,     ///< a sentence: why the other end closes
  removed = 7, ///< before `bye`: the cluster has taken the node out for ever
};

inline constexpr std::uint16_t first_user_kind = 16;

struct member_address {
  std::uint64_t node = 0;
  std::string address; ///< `host:port` of its links

  bool operator==(const member_address&) const = default;

  template <class self = member_address>
  static constexpr auto fields() {
    return field_list(model::field(1, "node", &self::node),
                      model::field(2, "address", &self::address));
  }
};

/// The first word of both ends. With certificates the name in them counts, and this must agree.
struct hello {
  std::uint64_t protocol_min = 0;
  std::uint64_t protocol_max = 0;
  std::string cluster;
  std::uint64_t node = 0;
  std::uint64_t incarnation = 0; ///< another one at each start of the process
  std::string version;           ///< of the program, for people
  /// `host:port` of its links now; empty from earlier programs. A node that comes back at another
  /// place is found by this.
  std::string address{};
  /// From the end that accepts: the members that it has a link to.
  std::vector<member_address> peers{};

  bool operator==(const hello&) const = default;

  template <class self = hello>
  static constexpr auto fields() {
    return field_list(model::field(1, "protocol_min", &self::protocol_min),
                      model::field(2, "protocol_max", &self::protocol_max),
                      model::field(3, "cluster", &self::cluster),
                      model::field(4, "node", &self::node),
                      model::field(5, "incarnation", &self::incarnation),
                      model::field(6, "version", &self::version),
                      model::field(7, "address", &self::address),
                      model::field(270, "peers", &self::peers));
  }
};

/// From a node without a certificate.
struct join_request {
  std::string secret;
  std::string key_request; ///< PEM
  std::string address;     ///< where its links will listen
  std::string version;
  std::uint64_t protocol_min = 1;
  std::uint64_t protocol_max = 1;

  bool operator==(const join_request&) const = default;

  template <class self = join_request>
  static constexpr auto fields() {
    return field_list(model::field(1, "secret", &self::secret),
                      model::field(2, "key_request", &self::key_request),
                      model::field(3, "address", &self::address),
                      model::field(4, "version", &self::version),
                      model::field(5, "protocol_min", &self::protocol_min),
                      model::field(6, "protocol_max", &self::protocol_max));
  }
};

struct join_answer {
  std::string refused; ///< a sentence; empty if accepted
  std::string cluster;
  std::uint64_t node = 0;
  std::string certificate;
  std::vector<member_address> members;
  std::int64_t shards = 0;    ///< of the cluster
  std::uint64_t protocol = 1; ///< that it uses
  bool try_later = false;     ///< refused only for now
  bool login_required = false;
  std::string settings{}; ///< an encoded `config::settings_state`
  /// As in `node_identity`; empty from release 0.4.0.
  std::string authority{};
  std::string cross_chain{};
  std::vector<std::string> pinned{};
  std::uint64_t authority_generation = 0;

  bool operator==(const join_answer&) const = default;

  template <class self = join_answer>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "refused", &self::refused), model::field(2, "cluster", &self::cluster),
      model::field(3, "node", &self::node), model::field(4, "certificate", &self::certificate),
      model::field(5, "members", &self::members), model::field(6, "shards", &self::shards),
      model::field(7, "protocol", &self::protocol), model::field(8, "try_later", &self::try_later),
      model::field(9, "login_required", &self::login_required),
      model::field(1000, "settings", &self::settings),
      model::field(1020, "authority", &self::authority),
      model::field(1021, "cross_chain", &self::cross_chain),
      model::field(1022, "pinned", &self::pinned),
      model::field(1023, "authority_generation", &self::authority_generation));
  }
};

} // namespace tutti::link
