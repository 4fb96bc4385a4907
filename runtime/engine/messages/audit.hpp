#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::engine {

/// One change or refusal. Stored.
struct audit_entry {
  time_ms time = 0;
  std::string user{};
  std::string login{}; ///< how the user was recognised
  std::string via{};   ///< the service or step that acted for the user
  std::string from{};
  std::string method{};
  std::string path{};
  std::string right{};
  std::int64_t status = 0;
  std::string detail{};
  std::string credential{}; ///< names the token or certificate

  template <class self = audit_entry>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "time", &self::time), field(2, "user", &self::user),
                      field(3, "login", &self::login), field(4, "via", &self::via),
                      field(5, "from", &self::from), field(6, "method", &self::method),
                      field(7, "path", &self::path), field(8, "right", &self::right),
                      field(9, "status", &self::status), field(10, "detail", &self::detail),
                      field(11, "credential", &self::credential));
  }
};

/// A node stores entries. It sends one batch at a time, and repeats it until it is confirmed.
struct append_audit {
  static constexpr message_traits traits{.name = "append_audit", .protocol = 3, .idempotent = true};

  std::uint64_t node = 0;
  std::string batch_id{};
  std::vector<audit_entry> entries{};
  std::int64_t retention_ms = 0; ///< 0: no bound
  std::int64_t max_bytes = 0;

  template <class self = append_audit>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "node", &self::node), field(2, "batch_id", &self::batch_id),
                      field(3, "entries", &self::entries),
                      field(4, "retention_ms", &self::retention_ms),
                      field(5, "max_bytes", &self::max_bytes));
  }
};

} // namespace tutti::engine
