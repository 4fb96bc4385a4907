#include "runtime/plans/bundle_files.hpp"

#include "runtime/base/relative_path.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/engine/state/deployment.hpp"

#include <algorithm>

// The *central directory* at the end of a zip archive has the name, size, mode and CRC-32 of each
// file, so two bundles can be compared without unpacking them. The offsets below are those of
// PKWARE's APPNOTE, sections 4.3.12 and 4.3.16.
namespace tutti::engine {

namespace {

constexpr std::size_t zip_end_record_bytes = 22;
constexpr std::size_t zip_entry_header_bytes = 46;

std::size_t zip_number(std::string_view bytes, std::size_t offset, std::size_t width) {
  std::size_t out = 0;
  for (auto at = offset + width; at > offset; --at)
    out = (out << 8U) | static_cast<unsigned char>(bytes[at - 1]);
  return out;
}

/// An SDK keeps the user's modules from outside the project in two of its directories.
bool is_user_file(std::string_view path) {
  return !path.ends_with('/')
         && (!is_at_or_below(path, ".tutti") || is_at_or_below(path, ".tutti/local")
             || is_at_or_below(path, ".tutti/workspace"));
}

std::optional<bundle_listing> parse_central_directory(std::string_view rest) {
  bundle_listing out;
  while (!rest.empty()) {
    if (rest.size() < zip_entry_header_bytes || !rest.starts_with("PK\x01\x02"))
      return std::nullopt;
    const auto name_bytes = zip_number(rest, 28, 2);
    const auto entry_bytes = zip_entry_header_bytes + name_bytes + zip_number(rest, 30, 2)
                             + zip_number(rest, 32, 2);
    if (rest.size() < entry_bytes)
      return std::nullopt;
    if (const auto path = rest.substr(zip_entry_header_bytes, name_bytes); is_user_file(path))
      out[std::string{path}]
        = std::string{rest.substr(16, 4)}.append(rest.substr(24, 4)).append(rest.substr(38, 4));
    rest.remove_prefix(entry_bytes);
  }
  return out;
}

} // namespace

result<std::optional<bundle_listing>> read_bundle_listing(const shard_reader& from,
                                                          const std::string& workflow_id,
                                                          const std::string& sha256) {
  constexpr std::int64_t tail_bytes_max = 65'535 + zip_end_record_bytes;
  using listing = std::optional<bundle_listing>;
  model::blob_scope scope{workflow_id};
  const auto rows = [&]() -> const row_reader& { return from.of(blob_owner(scope, from.shards)); };
  const auto manifest
    = TUTTI_TRY(read_row<blob_manifest>(rows(), blob_manifest_key(scope, sha256)));
  if (!manifest || !manifest->is_complete() || manifest->is_object || manifest->size == 0)
    return listing{};
  if (!manifest->project.empty())
    scope = project_blob_scope(manifest->project);
  const auto tail_bytes = std::min(manifest->size, tail_bytes_max);
  const auto tail = read_blob_rows(rows(), scope, sha256, manifest->size - tail_bytes, tail_bytes);
  const auto end = tail ? tail->rfind("PK\x05\x06") : std::string::npos;
  if (end == std::string::npos || tail->size() - end < zip_end_record_bytes)
    return listing{};
  const auto size = static_cast<std::int64_t>(zip_number(*tail, end + 12, 4));
  const auto offset = static_cast<std::int64_t>(zip_number(*tail, end + 16, 4));
  if (size == 0 || offset + size > manifest->size)
    return listing{};
  const auto directory = read_blob_rows(rows(), scope, sha256, offset, size);
  return directory ? parse_central_directory(*directory) : listing{};
}

} // namespace tutti::engine
