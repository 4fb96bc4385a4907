#include "actors/security/audit/audit_log.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <string>

using namespace tutti;

namespace {

using store_callback = std::function<void(result<std::int64_t>)>;

constexpr std::chrono::seconds timeout{60};

actors::audit_deps deps_with(decltype(actors::audit_deps::store) store) {
  return {.store = std::move(store),
          .now = [] { return 1; },
          .limits =
            [] {
              return actors::audit_limits{86'400'000, 1'000'000};
            }};
}

} // namespace

TEST_CASE("a failed audit batch releases its request, and is retried before later entries") {
  std::string trace;
  std::promise<void> released;
  std::promise<void> finished;
  actors::audit_log audit{deps_with([&](const auto& batch, const store_callback& done) {
    done(trace.empty() ? error{ec::unavailable, "no leader"} : result<std::int64_t>{0});
    trace += batch.entries.back().user;
    if (trace.ends_with('b'))
      finished.set_value();
  })};
  audit.add({.user = "a"}, actors::audit_charge::exempt, [&] {
    trace += " released ";
    released.set_value();
  });
  REQUIRE((released.get_future().wait_for(timeout) == std::future_status::ready));
  audit.add({.user = "b"}, actors::audit_charge::exempt);
  REQUIRE((finished.get_future().wait_for(timeout) == std::future_status::ready));
  CHECK(trace == "a released ab");
}

TEST_CASE("an audit log stops while a batch is in flight, and ignores the late response") {
  store_callback late;
  std::promise<void> sent;
  int release_count = 0;
  {
    actors::audit_log audit{deps_with([&](const auto&, const store_callback& done) {
      late = done;
      sent.set_value();
    })};
    audit.add({.user = "a"}, actors::audit_charge::exempt, [&] { ++release_count; });
    REQUIRE((sent.get_future().wait_for(timeout) == std::future_status::ready));
  }
  late(0);
  CHECK(release_count == 1);
}
