#include "actors/executors/http/http_exchange.hpp"

#include "actors/executors/http/near_address.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>

namespace tutti::remote {

namespace {

constexpr std::size_t token_max = std::size_t{64} << 10U;

/// The characters of a method or of the name of a header (RFC 9110, `token`).
bool is_token(std::string_view text) {
  constexpr std::string_view signs = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || signs.find(c) != std::string_view::npos;
  });
}

bool is_one_line(std::string_view text) {
  return text.find_first_of(std::string_view{"\r\n\0", 3}) == std::string_view::npos;
}

} // namespace

http_exchange::http_exchange(http_request what, http_client::on_bytes take,
                             http_client::on_end done)
  : what_(std::move(what)),
    take_(std::move(take)),
    done_(std::move(done)) {
  // nop
}

status http_exchange::prepare() {
  // Not earlier: thousands of requests may wait, and a handle takes kilobytes.
  easy_.reset(curl_easy_init());
  auto* easy = easy_.get();
  if (!easy)
    return error{ec::unavailable, "no memory for a request"};
  if (!is_token(what_.method))
    return error{ec::bad_request, "'" + what_.method + "' is not a method"};
  if (!is_one_line(what_.url))
    return error{ec::bad_request, "the URL contains a line break or a NUL byte"};
  curl_easy_setopt(easy, CURLOPT_PRIVATE, this);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, reason_.data());
  curl_easy_setopt(easy, CURLOPT_URL, what_.url.c_str());
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_PROXY, "");
  curl_easy_setopt(easy, CURLOPT_USERAGENT, "tutti");
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &http_exchange::on_data);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, &http_exchange::on_open);
  curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, this);
  if (!what_.ca_file.empty())
    curl_easy_setopt(easy, CURLOPT_CAINFO, what_.ca_file.c_str());
  if (!what_.client_cert_file.empty())
    curl_easy_setopt(easy, CURLOPT_SSLCERT, what_.client_cert_file.c_str());
  if (!what_.client_key_file.empty())
    curl_easy_setopt(easy, CURLOPT_SSLKEY, what_.client_key_file.c_str());
  set_limits();
  set_connection();
  set_body();
  if (auto ok = set_proxy(); !ok)
    return ok;
  if (auto ok = add_headers(); !ok)
    return ok;
  if (auto ok = add_token(); !ok)
    return ok;
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers_.get());
  return unit{};
}

status http_exchange::set_proxy() {
  // Behind a proxy, the local resolver often does not know outside names, or does not respond.
  constexpr long address_check_timeout_ms = 3'000;
  if (!what_.proxy)
    return unit{};
  const auto host = host_of(what_.url);
  if (!host)
    return host.error();
  if (!what_.proxy->applies_to(*host))
    return unit{};
  auto* easy = easy_.get();
  if (route_ == route::direct && !what_.may_be_near) {
    route_ = route::address_check;
    curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, address_check_timeout_ms);
    return unit{};
  }
  route_ = route::proxied;
  const auto credentials = what_.proxy->credentials();
  if (!credentials)
    return credentials.error();
  curl_easy_setopt(easy, CURLOPT_PROXY, what_.proxy->url.c_str());
  curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
  if (const auto colon = credentials->find(':'); colon != std::string::npos) {
    // libcurl percent-decodes both.
    const auto set = [&](CURLoption option, const std::string& text) {
      auto* escaped = curl_easy_escape(easy, text.c_str(), 0);
      curl_easy_setopt(easy, option, escaped);
      curl_free(escaped);
    };
    set(CURLOPT_PROXYUSERNAME, credentials->substr(0, colon));
    set(CURLOPT_PROXYPASSWORD, credentials->substr(colon + 1));
  }
  return unit{};
}

bool http_exchange::finish_address_check() {
  if (route_ != route::address_check || is_near_)
    return false;
  easy_.reset();
  headers_.reset();
  reason_ = {};
  return true;
}

void http_exchange::set_limits() {
  auto* easy = easy_.get();
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(what_.connect_timeout_ms));
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, static_cast<long>(what_.timeout_ms));
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  // Else whoever gives up a name that is still looked up waits for it, and all others with him.
  curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
  // A stream may be silent for long; this tells silence from a host that is gone.
  curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, 30L);
  curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, 10L);
}

