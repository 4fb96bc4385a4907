#include "config/settings/local_options.hpp"
#include "config/settings/problems.hpp"
#include "config/settings/rules.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <random>

using namespace tutti;

namespace {

/// Three members, and one option.
struct settings_cluster {
  explicit settings_cluster(const char* option_name)
    : name(option_name),
      entry(config::find_option(config::node_table(), name)) {}

  /// Returns what the member then uses. A null flag is none.
  std::string start(std::uint64_t node, const char* flag) {
    config::report_flags(state, node,
                         flag ? config::option_values{{name, flag}} : config::option_values{});
    return used_by(node);
  }

  std::string used_by(std::uint64_t node) {
    return config::member_value(state, config::report_of(state, node), *entry);
  }

  std::string value() const { return config::cluster_value(state, *entry); }

  /// Returns the error.
  std::string set(const std::optional<std::string>& value, bool allow_deletion = false) {
    const auto next = config::apply_change(state, {{{name, value}}, "ana", allow_deletion}, 1);
    if (next)
      state = *next;
    return next ? "" : next.error().message;
  }

  bool has_conflict() const {
    return std::ranges::count(config::find_problems(state, {}), "conflict",
                              &config::settings_problem::kind)
           > 0;
  }

  std::string name;
  const config::node_option* entry;
  config::settings_state state{};
};

/// The reference is a release without cluster settings: a member uses its flag, or the default.
void check_rolling_restarts(const char* name, const std::array<const char*, 3>& flags) {
  std::mt19937 random{1}; // NOLINT(cert-*,bugprone-random-generator-seed): reproducible
  settings_cluster cluster{name};
  std::array<std::uint64_t, 3> nodes{1, 2, 3};
  for (auto round = 0; round < 50; ++round) {
    const auto* flag = flags.at(random() % flags.size());
    const auto expected = flag ? flag : config::default_of(*cluster.entry);
    std::ranges::shuffle(nodes, random);
    std::vector<std::string> used(nodes.size());
    std::ranges::transform(nodes, used.begin(),
                           [&](auto node) { return cluster.start(node, flag); });
    if (config::is_live(cluster.entry->applies_to))
      std::ranges::transform(nodes, used.begin(), [&](auto node) { return cluster.used_by(node); });
    REQUIRE(used == std::vector(3, expected));
    REQUIRE(cluster.value() == expected);
    REQUIRE_FALSE(cluster.has_conflict());
  }
}

void check_upgrade(const char* name, const std::array<const char*, 3>& flags, const char* safest) {
  std::array<std::uint64_t, 3> order{1, 2, 3};
  for (auto more = true; more; more = std::ranges::next_permutation(order).found) {
    settings_cluster cluster{name};
    cluster.state.members = {{.node = 1}, {.node = 2}, {.node = 3}};
    for (const auto node : order) {
      CHECK_FALSE(cluster.state.is_complete);
      cluster.start(node, flags.at(node - 1));
    }
    CHECK(cluster.state.is_complete);
    CHECK(cluster.value() == safest);
  }
}

} // namespace

TEST_CASE("one round of restarts adds, changes or removes a flag of all members") {
  check_rolling_restarts("run-retention", {nullptr, "7d", "0s"});
  check_rolling_restarts("steps-max", {nullptr, "5", "7"});
  check_rolling_restarts("smtp-hosts", {nullptr, "", "a"});
  check_rolling_restarts("http-step-hosts", {nullptr, "a", "b"});
  check_rolling_restarts("blob-store", {nullptr, "/a", "/b"});
  check_rolling_restarts("s3-kms-key", {nullptr, "a", "b"});
}

TEST_CASE("a member without its flag keeps a blob store that another has adopted") {
  settings_cluster cluster{"blob-store"};
  cluster.start(1, "/a");
  cluster.start(2, "/b");
  CHECK(cluster.start(2, nullptr) == "/a");
  CHECK(cluster.start(1, nullptr) == "/a");
}

TEST_CASE("an upgraded cluster takes the value that deletes least, in any order") {
  check_upgrade("run-retention", {"7d", "0s", "365d"}, "0s");
  check_upgrade("run-retention", {"7d", "30d", "1d"}, "30d");
  check_upgrade("run-retention", {"7d", nullptr, "7d"}, "0s");
  check_upgrade("runs-kept-max", {"5", nullptr, "9"}, "0");
  check_upgrade("runs-kept-min", {"5", nullptr, "10"}, "10");
  check_upgrade("audit-max-bytes", {"900MB", nullptr, "2GB"}, "2GB");
  check_upgrade("blob-store", {nullptr, "/blobs", nullptr}, "/blobs");
  check_upgrade("http-step-hosts", {nullptr, "*", nullptr}, "");
}

TEST_CASE("the reports of members settle, whatever their flags") {
  std::mt19937 random{2}; // NOLINT(cert-*,bugprone-random-generator-seed): reproducible
  const std::array<const char*, 4> flags{nullptr, "1d", "2d", "90d"};
  for (const auto* name : {"run-retention", "session-lifetime", "blob-store"}) {
    settings_cluster cluster{name};
    for (auto round = 0; round < 100; ++round) {
      cluster.start(1 + (random() % 3), flags.at(random() % flags.size()));
      const auto before = cluster.state;
      for (const auto& member : before.members)
        config::report_flags(cluster.state, member.node, member.flags);
      REQUIRE((cluster.state.values == before.values));
    }
  }
}

