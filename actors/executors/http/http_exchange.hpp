#pragma once

#include "actors/executors/http/http_client.hpp"

#include <curl/curl.h>

#include <array>
#include <memory>
#include <string>

namespace tutti::remote {

/// One exchange of the client, and its handle of libcurl.
class http_exchange {
public:
  /// `take` is empty unless the answer is wanted as a stream.
  http_exchange(http_request what, http_client::on_bytes take, http_client::on_end done);
  http_exchange(const http_exchange&) = delete;
  http_exchange& operator=(const http_exchange&) = delete;

  /// Makes the handle ready to run. It keeps pointers to this object.
  status prepare();

  CURL* handle() const { return easy_.get(); }

  bool is_stream() const { return static_cast<bool>(take_); }

  /// Call it when the handle has ended. True if that was only the address check that precedes a
  /// proxied request, and the host has passed: the exchange must be prepared and run again.
  bool finish_address_check();

  /// Tells what became of it; libcurl's word for that is `code`.
  void end(CURLcode code);

  /// It never ran, or not to its end.
  void fail(error why) { done_(std::move(why)); }

private:
  /// A proxy connects to the host, so `on_open` would not see its addresses. They are checked in a
  /// first run, which resolves the name and opens no connection.
  enum class route : std::uint8_t {
    direct,
    address_check,
    proxied,
  };

  struct free_easy {
    void operator()(CURL* x) const { curl_easy_cleanup(x); }
  };

  struct free_list {
    void operator()(curl_slist* x) const { curl_slist_free_all(x); }
  };

  static std::size_t on_data(char* bytes, std::size_t one, std::size_t count, void* self);
  static curl_socket_t on_open(void* self, curlsocktype purpose, curl_sockaddr* to);

  bool accept(std::string_view bytes);
  void add_header(const std::string& line);
  status add_headers();
  status add_token();
  status set_proxy();
  void set_body();
  void set_limits();
  void set_connection();
  error why(CURLcode code) const;

  http_request what_;
  http_client::on_bytes take_;
  http_client::on_end done_;
  // The handle refers to the other members, so it is the first to go.
  std::array<char, CURL_ERROR_SIZE> reason_{};
  http_response answer_;
  bool too_large_ = false;
  bool is_near_ = false;
  route route_ = route::direct;
  std::unique_ptr<curl_slist, free_list> headers_;
  std::unique_ptr<CURL, free_easy> easy_;
};

} // namespace tutti::remote
