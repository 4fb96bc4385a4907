#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// A blob is a sequence of bytes that is named by its SHA-256 digest and belongs to one scope.
namespace tutti::model {

inline constexpr std::int64_t blob_max_bytes = std::int64_t{100} << 30U;
/// Bundles are rows, so every member and every snapshot has a copy of each retained version.
inline constexpr std::int64_t bundle_max_bytes = std::int64_t{64} << 20U;
inline constexpr std::int64_t param_file_max_bytes = std::int64_t{16} << 20U;
/// What clients send in one request.
inline constexpr std::int64_t blob_piece_max_bytes = std::int64_t{1} << 20U;

inline constexpr std::string_view bundle_param = "bundle";
inline constexpr std::string_view bundle_prefix = "blob:sha256:";

/// The owner of blobs: an instance of a pushed workflow, or the workflow itself. Stored.
struct blob_scope {
  std::string workflow_id{};
  std::int64_t instance_id = 0; ///< 0: the code bundles of the workflow

  bool holds_bundles() const { return instance_id == 0; }

  bool operator==(const blob_scope&) const = default;

  template <class Self = blob_scope>
  static constexpr auto fields() {
    return field_list(field(1, "workflow_id", &Self::workflow_id),
                      field(2, "instance_id", &Self::instance_id));
  }
};

struct blob_ref {
  std::string workflow_id{};
  std::int64_t instance_id = 0;
  std::string sha256{};
  std::int64_t size = 0;
  std::string format{}; ///< chosen by the writer; the store does not interpret it

  blob_scope scope() const { return {workflow_id, instance_id}; }

  bool operator==(const blob_ref&) const = default;

  template <class Self = blob_ref>
  static constexpr auto fields() {
    return field_list(field(1, "workflow_id", &Self::workflow_id),
                      field(2, "instance_id", &Self::instance_id),
                      field(3, "sha256", &Self::sha256), field(4, "size", &Self::size),
                      field(5, "format", &Self::format));
  }
};

/// `workflow "W"` or `instance 3 of workflow "W"`, for messages.
std::string to_string(const blob_scope& scope);

/// Whether the string is 64 lower-case hexadecimal digits.
bool is_sha256(std::string_view text);

/// The digest in `blob:sha256:HEX`; nothing for any other value.
std::optional<std::string> bundle_digest(std::string_view param_value);

} // namespace tutti::model
