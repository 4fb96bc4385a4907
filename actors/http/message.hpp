#pragma once

#include "runtime/access/identity.hpp"
#include "runtime/base/error.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tutti::http {

class permissions;
struct audit_notes;

/// Names and values in the order of their appearance. A name may repeat.
using name_values = std::vector<std::pair<std::string, std::string>>;

/// What a connection shows of its client.
struct peer_facts {
  /// An IP address, or `local` for a Unix socket.
  std::string address{};
  bool tls = false;
  /// Of the client on a Unix socket, or on loopback with `server_options::identifies_accounts`.
  std::optional<std::uint32_t> uid{};
  /// Common name, organizations and end (ms since the epoch) of a verified client certificate.
  std::string certificate_user{};
  std::vector<std::string> certificate_groups{};
  std::int64_t certificate_end = 0;
  /// If the client is a trusted proxy: the address for which it says that it asks.
  std::string forwarded_for{};
};

/// One request as the server read it. All decoded texts are valid UTF-8, except the body.
struct request {
  /// As sent; methods are case sensitive.
  std::string method;
  /// As sent, still percent-encoded, without the query.
  std::string path;
  /// The path cut at its slashes, each piece decoded. A trailing slash gives an empty piece.
  std::vector<std::string> segments;
  /// Decoded, in order. A name without `=` has an empty value.
  name_values query;
  /// Headers; empty when absent.
  std::string content_type;
  std::string accept;
  /// Header `user`; `has_user` tells an absent one from an empty one.
  std::string user;
  bool has_user = false;
  std::string body;
  /// The decoded segments in the place of a route's placeholders; filled by the route table.
  name_values path_vars;
  /// `Host`, and what browsers say of the page that asks: `Origin`, `Sec-Fetch-Site` and
  /// `Sec-Fetch-Mode`. In lower case; empty when absent.
  std::string host;
  std::string origin;
  std::string fetch_site;
  std::string fetch_mode;
  /// Headers of caches and event streams; empty when absent.
  std::string accept_encoding{}; ///< in lower case
  std::string if_none_match{};
  std::string last_event_id{};
  std::string range{}; ///< header `Range`; empty when absent
  /// Headers with credentials; empty when absent.
  std::string authorization{};
  std::string cookie{};
  /// Those of `server_options::kept_headers`, with names in lower case.
  name_values headers{};
  peer_facts peer{};
  /// Set by whoever has verified the credentials, before the request is routed.
  access::identity caller{};
  /// Why the credential of the request has logged nobody in.
  std::optional<error> login_failure{};
  /// Set when the request is routed. Null where no login is needed.
  std::shared_ptr<permissions> rights{};
  /// `PROJECT@NAME`, or empty for production. Set when the request is routed; its path variables and
  /// query then have the stored names.
  std::string environment{};
  /// Null unless the request gets an entry in the audit log.
  std::shared_ptr<audit_notes> notes{};
  /// What links to this server start with. It is never part of `path`.
  std::string path_prefix{};
  /// From the start of the path, of which it is no part afterward. See account_key.hpp.
  std::string account_key{};
};

/// Which limit of the server a request counts against.
enum class request_class {
  ordinary,
  /// Mostly waits for something to happen. Bounded by the connections.
  waiting,
  /// A health check: answered at once, and never refused for load.
  health,
};

/// The continuation of a body that is too large to hold in memory.
struct body_remainder {
  std::uint64_t size = 0;
  /// Produces the next piece and passes it on, from any thread. It must not wait. It is called when
  /// the client has taken all earlier bytes. After an error the connection is closed.
  std::function<void(std::function<void(result<std::string>)>)> read_next{};
};

struct response {
  unsigned status = 200;
  /// Not sent when the body is empty.
  std::string content_type = "application/json";
  std::string body;
  std::optional<unsigned> retry_after_s;
  /// More headers, such as `Allow`. Line breaks in them are sent as blanks.
  name_values headers;
  /// Of an error, as in `error`. Only the RFC 9457 form shows them.
  std::string_view reason{};
  std::string reason_fields{};
  /// Follows `body`, and counts toward `Content-Length`.
  body_remainder remainder{};
};

/// Whether the answer may have `Content-Encoding: gzip`.
bool accepts_gzip(const request& asked);

/// The first value of a name, or null.
const std::string* find_value(const name_values& in, std::string_view name);

} // namespace tutti::http
