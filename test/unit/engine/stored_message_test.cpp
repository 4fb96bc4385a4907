#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "test/support/arbitrary.hpp"

#include <variant>

using namespace tutti;
using namespace tutti::engine;

TEST_CASE("a message has the bytes of a variant, as in all releases") {
  using first_messages = std::variant<push_definition, start_run, restart_instance>;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    const auto request = test::arbitrary{seed}.make<restart_instance>();
    const auto bytes = model::encode(std::make_shared<first_messages>(request));
    CHECK(model::encode(make_message(request)) == bytes);
    const auto read = model::decode<message_ptr>(bytes);
    REQUIRE(read.has_value());
    CHECK((*read)->is<restart_instance>());
    CHECK(model::encode(*read) == bytes);
  }
}

TEST_CASE("a message with an unknown number is rejected") {
  for (const auto number : {std::size_t{0}, all_messages::size, all_messages::size + 1}) {
    model::byte_writer writer;
    writer.varint(number);
    writer.bytes("");
    const auto bytes = std::move(writer).take();
    model::byte_reader reader{bytes};
    const auto is_loaded = message::load_shared(reader) != nullptr;
    CHECK(is_loaded == (number == all_messages::size));
    CHECK(reader.ok() == is_loaded);
  }
}
