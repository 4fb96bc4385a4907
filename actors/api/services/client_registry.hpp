#pragma once

#include "actors/transport/peer/trust.hpp"
#include "runtime/access/identity.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace tutti::actors {

class record_store;

/// A token for a service, and with it all certificates that descend from it. Stored under its id:
/// append members only. Times are ms since the epoch.
struct client_record {
  std::string id{};
  std::string name{};
  std::string digest{}; ///< of the token's secret
  std::string created_by{};
  std::int64_t create_time = 0;
  std::int64_t token_end = 0;
  std::int64_t uses_max = 0;
  /// Digests of the requests that have used the token. One that comes again is not counted.
  std::vector<std::string> uses{};
  std::int64_t certificate_ms = 0;  ///< how long each certificate holds
  std::int64_t certificate_end = 0; ///< of the newest one
  /// For executors: it has any number of uses, and `token_end` 0 means that it does not expire.
  bool for_executors = false;

  template <class self = client_record>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "id", &self::id), field(2, "name", &self::name),
                      field(3, "digest", &self::digest), field(4, "created_by", &self::created_by),
                      field(5, "create_time", &self::create_time),
                      field(6, "token_end", &self::token_end),
                      field(7, "uses_max", &self::uses_max), field(8, "uses", &self::uses),
                      field(9, "certificate_ms", &self::certificate_ms),
                      field(10, "certificate_end", &self::certificate_end),
                      field(250, "for_executors", &self::for_executors));
  }
};

/// The services that may connect, and the authority that signs their certificates. That is not the
/// authority of the members, so no node of any release takes a service for a member.
/// Calls may wait for the disk and for other nodes.
class client_registry {
public:
  explicit client_registry(std::shared_ptr<record_store> records) : records_(std::move(records)) {}

  /// Fills in id and digest, stores the record, and gives the token.
  result<std::string> make_token(client_record& wanted) const;

  result<std::vector<client_record>> list() const;

  /// Ends the token with this id, or all with this name. Gives their number.
  result<std::size_t> revoke(const std::string& id_or_name) const;

  /// A certificate for the holder of a token.
  result<std::string> enrol(const std::string& secret, const std::string& key_request,
                            std::int64_t now) const;

  /// The same for an executor, which keeps it in memory. Nothing is stored.
  result<std::string> enrol_executor(const std::string& secret, const std::string& key_request,
                                     std::int64_t now) const;

  /// The token of the executor pod with this encoded grant. Nothing is stored.
  result<std::string> make_pod_token(const std::string& grant, std::int64_t now) const;

  /// `ec::unauthorized` unless the id is that of a token for executors.
  status check_executor(const std::string& id) const;

  /// A certificate for a service that has shown a valid one.
  result<std::string> renew(const std::string& id, const std::string& key_request,
                            std::int64_t now) const;

  /// `ec::unauthorized` once it is revoked.
  result<access::identity> identify(const std::string& id) const;

  /// What a node shows to services.
  result<link::node_identity> identity_of_node(std::uint64_t node, std::int64_t now) const;

private:
  struct versioned {
    client_record record;
    std::int64_t version = 0;
  };

  result<versioned> find(const std::string& id) const;
  result<versioned> find_token(const std::string& secret, std::int64_t now) const;
  result<std::string> enrol_pod(const std::string& secret, const std::string& key_request,
                                std::int64_t now) const;
  result<link::credential> authority(std::int64_t now) const;
  result<std::string> certify(versioned client, const std::string& key_request,
                              std::int64_t now) const;

  std::shared_ptr<record_store> records_;
};

} // namespace tutti::actors
