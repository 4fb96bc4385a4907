#include "config/options/blob_options.hpp"

#include "config/options/s3_location.hpp"

namespace tutti::config {

bool is_s3_url(const std::string& location) {
  return location.starts_with("s3://");
}

status validate_s3(const s3_options& options, const std::string& prefix) {
  const auto& identity = options.s3_identity;
  const auto& encryption = options.s3_encryption;
  const auto uses_kms = encryption == "aws:kms" || encryption == "aws:kms:dsse";
  if (identity != "keys" && identity != "web-identity" && identity != "container"
      && identity != "instance")
    return bad_request(prefix + "identity is '" + identity
                       + "'; expected keys, web-identity, container or instance");
  if (encryption != "default" && encryption != "AES256" && !uses_kms)
    return bad_request(prefix + "encryption is '" + encryption
                       + "'; expected default, AES256, aws:kms or aws:kms:dsse");
  if (identity != "keys" && !options.s3_credentials_file.empty())
    return bad_request(prefix + "credentials-file has no effect with " + prefix + "identity "
                       + identity + "; remove one of them");
  if (identity == "keys" && !options.s3_identity_endpoint.empty())
    return bad_request(prefix + "identity-endpoint has no effect unless " + prefix
                       + "identity is web-identity, container or instance");
  if (!uses_kms && !options.s3_kms_key.empty())
    return bad_request(prefix + "kms-key has no effect unless " + prefix
                       + "encryption is aws:kms or aws:kms:dsse");
  return unit{};
}

status validate_s3_location(const std::string& name, const std::string& location,
                            const s3_options& defaults) {
  if (is_s3_url(location))
    if (const auto parsed = parse_s3_location(location, defaults); !parsed)
      return bad_request(name + ": " + parsed.error().message);
  return unit{};
}

status validate_blobs(const blob_options& options, bool backs_up_to_s3) {
  TUTTI_TRY(validate_s3(options));
  const auto& store = options.blob_store;
  if (is_s3_url(store))
    return validate_s3_location("blob-store", store, options);
  if (store.find(":/") != std::string::npos)
    return bad_request("blob-store is '" + store + "'; expected a directory or s3://BUCKET/PREFIX");
  if (backs_up_to_s3)
    return unit{};
  if (!options.s3_endpoint.empty() || !options.s3_region.empty()
      || !options.s3_credentials_file.empty() || !options.s3_ca_file.empty())
    return bad_request("s3-endpoint, s3-region, s3-credentials-file and s3-ca-file have no effect "
                       "unless blob-store or backup-to is s3://BUCKET/PREFIX");
  return unit{};
}

} // namespace tutti::config
