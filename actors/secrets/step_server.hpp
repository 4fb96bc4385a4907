#pragma once

#include "config/options/node_options.hpp"

#include <cstdint>
#include <mutex>
#include <string>

namespace tutti::actors {

/// Where steps reach the API. Any thread may use it.
class step_server {
public:
  struct address {
    std::string url{};         ///< empty if none is known
    std::string certificate{}; ///< of the node, as PEM; empty without TLS
  };

  explicit step_server(const config::node_options& options)
    : named_url_(options.step_server),
      host_(options.http.host),
      certificate_file_(options.tls_cert) {}

  /// With TLS the host is one that the certificate names.
  address find(std::uint16_t port, bool is_local);

private:
  void read_certificate(const std::string& host);

  std::string named_url_;
  std::string host_;
  std::string certificate_file_;
  std::mutex lock_;
  std::string certificate_;
  std::string certified_host_;
};

} // namespace tutti::actors
