#include "test/support/skip.hpp"

#include "test/support/places.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>

namespace tutti::test {

namespace {

std::set<std::string>& recorded_skips() {
  static std::set<std::string> skips;
  return skips;
}

void record_skip(const std::string& reason) {
  const auto* current = doctest::getContextOptions()->currentTest;
  const auto place = current == nullptr
                       ? std::string{}
                       : std::filesystem::path{current->m_file.c_str()}.filename().string() + ": "
                           + current->m_name + ": ";
  recorded_skips().insert(place + reason);
}

} // namespace

void skip_unsupported(const std::string& reason) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no test changes this variable.
  if (std::getenv("GITHUB_ACTIONS") != nullptr)
    skip_not_installed(reason);
  else
    record_skip(reason);
}

void skip_not_installed(const std::string& reason) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no test changes this variable.
  if (std::getenv("TUTTI_STRICT_SKIPS") != nullptr)
    FAIL_CHECK("this machine could run the test, so CI must not skip it: " << reason);
  else
    record_skip(reason);
}

void skip_without_recording(const std::string& name) {
  if (std::filesystem::exists(in_sources("../shared")))
    skip_not_installed("the recordings do not include " + name);
  else
    record_skip("Maestro's recordings are not beside the sources");
}

bool report_skips() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the tests have finished.
  const char* path = std::getenv("TUTTI_SKIP_REPORT");
  std::ofstream report{path == nullptr ? "/dev/null" : path, std::ios::app};
  for (const auto& skip : recorded_skips()) {
    std::cout << "SKIPPED " << skip << '\n';
    report << skip << '\n';
  }
  return !recorded_skips().empty();
}

} // namespace tutti::test
