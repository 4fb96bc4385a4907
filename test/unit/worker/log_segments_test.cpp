#include "actors/executors/process/log_segments.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <filesystem>

using namespace tutti;
using namespace tutti::worker;

namespace {

struct log_fixture {
  worker::test::temp_folder temp;
  run_folder folder = run_folder::open(temp.path()).value();

  log_chunk read(std::int64_t offset, std::int64_t limit = 1000) const {
    auto chunk = read_segments(*attempt_files::open(temp.path()), "stdout", offset, limit);
    REQUIRE_MESSAGE(chunk.has_value(), chunk.error().message);
    return *chunk;
  }
};

} // namespace

TEST_CASE_FIXTURE(log_fixture, "a log nobody wrote is empty") {
  const auto chunk = read(0);
  CHECK(chunk.data.empty());
  CHECK(chunk.at_end);
}

TEST_CASE_FIXTURE(log_fixture, "a log within its bound is read back whole and in pieces") {
  segment_writer writer{folder.fd(), "stdout", 4, 100};
  writer.append("abcdefghij");
  writer.append("kl");
  CHECK(writer.size() == 12);
  CHECK(writer.dropped() == 0);
  CHECK(read(0).data == "abcdefghijkl");
  CHECK(read(0).at_end);
  const auto piece = read(3, 6);
  CHECK(piece.data == "defghi");
  CHECK(piece.next_offset == 9);
  CHECK_FALSE(piece.at_end);
  CHECK(read(12).data.empty());
  CHECK(read(12).at_end);
}

TEST_CASE_FIXTURE(log_fixture, "of a long log the first segment and the newest ones stay") {
  segment_writer writer{folder.fd(), "stdout", 4, 12};
  writer.append("aaaabbbbccccddddeeeeff");
  CHECK(writer.size() == 22);
  CHECK(writer.dropped() == 12);
  CHECK_FALSE(std::filesystem::exists(temp.path() + "/stdout.1"));
  const auto head = read(0);
  CHECK(head.data == "aaaa");
  CHECK_FALSE(head.at_end);
  const auto tail = read(head.next_offset);
  CHECK(tail.data == "eeeeff");
  CHECK(tail.offset == 16);
  CHECK(tail.skipped == 12);
  CHECK(tail.next_offset == 22);
  CHECK(tail.at_end);
  CHECK(read(10).offset == 16);
  CHECK(read(10).skipped == 6);
}

TEST_CASE_FIXTURE(log_fixture, "the disk never holds more of a log than its bound") {
  segment_writer writer{folder.fd(), "stdout", 100, 400};
  for (int i = 0; i < 1000; ++i) {
    writer.append("0123456789");
    std::uintmax_t bytes = 0;
    for (const auto& entry : std::filesystem::directory_iterator{temp.path()})
      bytes += entry.file_size();
    REQUIRE(bytes <= 400);
  }
  CHECK(writer.size() == 10'000);
}

TEST_CASE_FIXTURE(log_fixture, "a disk that refuses costs bytes, not the job") {
  std::filesystem::create_directory(temp.path() + "/stdout.1");
  segment_writer writer{folder.fd(), "stdout", 4, 100};
  writer.append("abcdefg");
  CHECK(writer.size() == 4);
  CHECK(writer.dropped() == 3);
  CHECK(writer.unwritten() == 3);
}

TEST_CASE_FIXTURE(log_fixture, "a negative offset is refused") {
  CHECK(read_segments(*attempt_files::open(temp.path()), "stdout", -1, 10).error().code == ec::bad_request);
}

TEST_CASE_FIXTURE(log_fixture, "a piece of a log comes with the times of its bytes") {
  segment_writer writer{folder.fd(), "stdout", 4, 100};
  for (const auto time : {1000, 1003, 2000, 3000}) {
    writer.mark_time(time);
    writer.append("ab\n");
  }
  CHECK(read(0).time_marks == std::vector<std::int64_t>{0, 1000, 6, 2000, 9, 3000});
  CHECK(read(7, 2).time_marks == std::vector<std::int64_t>{6, 2000});
  CHECK(read(7, 2).size == 12);
}

TEST_CASE_FIXTURE(log_fixture, "a pack reads like its folder, and as far as it goes if cut off") {
  segment_writer writer{folder.fd(), "stdout", 4, 12};
  writer.mark_time(1000);
  writer.append("0123456789abcdefghijkl");
  const auto path = temp.path() + "/pack";
  REQUIRE(attempt_files::open(temp.path())->pack(path, "{}", run_folder::durable::no));
  for (auto offset = 0; offset < 24; ++offset) {
    const auto packed = read_segments(*attempt_files::open(path), "stdout", offset, 5);
    CHECK(packed->data == read(offset, 5).data);
    CHECK(packed->skipped == read(offset, 5).skipped);
    CHECK(packed->time_marks == read(offset, 5).time_marks);
  }
  for (auto size = std::filesystem::file_size(path); size-- > 0;) {
    std::filesystem::resize_file(path, size);
    CHECK(std::string{"0123"}.starts_with(*attempt_files::open(path)->read("stdout.0", 0, 9)));
  }
}
