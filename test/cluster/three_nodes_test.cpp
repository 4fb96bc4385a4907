// Real nodes on loopback: joining, copies, fail-over.

#include "test/cluster/patience.hpp"
#include "test/support/places.hpp"
#include "test/support/running_cluster.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <thread>

using namespace tutti::test;
using namespace std::chrono_literals;

namespace {

constexpr auto chain = R"(workflow:
  id: chain
  owner: test
  jobs:
    - job:
        id: a
        type: NoOp
        transition: [b]
    - job:
        id: b
        type: NoOp
)";

std::string request_of(std::uint64_t number) {
  char uuid[64];
  std::snprintf(uuid, sizeof uuid, "00000000-0000-4000-8000-%012llu",
                static_cast<unsigned long long>(number));
  return std::string{R"({"initiator":{"type":"manual"},"request_id":")"} + uuid + R"("})";
}

/// Waits for what `/api/v3/cluster` says; false if it does not come.
bool wait_for(running_cluster& all, const std::function<bool(const boost::json::value&)>& what) {
  return comes_true([&] {
    const auto seen = all.look();
    return seen.is_object() && what(seen);
  });
}

/// The process whose command line has a word.
pid_t process_with(const std::string& word) {
  for (auto& x : std::filesystem::directory_iterator{"/proc"}) {
    const auto line = read_file(x.path().string() + "/cmdline");
    if (line.find(std::string{'\0'} + word + '\0') != std::string::npos)
      return static_cast<pid_t>(std::stoi(x.path().filename()));
  }
  return -1;
}

/// No job of its loop ends before three have begun: with one slot each, that takes three nodes.
std::string places_definition(const std::string& marks) {
  return R"(workflow:
  id: places
  owner: test
  marks: ")"
         + marks + R"("
  jobs:
    - foreach:
        id: all
        loop_params: {n: [1, 2, 3, 4, 5, 6]}
        jobs:
          - job:
              id: where
              type: shell
              script: |
                touch ${marks}/${n}
                until [ `ls ${marks} | wc -l` -ge 3 ]; do sleep 0.05; done
                pwd
    - job:
        id: picky
        type: shell
        node_labels: [gpu]
        script: pwd
)";
}

constexpr auto start_path = "/api/v3/workflows/chain/versions/active/actions/start";

} // namespace

TEST_CASE("three nodes hold every shard, and any of them answers") {
  running_cluster all{3};
  auto seen = all.look();
  CHECK(seen.at("replicas_wanted").to_number<int>() == 3);
  CHECK(seen.at("encrypted").as_bool());
  // Who does not answer one look within a second is missing from it.
  CHECK(wait_for(all, [](auto& x) {
    auto whole = 0;
    for (auto& node : x.at("nodes").as_array())
      whole += node.at("replicas") == 64 && node.at("up").as_bool() ? 1 : 0;
    return whole == 3;
  }));
  REQUIRE(insist_on_push(all.node(1), chain).status == 200);
  for (std::size_t i = 1; i <= 3; ++i) {
    auto started = insist(all.node(i), "POST", start_path, request_of(i));
    REQUIRE(started.status == 200);
    // Of a start whose first answer got lost only that much is told.
    if (started.body.at("status") != "DUPLICATED")
      CHECK(started.body.at("workflow_instance_id").to_number<std::size_t>() == i);
    // Who asks another node sees it at once.
    auto read = insist(all.node(i % 3 + 1), "GET",
                       "/api/v3/workflows/chain/instances/" + std::to_string(i));
    CHECK(read.status == 200);
  }
  for (std::size_t i = 1; i <= 3; ++i) {
    auto end = all.node(i).wait_for_end("chain", static_cast<int>(4 - i), 60s);
    REQUIRE(end.status == 200);
    CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  }
  // Whoever cannot serve does not become a member.
  const auto made = insist(all.node(1), "POST", "/api/v3/cluster/tokens");
  REQUIRE(made.status == 200);
  const auto taken = all.node(1).url().substr(std::string{"http://"}.size());
  const std::string member{all.look().at("nodes").at(0).at("address").as_string()};
  temporary_folder late;
  process doubled{{tutti::test::node_program(), "--data", late.path(), "--http", taken, "--listen",
                   "127.0.0.1:1", "--join", member, "--token",
                   std::string{made.body.at("token").as_string()}}};
  CHECK(doubled.wait() == 1);
  CHECK(doubled.errors().find(taken) != std::string::npos);
  CHECK(all.look().at("nodes").as_array().size() == 3);
  // A wrong secret is shown the door.
  temporary_folder other;
  auto token = std::string(32, '0') + "." + std::string(64, '0');
  process stranger{{tutti::test::node_program(), "--data", other.path(), "--http", "127.0.0.1:0",
                    "--listen", "127.0.0.1:1", "--join", member, "--token", token}};
  CHECK(stranger.wait() == 1);
}

