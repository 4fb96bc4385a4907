#include "actors/executors/blobs/s3_client.hpp"

#include "actors/executors/blobs/s3_exchange.hpp"
#include "actors/transport/http_client/percent_encode.hpp"
#include "runtime/base/base64.hpp"
#include "runtime/base/md5.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>

#include <curl/curl.h>
#include <fmt/format.h>

#include <chrono>
#include <sstream>
#include <thread>

namespace tutti::blobs {

namespace {

using s3_document = boost::property_tree::ptree;

constexpr long s3_status_partial = 206;
constexpr long s3_status_not_found = 404;
constexpr long s3_status_past_end = 416;
constexpr long s3_status_server_error = 500;
constexpr long s3_status_no_space = 507;

/// The root element of a response; nothing if it has another one, or is not XML.
std::optional<s3_document> parse_s3_document(const std::string& xml, const char* root) {
  try {
    std::istringstream in{xml};
    s3_document document;
    boost::property_tree::read_xml(in, document);
    return std::move(document.get_child(root));
  } catch (const boost::property_tree::ptree_error&) {
    return std::nullopt;
  }
}

std::string describe_s3_error(const s3_document& details) {
  return details.get("Code", "") + ": " + details.get("Message", "");
}

error s3_failure(const s3_settings& settings, const s3_request& request,
                 const s3_response& response) {
  const auto subject = fmt::format("S3 request {} {}/{}", request.method, settings.bucket_url,
                                   request.key);
  if (response.status == 0)
    return {ec::unavailable, fmt::format("{} failed: {}", subject, response.failure)};
  const auto details = parse_s3_document(response.body, "Error");
  const auto code = details ? details->get("Code", "") : "";
  auto message = fmt::format("{} returned status {}", subject, response.status);
  if (details)
    message += fmt::format(" ({})", describe_s3_error(*details));
  if (code == "NoSuchKey" || (request.method == "HEAD" && response.status == s3_status_not_found))
    return {ec::not_found, std::move(message)};
  const auto is_full = response.status == s3_status_no_space || code.ends_with("QuotaExceeded");
  return {is_full ? ec::disk_full : ec::unavailable, std::move(message)};
}

bool is_transient(const s3_response& response) {
  return response.status == 0
           ? !response.timed_out
           : response.status >= s3_status_server_error && response.status != s3_status_no_space;
}

} // namespace

s3_client::s3_client(s3_settings settings) : settings_(std::move(settings)) {
  [[maybe_unused]] static const auto once = curl_global_init(CURL_GLOBAL_DEFAULT);
}

status s3_client::put(const std::string& key, int fd, std::int64_t size,
                      const std::string& sha256) {
  const auto response
    = send({.method = "PUT", .key = key, .file = fd, .file_size = size, .file_sha256 = sha256});
  return response ? status{unit{}} : response.error();
}

result<std::int64_t> s3_client::size_of(const std::string& key) {
  const auto response = send({.method = "HEAD", .key = key});
  if (!response)
    return response.error();
  return response->content_length;
}

result<std::string> s3_client::read(const std::string& key, std::int64_t offset,
                                    std::int64_t length) {
  auto response = send({.key = key,
                        .range = fmt::format("{}-{}", offset, offset + length - 1),
                        .response_max_bytes = static_cast<std::size_t>(length)});
  if (!response)
    return response.error();
  if (response->status == s3_status_past_end)
    return std::string{};
  if ((response->status != s3_status_partial && offset != 0) || std::ssize(response->body) > length)
    return error{ec::unavailable,
                 fmt::format("{} does not support range requests", settings_.bucket_url)};
  return std::move(response->body);
}

result<s3_client::key_page> s3_client::list(const std::string& prefix,
                                            const std::string& start_after) {
  auto query = "list-type=2&prefix=" + client::percent_encode(prefix);
  if (!start_after.empty())
    query += "&start-after=" + client::percent_encode(start_after);
  const auto response = send({.query = std::move(query)});
  if (!response)
    return response.error();
  const auto listing = parse_s3_document(response->body, "ListBucketResult");
  if (!listing)
    return error{ec::unavailable,
                 fmt::format("{} did not return an S3 listing", settings_.bucket_url)};
  key_page page{.is_truncated = listing->get("IsTruncated", "") == "true"};
  for (const auto& [name, element] : *listing)
    if (name == "Contents")
      page.keys.push_back(element.get("Key", ""));
  return page;
}

status s3_client::erase(const std::vector<std::string>& keys) {
  if (keys.empty())
    return unit{};
  s3_document document;
  document.put("Delete.Quiet", "true");
  for (const auto& key : keys)
    document.add_child("Delete.Object", {}).put("Key", key);
  std::ostringstream body;
  boost::property_tree::write_xml(body, document);
  const auto checksum = md5(body.str());
  const auto response
    = send({.method = "POST",
            .query = "delete=",
            .headers = {"Content-Type: application/xml",
                        "Content-MD5: " + to_base64(std::string{checksum.begin(), checksum.end()})},
            .body = body.str()});
  if (!response)
    return response.error();
  const auto report = parse_s3_document(response->body, "DeleteResult");
  if (!report)
    return error{ec::unavailable,
                 fmt::format("{} did not confirm a deletion", settings_.bucket_url)};
  if (const auto failure = report->get_child_optional("Error"))
    return error{ec::unavailable,
                 fmt::format("cannot delete {}/{} ({})", settings_.bucket_url,
                             failure->get("Key", ""), describe_s3_error(*failure))};
  return unit{};
}

result<s3_response> s3_client::send(const s3_request& request) {
  constexpr auto attempts_max = 3;
  constexpr std::chrono::milliseconds backoff{100};
  for (auto attempt = 1;; ++attempt) {
    auto response = send_once(request);
    if (!response)
      return error{ec::unavailable, response.error().message};
    if (response->status / 100 == 2
        || (response->status == s3_status_past_end && !request.range.empty()))
      return response;
    if (attempt == attempts_max || stopping_ || !is_transient(*response))
      return s3_failure(settings_, request, *response);
    std::this_thread::sleep_for(backoff * attempt * attempt);
  }
}

result<s3_response> s3_client::send_once(const s3_request& request) {
  auto handle = take_handle();
  if (!handle)
    return error{ec::unavailable, "there is no memory for an S3 request"};
  auto response = perform_s3_request(handle.get(), settings_, request, stopping_);
  return_handle(std::move(handle));
  return response;
}

s3_client::curl_handle s3_client::take_handle() {
  const std::lock_guard guard{lock_};
  if (idle_handles_.empty())
    return {curl_easy_init(), curl_easy_cleanup};
  auto handle = std::move(idle_handles_.back());
  idle_handles_.pop_back();
  return handle;
}

void s3_client::return_handle(curl_handle handle) {
  constexpr std::size_t idle_max = 8;
  const std::lock_guard guard{lock_};
  if (idle_handles_.size() < idle_max)
    idle_handles_.push_back(std::move(handle));
}

} // namespace tutti::blobs
