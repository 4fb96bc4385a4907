#include "config/options/blob_options.hpp"

namespace tutti::config {

bool is_s3_url(const std::string& location) {
  return location.starts_with("s3://");
}

status validate_blobs(const blob_options& options, bool backs_up_to_s3) {
  const auto& store = options.blob_store;
  if (is_s3_url(store))
    return unit{};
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
