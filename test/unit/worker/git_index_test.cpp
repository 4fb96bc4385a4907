#include "actors/executors/files/git_index.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <fstream>

// The packing tests read the indexes that Git writes. These are the ones that it does not write.
TEST_CASE("a Git index that is cut off tracks nothing") {
  using namespace std::string_literals;
  const tutti::worker::test::temp_folder folder;
  const auto top = std::filesystem::canonical(folder.path());
  std::filesystem::create_directory(top / ".git");
  const auto entry = std::string(60, '\0') + "\0\4a.py"s + std::string(6, '\0');
  const auto index = "DIRC\0\0\0\2\0\0\0\1"s + entry + std::string(20, '\0');
  for (std::size_t size = 0; size <= index.size(); ++size) {
    CAPTURE(size);
    std::ofstream{top / ".git/index"} << index.substr(0, size);
    const auto tracked = tutti::files::tracked_files(top);
    CHECK(tracked.size() == (size == index.size() ? 1U : 0U));
    CHECK(tracked.contains(top / "a.py") == (size == index.size()));
  }
}
