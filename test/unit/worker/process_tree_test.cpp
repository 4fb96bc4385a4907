#include "actors/executors/process/process_tree.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <string>

using namespace tutti::worker;

namespace {

/// Starts a process with only `mark` in its environment, and returns once it has begun.
pid_t start(const std::string& script, const std::string& mark) {
  const auto pid = ::fork();
  if (pid == 0) {
    const char* arguments[] = {"sh", script.c_str(), nullptr};
    const char* environment[] = {mark.c_str(), nullptr};
    ::execve("/bin/sh", const_cast<char**>(arguments), const_cast<char**>(environment));
    ::_exit(1);
  }
  // Until then it has the environment of this one.
  const auto has_begun = [&] {
    std::ifstream in{"/proc/" + std::to_string(pid) + "/environ"};
    std::string text;
    return std::getline(in, text, '\0') && text == mark;
  };
  for (auto looks = 0; pid > 0 && looks < 100'000 && !has_begun(); ++looks)
    ::usleep(100);
  return pid;
}

} // namespace

TEST_CASE("a marked process is killed even while it goes from one program to the next") {
  const test::temp_folder folder;
  const auto script = folder.path() + "/again";
  std::ofstream{script} << "exec /bin/sh " << script << '\n';
  const auto mark = "TUTTI_TEST_MARK=" + folder.path();
  auto survivors = 0;
  for (auto i = 0; i < 200; ++i) {
    const auto pid = start(script, mark);
    REQUIRE(pid > 0);
    CHECK(kill_marked(mark, 1'000));
    if (::waitpid(pid, nullptr, WNOHANG) == pid)
      continue;
    ++survivors;
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
  CHECK(survivors == 0);
}
