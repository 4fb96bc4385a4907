#include "actors/executors/process/isolation/cgroup_parents.hpp"
#include "actors/executors/process/job_cgroups.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

using namespace tutti;

namespace {

/// The files that a machine with cgroup v2 shows to a server in the group `own`.
class cgroup_tree {
public:
  explicit cgroup_tree(const std::string& own) {
    write(root_.path() + "/proc/self/cgroup", "0::" + own + "\n");
    put("/cgroup.controllers", "cpu memory pids\n");
    put("/cgroup.procs", "1\n");
  }

  std::string path(const std::string& name) const { return root_.path() + "/sys/fs/cgroup" + name; }

  void put(const std::string& name, const std::string& text) const { write(path(name), text); }

  void add_group(const std::string& name,
                 const std::string& controllers = "cpu memory pids") const {
    put(name + "/cgroup.controllers", controllers + "\n");
    put(name + "/cgroup.type", "domain\n");
    put(name + "/cgroup.procs", "");
  }

  /// The group, or why there is none.
  std::string parent(const std::string& controller, const std::string& given = {}) const {
    const auto found = actors::find_cgroup_parent(controller, given, root_.path());
    return found ? found->parent : found.error().message;
  }

private:
  static void write(const std::filesystem::path& file, const std::string& text) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream{file} << text;
  }

  worker::test::temp_folder root_;
};

} // namespace

TEST_CASE("steps get their groups beside the server's where a place is made for them") {
  const cgroup_tree tree{"/a.slice/tutti.service"};
  tree.add_group("/a.slice", "memory pids");
  CHECK(tree.parent("pids") == tree.path("/tutti-steps"));
  tree.add_group("/a.slice/tutti-steps", "pids");
  CHECK(tree.parent("pids") == tree.path("/a.slice/tutti-steps"));
  CHECK(tree.parent("memory") == tree.path("/a.slice/tutti-steps"));
  CHECK(tree.parent("cpu") == "the cgroup " + tree.path("/a.slice") + " has no controller cpu");
}

TEST_CASE("the top group of a container limits steps only once its processes have left it") {
  const cgroup_tree tree{"/tuttid"};
  tree.put("/cgroup.type", "domain\n");
  CHECK(tree.parent("memory").find("has processes of its own") != std::string::npos);
  tree.put("/cgroup.procs", "");
  CHECK(tree.parent("memory") == tree.path("/tutti-steps"));
}

TEST_CASE("a given group is of no use if the server cannot move processes there") {
  const cgroup_tree tree{"/a/server"};
  tree.add_group("/a/server-steps");
  const auto given = tree.path("/a/server-steps");
  CHECK(tree.parent("cpu", given).ends_with("cannot write " + tree.path("/a/cgroup.procs")));
  tree.add_group("/a");
  CHECK(tree.parent("cpu", given) == given);
}

TEST_CASE("a kill for memory tells the step's own limit from one above it") {
  const cgroup_tree tree{"/"};
  const auto explained = [&](const std::string& events) {
    tree.put("/tutti-a/memory.events", events);
    tree.put("/tutti-a/memory.peak", "33554432\n");
    worker::job_result ended;
    worker::job_cgroups{{{"memory", 64, tree.path("")}}, "a"}.explain(ended);
    return ended.message;
  };
  CHECK(explained("max 9\noom 0\noom_kill 0\n").empty());
  CHECK(explained("max 9\noom 1\noom_kill 3\n") == "killed for memory: limit 64 MB, used 32 MB");
  CHECK(explained("max 0\noom 0\noom_kill 3\n").ends_with("a cgroup above the step, had no more"));
}

TEST_CASE("a job that exits with 0 fails if its container has lost a process for memory") {
  const auto check = [](const std::string& groups, const std::string& events) {
    CAPTURE(events);
    const cgroup_tree tree{groups};
    tree.put(events, "oom_kill_disable 0\noom_kill 2\n");
    const worker::container_memory memory{tree.path("/../../..")};
    const auto signal_of = [&](bool terminated) {
      worker::job_result ended{.how = worker::job_result::outcome::exited,
                               .terminated = terminated};
      memory.explain(ended);
      return ended.signal;
    };
    CHECK(signal_of(false) == 0);
    tree.put(events, "oom_kill_disable 0\noom_kill 3\n");
    CHECK(signal_of(false) == 9);
    CHECK(signal_of(true) == 0);
  };
  check("/", "/memory.events");
  check("/pods/a", "/pods/a/memory.events");
  check("/\n4:memory:/pods/a", "/memory/memory.oom_control");
  check("/\n4:memory:/pods/a", "/memory/pods/a/memory.oom_control");
}
