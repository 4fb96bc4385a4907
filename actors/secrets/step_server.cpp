#include "actors/secrets/step_server.hpp"

#include "actors/secrets/key_material.hpp"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>

namespace tutti::actors {

namespace {

/// The file may hold the private key as well, which no step must get.
std::string first_certificate_in(const std::string& pem) {
  constexpr std::string_view last_line = "-----END CERTIFICATE-----";
  const auto begin = pem.find("-----BEGIN CERTIFICATE-----");
  const auto end = pem.find(last_line, begin);
  return end == std::string::npos ? "" : pem.substr(begin, end + last_line.size() - begin) + "\n";
}

/// Empty for a wildcard, and for what is neither a DNS name nor an address.
std::string host_in_alt_name(const GENERAL_NAME& name) {
  if (name.type == GEN_DNS) {
    const std::string text{reinterpret_cast<const char*>(name.d.dNSName->data),
                           static_cast<std::size_t>(name.d.dNSName->length)};
    return text.starts_with('*') ? "" : text;
  }
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (name.type == GEN_IPADD && (name.d.ip->length == 4 || name.d.ip->length == 16))
    ::inet_ntop(name.d.ip->length == 4 ? AF_INET : AF_INET6, name.d.ip->data, text.data(),
                INET6_ADDRSTRLEN);
  return text.data();
}

/// `host` if the certificate is good for it, else the first host that it names.
std::string host_of_certificate(const std::string& pem, const std::string& host) {
  const std::unique_ptr<BIO, int (*)(BIO*)> in{BIO_new_mem_buf(pem.c_str(), -1), BIO_free};
  const std::unique_ptr<X509, void (*)(X509*)> x{
    PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr), X509_free};
  if (!x || X509_check_ip_asc(x.get(), host.c_str(), 0) == 1
      || X509_check_host(x.get(), host.data(), host.size(), 0, nullptr) == 1)
    return host;
  if (host == "127.0.0.1" && X509_check_host(x.get(), "localhost", 0, 0, nullptr) == 1)
    return "localhost";
  const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> names{
    static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(x.get(), NID_subject_alt_name, nullptr, nullptr)),
    GENERAL_NAMES_free};
  for (auto i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (auto named = host_in_alt_name(*sk_GENERAL_NAME_value(names.get(), i)); !named.empty())
      return named;
  return host;
}

} // namespace

step_server::address step_server::find(std::uint16_t port, bool is_local) {
  auto host = host_ == "0.0.0.0" ? "127.0.0.1" : host_ == "::" ? "::1" : host_;
  const std::lock_guard guard{lock_};
  if (!certificate_file_.empty())
    read_certificate(host);
  if (!certified_host_.empty())
    host = certified_host_;
  address out{named_url_, certificate_};
  if (out.url.empty()
      && (is_local || !(host.starts_with("127.") || host == "::1" || host == "localhost")))
    out.url = (certificate_file_.empty() ? "http://" : "https://")
              + config::print_endpoint({host, port});
  return out;
}

void step_server::read_certificate(const std::string& host) {
  const auto text = read_key_material(certificate_file_);
  auto found = text ? first_certificate_in(*text) : std::string{};
  if (found.empty() || found == certificate_)
    return;
  certificate_ = std::move(found);
  certified_host_ = host_of_certificate(certificate_, host);
  ERR_clear_error();
}

} // namespace tutti::actors