TEST_CASE("one member cannot shorten a retention that others have adopted") {
  settings_cluster cluster{"run-retention"};
  cluster.start(1, "30d");
  CHECK(cluster.start(2, nullptr) == "30d");
  CHECK(cluster.start(1, "1d") == "1d");
  CHECK(cluster.used_by(2) == "30d");
  CHECK(cluster.has_conflict());
  CHECK(cluster.start(1, nullptr) == "30d");
  CHECK_FALSE(cluster.has_conflict());
  cluster.start(1, "1d");
  cluster.start(2, "1d");
  CHECK(cluster.value() == "1d");
  CHECK_FALSE(cluster.has_conflict());
}

TEST_CASE("a value outlives the member that brought it, and another flag does not replace it") {
  settings_cluster cluster{"http-step-hosts"};
  cluster.start(1, "a");
  cluster.start(2, nullptr);
  cluster.state.members.erase(cluster.state.members.begin());
  CHECK(cluster.start(3, "b") == "b");
  CHECK(cluster.start(2, nullptr) == "a");
  CHECK(cluster.start(3, nullptr) == "a");
}

TEST_CASE("a value that was set outlives flags, and deletes more only if confirmed") {
  settings_cluster cluster{"run-retention"};
  cluster.start(1, "30d");
  CHECK(cluster.set("7d").find("--force") != std::string::npos);
  CHECK(cluster.set("52w").empty());
  CHECK(cluster.used_by(1) == "30d");
  CHECK(cluster.start(1, nullptr) == "364d");
  CHECK(cluster.set(std::nullopt).empty());
  CHECK(cluster.value() == "0s");
}

TEST_CASE("no cluster setting names a file, or how steps are started") {
  for (const auto& entry : config::settings_table()) {
    CAPTURE(entry.name);
    CHECK((entry.what != config::kind::path));
    CHECK(entry.section != "isolation");
    CHECK((entry.section != "process" || entry.what != config::kind::text));
  }
}

TEST_CASE("a URL with a password is neither reported nor adopted") {
  config::node_options own;
  own.s3_endpoint = "https://ana:secret@s3.example.com";
  config::settings_state state;
  config::report_flags(state, 1, config::flags_of(own, "/"));
  CHECK(state.values.empty());
  CHECK(*state.members.front().flags.find("s3-endpoint") == config::hidden_value);
  CHECK(*config::values_in_effect(own, "/").find("s3-endpoint") == config::hidden_value);
  CHECK(config::adopt_all(own, state, state.members.front()).s3_endpoint == own.s3_endpoint);
}

TEST_CASE("a default for S3 accompanies a blob store, but a trial on one member does not spread") {
  settings_cluster cluster{"s3-encryption"};
  const config::option_values plain{{"blob-store", "s3://a"}};
  const config::option_values encrypted{{"blob-store", "s3://a"}, {"s3-encryption", "AES256"}};
  const auto value_after = [&](const config::option_values& flags) {
    config::report_flags(cluster.state, 1, flags);
    return cluster.start(2, nullptr);
  };
  cluster.start(2, nullptr);
  CHECK(value_after(encrypted) == "AES256");
  CHECK(value_after({}) == "AES256");
  CHECK(value_after(encrypted) == "AES256");
  CHECK(value_after(plain) == "default");
  CHECK(value_after(encrypted) == "default");
  CHECK(cluster.has_conflict());
  CHECK(value_after(plain) == "default");
  CHECK(cluster.used_by(1) == "default");
}

TEST_CASE("the cluster's default parameters follow the last member that has their file") {
  config::settings_state state;
  const auto start = [&](std::uint64_t node, std::optional<std::string> file) {
    config::report_flags(state, node, {});
    config::report_local_options(state, node, {.default_params = std::move(file)});
    return state.default_params;
  };
  CHECK(start(1, {}).empty());
  CHECK(start(2, "a") == "a");
  CHECK(start(3, "a") == "a");
  CHECK(start(1, {}) == "a");
  CHECK(config::find_problems(state, {}).empty());
  CHECK(start(2, "b") == "a");
  CHECK(config::find_problems(state, {}).at(0).message.starts_with("on node 2, default-params"));
  CHECK(start(3, "b") == "b");
  CHECK(start(2, {}) == "b");
  SUBCASE("which removes the option") {
    CHECK(start(3, {}).empty());
  }
  SUBCASE("which is removed from the cluster") {
    state.members.pop_back();
    CHECK(start(1, {}) == "b");
    CHECK(start(1, "").empty());
  }
}

TEST_CASE("a member whose local option differs from that of the others is reported") {
  config::settings_state state;
  // Node 4 runs an earlier release, which reports no digests.
  config::report_flags(state, 4, {});
  for (const auto& [node, digest] : {std::pair{1U, "x"}, {2U, "y"}, {3U, "y"}}) {
    config::report_flags(state, node, {});
    config::report_local_options(state, node, {.digests = {{"run-as", digest}}});
  }
  const auto problems = config::find_problems(state, {});
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].message.starts_with("on node 1, run-as differs"));
}

TEST_CASE("a member returns to the default of each setting that the cluster no longer has") {
  constexpr std::array samples{"true",
                               "false",
                               "7",
                               "7000",
                               "7m",
                               "70d",
                               "7MB",
                               "clear",
                               "off",
                               "none",
                               "AES256",
                               "a=3",
                               "https://example.com"};
  for (const auto& entry : config::settings_table()) {
    CAPTURE(entry.name);
    const auto is_changed = std::ranges::any_of(samples, [&](const char* sample) {
      config::node_options options;
      if (!entry.assign(options, sample) || entry.print(options) == config::default_of(entry))
        return false;
      CHECK(entry.print(config::adopt_all(options, {}, {})) == config::default_of(entry));
      return true;
    });
    CHECK(is_changed);
  }
}
