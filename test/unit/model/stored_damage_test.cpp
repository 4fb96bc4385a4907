#include "runtime/model/definition.hpp"
#include "runtime/model/int_seq.hpp"
#include "runtime/model/stored.hpp"
#include "test/support/arbitrary.hpp"

#include <doctest/doctest.h>

using namespace tutti;

namespace {

/// A MAP within a MAP, and so on.
model::value nested(int depth) {
  model::value x{std::int64_t{1}};
  for (auto i = 0; i < depth; ++i)
    x = model::value{model::value_map{{"a", std::move(x)}}};
  return x;
}

bool is_readable(int depth) {
  return model::decode<model::value>(model::encode(nested(depth))).has_value();
}

bool is_sequence(std::uint64_t kind, std::int64_t first, std::int64_t step, std::uint64_t count) {
  model::byte_writer w;
  w.varint(kind);
  w.varint(count);
  model::store_value(w, first);
  model::store_value(w, step);
  model::int_seq x;
  return x.load(std::move(w).take());
}

} // namespace

TEST_CASE("records are as deep as JSON may be, and no deeper") {
  CHECK(is_readable(512));
  CHECK(!is_readable(model::record_depth_max + 1));
}

TEST_CASE("ranges that leave their numbers are damage") {
  CHECK(is_sequence(1, 5, 3, 1'000'000));
  CHECK(!is_sequence(1, INT64_MAX, 1, 2));
  CHECK(!is_sequence(1, 0, INT64_MAX, 3));
  CHECK(!is_sequence(1, 0, 1, UINT64_MAX));
  CHECK(is_sequence(2, 20'240'229, 1, 366));
  CHECK(!is_sequence(2, 20'240'231, 1, 3));
  CHECK(!is_sequence(2, 20'240'229, INT64_MAX, 2));
}

TEST_CASE("what is stored of any value is read as the same") {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    INFO("seed " << seed);
    const auto x = test::arbitrary{seed}.make<model::workflow_create_request>();
    const auto bytes = model::encode(x);
    const auto back = model::decode<model::workflow_create_request>(bytes);
    REQUIRE(back);
    CHECK(model::encode(*back) == bytes);
  }
}

TEST_CASE("a part of any length has that length as its prefix") {
  const auto with_length = [](const std::string& content) {
    std::string prefix;
    auto rest = content.size();
    for (; rest >= 128; rest /= 128)
      prefix += static_cast<char>(128 + rest % 128);
    return prefix + static_cast<char>(rest) + content;
  };
  std::string text;
  for (auto size = 0; size < 17'000; ++size, text += static_cast<char>(size)) {
    const std::vector<std::vector<std::string>> lists{{text, "end"}};
    const auto inner = with_length('\2' + with_length(text) + with_length("end"));
    REQUIRE(model::encode(lists) == model::record_version + with_length('\1' + inner));
  }
}

TEST_CASE("members are read in any order, around unknown ones") {
  // Permit 2, the unknown member 9, name "n", permit 3.
  const std::string bytes = "\x01\x18\x04\x48\x01\x0a\x01n\x18\x06";
  const auto read = model::decode<model::tag>(bytes);
  REQUIRE(read);
  CHECK(std::string{read->name} == "n");
  CHECK(read->permit == 3);
  for (const auto* damage : {"\x07", "\x18", "\x80"})
    CHECK(!model::decode<model::tag>(bytes + damage));
}