void http_exchange::set_connection() {
  auto* easy = easy_.get();
  // With HTTP/2 a timeout ends only the stream, and a connection that has died silently is used for
  // all further requests until the kernel gives up.
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  if (what_.is_repeatable || what_.method == "GET" || what_.method == "HEAD")
    return;
  // libcurl sends a request again when a connection that was used before ends without an answer.
  curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
  curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, 1L);
}

void http_exchange::set_body() {
  auto* easy = easy_.get();
  const auto expects_body = what_.method == "POST" || what_.method == "PUT"
                            || what_.method == "PATCH";
  // An answer to HEAD has none; libcurl waits for one unless it knows.
  if (what_.method != "HEAD" && (!what_.body.empty() || expects_body)) {
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(what_.body.size()));
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, what_.body.c_str());
  } else if (what_.method == "HEAD") {
    curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
  }
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, what_.method.c_str());
}

void http_exchange::add_header(const std::string& line) {
  // What is appended to a list is appended in place, unless there is none yet.
  if (auto* whole = curl_slist_append(headers_.get(), line.c_str()); !headers_)
    headers_.reset(whole);
}

status http_exchange::add_headers() {
  auto has_type = false;
  for (const auto& [name, value] : what_.headers) {
    if (!is_token(name) || !is_one_line(value))
      return error{ec::bad_request, "the header '" + name + "' is not a valid HTTP header"};
    // For libcurl, a colon without a value takes a header away.
    add_header(value.empty() ? name + ";" : name + ": " + value);
    has_type = has_type || curl_strequal(name.c_str(), "content-type") != 0;
  }
  // libcurl takes each body for a form, and waits for leave to send a long one.
  if (!has_type)
    add_header("Content-Type:");
  add_header("Expect:");
  return unit{};
}

status http_exchange::add_token() {
  if (what_.bearer_token_file.empty())
    return unit{};
  std::ifstream file{what_.bearer_token_file, std::ios::binary};
  std::string token(token_max, '\0');
  file.read(token.data(), static_cast<std::streamsize>(token.size()));
  token.resize(static_cast<std::size_t>(std::max<std::streamsize>(file.gcount(), 0)));
  token.erase(token.find_last_not_of(" \r\n\t") + 1);
  if (token.empty() || !is_one_line(token))
    return error{ec::precondition_failed,
                 "there is no token in the file '" + what_.bearer_token_file + "'"};
  add_header("Authorization: Bearer " + token);
  return unit{};
}

std::size_t http_exchange::on_data(char* bytes, std::size_t one, std::size_t count, void* self) {
  // Anything but the number of bytes ends the exchange.
  return static_cast<http_exchange*>(self)->accept({bytes, one * count}) ? one * count
                                                                         : one * count + 1;
}

bool http_exchange::accept(std::string_view bytes) {
  long code = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &code);
  if (take_ && code >= 200 && code < 300) {
    take_(bytes);
    return true;
  }
  curl_off_t declared = -1;
  curl_easy_getinfo(easy_.get(), CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &declared);
  too_large_ = bytes.size() > what_.body_max - answer_.body.size()
               || (declared > 0 && static_cast<std::size_t>(declared) > what_.body_max);
  if (!too_large_)
    answer_.body.append(bytes);
  return !too_large_;
}

curl_socket_t http_exchange::on_open(void* self, curlsocktype, curl_sockaddr* to) {
  auto& exchange = *static_cast<http_exchange*>(self);
  if (exchange.route_ != route::proxied && !exchange.what_.may_be_near && is_near_address(to->addr)) {
    exchange.is_near_ = true;
    return CURL_SOCKET_BAD;
  }
  if (exchange.route_ == route::address_check)
    return CURL_SOCKET_BAD;
  return ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

void http_exchange::end(CURLcode code) {
  if (code != CURLE_OK)
    return done_(why(code));
  curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &answer_.status);
  done_(std::move(answer_));
}

error http_exchange::why(CURLcode code) const {
  if (too_large_)
    return {ec::too_large, "the response is larger than the limit of "
                             + std::to_string(what_.body_max) + " bytes"};
  if (is_near_)
    return {ec::precondition_failed,
            "the host is the server's own machine or a link-local address"};
  std::string text = reason_.front() != '\0' ? reason_.data() : curl_easy_strerror(code);
  switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
      return {ec::timeout, std::move(text)};
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_BAD_FUNCTION_ARGUMENT:
      return {ec::bad_request, std::move(text)};
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CERTPROBLEM:
      return {ec::precondition_failed, std::move(text)};
    default:
      return {ec::unavailable, std::move(text)};
  }
}

} // namespace tutti::remote
