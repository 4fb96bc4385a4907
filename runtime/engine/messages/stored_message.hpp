#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/model/stored.hpp"

/// The stored form of messages and answers, compiled once, in files of their own: with all that they may
/// hold it takes the compiler half a minute. Include this where a larger record has one of them.
namespace tutti::model {

extern template void store_fields<engine::envelope>(byte_writer&, const engine::envelope&);
extern template void load_fields<engine::envelope>(byte_reader&, engine::envelope&);
extern template void store_value<engine::answer>(byte_writer&, const engine::answer&);
extern template void load_value<engine::answer>(byte_reader&, engine::answer&);

} // namespace tutti::model