TEST_CASE("SIGKILL of the busiest node under load: no start is lost or doubled") {
  running_cluster all{3};
  REQUIRE(insist_on_push(all.node(1), chain).status == 200);
  std::map<std::uint64_t, std::int64_t> instance_of;
  std::uint64_t number = 0;
  auto start_some = [&](int count) {
    for (auto i = 0; i < count; ++i) {
      ++number;
      auto got = all.call_any("POST", start_path, request_of(number), 60s);
      REQUIRE(got.status == 200);
      // Of a start whose first answer got lost only that much is told.
      auto again = got.body.at("status").as_string() == "DUPLICATED";
      instance_of[number] = again ? 0
                                  : got.body.at("workflow_instance_id").to_number<std::int64_t>();
    }
  };
  start_some(50);
  const auto victim = all.busiest();
  all.kill(victim);
  const auto dead = std::chrono::steady_clock::now();
  start_some(1);
  const auto served = std::chrono::steady_clock::now();
  MESSAGE("first start after the kill: "
          << std::chrono::duration_cast<std::chrono::milliseconds>(served - dead).count() << " ms");
  start_some(50);
  all.restart(victim);
  CHECK(all.wait_until_whole(60s));
  start_some(20);
  const std::string instance_path = "/api/v3/workflows/chain/instances/";
  CHECK(all.call_any("GET", instance_path + std::to_string(number), {}, 60s).status == 200);
  // The same request again starts nothing. They were sent one by one, so each has its own number.
  for (auto& [request, instance] : instance_of) {
    auto again = all.call_any("POST", start_path, request_of(request), 60s);
    REQUIRE(again.status == 200);
    CHECK_MESSAGE(has_found(again, request), again.text);
  }
  std::set<std::int64_t> instances;
  for (auto& [request, instance] : instance_of)
    CHECK((instance == 0 || instances.insert(instance).second));
  // As many as were asked for: nothing got lost, and nothing was started twice.
  CHECK(*instances.rbegin() <= static_cast<std::int64_t>(number));
  for (std::int64_t i = 1; i <= static_cast<std::int64_t>(number); ++i)
    instances.insert(i);
  CHECK(all.call_any("GET", instance_path + std::to_string(number + 1), {}, 60s).status == 404);
  for (auto instance : instances) {
    auto end = all.node(1 + static_cast<std::size_t>(instance) % 3)
                 .wait_for_end("chain", static_cast<int>(instance), 60s);
    REQUIRE(end.status == 200);
    CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  }
}

