#pragma once

#include "runtime/base/ordered_map.hpp"
#include "runtime/model/fields.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// How a step names secrets. References are members of the definition and never params, so nothing
/// that a run is given can make one.
namespace tutti::model {

struct step;

inline constexpr std::size_t secret_name_max = 200;
inline constexpr std::size_t secrets_per_step_max = 128;

/// Stored: append only.
enum class secret_form : std::uint8_t {
  variable = 0,
  file = 1, ///< the variable holds the path
};

std::string_view to_string(secret_form x);
std::optional<secret_form> parse_secret_form(std::string_view any_case);

struct secret_reference {
  std::string secret{};
  std::optional<secret_form> as{};
  std::optional<std::string> prefix{}; ///< put before the value, such as `Bearer `
  std::optional<bool> mask{};          ///< false: the value may appear in logs and outputs

  /// It stands for all secrets with a prefix, as one JSON object.
  bool is_wildcard() const { return secret.ends_with("/*"); }

  bool operator==(const secret_reference&) const = default;

  template <class self = secret_reference>
  static constexpr auto fields() {
    return field_list(field(1, "secret", &self::secret), field(2, "as", &self::as),
                      field(3, "prefix", &self::prefix), field(120, "mask", &self::mask));
  }
};

/// In an HTTP step, the secret of this name is the URL. No header has such a name.
inline constexpr char url_secret_key[] = ":url";

/// A reference to `oidc:AUDIENCE` stands for an identity token of the step, which is not stored.
inline constexpr std::string_view identity_token_prefix = "oidc:";

inline bool is_identity_token(std::string_view name) {
  return name.starts_with(identity_token_prefix);
}

/// After the audience, it requests a subject without the workflow. Protocol 6.
inline constexpr std::string_view project_subject_suffix = "#project";

/// @pre `is_identity_token(name)`
std::string_view identity_audience(std::string_view name);

/// By the name of the variable; in an HTTP step, of the header.
using secret_references = ordered_map<secret_reference>;

/// What is wrong with the name of a secret; empty if nothing is.
std::string secret_name_flaw(std::string_view name);

/// The first mistake in the `secrets` of the steps, also within loops; empty if there is none.
std::string secrets_flaw(const std::vector<step>& steps);

} // namespace tutti::model
