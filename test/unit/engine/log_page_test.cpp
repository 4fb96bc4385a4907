#include "runtime/views/tree/log_page.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <tuple>

using namespace tutti;
using engine::views::tree::line_query;
using engine::views::tree::log_blocks;
using engine::views::tree::log_page;
using engine::views::tree::parse_position;
using engine::views::tree::stream_piece;
using engine::views::tree::stream_source;

namespace {

/// The bytes in `gap_begin..gap_end` are dropped.
struct stored_stream {
  std::string text{};
  std::vector<std::int64_t> marks{};
  std::int64_t gap_begin = 0;
  std::int64_t gap_end = 0;

  result<stream_piece> operator()(std::int64_t offset, std::int64_t limit) const {
    if (offset < gap_begin)
      limit = std::min(limit, gap_begin - offset);
    else
      offset = std::max(offset, gap_end);
    return stream_piece{text.substr(static_cast<std::size_t>(offset),
                                    static_cast<std::size_t>(limit)),
                        offset, std::ssize(text), marks};
  }
};

/// Pauses after each block, and merges the parts as a client does.
std::map<std::string, std::string> merged_parts(const std::vector<stored_stream>& streams,
                                                const line_query& query) {
  std::map<std::string, std::string> lines;
  std::int64_t index = 0;
  for (const auto& stream : streams) {
    const stream_source source{.key = {index++}};
    std::optional<std::int64_t> resume;
    for (auto is_first = true; is_first || resume; is_first = false) {
      auto blocks = log_blocks::open(stream, 64).value();
      log_page page{query};
      resume = page.scan(blocks, source, resume, [] { return true; }).value();
      for (const auto& line : page.take_lines())
        REQUIRE(lines.emplace(line.position, line.text).second);
    }
  }
  while (lines.size() > query.limit)
    lines.erase(query.backward ? lines.begin() : std::prev(lines.end()));
  return lines;
}

std::string paged_text(const std::vector<stored_stream>& streams, line_query query) {
  std::string all;
  for (auto page = merged_parts(streams, query); !page.empty();
       page = merged_parts(streams, query)) {
    std::string part;
    for (const auto& line : page)
      part += line.second + "\n";
    all.insert(query.backward ? 0 : all.size(), part);
    (query.backward ? query.before : query.after)
      = parse_position(query.backward ? page.begin()->first : page.rbegin()->first).value();
  }
  return all;
}

/// By time, stream and line.
using sorted_lines = std::map<std::tuple<std::int64_t, int, unsigned>, std::string>;

stored_stream random_stream(std::mt19937& random, int index, sorted_lines& kept) {
  stored_stream stream;
  const auto gap_first = random() % 150;
  const auto gap_last = gap_first + random() % 60;
  std::int64_t time = 1;
  for (unsigned line = 0; line < 120; ++line) {
    time += random() % 4 == 0 ? 1 : 0;
    const auto text = random() % 9 == 0 ? "\n" : std::to_string(random() % 20'000) + "\n";
    stream.marks.insert(stream.marks.end(), {std::ssize(stream.text), time});
    if (line == gap_first)
      stream.gap_begin = std::ssize(stream.text);
    stream.text += text;
    if (line >= gap_first && line <= gap_last)
      stream.gap_end = std::ssize(stream.text);
    else
      kept[{time, index, line}] = text;
  }
  return stream;
}

} // namespace

TEST_CASE("log pages in either direction equal all lines sorted by time") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    sorted_lines kept;
    const std::vector streams{random_stream(random, 0, kept), random_stream(random, 1, kept)};
    const line_query query{.find = seed % 3 == 0 ? "7" : "",
                           .limit = 5 + seed,
                           .backward = seed % 2 == 0};
    std::string expected;
    for (const auto& line : kept)
      if (line.second.find(query.find) != std::string::npos)
        expected += line.second;
    CHECK(paged_text(streams, query) == expected);
  }
}

TEST_CASE("a long log line is split between characters, and searched across its parts") {
  for (std::size_t length = 50; length < 70; ++length) {
    CAPTURE(length);
    const std::vector<stored_stream> streams{{.text = std::string(length, 'x') + "Né€d, and more"}};
    auto text = paged_text(streams, {});
    CHECK(text.find("€") != std::string::npos);
    std::erase(text, '\n');
    CHECK(text == streams.front().text);
    CHECK(merged_parts(streams, {.find = "né€"}).size() == 1);
  }
}
