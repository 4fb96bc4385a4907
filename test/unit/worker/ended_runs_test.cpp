#include "actors/executors/process/ended_runs.hpp"
#include "actors/executors/process/process_runner.hpp"
#include "actors/executors/process/run_cleaner.hpp"
#include "actors/executors/process/spare_folders.hpp"
#include "actors/executors/process/step_files.hpp"
#include "actors/executors/process/tree_removal.hpp"
#include "test/support/places.hpp"
#include "test/support/skip.hpp"

#include <doctest/doctest.h>

#include <sys/fsuid.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

using namespace tutti;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

struct folder {
  folder() {
    char name[] = "/tmp/tutti-ended-XXXXXX";
    path = ::mkdtemp(name);
  }

  ~folder() { fs::remove_all(path); }

  fs::path make(const std::string& name) const {
    fs::create_directories(path / name);
    std::ofstream{path / name / "stdout.0"} << "text";
    return path / name;
  }

  fs::path path;
};

std::shared_ptr<worker::process_runner> runner_in(const folder& at, std::promise<void>& ended) {
  worker::runner_options options;
  options.runs_dir = (at.path / "runs").string();
  options.step_binary = tutti::test::step_program();
  auto made = worker::process_runner::open(options,
                                           [&](const std::string&, const worker::job_event& event) {
                                             if (std::holds_alternative<worker::job_ended>(event))
                                               ended.set_value();
                                           });
  REQUIRE(made);
  return std::move(*made);
}

bool eventually(const std::function<bool()>& so) {
  auto until = std::chrono::steady_clock::now() + 10s;
  while (!so() && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(5ms);
  return so();
}

/// Rights on files do not hold for root. While this lives, they hold for the calling thread.
struct ordinary_user {
  explicit ordinary_user(const folder& at) {
    constexpr uid_t nobody = 65'534;
    fs::permissions(at.path, fs::perms::all);
    ::setfsuid(nobody);
  }

  ~ordinary_user() { ::setfsuid(::geteuid()); }
};

} // namespace

TEST_CASE("an ended run is found whatever its day") {
  folder at;
  worker::ended_runs ended{(at.path / "ended").string()};
  REQUIRE(ended.take(at.make("a").string(), "a", 100));
  REQUIRE(ended.take(at.make("b").string(), "b", 103));
  CHECK(*ended.find("a") == (at.path / "ended/100/a").string());
  CHECK(*ended.find("b") == (at.path / "ended/103/b").string());
  CHECK_FALSE(ended.find("c"));
  CHECK_FALSE(fs::exists(at.path / "a"));
}

TEST_CASE("taking a run again changes nothing") {
  folder at;
  worker::ended_runs ended{(at.path / "ended").string()};
  auto run = at.make("a").string();
  REQUIRE(ended.take(run, "a", 100));
  REQUIRE(ended.take(run, "a", 101));
  CHECK(*ended.find("a") == (at.path / "ended/100/a").string());
}

TEST_CASE("old days are removed in bounded portions, and younger ones stay") {
  folder at;
  worker::ended_runs ended{(at.path / "ended").string()};
  for (auto i = 0; i < 5; ++i)
    REQUIRE(ended.take(at.make("old" + std::to_string(i)).string(), "old" + std::to_string(i), 9));
  REQUIRE(ended.take(at.make("new").string(), "new", 10));
  auto first = ended.remove_before(10, 3);
  REQUIRE(first);
  CHECK(*first);
  auto second = ended.remove_before(10, 3);
  REQUIRE(second);
  CHECK_FALSE(*second);
  CHECK_FALSE(fs::exists(at.path / "ended/9"));
  CHECK(ended.find("new"));
}

