// Changes of rows as the data of log entries.

#include "storage/journal/row_batch.hpp"

#include <doctest/doctest.h>

#include <random>

using namespace tutti;
using namespace tutti::storage;

namespace {

const std::vector<row_op> sample{put_row("k", "v"), erase_row(std::string("\0\xff", 2)),
                                 erase_rows("a", "")};

// For ever: what version 1 wrote.
const std::string golden("\x01"
                         "\x00\x00\x00\x00\x01k\x00\x00\x00\x01v"
                         "\x01\x00\x00\x00\x02\x00\xff\x00\x00\x00\x00"
                         "\x02\x00\x00\x00\x01"
                         "a\x00\x00\x00\x00"
                         "\x14\xce\x17\xfd",
                         37);

} // namespace

TEST_CASE("changes of rows have the bytes that they had in version 1") {
  CHECK(encode_rows(sample) == golden);
  auto back = decode_rows(golden);
  REQUIRE(back.has_value());
  CHECK(*back == sample);
}

TEST_CASE("no changes are no bytes") {
  CHECK(encode_rows({}).empty());
  CHECK(decode_rows("")->empty());
}

TEST_CASE("damaged changes are found out") {
  for (std::size_t i = 0; i < golden.size(); ++i) {
    CAPTURE(i);
    CHECK(decode_rows(golden.substr(0, i)).has_value() == (i == 0));
    auto damaged = golden;
    damaged[i] = static_cast<char>(damaged[i] ^ 4);
    auto found = decode_rows(damaged);
    REQUIRE_FALSE(found.has_value());
    CHECK(found.error().code == ec::corrupt);
  }
}

TEST_CASE("of several changes of a row the last one is kept, in its place") {
  std::vector<row_op> rows{
    put_row("a", "1"), put_row("b", "1"), {row_op::kind::erase_range, "a", "b"},
    erase_row("b"),    put_row("c", "1"), put_row("a", "2"),
    put_row("b", "3")};
  keep_last_changes(rows);
  CHECK(rows
        == std::vector<row_op>{{row_op::kind::erase_range, "a", "b"},
                               put_row("c", "1"),
                               put_row("a", "2"),
                               put_row("b", "3")});
  std::vector<row_op> none;
  keep_last_changes(none);
  CHECK(none.empty());
  none.emplace_back();
  keep_last_changes(none);
  CHECK(none.empty());
}

TEST_CASE("the changes that are kept are those that a plain search finds") {
  std::mt19937 random{1};
  for (std::size_t count = 0; count < 200; ++count) {
    std::vector<row_op> rows(count);
    for (auto& row : rows)
      row = {static_cast<row_op::kind>(random() % 3), std::string(random() % count, 'k'),
             std::to_string(random())};
    std::vector<row_op> expected;
    for (const auto& row : rows) {
      const auto is_range = row.what == row_op::kind::erase_range;
      std::erase_if(expected, [&](const row_op& earlier) {
        return !is_range && earlier.what != row_op::kind::erase_range && earlier.key == row.key;
      });
      if (is_range || !row.key.empty())
        expected.push_back(row);
    }
    keep_last_changes(rows);
    CHECK(rows == expected);
  }
}
