#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// How the API requests of steps travel between an executor and its member. Protocol 5. Sent:
/// append members only.
namespace tutti::actors {

/// A longer response is fetched piece by piece, so that a slow step fills no buffer of the link.
inline constexpr std::size_t api_piece_max_bytes = std::size_t{512} << 10U;

struct relayed_header {
  std::string name{};
  std::string value{};

  template <class Self = relayed_header>
  static constexpr auto fields() {
    return field_list(model::field(1, "name", &Self::name), model::field(2, "value", &Self::value));
  }
};

struct api_call {
  enum class kind_type : std::uint8_t {
    request = 0,
    next_piece = 1,
    cancel = 2, ///< the step no longer waits
  };

  std::uint64_t number = 0;
  kind_type kind = kind_type::request;
  std::string method{};
  std::string target{};
  std::vector<relayed_header> headers{}; ///< with names in lower case
  std::string body{};

  template <class Self = api_call>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "number", &Self::number), field(2, "kind", &Self::kind),
                      field(3, "method", &Self::method), field(4, "target", &Self::target),
                      field(5, "headers", &Self::headers), field(6, "body", &Self::body));
  }
};

struct api_reply {
  enum class kind_type : std::uint8_t {
    response = 0,
    piece = 1,
    events = 2, ///< of a stream, which the first one opens
    end = 3,    ///< of a stream, or of a body whose next piece cannot be read
  };

  std::uint64_t number = 0;
  kind_type kind = kind_type::response;
  std::string body{};
  std::uint64_t remaining_bytes = 0;
  // The rest belongs to a `response`, as in `http::response`.
  std::uint64_t status = 0;
  std::string content_type{};
  std::uint64_t retry_after_s = 0;
  std::vector<relayed_header> headers{};
  std::string reason{};
  std::string reason_fields{};

  template <class Self = api_reply>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "number", &Self::number), field(2, "kind", &Self::kind),
      field(3, "body", &Self::body), field(4, "remaining_bytes", &Self::remaining_bytes),
      field(5, "status", &Self::status), field(6, "content_type", &Self::content_type),
      field(7, "retry_after_s", &Self::retry_after_s), field(8, "headers", &Self::headers),
      field(9, "reason", &Self::reason), field(10, "reason_fields", &Self::reason_fields));
  }
};

} // namespace tutti::actors