TEST_CASE("a node that is left alone still tells what it knows, to who takes that") {
  running_cluster all{3};
  REQUIRE(insist_on_push(all.node(1), chain).status == 200);
  REQUIRE(insist(all.node(1), "POST", start_path, request_of(1)).status == 200);
  REQUIRE(all.node(1).wait_for_end("chain", 1, 60s).status == 200);
  const std::string path = "/api/v3/workflows/chain/instances/1";
  REQUIRE(insist(all.node(1), "GET", path).status == 200);
  all.kill(2);
  all.kill(3);
  const auto until = std::chrono::steady_clock::now() + 30s;
  while (all.node(1).call("GET", path).status == 200 && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(100ms);
  CHECK(all.node(1).call("GET", path).status == 503);
  auto known = all.node(1).call("GET", path + "?stale=true");
  REQUIRE(known.status == 200);
  CHECK(known.body.at("status").as_string() == "SUCCEEDED");
}

TEST_CASE("a job whose node dies goes on, and is found again instead of started twice") {
  running_cluster all{3};
  temporary_folder marks;
  const auto definition = R"(workflow:
  id: long
  owner: test
  jobs:
    - job:
        id: a
        type: shell
        script: |
          echo begin >> )" + marks.path()
                          + R"(/marks; sleep 12; echo end >> )" + marks.path() + "/marks\n";
  REQUIRE(insist_on_push(all.node(1), definition).status == 200);
  REQUIRE(insist(all.node(2), "POST", "/api/v3/workflows/long/versions/active/actions/start",
                 request_of(1))
            .status
          == 200);
  std::size_t runs_it = 0;
  REQUIRE(wait_for(all, [&](const boost::json::value& seen) {
    for (auto& x : seen.at("nodes").as_array())
      if (x.at("jobs").to_number<int>() == 1)
        runs_it = x.at("node").to_number<std::size_t>();
    return runs_it != 0;
  }));
  REQUIRE(comes_true([&] { return !read_file(marks.path() + "/marks").empty(); }));
  // The first time its leader dies with it. The second time somebody else leads the step, has found
  // the job there, and must notice that the process which told of it is gone.
  for (auto pause : {2s, 1s}) {
    all.kill(runs_it);
    std::this_thread::sleep_for(pause);
    all.restart(runs_it);
    std::this_thread::sleep_for(2s);
  }
  auto end = all.node(runs_it % 3 + 1).wait_for_end("long", 1, 60s);
  REQUIRE(end.status == 200);
  CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  CHECK(read_file(marks.path() + "/marks") == "begin\nend\n");
}

TEST_CASE("a node is drained, a fourth one takes its share, and one leaves for ever") {
  running_cluster all{3};
  REQUIRE(insist_on_push(all.node(1), chain).status == 200);
  constexpr auto runs = 30;
  for (auto i = 1; i <= runs; ++i)
    REQUIRE(all.call_any("POST", start_path, request_of(static_cast<std::uint64_t>(i)), 60s).status
            == 200);
  auto numbers = [](const boost::json::value& seen, const char* name) {
    std::map<int, int> out;
    for (auto& x : seen.at("nodes").as_array())
      out[x.at("node").to_number<int>()] = x.at(name).to_number<int>();
    return out;
  };
  const auto nodes = std::string{"/api/v3/cluster/nodes/"};

  REQUIRE(insist(all.node(1), "POST", nodes + "1/actions/drain").status == 200);
  CHECK(wait_for(all, [&](auto& x) { return numbers(x, "leads")[1] == 0; }));
  REQUIRE(insist(all.node(1), "POST", nodes + "1/actions/uncordon").status == 200);
  CHECK(wait_for(all, [&](auto& x) { return numbers(x, "leads")[1] > 10; }));

  REQUIRE(all.add() == 4);
  CHECK(wait_for(all, [&](auto& x) { return numbers(x, "replicas")[4] >= 40; }));
  // It answers for shards of which it has no copy, too.
  for (auto i = 1; i <= runs; ++i) {
    auto end = all.node(4).wait_for_end("chain", i, 60s);
    REQUIRE(end.status == 200);
    CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  }
  CHECK(insist(all.node(4), "GET", "/api/v3/workflows/chain/instances?first=50")
          .body.at("elements")
          .as_array()
          .size()
        == runs);

  REQUIRE(insist(all.node(4), "POST", nodes + "2/actions/remove").status == 200);
  CHECK(wait_for(all, [&](auto& x) {
    auto copies = numbers(x, "replicas");
    return !copies.contains(2) && copies[1] == 64 && copies[3] == 64 && copies[4] == 64;
  }));
  CHECK(insist(all.node(4), "POST", nodes + "9/actions/drain").status == 404);
  // It is told, ends by itself, and does not come back on its old folder.
  CHECK(all.node(2).child().wait() == 0);
  process again{{node_program(), "--data", all.folder(2), "--http", "127.0.0.1:0"}};
  CHECK(again.wait() == 1);
  CHECK(again.errors().find("was that of node 2, which was permanently removed from the cluster")
        != std::string::npos);
}

