#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::model {

/// Starts the permit tag of a connection, and its name among the secrets of a job. No secret has a
/// colon in its name.
inline constexpr std::string_view connection_prefix = "connection:";

inline constexpr char connections_table[] = "connections";

/// How to reach an external system. A record of the table `connections`. Stored.
struct connection {
  std::string name{};
  std::string kind{}; ///< from the scheme of the URL
  std::string url{};
  std::string description{};
  std::optional<std::int64_t> max_steps{};
  /// A JSON object for the driver. Any value in it may be `{"secret": NAME}`.
  std::string options{};
  std::vector<std::string> secrets{}; ///< all that `options` names
  std::int64_t version = 0;
  std::int64_t modify_time = 0;
  std::string modified_by{};

  template <class Self = connection>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "kind", &Self::kind),
                      field(3, "url", &Self::url), field(4, "description", &Self::description),
                      field(5, "max_steps", &Self::max_steps), field(6, "options", &Self::options),
                      field(7, "secrets", &Self::secrets), field(8, "version", &Self::version),
                      field(9, "modify_time", &Self::modify_time),
                      field(10, "modified_by", &Self::modified_by));
  }
};

status check_connection_name(std::string_view name);

/// Whether a key of the options or of a URL's query holds a credential, going by its name.
bool is_credential_key(std::string_view key);

/// The kind of a connection. Errors never quote the URL, which may have a password.
result<std::string> connection_kind_of(std::string_view url);

} // namespace tutti::model
