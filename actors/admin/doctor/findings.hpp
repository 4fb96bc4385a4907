#pragma once

#include "actors/api/services/client_registry.hpp"
#include "actors/api/system/safety_responses.hpp"
#include "actors/security/authentication/token_store.hpp"
#include "runtime/cluster/health.hpp"
#include "runtime/cluster/membership.hpp"

/// The rules of `tutti admin doctor`, as pure functions. Times are ms since the epoch.
namespace tutti::doctor {

/// A certificate or token that ends. Sent: append fields only.
struct expiry {
  std::string kind{}; ///< the option that names its file, or a kind in findings.cpp
  std::string subject{};
  std::int64_t start_ms = 0;
  std::int64_t end_ms = 0; ///< 0: the file has no readable certificate

  /// In the last quarter of its life, for 30 days at most. Automatic renewals come earlier.
  bool is_due(std::int64_t now) const;

  template <class self = expiry>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &self::kind), field(2, "subject", &self::subject),
                      field(3, "start_ms", &self::start_ms), field(4, "end_ms", &self::end_ms));
  }
};

/// What only a member itself can check. Sent: append fields only.
struct member_report {
  std::vector<std::string> unsafe_options{};
  std::vector<expiry> expiries{};

  template <class self = member_report>
  static constexpr auto fields() {
    return field_list(model::field(1, "unsafe_options", &self::unsafe_options),
                      model::field(2, "expiries", &self::expiries));
  }
};

using finding = http::doctor_finding;

/// The credentials in the record store.
struct stored_credentials {
  std::optional<actors::client_authority> authority{};
  std::vector<actors::client_record> clients{};
  std::vector<auth::token_record> tokens{};
};

struct cluster_facts {
  std::map<cluster::node_no, member_report> reports{};
  cluster::cluster_record cluster{};
  std::vector<cluster::node_record> members{}; ///< empty on a single node
  std::vector<cluster::problem> problems{};
  std::optional<stored_credentials> stored{}; ///< none if they cannot be read
  std::vector<finding> settings{};
  std::vector<finding> storage{}; ///< the backup is configured, but fails
};

/// A chain ends with the first of its certificates, and a bundle of CAs with the last.
expiry expiry_of_pem(const std::string& kind, const std::string& subject, std::string_view pem);

std::vector<expiry> expiries_of(const stored_credentials& stored, std::int64_t now);

/// For those that are due, the earliest first, without duplicates.
std::vector<finding> expiry_findings(std::vector<expiry> expiries, std::int64_t now);

/// `bad_request` if `ignored` has a name that is no check.
result<std::vector<finding>> diagnose(const cluster_facts& facts,
                                      const std::vector<std::string>& ignored, std::int64_t now);

} // namespace tutti::doctor
