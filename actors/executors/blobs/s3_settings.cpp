#include "actors/executors/blobs/s3_settings.hpp"

#include "actors/executors/http/http_client.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <map>

namespace tutti::blobs {

namespace {

bool is_s3_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z') || c == '-' || c == '.' || c == '_';
  });
}

bool is_printable_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; });
}

/// No error repeats a value.
result<s3_credentials> checked_credentials(s3_credentials keys, std::string_view source) {
  if (!is_printable_ascii(keys.access_key_id) || !is_printable_ascii(keys.session_token))
    return bad_request(fmt::format(
      "the S3 access key ID or session token in {} has a space or a non-ASCII character", source));
  return keys;
}

/// Keys before the first section belong to `default`.
std::map<std::string, s3_credentials> parse_s3_profiles(std::string text) {
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; text.starts_with(bom))
    text.erase(0, bom.size());
  std::replace(text.begin(), text.end(), '\r', '\n');
  std::map<std::string, s3_credentials> profiles;
  std::string section = "default";
  for (const auto& raw_line : split_list(text, '\n')) {
    const auto line = trimmed(raw_line);
    if (line.starts_with('['))
      section = trimmed(line.substr(1, line.find(']') - 1));
    const auto equals = line.find('=');
    if (equals == std::string_view::npos)
      continue;
    const auto name = lower(trimmed(line.substr(0, equals)));
    const auto value = trimmed(trimmed(line.substr(equals + 1)), "\"'");
    if (name == "aws_access_key_id")
      profiles[section].access_key_id = value;
    else if (name == "aws_secret_access_key")
      profiles[section].secret_access_key = value;
    else if (name == "aws_session_token")
      profiles[section].session_token = value;
  }
  return profiles;
}

/// Amazon's wildcard certificate does not cover a bucket name with dots.
std::string bucket_url_of(std::string_view endpoint, const std::string& bucket,
                          const std::string& region) {
  if (!endpoint.empty())
    return fmt::format("{}/{}", trimmed(endpoint, "/"), bucket);
  if (bucket.find('.') != std::string::npos)
    return fmt::format("https://s3.{}.amazonaws.com/{}", region, bucket);
  return fmt::format("https://{}.s3.{}.amazonaws.com", bucket, region);
}

} // namespace

result<s3_location> parse_s3_url(std::string_view url) {
  constexpr std::string_view scheme = "s3://";
  const auto parts = url.starts_with(scheme) ? split_list(url.substr(scheme.size()), '/')
                                             : std::vector<std::string>{};
  const auto is_relative = [](const std::string& part) { return part == "." || part == ".."; };
  if (parts.empty() || !is_s3_name(parts.front())
      || std::any_of(parts.begin(), parts.end(), is_relative))
    return bad_request(fmt::format("'{}' is not an S3 location; expected s3://BUCKET/PREFIX", url));
  s3_location location{parts.front()};
  for (std::size_t i = 1; i < parts.size(); ++i)
    location.prefix += parts[i] + '/';
  return location;
}

result<s3_credentials> read_s3_credentials(const std::string& file) {
  constexpr std::streamsize file_max_bytes = 65'536;
  std::string text(file_max_bytes, '\0');
  std::ifstream in{file, std::ios::binary};
  in.read(text.data(), file_max_bytes);
  if (!in.eof())
    return bad_request(
      fmt::format("s3-credentials-file {} cannot be read, or is larger than 64 KiB", file));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.find('\0') != std::string::npos)
    return bad_request(fmt::format("s3-credentials-file {} is not UTF-8 text", file));
  const auto profiles = parse_s3_profiles(std::move(text));
  const auto found = profiles.size() == 1 ? profiles.begin() : profiles.find("default");
  if (found == profiles.end() || found->second.access_key_id.empty()
      || found->second.secret_access_key.empty())
    return bad_request(fmt::format("s3-credentials-file {} must set aws_access_key_id and "
                                   "aws_secret_access_key in the profile [default]",
                                   file));
  return checked_credentials(found->second, file);
}

result<s3_settings>
s3_settings_of(const config::blob_options& options, const std::string& bucket,
               const std::function<std::optional<std::string>(const std::string&)>& variables) {
  const auto first_of = [&](std::string value, std::initializer_list<const char*> names) {
    for (const auto* name : names)
      if (value.empty())
        value = trimmed(variables(name).value_or(""));
    return value;
  };
  s3_settings settings{.credentials_file = options.s3_credentials_file,
                       .ca_file = options.s3_ca_file};
  settings.region = first_of(options.s3_region, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (settings.region.empty())
    settings.region = "us-east-1";
  if (!is_s3_name(settings.region))
    return bad_request(
      fmt::format("s3-region is '{}'; expected a name such as eu-west-1", settings.region));
  const auto endpoint = first_of(options.s3_endpoint, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  settings.bucket_url = bucket_url_of(endpoint, bucket, settings.region);
  const auto& url = settings.bucket_url;
  auto host = remote::host_of(url);
  if (!host || !(url.starts_with("http://") || url.starts_with("https://"))
      || url.find_first_of("@?#") != std::string::npos)
    return bad_request("s3-endpoint must be a URL such as https://minio.example.com:9000, without "
                       "a login or a query");
  settings.host = std::move(*host);
  auto keys = options.s3_credentials_file.empty()
                ? checked_credentials({first_of({}, {"AWS_ACCESS_KEY_ID"}),
                                       first_of({}, {"AWS_SECRET_ACCESS_KEY"}),
                                       first_of({}, {"AWS_SESSION_TOKEN"})},
                                      "the environment")
                : read_s3_credentials(options.s3_credentials_file);
  if (!keys)
    return keys.error();
  if (keys->access_key_id.empty() || keys->secret_access_key.empty())
    return bad_request("S3 needs credentials: set s3-credentials-file, or the variables "
                       "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (!settings.ca_file.empty() && !std::ifstream{settings.ca_file})
    return bad_request(fmt::format("s3-ca-file {} cannot be read", settings.ca_file));
  settings.credentials = std::move(*keys);
  return settings;
}

} // namespace tutti::blobs
