#include "runtime/engine/rules/protocol/message_protocol.hpp"

#include "runtime/engine/rules/protocol/definition_protocol.hpp"

#include <algorithm>

namespace tutti::engine {

std::uint64_t protocol_of(const message& x) {
  // A new field of an older message is added here, if the previous release must not ignore it.
  return std::max(traits_of(x).protocol, protocol_of_definitions(x));
}

} // namespace tutti::engine
