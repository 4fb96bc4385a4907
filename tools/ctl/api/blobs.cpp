#include "tools/ctl/api/blobs.hpp"

#include "actors/executors/blobs/sha256.hpp"
#include "runtime/model/blob.hpp"
#include "tools/ctl/api/start_run.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace tutti::ctl {

status upload_blob(const server_link& link, const std::string& owner_path,
                   const std::string& sha256, std::string_view bytes, const std::string& query) {
  const auto stored = upload_pieces(link, owner_path + "/blobs/" + client::percent_encode(sha256),
                                    bytes, query);
  return stored ? status{unit{}} : stored.error();
}

result<json_value> upload_pieces(const server_link& link, const std::string& path,
                                 std::string_view bytes, const std::string& query) {
  // A node that has lost the upload asks for the first piece again.
  constexpr int restarts_max = 3;
  const auto target = path + "?size=" + std::to_string(bytes.size()) + "&upload=" + new_uuid()
                      + query + "&offset=";
  std::int64_t offset = 0;
  for (int restarts = 0; restarts <= restarts_max;) {
    const std::string piece{
      bytes.substr(static_cast<std::size_t>(offset), model::blob_piece_max_bytes)};
    auto response = TUTTI_TRY(
      link.send_again("PUT", target + std::to_string(offset), piece, "application/octet-stream"));
    if (member(response, "complete") == true)
      return response;
    const auto next = std::clamp<std::int64_t>(number_of(response, "offset"), 0, std::ssize(bytes));
    restarts += next <= offset ? 1 : 0;
    offset = next;
  }
  return error{ec::io, "the upload keeps starting over; try again"};
}

status download_blob(const server_link& link, const std::string& target, std::int64_t size,
                     const std::string& sha256, std::ostream& out) {
  constexpr std::int64_t range_bytes = std::int64_t{8} << 20U;
  blobs::sha256_hasher digest;
  for (std::int64_t offset = 0; offset < size && out; offset += range_bytes) {
    const auto piece
      = TUTTI_TRY(link.get_range(target, offset, std::min(range_bytes, size - offset)));
    digest.add(piece);
    out.write(piece.data(), std::ssize(piece));
  }
  if (!out.flush())
    return error{ec::io, "cannot write: " + std::generic_category().message(errno)};
  if (digest.finish() != sha256)
    return error{ec::corrupt, "the downloaded bytes do not match their SHA-256 digest"};
  return unit{};
}

} // namespace tutti::ctl
