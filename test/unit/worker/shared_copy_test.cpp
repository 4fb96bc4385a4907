#include "actors/executors/files/shared_copy.hpp"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace {

namespace fs = std::filesystem;

struct copied_trees {
  copied_trees() {
    std::string pattern = fs::temp_directory_path() / "tutti-copy-XXXXXX";
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    root = pattern;
  }

  copied_trees(const copied_trees&) = delete;
  copied_trees& operator=(const copied_trees&) = delete;

  ~copied_trees() {
    std::error_code ignored;
    fs::remove_all(root, ignored);
  }

  void write(const std::string& path, const std::string& content, mode_t mode = 0644) const {
    fs::create_directories((root / path).parent_path());
    std::ofstream{root / path} << content;
    ::chmod((root / path).c_str(), mode);
  }

  std::string read(const std::string& path) const {
    std::ifstream file{root / path};
    return {std::istreambuf_iterator<char>{file}, {}};
  }

  bool copy() const {
    fs::create_directory(root / "copy");
    return tutti::files::copy_sharing_files(root / "source", root / "copy", root / "peer")
      .has_value();
  }

  bool is_shared(const std::string& path) const {
    return fs::hard_link_count(root / "copy" / path) > 1;
  }

  fs::path root;
};

} // namespace

TEST_CASE_FIXTURE(copied_trees, "a copy shares only files with the same bytes and mode") {
  const std::string large(200'000, 'x');
  for (const std::string name : {"same", "last_byte", "shorter", "mode", "private"})
    write("peer/lib/" + name, large + "a");
  write("source/lib/same", large + "a");
  write("source/lib/last_byte", large + "b");
  write("source/lib/shorter", large);
  write("source/lib/mode", large + "a", 0755);
  REQUIRE(copy());
  CHECK_FALSE(fs::exists(root / "copy/lib/private"));
  for (const std::string name : {"same", "last_byte", "shorter", "mode"}) {
    CHECK(is_shared("lib/" + name) == (name == "same"));
    CHECK(read("copy/lib/" + name) == read("source/lib/" + name));
  }
}

TEST_CASE_FIXTURE(copied_trees, "the writer of a tree cannot change its copy") {
  write("source/tool", "built", 06777);
  std::ofstream still_open{root / "source/tool", std::ios::app};
  REQUIRE(copy());
  still_open << " and changed" << std::flush;
  CHECK(read("copy/tool") == "built");
  CHECK(static_cast<int>(fs::status(root / "copy/tool").permissions()) == 0755);
}

TEST_CASE_FIXTURE(copied_trees, "a copy follows no link in either tree, and omits pipes") {
  for (const auto* path : {"outside/file", "source/lib/file", "source/file", "peer/other"})
    write(path, "text");
  fs::create_symlink(root / "outside", root / "source/link");
  fs::create_symlink(root / "outside", root / "peer/lib");
  fs::create_symlink(root / "outside/file", root / "peer/file");
  REQUIRE(::mkfifo((root / "source/pipe").c_str(), 0600) == 0);
  REQUIRE(copy());
  CHECK(fs::read_symlink(root / "copy/link") == root / "outside");
  CHECK_FALSE(is_shared("lib/file"));
  CHECK_FALSE(fs::is_symlink(root / "copy/file"));
  CHECK_FALSE(fs::exists(root / "copy/pipe"));
}

TEST_CASE_FIXTURE(copied_trees, "a tree that is too deep or too large is not copied") {
  write("source/file", "");
  SUBCASE("too deep") {
    auto path = root / "source";
    for (int level = 0; level < 70; ++level)
      path /= "d";
    fs::create_directories(path);
  }
  SUBCASE("a sparse file") {
    fs::resize_file(root / "source/file", std::uintmax_t{65} << 30U);
  }
  CHECK_FALSE(copy());
}