TEST_CASE(
  "a node that comes back at another address is found, and one with an older folder filled") {
  running_cluster all{3};
  REQUIRE(insist_on_push(all.node(1), chain).status == 200);
  REQUIRE(insist(all.node(1), "POST", start_path, request_of(1)).status == 200);
  REQUIRE(all.wait_until_whole(60s));
  const auto before = std::string{all.look().at("nodes").at(1).at("address").as_string()};
  REQUIRE(all.stop(2) == 0);
  all.restart_elsewhere(2);
  CHECK(wait_for(all, [&](auto& x) {
    auto& two = x.at("nodes").at(1);
    return two.at("up").as_bool() && two.at("address").as_string() != before.c_str();
  }));
  CHECK(all.wait_until_whole(60s));

  // A copy of the folder, and work that it does not know.
  temporary_folder backup;
  REQUIRE(all.stop(3) == 0);
  namespace fs = std::filesystem;
  fs::copy(all.folder(3), backup.path() + "/old", fs::copy_options::recursive);
  all.restart(3);
  REQUIRE(all.wait_until_whole(60s));
  constexpr auto runs = 200;
  for (auto i = 2; i <= runs; ++i)
    REQUIRE(all.call_any("POST", start_path, request_of(static_cast<std::uint64_t>(i)), 60s).status
            == 200);
  REQUIRE(all.wait_until_whole(60s));
  REQUIRE(all.stop(3) == 0);
  for (auto& x : fs::directory_iterator{all.folder(3)})
    fs::remove_all(x.path());
  fs::copy(backup.path() + "/old", all.folder(3), fs::copy_options::recursive);
  all.restart(3);
  // Each shard finds out by itself, when its leader speaks of something that is not there: at the
  // latest with the word that comes every five seconds.
  const auto renewed = [&] {
    const auto log = read_file(all.folder(3) + "/log");
    auto count = 0;
    for (auto at = log.find("replica-forgotten"); at != std::string::npos;
         at = log.find("replica-forgotten", at + 1))
      ++count;
    return count;
  };
  auto before_pause = -1;
  for (auto i = 0; i < 8 && (renewed() == 0 || renewed() != before_pause); ++i) {
    before_pause = renewed();
    std::this_thread::sleep_for(7s);
  }
  CHECK(renewed() > 0);
  CHECK(all.wait_until_whole(60s));
  // Its rows serve alone with one other node.
  all.kill(1);
  for (auto i = 1; i <= runs; i += 20) {
    auto end = all.node(i % 40 == 1 ? 2 : 3).wait_for_end("chain", i, 60s);
    REQUIRE(end.status == 200);
    CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  }
}

