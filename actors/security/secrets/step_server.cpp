#include "actors/security/secrets/step_server.hpp"

#include "actors/security/secrets/key_material.hpp"
#include "runtime/base/log.hpp"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

// Determines how steps reach the API: the URL for `$TUTTI_SERVER`, and with TLS the certificates to
// trust. The listening address is often unusable as it is, because it is a wildcard, is loopback
// for a step on another machine, or is not covered by the certificate. So the host is taken from
// the certificate where necessary. The file is read at each use, to follow renewals, and only its
// certificates are passed on, never a private key in it.
namespace tutti::actors {

namespace {

using certificate_ptr = std::unique_ptr<X509, void (*)(X509*)>;

/// The certificates of a PEM file, without the private key that it may also hold.
std::string certificates_in_file(const std::string& file) {
  constexpr std::string_view first_line = "-----BEGIN CERTIFICATE-----";
  constexpr std::string_view last_line = "-----END CERTIFICATE-----";
  const auto text = file.empty() ? result<std::string>{std::string{}} : read_key_material(file);
  std::string certificates;
  for (std::size_t end = 0; text;) {
    const auto begin = text->find(first_line, end);
    end = text->find(last_line, begin);
    if (end == std::string::npos)
      break;
    certificates.append(*text, begin, end + last_line.size() - begin).append("\n");
  }
  return certificates;
}

std::vector<certificate_ptr> parse_certificates(const std::string& pem) {
  const std::unique_ptr<BIO, int (*)(BIO*)> in{BIO_new_mem_buf(pem.c_str(), -1), BIO_free};
  std::vector<certificate_ptr> chain;
  while (auto* one = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr))
    chain.emplace_back(one, X509_free);
  return chain;
}

/// Empty for what is neither a DNS name nor an address.
std::string host_in_alt_name(const GENERAL_NAME& name) {
  if (name.type == GEN_DNS)
    return {reinterpret_cast<const char*>(name.d.dNSName->data),
            static_cast<std::size_t>(name.d.dNSName->length)};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (name.type == GEN_IPADD && (name.d.ip->length == 4 || name.d.ip->length == 16))
    ::inet_ntop(name.d.ip->length == 4 ? AF_INET : AF_INET6, name.d.ip->data, text.data(),
                INET6_ADDRSTRLEN);
  return text.data();
}

struct certified_names {
  std::string host{};           ///< empty if the certificate names none
  std::string wildcard_match{}; ///< some name that it covers by a wildcard
};

/// The name under which to reach this server: `host` if the certificate covers it, and otherwise
/// the first host that the certificate names. If it has only wildcards, the result is a made-up
/// name that matches one, for the TLS handshake.
certified_names names_of_certificate(X509* certificate, const std::string& host) {
  if (X509_check_ip_asc(certificate, host.c_str(), 0) == 1
      || X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1)
    return {host};
  if (host == "127.0.0.1" && X509_check_host(certificate, "localhost", 0, 0, nullptr) == 1)
    return {"localhost"};
  const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> names{
    static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
    GENERAL_NAMES_free};
  certified_names found;
  for (auto i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto name = host_in_alt_name(*sk_GENERAL_NAME_value(names.get(), i));
    if (name.starts_with('*'))
      found.wildcard_match = "tutti" + name.substr(1);
    else if (!name.empty())
      return {name};
  }
  return found;
}

/// Whether a CA in the chain has issued its first certificate.
bool has_issuing_ca(const std::vector<certificate_ptr>& chain) {
  return std::any_of(chain.begin() + 1, chain.end(), [&](const certificate_ptr& ca) {
    return X509_check_issued(ca.get(), chain.front().get()) == X509_V_OK;
  });
}

} // namespace

status step_server::check(const config::node_options& options) {
  const auto usable = options.tls_ca.empty()
                      || !parse_certificates(certificates_in_file(options.tls_ca)).empty();
  ERR_clear_error();
  if (!usable)
    return bad_request("tls-ca " + options.tls_ca
                       + " cannot be read, holds no certificate in PEM, or is larger than 64 KiB");
  return unit{};
}

step_server::address step_server::find(std::uint16_t port, bool is_local) {
  auto host = host_ == "0.0.0.0" ? "127.0.0.1" : host_ == "::" ? "::1" : host_;
  const std::lock_guard guard{lock_};
  if (!certificate_file_.empty())
    read_certificate(host);
  if (!certified_host_.empty())
    host = certified_host_;
  address out{named_url_, certificate_};
  // A loopback address is useless to a step on another machine, which then gets no URL.
  if (out.url.empty()
      && (is_local || !(host.starts_with("127.") || host == "::1" || host == "localhost")))
    out.url = (certificate_file_.empty() ? "http://" : "https://")
              + config::print_endpoint({host, port});
  if (named_url_.empty() && !out.url.empty())
    out.tls_name = tls_name_;
  return out;
}

void step_server::read_certificate(const std::string& host) {
  const auto own = certificates_in_file(certificate_file_);
  auto pem = own + certificates_in_file(ca_file_);
  if (own.empty() || pem == certificate_)
    return;
  if (const auto chain = parse_certificates(pem); !chain.empty()) {
    certificate_ = std::move(pem);
    auto names = names_of_certificate(chain.front().get(), host);
    certified_host_ = std::move(names.host);
    tls_name_ = std::move(names.wildcard_match);
    if (certified_host_.empty() && named_url_.empty())
      log::warning("step-server-not-certified",
                   {{"host", host},
                    {"why", "tls-cert does not cover the address that steps get as TUTTI_SERVER; "
                            "set step-server to a URL that it covers"}});
    if (!has_issuing_ca(chain))
      log::warning("step-ca-unknown",
                   {{"why",
                     "neither tls-cert nor tls-ca holds the issuing CA, so running steps cannot "
                     "call the API after a renewal unless the system trusts that CA; set tls-ca, "
                     "or replace a self-signed certificate only while no step is running"}});
  }
  ERR_clear_error();
}

} // namespace tutti::actors
