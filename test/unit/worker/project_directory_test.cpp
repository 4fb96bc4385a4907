#include "actors/executors/files/file_system.hpp"
#include "actors/executors/files/project_directory.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>

namespace {

namespace fs = std::filesystem;

struct kept_project {
  /// Updates the directory as a step of that version would.
  tutti::status deploy(const std::string& version,
                       const std::map<std::string, std::string>& files) const {
    for (const auto& [name, content] : files)
      write(root / version / name, content);
    return tutti::files::update_kept_directory(kept, root / version, {});
  }

  static void write(const fs::path& path, const std::string& content) {
    fs::create_directories(path.parent_path());
    std::ofstream{path} << content;
  }

  std::string read(const std::string& name) const {
    const auto content = tutti::files::read_small_file(kept / name, 1U << 20U);
    return content ? *content : "(missing)";
  }

  void check_conflict(const tutti::status& outcome, const std::string& name) const {
    REQUIRE_FALSE(outcome.has_value());
    CHECK(outcome.error().code == tutti::ec::precondition_failed);
    CHECK(outcome.error().message.find("changed " + name + ",") != std::string::npos);
    CHECK(outcome.error().message.find(kept.native()) != std::string::npos);
  }

  tutti::worker::test::temp_folder folder;
  fs::path root = folder.path();
  fs::path kept = root / "shop/files";
};

} // namespace

TEST_CASE_FIXTURE(kept_project, "a deployment and its rollback replace only unchanged kept files") {
  REQUIRE(deploy("1", {{"code", "1"}, {"data/history", "header"}}).has_value());
  write(kept / "data/history", "header run");
  REQUIRE(deploy("2", {{"code", "2"}, {"data/history", "header"}}).has_value());
  CHECK(read("code") == "2");
  REQUIRE(deploy("1", {}).has_value());
  CHECK(read("code") == "1");
  CHECK(read("data/history") == "header run");
}

TEST_CASE_FIXTURE(kept_project, "a deployment of a file that steps have changed writes nothing") {
  REQUIRE(deploy("1", {{"code", "1"}, {"history", "header"}}).has_value());
  write(kept / "history", "header run");
  check_conflict(deploy("2", {{"code", "2"}, {"history", "laptop"}}), "history");
  check_conflict(deploy("2", {}), "history");
  CHECK(read("code") == "1");
  CHECK(read("history") == "header run");
  SUBCASE("a deployment without the file keeps it") {
    REQUIRE(deploy("3", {{"code", "3"}}).has_value());
    CHECK(read("code") == "3");
    CHECK(read("history") == "header run");
  }
  SUBCASE("a rollback keeps it") {
    REQUIRE(deploy("1", {}).has_value());
    CHECK(read("history") == "header run");
  }
  SUBCASE("the pushed file arrives once the server's is moved away") {
    fs::rename(kept / "history", root / "saved");
    REQUIRE(deploy("2", {}).has_value());
    CHECK(read("history") == "laptop");
  }
  SUBCASE("a deployment of the server's content is no conflict") {
    REQUIRE(deploy("3", {{"history", "header run"}}).has_value());
    REQUIRE(deploy("4", {{"history", "next"}}).has_value());
    CHECK(read("history") == "next");
  }
}

TEST_CASE_FIXTURE(kept_project, "a rollback does not replace a file that steps have changed") {
  REQUIRE(deploy("1", {{"history", "old"}}).has_value());
  REQUIRE(deploy("2", {{"history", "new"}}).has_value());
  for (const auto* content : {"", "ne", "NEW", "new run"}) {
    write(kept / "history", content);
    check_conflict(deploy("1", {}), "history");
    CHECK(read("history") == content);
  }
}

TEST_CASE_FIXTURE(kept_project, "a deployment does not replace what a step has created") {
  REQUIRE(deploy("1", {{"code", "1"}}).has_value());
  SUBCASE("a file") {
    write(kept / "state", "rows");
  }
  SUBCASE("a directory") {
    write(kept / "state/part", "rows");
  }
  SUBCASE("a link") {
    fs::create_symlink(root / "elsewhere", kept / "state");
  }
  check_conflict(deploy("2", {{"state", "empty"}}), "state");
}