TEST_CASE("a run that was put away keeps its logs until it is too old") {
  folder at;
  std::promise<void> ended;
  auto runner = runner_in(at, ended);
  worker::job_spec spec;
  spec.step_uuid = "u";
  spec.argv = {"/bin/echo", "hello"};
  REQUIRE(runner->launch(spec));
  REQUIRE(ended.get_future().wait_for(10s) == std::future_status::ready);
  constexpr std::int64_t day = 24LL * 3600 * 1000;
  std::atomic<std::int64_t> now = 1000 * day;
  {
    worker::run_cleaner cleaner{runner, {[] { return 2 * day; }, [&] { return now.load(); }}};
    cleaner.forget("u");
    CHECK(eventually([&] { return fs::exists(at.path / "ended/1000/u"); }));
    auto log = runner->read_log("u", "stdout", 0, 100);
    REQUIRE(log);
    CHECK(log->data == "hello\n");
  }
  now = 1002 * day;
  fs::create_directories(at.path / "ended/999/older");
  {
    worker::run_cleaner cleaner{runner, {[] { return 2 * day; }, [&] { return now.load(); }}};
    // Newest days are looked at first, so this one was passed over when the older one is gone.
    CHECK(eventually([&] { return !fs::exists(at.path / "ended/999"); }));
    CHECK(fs::exists(at.path / "ended/1000/u"));
  }
  now = 1003 * day;
  worker::run_cleaner cleaner{runner, {[] { return 2 * day; }, [&] { return now.load(); }}};
  CHECK(eventually([&] { return !fs::exists(at.path / "ended/1000"); }));
  CHECK_FALSE(runner->read_log("u", "stdout", 0, 100));
}

TEST_CASE("a part of a day of retention counts as a whole one") {
  folder at;
  std::promise<void> ended;
  at.make("ended/1000/kept");
  at.make("ended/999/older");
  constexpr std::int64_t day = 24LL * 3600 * 1000;
  worker::run_cleaner cleaner{runner_in(at, ended), {[] { return day + day / 2; }, [] { return 1002 * day; }}};
  CHECK(eventually([&] { return !fs::exists(at.path / "ended/999"); }));
  CHECK(fs::exists(at.path / "ended/1000/kept"));
}

TEST_CASE("a folder that nobody had put away goes while the node runs on") {
  folder at;
  std::promise<void> ended;
  at.make("ended/990/older");
  const auto result = at.make("runs/left") / "result.json";
  std::ofstream{result} << "{}";
  constexpr std::int64_t day = 24LL * 3600 * 1000;
  std::atomic<std::int64_t> now = 1000 * day;
  worker::run_cleaner cleaner{runner_in(at, ended), {[] { return 2 * day; }, [&] { return now.load(); }}};
  REQUIRE(eventually([&] { return !fs::exists(at.path / "ended/990"); }));
  CHECK(fs::exists(result));
  fs::last_write_time(result, fs::file_time_type::clock::now() - 25h);
  now += day;
  cleaner.erase("other");
  CHECK(eventually([&] { return fs::exists(at.path / "ended/1001/left"); }));
}

TEST_CASE("what a job left read-only is removed, but nothing behind its links") {
  folder at;
  const ordinary_user user{at};
  at.make("work/cache/closed");
  fs::create_directory_symlink(at.make("elsewhere"), at.path / "work/cache/link");
  fs::permissions(at.path / "work/cache/closed", fs::perms::none);
  fs::permissions(at.path / "work/cache", fs::perms::owner_read | fs::perms::owner_exec);
  CHECK(worker::remove_tree(at.path / "work"));
  CHECK_FALSE(fs::exists(at.path / "work"));
  CHECK(fs::exists(at.path / "elsewhere/stdout.0"));
}

TEST_CASE("a tree deeper than any path is removed with few descriptors") {
  folder at;
  const auto top = at.make("work/.deep-0").parent_path();
  // Grows from the top, since no path reaches its bottom.
  for (auto depth = 0; depth < 100; ++depth) {
    fs::create_directory(at.path / "above");
    fs::rename(top, at.path / "above" / std::string(200, 'd'));
    fs::rename(at.path / "above", top);
  }
  at.make("work/.deep-0");
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit few{64, before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &few);
  const auto removed = worker::remove_tree(top);
  ::setrlimit(RLIMIT_NOFILE, &before);
  CHECK(removed);
  CHECK_FALSE(fs::exists(top));
}

