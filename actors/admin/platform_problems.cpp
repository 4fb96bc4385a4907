#include "actors/admin/platform_problems.hpp"

#include "actors/admin/backup/backup_service.hpp"
#include "actors/admin/doctor/checkup.hpp"
#include "actors/admin/health_monitor.hpp"
#include "actors/node/node.hpp"
#include "actors/node/settings/settings_part.hpp"

#include <boost/json.hpp>

#include <fmt/core.h>

#include <algorithm>

// This directory is the top layer of the server: the service that starts a node with its API, and
// the tools of an operator, such as the admin shell, backups and the doctor.
//
// This file lists what is wrong with the cluster itself for `GET /attention` and the admin shell:
// the problems that the health monitor finds, expiring credentials, settings and backups. Each item
// names a command with which to investigate. Building the list polls all members, and every open
// web page requests it, so a cluster caches the list for a second and lets only one caller refresh
// it.
namespace tutti::actors {

namespace {

constexpr std::chrono::seconds problems_cache_time{1};

void add_problem(boost::json::array& out, std::string_view kind, const std::string& subject,
                 const std::string& message, std::string_view command, engine::time_ms since = 0) {
  boost::json::object item{{"kind", kind},
                           {"workflow_id", ""},
                           {"subject", subject},
                           {"message", message},
                           {"command", command}};
  if (since != 0)
    item["since"] = since;
  out.push_back(std::move(item));
}

std::int64_t number_or_zero(const boost::json::object& from, std::string_view name) {
  boost::json::error_code ignored;
  const auto* found = from.if_contains(name);
  return found ? found->to_number<std::int64_t>(ignored) : 0;
}

} // namespace

boost::json::array platform_problems::current() {
  {
    const std::scoped_lock guard{mutex_};
    if (std::chrono::steady_clock::now() < next_refresh_ || std::exchange(is_refreshing_, true))
      return latest_;
  }
  boost::json::array found;
  const auto polled = monitor_.current();
  for (const auto& problem : polled->health.problems)
    add_problem(found, problem.kind, problem.subject, problem.text(), problem.command,
                problem.age_ms == 0 ? 0 : wall_ms() - problem.age_ms);
  for (const auto& expiry : checkup_.expiring(polled->responses))
    add_problem(found, "expiry", expiry.subject, expiry.message + "; " + expiry.remedy,
                "tutti admin doctor");
  // Both read shard 0, and would only wait for it.
  if (std::ranges::none_of(polled->health.outages, [](const cluster::outage& outage) {
        return outage.shards.front() == 0;
      })) {
    for (const auto& problem : node_.settings().problems())
      add_problem(found, "setting", problem.name, problem.message, problem.command);
    add_backup(found);
  }
  const std::scoped_lock guard{mutex_};
  is_refreshing_ = false;
  // A single node polls nobody, so it needs no cache.
  if (node_.cluster())
    next_refresh_ = std::chrono::steady_clock::now() + problems_cache_time;
  return latest_ = std::move(found);
}

void platform_problems::add_backup(boost::json::array& out) const {
  constexpr std::int64_t overdue_min_ms = 900'000;
  constexpr std::int64_t overdue_intervals = 3;
  const auto state = backups_.describe();
  if (const auto* stopped = state ? state->if_contains("stopped") : nullptr)
    add_problem(out, "backup", "continuous backup",
                "backups have stopped: " + std::string{stopped->at("message").as_string()},
                "tutti backup status");
  const auto* found = state ? state->if_contains("continuous") : nullptr;
  const auto* continuous = found ? found->if_object() : nullptr;
  if (!continuous || state->at("paused") == true)
    return;
  const auto age_ms = number_or_zero(*continuous, "age_ms");
  const auto lost = number_or_zero(*continuous, "lost_blobs");
  // The error names the location, which `tutti backup status` shows to the same users.
  std::string message;
  if (const auto* failure = continuous->if_contains("error"); failure && failure->is_string())
    message = "the continuous backup fails: " + std::string{failure->get_string()};
  else if (lost > 0)
    message = fmt::format("the newest backup lacks {} lost blobs", lost);
  else if (age_ms > std::max(overdue_min_ms,
                             overdue_intervals * number_or_zero(*continuous, "interval_ms")))
    message = fmt::format("the newest backup is {} minutes old", age_ms / 60'000);
  if (!message.empty())
    add_problem(out, "backup", "continuous backup", message, "tutti backup status",
                wall_ms() - age_ms);
}

} // namespace tutti::actors
