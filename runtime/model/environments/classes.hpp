#pragma once

#include "runtime/base/ordered_map.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// What a project file declares about environments. An `environment` argument is `PROJECT@NAME`.
namespace tutti::model {

struct project;

/// The key is a project, and the value its encoded `declared_environments`. Only a deployment to
/// production writes it. Protocol 6.
inline constexpr char environment_classes_table[] = "environment_classes";

/// Stored.
struct environment_class {
  std::string pattern{};
  ordered_map<std::string> params{};         ///< each value is JSON, with `{env}` and `{env_id}`
  ordered_map<std::string> connections{};    ///< those of the server, by the name that steps use
  std::optional<std::int64_t> lifetime_ms{}; ///< 0: unlimited
  std::optional<bool> triggers{};
  std::optional<std::int64_t> max_slots{};
  std::optional<std::int64_t> max_stored_bytes{};

  ordered_map<std::string> params_of(std::string_view environment) const;

  bool operator==(const environment_class&) const = default;

  template <class Self = environment_class>
  static constexpr auto fields() {
    return field_list(field(1, "pattern", &Self::pattern), field(2, "params", &Self::params),
                      field(3, "connections", &Self::connections),
                      field(4, "lifetime_ms", &Self::lifetime_ms),
                      field(5, "triggers", &Self::triggers),
                      field(6, "max_slots", &Self::max_slots),
                      field(7, "max_stored_bytes", &Self::max_stored_bytes));
  }
};

/// Stored.
struct declared_environments {
  std::vector<environment_class> classes{};
  std::vector<std::string> required_params{};
  bool has_personal_trials = false; ///< set by each deployment to production
  std::int64_t modify_time = 0;

  /// The most specific class that matches. Without one, a class with no pattern and no settings.
  const environment_class& class_of(std::string_view environment) const;

  bool operator==(const declared_environments&) const = default;

  template <class Self = declared_environments>
  static constexpr auto fields() {
    return field_list(field(1, "classes", &Self::classes),
                      field(2, "required_params", &Self::required_params),
                      field(3, "has_personal_trials", &Self::has_personal_trials),
                      field(4, "modify_time", &Self::modify_time));
  }
};

/// Whether this is the short name of an environment, or the start of one followed by `*`.
bool is_environment_pattern(std::string_view pattern);

bool matches_environment(std::string_view pattern, std::string_view environment);

/// Reads `7d`, or `none` as 0.
std::optional<std::int64_t> environment_lifetime_ms(std::string_view text);

/// The settings in force: those of the class replace the record's own. Never store the result.
project with_class_settings(project environment);

/// `trial-USER`. It ends with a digest if the user's name had to be changed.
std::string personal_environment_name(std::string_view user);

/// The secret `NAME` of the pattern `sales@pr-*` is the secret `sales.env--pr-.NAME` of the
/// project. Returns the part before `NAME`. The form is stored.
std::string pattern_secret_prefix(std::string_view full_pattern);

/// The stored names that can supply a secret, or a prefix of secrets, in the order of precedence.
/// For production, only the argument.
std::vector<std::string> secret_candidates(std::string_view stored_name);

} // namespace tutti::model