TEST_CASE("a folder that a sandbox has seen serves no other job") {
  folder at;
  const auto run = worker::run_folder::create(at.path / "spare");
  REQUIRE(run);
  const std::vector<std::string> names{"work", "out", "tmp"};
  std::vector<worker::run_folder> held;
  for (const auto& name : names)
    held.push_back(std::move(*worker::run_folder::create(at.path / "spare" / name)));
  CHECK(worker::spare_folders{at.path}.keep(run->path(), names));
  for (const auto& one : held) {
    struct stat info = {};
    CHECK(::fstat(one.fd(), &info) == 0);
    CHECK(info.st_nlink == 0);
  }
}

TEST_CASE("a job that died unseen with its supervisor leaves no secret files when it is put away") {
  folder at;
  std::promise<void> ended;
  worker::step_order order;
  order.step_uuid = at.path.filename();
  order.argv = {"true"};
  order.has_secrets = true;
  std::ofstream{at.make("runs/" + order.step_uuid) / "started.json"} << worker::encode(order);
  REQUIRE(fs::create_directory(worker::secret_folder(order)));
  CHECK(runner_in(at, ended)->put_away(order.step_uuid, 9));
  CHECK_FALSE(fs::remove(worker::secret_folder(order)));
}

TEST_CASE("files of another user are set aside and hold up nothing") {
  if (::geteuid() != 0)
    return tutti::test::skip_unsupported("creating files of another user needs root");
  folder at;
  std::promise<void> ended;
  {
    const ordinary_user user{at};
    at.make("runs/u/work");
    at.make("ended/8/older");
  }
  fs::permissions(at.make("runs/u/work/foreign"), fs::perms::owner_all);
  auto runner = runner_in(at, ended);
  const ordinary_user user{at};
  CHECK(runner->put_away("u", 9));
  CHECK(fs::exists(at.path / "ended/9/u"));
  CHECK_FALSE(fs::exists(at.path / "ended/9/u/work/stdout.0"));
  CHECK(runner->remove_ended_before(10, 100));
  CHECK_FALSE(fs::exists(at.path / "ended/9"));
  CHECK_FALSE(fs::exists(at.path / "ended/8"));
  CHECK(runner->unremovable() == 1);
}

TEST_CASE("a short disk loses its oldest logs first, and keeps the newest") {
  folder at;
  const worker::ended_runs ended{(at.path / "ended").string()};
  at.make("ended/8/old");
  fs::create_directories(at.path / "ended/9");
  for (auto age = 0; age < 3; ++age) {
    const auto path = at.path / "ended/9" / std::to_string(age);
    std::ofstream{path} << "0123456789";
    fs::last_write_time(path, fs::file_time_type::clock::now() - age * 1h);
  }
  CHECK(ended.remove_oldest(10, 15) == 1);
  CHECK_FALSE(ended.find("old"));
  CHECK(ended.remove_oldest(1, 15) == 1);
  CHECK_FALSE(ended.find("2"));
  CHECK(ended.remove_oldest(10, 15) == 1);
  CHECK(ended.remove_oldest(10, 15) == 0);
  CHECK(ended.find("0"));
}

TEST_CASE("a short disk keeps the newest hundred logs also after midnight") {
  folder at;
  const worker::ended_runs ended{(at.path / "ended").string()};
  for (auto age = 0; age < 103; ++age) {
    const auto day = at.path / "ended" / (age == 0 ? "9" : age < 102 ? "8" : "7");
    fs::create_directories(day);
    std::ofstream{day / std::to_string(age)} << "text";
    fs::last_write_time(day / std::to_string(age), fs::file_time_type::clock::now() - age * 1min);
  }
  CHECK(ended.remove_oldest(200, 1000) == 1);
  CHECK(ended.remove_oldest(200, 1000) == 2);
  CHECK(ended.remove_oldest(200, 1000) == 0);
  CHECK(ended.find("99"));
}
