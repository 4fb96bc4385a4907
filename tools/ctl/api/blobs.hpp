#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

/// Transfers to and from the blob store, in pieces.
namespace tutti::ctl {

/// Sends one piece only if the owner has the blob already.
/// `owner_path` is the route of a workflow or project. `query` is empty or starts with `&`.
status upload_blob(const server_link& link, const std::string& owner_path,
                   const std::string& sha256, std::string_view bytes,
                   const std::string& query = {});

/// The same for the whole `path` of an upload. Returns the last response.
result<json_value> upload_pieces(const server_link& link, const std::string& path,
                                 std::string_view bytes, const std::string& query = {});

/// Writes the blob at `target` to `out`. Fails if the bytes have another digest.
status download_blob(const server_link& link, const std::string& target, std::int64_t size,
                     const std::string& sha256, std::ostream& out);

} // namespace tutti::ctl
