#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

/// Transfers to and from the blob store, in pieces.
namespace tutti::ctl {

/// Sends one piece only if the workflow has the bundle already.
status upload_bundle(const server_link& link, const std::string& workflow_id,
                     const std::string& sha256, std::string_view bytes);

/// Writes the blob at `target` to `out`. Fails if the bytes have another digest.
status download_blob(const server_link& link, const std::string& target, std::int64_t size,
                     const std::string& sha256, std::ostream& out);

} // namespace tutti::ctl
