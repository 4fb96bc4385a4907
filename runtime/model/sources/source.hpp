#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::model {

/// Turns facts in an external system into events of one signal. Stored.
struct source {
  std::string signal{};
  std::string owner{};
  std::string type{};
  std::string description{};
  std::string settings{}; ///< the map of the type, as a JSON object
  std::string connection{};
  std::int64_t every_ms = 0; ///< 0 for a webhook
  std::int64_t timeout_ms = 0;
  bool from_beginning = false;
  /// Whether its params may select programs, files and hosts where authentication is enabled.
  bool trusted = false;
  std::int64_t version = 0;
  std::int64_t create_time = 0;
  std::int64_t modify_time = 0;
  std::string modified_by{};

  template <class Self = source>
  static constexpr auto fields() {
    return field_list(
      field(1, "signal", &Self::signal), field(2, "owner", &Self::owner),
      field(3, "type", &Self::type), field(4, "description", &Self::description),
      field(5, "settings", &Self::settings), field(6, "connection", &Self::connection),
      field(7, "every_ms", &Self::every_ms), field(8, "timeout_ms", &Self::timeout_ms),
      field(9, "from_beginning", &Self::from_beginning), field(10, "trusted", &Self::trusted),
      field(11, "version", &Self::version), field(12, "create_time", &Self::create_time),
      field(13, "modify_time", &Self::modify_time), field(14, "modified_by", &Self::modified_by));
  }
};

inline constexpr std::string_view webhook_source_type = "webhook";

} // namespace tutti::model
