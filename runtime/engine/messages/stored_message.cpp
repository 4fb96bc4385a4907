#include "runtime/engine/messages/stored_message.hpp"

#include "runtime/engine/rows/stored_rows.hpp"

namespace tutti::model {

template void store_fields<engine::envelope>(byte_writer&, const engine::envelope&);
template void load_fields<engine::envelope>(byte_reader&, engine::envelope&);

} // namespace tutti::model

namespace tutti::engine {

std::string encode_envelope(const envelope& x) {
  return model::encode(x);
}

result<envelope> decode_envelope(std::string_view bytes) {
  auto x = model::decode<envelope>(bytes);
  if (x && !x->what)
    return error{ec::corrupt, "stored message to " + to_string(x->to) + " has no content"};
  return x;
}

} // namespace tutti::engine
