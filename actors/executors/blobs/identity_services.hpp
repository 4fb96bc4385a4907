#pragma once

#include "actors/executors/blobs/s3_settings.hpp"

#include <atomic>
#include <chrono>

/// The protocols of the AWS services that issue the credentials of a role.
namespace tutti::blobs {

struct role_credentials {
  s3_credentials keys{};
  std::chrono::system_clock::time_point expiration{};
};

/// Completes the options from the `AWS_*` variables. It contacts no service.
/// @pre `s3_identity` is not `keys`
result<identity_settings> identity_settings_of(const config::s3_location& options,
                                               const std::string& region,
                                               const variable_reader& variables);

/// Makes one attempt. `ec::unavailable` if another may succeed. No error has a token or a key.
result<role_credentials> fetch_role_credentials(const identity_settings& settings,
                                                const s3_route& route,
                                                const std::atomic<bool>& stopping);

} // namespace tutti::blobs
