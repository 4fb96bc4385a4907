#include "actors/executors/pool/store_calls.hpp"

#include "actors/executors/blobs/blob_service.hpp"

#include <algorithm>

namespace tutti::actors {

namespace {

result<store_reply> serve_blob_read(const store_call& call, blobs::blob_service& blobs) {
  const auto blob = TUTTI_TRY(blobs.find(call.scope, call.sha256));
  if (call.offset < 0 || call.offset >= blob.size || call.size <= 0)
    return store_reply{.size = blob.size};
  const auto end = call.offset + std::min(call.size, blob.size - call.offset);
  auto bytes = TUTTI_TRY(
    blobs.read_range(blob, call.offset, std::min(call.size, model::blob_piece_max_bytes), end));
  return store_reply{.bytes = std::move(bytes), .size = blob.size, .checksum = blob.checksum};
}

result<store_reply> serve_input_search(const store_call& call, const input_locator& locate) {
  auto found = TUTTI_TRY(locate(call.step, call.inputs));
  return store_reply{.files = std::move(found.files), .directories = std::move(found.directories)};
}

} // namespace

store_reply serve_store_call(const store_call& call, blobs::blob_service& blobs,
                             const input_locator& locate) {
  result<store_reply> reply = bad_request("this member does not know the call; upgrade it");
  if (call.kind == store_call::kind_type::read_blob)
    reply = serve_blob_read(call, blobs);
  else if (call.kind == store_call::kind_type::locate_inputs)
    reply = serve_input_search(call, locate);
  if (!reply)
    return {.number = call.number, .code = reply.error().code, .message = reply.error().message};
  reply->number = call.number;
  return std::move(*reply);
}

} // namespace tutti::actors