TEST_CASE("what holds for the whole cluster is the same wherever it is asked, and can be changed") {
  running_cluster all{3};
  const auto change = [&](const std::string& what) {
    return insist(all.node(2), "POST", "/api/v3/cluster/settings?" + what);
  };
  CHECK(change("replicas=9").status == 400);
  CHECK(change("").status == 400);
  const auto done = change("replicas=1&dead_after_s=60");
  REQUIRE(done.status == 200);
  CHECK(done.body.at("dead_after_ms").to_number<int>() == 60'000);
  // Their options still say 3. Each node shows what it has heard so far.
  for (std::size_t i = 1; i <= 3; ++i)
    CHECK(comes_true([&] {
      const auto seen = insist(all.node(i), "GET", "/api/v3/cluster");
      return seen.body.at("settings").at("dead_after_ms") == 60'000;
    }));
  CHECK(wait_for(all, [](auto& x) {
    auto copies = 0;
    for (auto& node : x.at("nodes").as_array())
      copies += node.at("replicas").template to_number<int>();
    return copies == 64;
  }));
}

TEST_CASE("jobs run where there is room and where their labels are; any node reads their logs") {
  running_cluster all{2, {"--process-slots", "1"}};
  REQUIRE(all.add({"--labels", "gpu,zone=b"}) == 3);
  REQUIRE(all.wait_until_whole(60s));
  temporary_folder marks;
  const auto definition = places_definition(marks.path());
  constexpr auto impossible = R"(workflow:
  id: nowhere
  owner: test
  jobs:
    - job: {id: a, type: shell, node_labels: {zone: c}, script: pwd}
)";
  for (std::string id : {"places", "nowhere"}) {
    const auto text = id == "places" ? definition : impossible;
    REQUIRE(insist_on_push(all.node(1), text).status == 200);
    REQUIRE(insist(all.node(2), "POST",
                   "/api/v3/workflows/" + id + "/versions/active/actions/start", request_of(1))
              .status
            == 200);
  }
  REQUIRE(all.node(1).wait_for_end("places", 1, 60s).status == 200);

  const auto steps = std::string{"/api/v3/workflows/places/instances/1/runs/1/steps/"};
  for (std::size_t i = 1; i <= 3; ++i) {
    auto log = insist(all.node(i), "GET", steps + "picky/attempts/1/logs");
    REQUIRE(log.status == 200);
    CHECK(log.text.find(all.folder(3)) != std::string::npos);
  }
  CHECK(comes_true([&] {
    const auto* path = "/api/v3/workflows/nowhere/instances/1/runs/1/steps/a/attempts/1";
    return all.node(1).call("GET", path).text.find("no node has all of the labels [zone=c]")
           != std::string::npos;
  }));

  const auto inline_id = insist(all.node(1), "GET", steps + "all/attempts/latest")
                           .body.at("artifacts")
                           .at("maestro_foreach")
                           .at("foreach_workflow_id")
                           .as_string();
  std::set<std::size_t> used;
  for (auto n = 1; n <= 6; ++n) {
    auto log = insist(all.node(1), "GET",
                      "/api/v3/workflows/" + std::string{inline_id} + "/instances/"
                        + std::to_string(n) + "/runs/1/steps/where/attempts/1/logs");
    REQUIRE(log.status == 200);
    for (std::size_t i = 1; i <= 3; ++i)
      if (log.text.find(all.folder(i)) != std::string::npos)
        used.insert(i);
  }
  CHECK(used.size() == 3);
}

TEST_CASE("the demo runs its backfill to the end, though its first node is killed") {
  temporary_folder data;
  process demo{{ctl_program(), "demo", "--nodes", "3", "--iterations", "1000", "--once", "--data",
                data.path()}};
  REQUIRE_FALSE(demo.first_line(120s).empty());
  std::this_thread::sleep_for(2s);
  const auto first = process_with(data.path() + "/node1");
  REQUIRE(first > 0);
  REQUIRE(::kill(first, SIGKILL) == 0);
  CHECK(demo.wait() == 0);
  // It leaves nobody behind.
  for (auto node : {"/node1", "/node2", "/node3"})
    CHECK(process_with(data.path() + node) == -1);
}

TEST_CASE("a dead node is removed and then replaced; it does not start again") {
  running_cluster all{3, {"--shards", "4"}};
  all.kill(3);
  auto removed = all.call_any("POST", "/api/v3/cluster/nodes/3/actions/remove", "", 60s);
  REQUIRE(removed.status == 200);
  CHECK(removed.body.as_object().contains("warning"));
  REQUIRE(wait_for(all, [](auto& x) {
    auto& nodes = x.at("nodes");
    return nodes.at(0).at("replicas") == 4 && nodes.at(1).at("replicas") == 4
           && nodes.at(2).at("replicas") == 0;
  }));
  const auto begin = std::chrono::steady_clock::now();
  process again{{node_program(), "--data", all.folder(3), "--http", "127.0.0.1:0"}};
  // If it hears from nobody for five seconds, it starts, and ends in order when it is told.
  const auto code = again.wait();
  CHECK((code == 1 || (code == 0 && std::chrono::steady_clock::now() - begin >= 5s)));
  CHECK(again.errors().find("was permanently removed from the cluster") != std::string::npos);
  REQUIRE(all.add() == 4);
  CHECK(wait_for(all, [](auto& x) { return x.at("shards").at("copies_min") == 3; }));
}
