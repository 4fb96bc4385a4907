#include "actors/node/data_folder.hpp"
#include "actors/node/node.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

#include <filesystem>
#include <fstream>

using namespace tutti;
using actors::open_data_folder;

namespace {

/// A folder that is gone with its owner.
struct scratch {
  scratch() { std::filesystem::remove_all(path); }

  scratch(const scratch&) = delete;
  scratch& operator=(const scratch&) = delete;

  ~scratch() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }

  void write_format(const std::string& text) const {
    std::filesystem::create_directories(path);
    std::ofstream{path / "format"} << text;
  }

  std::filesystem::path path = std::filesystem::temp_directory_path()
                               / ("tutti_folder_" + std::to_string(::getpid()));
};

constexpr std::int64_t default_shards = 64;

} // namespace

TEST_CASE("a folder keeps the number of the node that made it") {
  scratch folder;
  REQUIRE(open_data_folder(folder.path, 8, 7));
  auto again = open_data_folder(folder.path, default_shards, 1);
  REQUIRE(again);
  CHECK(again->shards == 8);
  CHECK(again->node_id == 7);
}

TEST_CASE("a folder of another node is refused, with the number to say") {
  scratch folder;
  REQUIRE(open_data_folder(folder.path, 8, 7));
  auto other = open_data_folder(folder.path, 8, 3);
  REQUIRE(!other);
  CHECK(other.error().code == ec::precondition_failed);
  CHECK(other.error().message.find("node 7") != std::string::npos);
}

TEST_CASE("a folder that names no node is that of node 1") {
  scratch folder;
  folder.write_format("version 1\nshards 16\n");
  auto found = open_data_folder(folder.path, default_shards, 1);
  REQUIRE(found);
  CHECK(found->node_id == 1);
  CHECK(!open_data_folder(folder.path, default_shards, 2));
}

TEST_CASE("a folder of a newer program is refused") {
  scratch folder;
  folder.write_format("version 99\nshards 16\nnode 1\n");
  auto found = open_data_folder(folder.path, default_shards, 1);
  REQUIRE(!found);
  CHECK(found.error().code == ec::precondition_failed);
}

TEST_CASE("a folder that others could read is closed to them, unless it is a shared one") {
  using std::filesystem::perms;
  scratch folder;
  std::filesystem::create_directories(folder.path / "store");
  std::ofstream{folder.path / "store/1.log"} << "secret";
  const auto mode = [&](const char* name) {
    return std::filesystem::status(folder.path / name).permissions();
  };
  for (const auto* name : {".", "store", "store/1.log"})
    std::filesystem::permissions(folder.path / name, perms::all);
  auto expected = perms::owner_all;
  SUBCASE("its own") {}
  SUBCASE("shared") {
    expected = perms::all | perms::sticky_bit;
    std::filesystem::permissions(folder.path, expected);
  }
  REQUIRE(actors::prepare_data_folder(folder.path));
  CHECK(mode(".") == expected);
  CHECK(mode("store") == perms::owner_all);
  CHECK(mode("store/1.log") == perms::owner_all);
}

TEST_CASE("a format that a power cut took is written again with the numbers of the store") {
  scratch folder;
  config::node_options options;
  options.data = folder.path;
  options.kubernetes_api = "none";
  {
    auto first = options;
    first.shards = 3;
    first.node_id = 7;
    const auto node = actors::node::start(first);
    REQUIRE(node);
    REQUIRE((*node)->wait_until_serving(std::chrono::seconds{30}));
  }
  SUBCASE("empty") {
    folder.write_format("");
  }
  SUBCASE("zeros") {
    folder.write_format(std::string(27, '\0'));
  }
  SUBCASE("missing") {
    std::filesystem::remove(folder.path / "format");
  }
  REQUIRE(actors::node::start(options));
  const auto found = open_data_folder(folder.path, default_shards, 1);
  REQUIRE(found);
  CHECK(found->shards == 3);
  CHECK(found->node_id == 7);
}

TEST_CASE("a format with other text is not guessed, and one with BOM and CRLF is read") {
  scratch folder;
  folder.write_format("something else");
  CHECK(!open_data_folder(folder.path, default_shards, 1));
  folder.write_format("\xEF\xBB\xBFversion 1\r\nshards 16\r\n");
  CHECK(open_data_folder(folder.path, 16, 1));
}
