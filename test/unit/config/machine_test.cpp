#include "config/options/machine.hpp"
#include "config/options/memory_plan.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

#include <fstream>
#include <map>

using tutti::config::machine_share;

namespace {

/// What is left of 64 cores and 1,000 bytes under these files of cgroups.
machine_share share_under(const std::string& groups,
                          const std::map<std::string, std::string>& files) {
  const auto root = std::filesystem::temp_directory_path()
                    / ("tutti_cgroup_" + std::to_string(::getpid()));
  const auto write = [&](const std::string& name, const std::string& text) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream{root / name} << text << "\n";
  };
  write("proc/self/cgroup", groups);
  for (const auto& [name, text] : files)
    write("sys/fs/cgroup/" + name, text);
  const auto share = tutti::config::within_cgroups({64, 1000}, root);
  std::filesystem::remove_all(root);
  return share;
}

} // namespace

TEST_CASE("cores and memory are the least that a cgroup or one above it allows") {
  CHECK(share_under("0::/a/b", {{"a/cpu.max", "150000 100000"},
                                {"a/b/cpu.max", "max 100000"},
                                {"a/b/memory.max", "400"}})
        == machine_share{2, 400});
  CHECK(share_under("0::/a", {{"a/memory.max", "400"}, {"a/memory.high", "350"}})
        == machine_share{64, 350});
  CHECK(share_under("2:memory:/docker/x\n1:cpu,cpuacct:/docker/x",
                    {{"memory/memory.limit_in_bytes", "300"},
                     {"cpu,cpuacct/cpu.cfs_quota_us", "500"},
                     {"cpu,cpuacct/cpu.cfs_period_us", "1000"}})
        == machine_share{1, 300});
}

TEST_CASE("cgroups without limits leave the whole machine") {
  CHECK(share_under("0::/", {{"memory.max", "max"}}) == machine_share{64, 1000});
  CHECK(share_under("", {}) == machine_share{64, 1000});
}

TEST_CASE("buffers take at most a quarter of the memory, and the cache grows with it") {
  std::int64_t cache_before = 0;
  for (const std::int64_t mib : {128, 512, 2048, 65'536}) {
    const auto plan = tutti::config::plan_memory(mib << 20);
    CHECK(plan.write_buffer_bytes + plan.block_cache_bytes + plan.backlog_bytes <= (mib << 20) / 4);
    CHECK(plan.block_cache_bytes > cache_before);
    cache_before = plan.block_cache_bytes;
  }
}
