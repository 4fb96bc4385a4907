#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

struct ssl_ctx_st;

namespace tutti::net {

/// What a TLS server shows and trusts, following its PEM files. Any thread may use it.
class tls_certificates {
public:
  /// `client_ca` may be empty.
  tls_certificates(std::string cert, std::string key, std::string client_ca);

  /// Reads the files if they have changed since the last call. After an error the old ones stay.
  status refresh();

  /// For a new connection. @pre one `refresh` has succeeded
  std::shared_ptr<ssl_ctx_st> current();

private:
  result<std::shared_ptr<ssl_ctx_st>> load() const;

  const std::string cert_;
  const std::string key_;
  const std::string client_ca_;
  std::mutex lock_;
  std::vector<std::int64_t> stamps_;
  std::shared_ptr<ssl_ctx_st> context_;
};

} // namespace tutti::net
