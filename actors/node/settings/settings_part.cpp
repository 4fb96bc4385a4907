#include "actors/node/settings/settings_part.hpp"

#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/default_params.hpp"
#include "actors/node/node.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/settings_file.hpp"
#include "actors/node/upgrade_hold.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/entities/membership/state.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/model/stored.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>

// This directory stores the cluster's settings and applies them to a node. Their rules are in
// config/settings.
//
// This file keeps a node's options in step with the settings of its cluster, which are stored in
// shard 0. A node must start before it can read that shard, so it starts from a saved copy, or from
// what it got when it joined. A background task then reads the settings, reports this node's flags,
// applies what can change while running, and saves the result. Writes are conditional on the
// version that was read, and are repeated after a conflict.
//
// A node's *flags* are the cluster settings that its own command line, environment or configuration
// file sets. Its *report* lists them, and the values in effect on that node.
//
// Until that first read, the node is *unconfirmed*. It deletes nothing by retention, because an
// outdated, shorter period would destroy history. If a setting that needs a restart has changed
// meanwhile, the phase becomes `needs_restart`.
namespace tutti::actors {

namespace {

constexpr std::chrono::seconds settings_poll_interval{1};
/// Refresh even without a visible change, because the local replica may no longer get updates.
constexpr std::chrono::seconds settings_refresh_interval{30};
constexpr std::chrono::milliseconds settings_timeout{3000};
constexpr std::int64_t unconfirmed_retention_delay_ms = 2000;
constexpr std::int64_t upgrade_retention_delay_ms = 60'000;
constexpr std::int64_t clock_retention_delay_ms = 60'000;
/// `current_` keeps every version of the options alive, so their number must be limited.
constexpr std::size_t settings_versions_max = 10'000;
constexpr int settings_conflicts_max = 20;
/// The response to a join is one small frame. The member reads longer values from shard 0.
constexpr std::size_t joined_setting_bytes_max = 1024;
constexpr std::size_t joined_params_bytes_max = std::size_t{512} << 10U;

std::filesystem::path settings_working_directory() {
  std::error_code ignored;
  return std::filesystem::current_path(ignored);
}

config::node_options placement_options_of(const cluster::cluster_record& record) {
  const auto rules = cluster::rules_of(record, {});
  config::node_options options;
  options.replicas = static_cast<std::int64_t>(rules.replicas);
  options.dead_after_ms = rules.dead_after_ms;
  return options;
}

/// Gives `state` one report for each member, and drops those of removed nodes other than `self`.
void set_settings_members(config::settings_state& state, const cluster::membership& members,
                          std::uint64_t self) {
  std::erase_if(state.members, [&](const config::member_report& member) {
    return member.node != self && !members.nodes.contains(member.node);
  });
  for (const auto& member : members.nodes)
    config::report_of(state, member.first);
}

} // namespace

settings_part::settings_part(node& owner, const config::node_options& own, std::uint64_t id,
                             const cluster_seat* seat, config::local_options local)
  : node_(owner),
    id_(id),
    is_member_(seat != nullptr),
    directory_(settings_working_directory()),
    flags_(config::flags_of(own, directory_)),
    local_(std::move(local)),
    saved_(read_settings_file(own.data)) {
  if (saved_)
    state_ = *saved_;
  else if (auto joined = model::decode<config::settings_state>(seat ? seat->settings : ""))
    state_ = std::move(*joined);
  add_own_flags(state_);
  auto& report = config::report_of(state_, id_);
  current_.replace(std::make_shared<config::node_options>(
    config::adopt_all(config::adopt_placement(own, state_), state_, report)));
  report.in_effect = config::values_in_effect(current(), directory_);
  adopt_default_params(state_);
  retention_delay_ms_ = unconfirmed_retention_delay_ms;
}

void settings_part::start(std::function<void()> on_change) {
  local_rows_ = std::make_unique<shard_rows>(node_.rows(), engine::shard_no{0});
  on_change_ = std::move(on_change);
  task_.start();
}

void settings_part::stop() {
  task_.stop();
}

error settings_part::explain(error failure) const {
  for (const auto& [name, value] : config::values_in_effect(current(), directory_))
    if (!flags_.contains(name))
      failure.details.push_back(
        fmt::format("{0}={1} is a cluster setting; --{0} overrides it", name, value));
  return failure;
}

settings_phase settings_part::await_phase(std::chrono::milliseconds timeout) {
  if (phase_ == settings_phase::unconfirmed) {
    task_.wake();
    std::unique_lock guard{mutex_};
    phase_changed_.wait_for(guard, timeout, [&] { return phase_ != settings_phase::unconfirmed; });
  }
  return phase_;
}

std::int64_t settings_part::step_log_cutoff_time() const {
  const auto kept_ms = current().step_log_retention_ms;
  return kept_ms == 0 || retention_delay_ms() > 0 ? 0 : wall_ms() - kept_ms;
}

std::int64_t settings_part::retention_delay_ms() const {
  return node_.clock().status().allows_retention() ? retention_delay_ms_.load()
                                                   : clock_retention_delay_ms;
}

config::settings_state settings_part::state() const {
  const std::scoped_lock guard{mutex_};
  return state_;
}

result<std::string> settings_part::for_new_member() const {
  if (!has_reported_)
    return error{ec::unavailable, "the member has not stored its settings yet; try again"};
  auto known = state();
  config::settings_state shared{.values = std::move(known.values)};
  if (known.default_params.size() <= joined_params_bytes_max)
    shared.default_params = std::move(known.default_params);
  shared.values.erase_if(
    [](const auto& item) { return item.second.value.size() > joined_setting_bytes_max; });
  return model::encode(shared);
}

std::vector<config::settings_problem> settings_part::problems() const {
  auto known = state();
  config::report_of(known, id_).key_ids = own_key_ids();
  // The report of an unreachable member is stale, and its absence is a problem of its own.
  if (auto* cluster = node_.cluster())
    for (const auto& peer : cluster->links().peers())
      if (!peer.up)
        config::report_of(known, peer.node).has_reported = false;
  const auto key_ids = node_.credentials()->secrets().key_ids_in_use();
  auto found = config::find_problems(known, key_ids ? *key_ids : std::vector<std::string>{});
  if (auto hold = describe_upgrade_hold(node_); !hold.empty())
    found.push_back({.kind = "upgrade",
                     .name = "hold-upgrade",
                     .message = std::move(hold),
                     .command = "tutti cluster settings",
                     .action = known.finalized_protocol > node_.protocol()
                                 ? "start or repair what the finalization waits for"
                                 : "finalize the upgrade or roll it back"});
  return found;
}

result<cluster::membership> settings_part::read_membership() const {
  if (!is_member_)
    return cluster::membership{};
  auto loaded = TUTTI_TRY(engine::load_cluster(system_rows()));
  return std::move(loaded.members);
}

status settings_part::refresh() {
  return synchronize(nullptr);
}

status settings_part::change(const config::settings_change& request) {
  auto ok = synchronize(&request);
  // After a timeout, the change may have been stored.
  task_.wake();
  return ok;
}

background_task::time_point settings_part::step(background_task::time_point now) {
  const auto found = local_fingerprint();
  // Without a local replica of shard 0, changes are not visible here, so every poll refreshes.
  const auto has_replica = std::get<0>(found) != 0;
  if (is_member_ && has_replica && found == seen_ && now < next_refresh_)
    return now + settings_poll_interval;
  // A single node has applied its log once it serves.
  if ((!is_member_ && !node_.serving()) || !refresh()) {
    using std::chrono::milliseconds;
    backoff_ = std::clamp<milliseconds>(2 * backoff_, milliseconds{10}, settings_poll_interval);
    next_refresh_ = {};
    return background_task::clock::now() + backoff_;
  }
  seen_ = found;
  backoff_ = {};
  next_refresh_ = now + settings_refresh_interval;
  // On a single node, only this object changes the settings, so there is nothing to poll.
  return is_member_ ? now + settings_poll_interval : background_task::when_woken;
}

/// From the local replica, so that polling causes no traffic.
settings_part::fingerprint settings_part::local_fingerprint() const {
  const auto version = read_settings_version(*local_rows_);
  const auto loaded = engine::load_cluster(*local_rows_);
  return {version ? *version : 0, loaded ? loaded->members.nodes.size() : 0, own_key_ids()};
}

std::vector<std::string> settings_part::own_key_ids() const {
  const auto ring = node_.credentials()->secrets().keys();
  return ring ? ring->ids() : std::vector<std::string>{};
}

const engine::row_reader& settings_part::system_rows() const {
  return is_member_ ? node_.cluster()->rows().rows(0) : *local_rows_;
}

void settings_part::add_own_flags(config::settings_state& state) const {
  // A single node's directory may be a copy of a member's, so drop what other nodes have
  // contributed.
  if (!is_member_) {
    set_settings_members(state, {}, id_);
    config::remove_external_values(state);
  }
  config::report_flags(state, id_, flags_);
  config::report_local_options(state, id_, local_);
}

status settings_part::synchronize(const config::settings_change* request) {
  const std::unique_lock guard{synchronization_, settings_timeout};
  if (!guard)
    return error{ec::unavailable, "the cluster settings cannot be read: shard 0 does not respond"};
  auto ok = try_synchronize(request);
  for (auto count = 0; !ok && ok.error().code == ec::conflict && count < settings_conflicts_max;
       ++count)
    ok = try_synchronize(request);
  return ok;
}

status settings_part::try_synchronize(const config::settings_change* request) {
  // The calling thread may be in a request's read session, which may accept stale rows. A member
  // therefore reads on a new thread, with a session of its own.
  const auto read = [this] {
    const read_session session{is_member_ ? &node_.cluster()->rows() : nullptr};
    auto stored = read_settings(system_rows());
    auto members = stored ? read_membership() : stored.error();
    return std::pair{std::move(stored), std::move(members)};
  };
  const auto [stored, members] = is_member_ ? std::async(std::launch::async, read).get() : read();
  if (!members) {
    retention_delay_ms_ = unconfirmed_retention_delay_ms;
    return members.error();
  }
  if (!members->nodes.empty() && !members->nodes.contains(id_))
    return error{ec::unavailable, "this node was removed from the cluster"};
  auto next = stored->state;
  if (stored->version == 0) {
    // Nothing is stored yet. Start from the values that `save_initial_settings` left in the local
    // file; those from flags are added again below.
    next.values = state().values;
    next.values.erase_if([](const auto& item) { return item.second.is_from_flags(); });
  }
  set_settings_members(next, *members, id_);
  add_own_flags(next);
  if (members->cluster)
    config::record_placement(next, placement_options_of(*members->cluster));
  if (request) {
    if (!request->values.empty() && current_.version_count() >= settings_versions_max)
      return error{ec::precondition_failed,
                   fmt::format("this node has used {} versions of the settings since its start, "
                               "which is the limit; restart the members, one at a time",
                               settings_versions_max)};
    next = TUTTI_TRY(config::apply_change(std::move(next), *request, wall_ms()));
    TUTTI_TRY(store(*stored, next));
    apply(next);
    return unit{};
  }
  apply(next);
  auto ok = store(*stored, next);
  has_reported_ = has_reported_ || ok.has_value();
  // Confirm even if the write failed. Otherwise a full disk would leave the node unconfirmed, and
  // keep out the requests that free space.
  if (ok || ok.error().code != ec::conflict)
    confirm();
  return ok;
}

status settings_part::store(const stored_settings& before, const config::settings_state& after) {
  auto writes = settings_writes(before, after);
  // A single node that has never had a setting stores no report either.
  const auto is_blank = before.version == 0 && after.values.empty() && after.default_params.empty()
                        && after.finalized_protocol == 0;
  if (writes.empty() || (!is_member_ && is_blank))
    return unit{};
  const auto response
    = node_.ask_and_wait(engine::records_entity(),
                         engine::make_message(engine::change_records{std::move(writes)}),
                         settings_timeout);
  return response ? status{unit{}} : response.error();
}

/// Adopts the settings that can change while the node runs, and saves the state locally. Also
/// records in this node's report what is now in effect.
void settings_part::apply(config::settings_state& state) {
  auto& report = config::report_of(state, id_);
  auto next = config::adopt_live(current(), state, report);
  const auto has_changed = config::values_in_effect(next, directory_)
                           != config::values_in_effect(current(), directory_);
  const auto is_stuck = has_changed && current_.version_count() >= settings_versions_max;
  if (is_stuck) {
    log::warning("settings-not-applied", {{"why", "too many changes; restart this node"}});
  } else if (adopt_default_params(state) || has_changed) {
    current_.replace(std::make_shared<config::node_options>(std::move(next)));
    on_change_();
    log::info("settings-applied");
  }
  // Until all members have reported their flags, one with an earlier release may have a longer
  // retention than the default. Do not delete by the default until then.
  const auto is_certain = state.is_complete || flags_.contains("run-retention");
  retention_delay_ms_ = is_certain && !is_stuck ? 0 : upgrade_retention_delay_ms;
  report.in_effect = config::values_in_effect(current(), directory_);
  // Parameters that this node could not adopt are reported like a file of its own that differs.
  if (default_params_text_ != state.default_params)
    report.local_digests.set(config::default_params_option,
                             config::digest_of_option(default_params_text_));
  report.key_ids = own_key_ids();
  save(state);
  node_.end_upgrade_hold(state.finalized_protocol);
  const std::scoped_lock guard{mutex_};
  state_ = state;
}

bool settings_part::adopt_default_params(const config::settings_state& state) {
  const auto& text = local_.default_params ? *local_.default_params : state.default_params;
  if (text == default_params_text_)
    return false;
  auto parsed = parse_default_params(text);
  // Only a later release can have stored a file that is rejected.
  if (!parsed) {
    log::warning("settings-not-applied", {{"why", "default-params: " + parsed.error().message}});
    return false;
  }
  default_params_text_ = text;
  default_params_.replace(std::make_shared<params::operator_defaults>(std::move(*parsed)));
  if (!local_.default_params)
    log::info("default-params-adopted", {{"digest", config::digest_of_option(text)}});
  return true;
}

void settings_part::save(const config::settings_state& state) {
  if (saved_ == state)
    return;
  const auto ok = write_settings_file(current().data, state);
  if (!ok && saved_)
    log::warning("settings-not-saved", {{"why", ok.error().message}});
  saved_ = ok ? std::optional{state} : std::nullopt;
}

void settings_part::confirm() {
  const std::scoped_lock guard{mutex_};
  if (phase_ != settings_phase::unconfirmed)
    return;
  // Compare what is in effect with what a restart would use. If the local file could not be saved,
  // a restart would change nothing, so none is requested.
  const auto& report = config::report_of(state_, id_);
  const auto restarted = config::adopt_all(current(), state_, report);
  phase_ = saved_ && config::values_in_effect(restarted, directory_) != report.in_effect
             ? settings_phase::needs_restart
             : settings_phase::confirmed;
  phase_changed_.notify_all();
}

} // namespace tutti::actors
