#include "actors/cluster/cluster_folder.hpp"

#include "actors/transport/peer/durable_file.hpp"
#include "actors/transport/peer/join.hpp"
#include "config/options/node_options.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <chrono>
#include <fstream>
#include <iterator>
#include <thread>

namespace tutti::actors {

namespace {

constexpr std::int64_t day_s = 24 * 3600;
constexpr auto join_patience = std::chrono::seconds{20};
/// Nodes that start together find each other in this time.
constexpr auto join_again_for = std::chrono::seconds{60};
constexpr auto join_pause = std::chrono::seconds{1};

std::filesystem::path file_of(const std::filesystem::path& data) {
  return data / "cluster";
}

link::validity holds(std::int64_t now_s, std::int64_t days) {
  // Clocks of nodes differ a little.
  return {now_s - day_s, now_s + days * day_s};
}

result<cluster_seat> read_seat(const std::filesystem::path& file) {
  std::ifstream in{file, std::ios::binary};
  std::string bytes{std::istreambuf_iterator<char>{in}, {}};
  auto seat = model::decode<cluster_seat>(bytes);
  if (!in || !seat || seat->node == 0 || seat->shards < 1)
    return error{ec::corrupt, "file " + file.string()
                                + " does not say which node of which cluster this is; restore it "
                                  "from a backup of the data folder, or remove the folder and join "
                                  "as a new node"};
  return seat;
}

/// An address is tried before the folder or the cluster remembers it.
status try_listen(const config::node_options& options, bool in_clear) {
  const auto where = config::read_endpoint(options.listen);
  if (!where)
    return where.error();
  return link::check_listen(where->host, where->port, in_clear);
}

result<cluster_seat> found(const config::node_options& options, std::int64_t now_s) {
  cluster_seat out;
  out.cluster = options.cluster_name;
  out.node = 1;
  out.address = options.listen;
  out.shards = options.shards;
  out.founder = true;
  if (options.insecure)
    return out;
  auto authority = link::make_authority(out.cluster, holds(now_s, authority_certificate_days));
  auto key = link::make_key_request();
  if (!authority || !key)
    return authority ? key.error() : authority.error();
  auto own = link::issue(*authority, key->request, {out.cluster, out.node},
                         holds(now_s, node_certificate_days));
  if (!own)
    return own.error();
  out.certificate = std::move(*own);
  out.key = std::move(key->key);
  out.authority = std::move(authority->certificate);
  out.authority_key = std::move(authority->key);
  return out;
}

/// Until somebody answers: the members may be starting, or without a leader just now.
result<link::joined> ask_for_seat(const config::node_options& options, const link::newcomer& self) {
  std::optional<link::join_token> token;
  if (!options.insecure) {
    const auto text = config::token_of(options);
    if (!text)
      return text.error();
    auto read = link::parse_token(*text);
    if (!read)
      return error{ec::bad_request,
                   (options.token_file.empty() ? "--token" : "--token-file " + options.token_file)
                     + ": " + read.error().message};
    token = std::move(*read);
  }
  const auto until = std::chrono::steady_clock::now() + join_again_for;
  for (;;) {
    auto got = token ? link::join_cluster(options.join, *token, self, join_patience)
                     : link::join_in_clear(options.join, self, join_patience);
    const auto left = until - std::chrono::steady_clock::now();
    if (got || got.error().code != ec::unavailable || left <= join_pause)
      return got;
    log::warning(
      "join-waits",
      {{"why", got.error().message},
       {"seconds-left",
        std::to_string(std::chrono::duration_cast<std::chrono::seconds>(left).count())}});
    std::this_thread::sleep_for(join_pause);
  }
}

result<cluster_seat> join(const config::node_options& options, const std::string& version,
                          const cluster::protocol_range& speaks) {
  if (std::filesystem::exists(std::filesystem::path{options.data} / "format"))
    return error{ec::precondition_failed,
                 "data folder " + options.data
                   + " has data of its own, which a cluster cannot take over; join with an empty "
                     "folder"};
  auto key = link::make_key_request();
  if (!key)
    return key.error();
  const link::newcomer self{options.listen, version, speaks.min, speaks.max, std::move(*key)};
  auto got = ask_for_seat(options, self);
  if (!got)
    return got.error();
  cluster_seat out;
  out.cluster = got->answer.cluster;
  out.node = got->answer.node;
  out.address = options.listen;
  out.shards = got->answer.shards;
  out.certificate = got->identity.own.certificate;
  out.key = got->identity.own.key;
  out.authority = got->identity.authority;
  out.members = got->answer.members;
  out.protocol = got->answer.protocol;
  out.login_required = got->answer.login_required;
  if (out.node == 0 || out.shards < 1)
    return error{ec::internal, "the node at " + options.join + " did not say which node this is"};
  return out;
}

} // namespace

result<std::optional<cluster_seat>> take_seat(const config::node_options& options,
                                              const std::string& version,
                                              const cluster::protocol_range& speaks,
                                              std::int64_t now_s) {
  const std::filesystem::path data{options.data};
  if (std::filesystem::exists(file_of(data))) {
    auto seat = read_seat(file_of(data));
    if (!seat)
      return seat.error();
    if (seat->removed)
      return removed_seat(options.data, *seat);
    if (seat->protocol > speaks.max)
      return error{ec::precondition_failed,
                   "the cluster of data folder " + options.data + " uses protocol "
                     + std::to_string(seat->protocol) + ", this program speaks no newer one than "
                     + std::to_string(speaks.max) + "; install the release of the other nodes"};
    if (!options.listen.empty() && options.listen != seat->address) {
      if (auto ok = try_listen(options, seat->certificate.empty()); !ok)
        return ok.error();
      seat->address = options.listen;
      if (auto ok = save_seat(data, *seat); !ok)
        return ok.error();
    }
    return std::optional{std::move(*seat)};
  }
  if (options.listen.empty() && options.insecure)
    return error{ec::bad_request,
                 "insecure is about the links between nodes, and this node would be alone: name "
                 "with --listen where others reach it, or leave it out"};
  if (options.listen.empty())
    return std::optional<cluster_seat>{};
  if (auto ok = try_listen(options, options.insecure); !ok)
    return ok.error();
  auto made = options.join.empty() ? found(options, now_s) : join(options, version, speaks);
  if (!made)
    return made.error();
  if (auto ok = save_seat(data, *made); !ok)
    return ok.error();
  return std::optional{std::move(*made)};
}

status save_seat(const std::filesystem::path& data, const cluster_seat& what) {
  return write_durable_file(file_of(data), model::encode(what));
}

std::optional<link::node_identity> identity_of(const cluster_seat& what) {
  if (what.certificate.empty())
    return std::nullopt;
  return link::node_identity{{what.certificate, what.key}, what.authority};
}

error removed_seat(const std::string& data, const cluster_seat& seat) {
  return {ec::precondition_failed,
          "data directory " + data + " was that of node " + std::to_string(seat.node)
            + ", which was permanently removed from the cluster '" + seat.cluster
            + "'; to join as a new node, name an empty directory with --data, a "
              "member with --join and a new token"};
}

} // namespace tutti::actors
