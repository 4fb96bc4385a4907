#include "tools/ctl/kept_folders.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

#include <chrono>
#include <fstream>
#include <string>

namespace fs = std::filesystem;

TEST_CASE("of the folders of failed runs the newest stay, and those that somebody has used") {
  const auto here = fs::current_path() / ("ctl-kept-" + std::to_string(::getpid()));
  auto fail = [&](const char* name, int hours_ago) {
    fs::create_directories(here / name);
    tutti::ctl::keep_failed_folder(here / name, 2);
    fs::last_write_time(here / name / "failed-run",
                        fs::file_time_type::clock::now() - std::chrono::hours{hours_ago});
  };
  fs::create_directories(here / "tutti-unmarked");
  fail("tutti-used", 4);
  std::ofstream{here / "tutti-used" / "LOG"} << "opened";
  fail("tutti-old", 3);
  fail("tutti-newer", 2);
  fail("tutti-newest", 1);
  CHECK_FALSE(fs::exists(here / "tutti-old"));
  for (const auto* name : {"tutti-unmarked", "tutti-used", "tutti-newer", "tutti-newest"})
    CHECK(fs::exists(here / name));
  fs::remove_all(here);
}
