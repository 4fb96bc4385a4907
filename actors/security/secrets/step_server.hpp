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
    std::string certificate{}; ///< of the node and its issuers, as PEM; empty without TLS
    /// Not empty: the certificate does not cover the host of `url`, but covers this name.
    std::string tls_name{};
  };

  explicit step_server(const config::node_options& options)
    : named_url_(options.step_server),
      host_(options.http.host),
      certificate_file_(options.tls_cert),
      ca_file_(options.tls_ca) {}

  /// Fails if `tls-ca` is set and holds no certificate.
  static status check(const config::node_options& options);

  /// With TLS the host is one that the certificate names, if possible. Logs what would make steps
  /// fail, once for each certificate.
  address find(std::uint16_t port, bool is_local);

private:
  void read_certificate(const std::string& host);

  std::string named_url_;
  std::string host_;
  std::string certificate_file_;
  std::string ca_file_;
  std::mutex lock_;
  std::string certificate_;
  std::string certified_host_;
  std::string tls_name_;
};

} // namespace tutti::actors
