#pragma once

#include "runtime/model/secret.hpp"

#include <cstdint>
#include <string>

namespace tutti::engine {

/// On whose behalf a job runs, and which secrets it names. It holds no values. Sent between nodes.
struct credential_order {
  std::string workflow_id{}; ///< that has the definition
  std::string owner{};
  model::secret_references secrets{};
  /// For a step in a loop: the instance and run of `workflow_id`. Otherwise 0.
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  // Set only if the step has an identity token. Protocol 5.
  bool is_trial = false;
  std::int64_t timeout_ms = 0; ///< 0: the step has none

  bool operator==(const credential_order&) const = default;

  template <class self = credential_order>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "workflow_id", &self::workflow_id), field(2, "owner", &self::owner),
                      field(3, "secrets", &self::secrets),
                      field(110, "instance_id", &self::instance_id),
                      field(111, "run_id", &self::run_id), field(730, "is_trial", &self::is_trial),
                      field(731, "timeout_ms", &self::timeout_ms));
  }
};

} // namespace tutti::engine
