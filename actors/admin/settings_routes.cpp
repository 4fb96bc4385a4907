#include "actors/admin/settings_routes.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/system/settings_response.hpp"
#include "actors/http/errors.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/node/upgrade_hold.hpp"
#include "actors/security/audit/request_notes.hpp"
#include "actors/security/authentication/jwt.hpp"
#include "actors/security/secrets/secret_store.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <thread>

// The routes that list and change cluster settings. Most settings are stored in one shared state
// that each member adopts. In a cluster, `replicas` and `dead-after` belong to the membership
// entity instead, so a change is split between the two after all of it has been validated. The
// response waits briefly for the members, and shows which have not applied the change.
//
// The file also has the guard that rejects changes on a member that has not read the settings since
// its start. Such a member might otherwise act on outdated values.
namespace tutti::actors {

namespace {

constexpr std::chrono::seconds settings_request_timeout{3};

/// Describes a setting: its value in the cluster, where that comes from, and what each member uses.
http::setting_response describe_setting(const config::settings_state& state,
                                        const config::node_option& entry) {
  http::setting_response out{.name = std::string{entry.name},
                             .description = std::string{entry.help},
                             .value = config::cluster_value(state, entry),
                             .default_value = config::default_of(entry),
                             .source = "default"};
  if (config::is_cluster_setting(entry.applies_to)) {
    out.is_settable = config::is_settable(entry.applies_to);
    out.needs_restart = !config::is_live(entry.applies_to);
  }
  if (const auto* stored = state.values.find(entry.name)) {
    out.source = stored->is_from_flags() ? "options" : "set";
    out.modified_by = stored->author;
    out.modify_time = stored->time;
  }
  for (const auto& member : state.members)
    if (member.has_reported)
      out.members.push_back({member.node, config::value_in_effect(member, entry),
                             member.flags.contains(entry.name),
                             config::is_pending(state, member, entry)});
  return out;
}

/// Adds `replicas` and `dead-after`. A 0 in the cluster's record means that the option applies.
void add_placement_settings(http::settings_response& out, const cluster::cluster_record& record,
                            config::node_options options) {
  if (record.replicas != 0)
    options.replicas = static_cast<std::int64_t>(record.replicas);
  if (record.dead_after_ms != 0)
    options.dead_after_ms = record.dead_after_ms;
  for (const auto* name : config::placement_setting_names) {
    const auto& entry = *config::find_option(config::node_table(), name);
    auto& setting = out.elements.emplace_back(describe_setting({}, entry));
    setting.value = entry.print(options);
    if (setting.value != setting.default_value)
      setting.source = "set";
  }
}

/// Lists the default parameters by their digest, and names the members that lack their file.
void add_default_params(http::settings_response& out, const config::settings_state& state) {
  if (state.default_params.empty())
    return;
  const auto& entry = *config::find_option(config::node_table(), config::default_params_option);
  auto& setting = out.elements.emplace_back(describe_setting({}, entry));
  const auto digest = config::digest_of_option(state.default_params);
  setting.value = "md5:" + digest;
  setting.source = "options";
  setting.is_settable = false;
  for (const auto& member : state.members) {
    // A member of an earlier release reports no digests, and adopts nothing.
    if (member.local_digests.empty())
      continue;
    const auto* own = member.local_digests.find(entry.name);
    setting.members.push_back({member.node, "md5:" + (own ? *own : digest), own != nullptr, false});
    if (!own)
      out.warnings.push_back(fmt::format(
        "node {} lacks the option default-params, and uses the cluster's parameters", member.node));
  }
}

result<http::settings_response> list_settings(node& owner) {
  auto& settings = owner.settings();
  const auto members = TUTTI_TRY(settings.read_membership());
  // Ignore a failure. Shard 0 has just responded, so only the write of this node's own report can
  // fail, as on a full disk.
  static_cast<void>(settings.refresh());
  const auto state = settings.state();
  http::settings_response out;
  for (const auto& entry : config::settings_table())
    out.elements.push_back(describe_setting(state, entry));
  if (members.cluster)
    add_placement_settings(out, *members.cluster, settings.current());
  add_default_params(out, state);
  std::ranges::sort(out.elements, {}, &http::setting_response::name);
  out.secret_key_ids = TUTTI_TRY(owner.credentials()->secrets().key_ids_in_use());
  for (const auto& problem : settings.problems())
    out.warnings.push_back(problem.message);
  for (const auto& member : state.members)
    if (!state.is_complete && !member.has_reported)
      out.warnings.push_back(
        fmt::format("node {} has not reported its options; until all members are upgraded, "
                    "upgraded members without the option run-retention delete no history",
                    member.node));
  return out;
}

result<config::settings_change> read_settings_change(const http::request& request) {
  const auto body = auth::read_object(request.body).value_or(boost::json::object{});
  const auto* values = body.if_contains("values");
  const auto* allow = body.if_contains("allow_deletion");
  if (!values || !values->is_object() || values->get_object().empty()
      || (allow && !allow->is_bool()) || body.size() != (allow ? 2U : 1U))
    return bad_request(
      R"(expected a body such as {"values": {"run-retention": "30d"}, "allow_deletion": true})");
  config::settings_change change{.user = request.user,
                                 .allow_deletion = allow && allow->get_bool()};
  for (const auto& field : values->get_object()) {
    const std::string name{field.key()};
    const auto& value = field.value();
    if (value.is_structured())
      return bad_request(fmt::format("{:.100} must be a string, or null to unset it", name));
    auto& text = change.values[name];
    if (!value.is_null())
      text = value.is_string() ? std::string{value.get_string()} : boost::json::serialize(value);
  }
  return change;
}

/// Removes `replicas` and `dead-after` from `change`, and returns them as a command for the
/// membership entity. In that command, 0 leaves a setting as it is.
result<cluster::set_cluster> take_placement_change(config::settings_change& change) {
  config::node_options options;
  options.replicas = options.dead_after_ms = 0;
  for (const auto* name : config::placement_setting_names) {
    const auto& entry = *config::find_option(config::node_table(), name);
    if (const auto item = change.values.extract(name))
      if (auto ok = entry.assign(options, item.mapped().value_or(config::default_of(entry))); !ok)
        return bad_request(fmt::format("{} {}", name, ok.error().message));
  }
  return cluster::set_cluster{static_cast<std::uint64_t>(options.replicas), options.dead_after_ms};
}

status check_settings_change(const node& owner, const config::settings_change& change) {
  const auto next = TUTTI_TRY(config::apply_change(owner.settings().state(), change, 0));
  return credential_part::check(config::adopt_all({}, next, {}));
}

/// Waits briefly until all members have applied the changed settings that need no restart.
void await_live_settings(settings_part& settings, const config::settings_change& change) {
  constexpr std::chrono::milliseconds pause{100};
  const auto is_applied = [&] {
    const auto state = settings.state();
    for (const auto& entry : config::settings_table())
      for (const auto& member : state.members)
        if (config::is_live(entry.applies_to) && change.values.contains(std::string{entry.name})
            && config::is_pending(state, member, entry))
          return false;
    return true;
  };
  const auto deadline = std::chrono::steady_clock::now() + settings_request_timeout;
  while (settings.refresh() && !is_applied() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(pause);
}

void note_settings_change(const http::request& request, const config::settings_change& change,
                          const http::settings_response& before) {
  for (const auto& setting : before.elements)
    if (const auto found = change.values.find(setting.name);
        request.notes && found != change.values.end())
      request.notes->changes.emplace_back(
        setting.name, boost::json::serialize(boost::json::string{fmt::format(
                        "{:.100} -> {}", setting.value, found->second.value_or("(unset)"))}));
}

result<http::settings_response> change_settings(node& owner, const http::request& request) {
  const auto requested = TUTTI_TRY(read_settings_change(request));
  auto change = requested;
  const auto placement = TUTTI_TRY(owner.cluster() ? take_placement_change(change)
                                                   : cluster::set_cluster{});
  const auto before = TUTTI_TRY(list_settings(owner));
  TUTTI_TRY(check_settings_change(owner, change));
  note_settings_change(request, requested, before);
  // Fewer values mean that `take_placement_change` has taken some.
  if (change.values.size() < requested.values.size())
    TUTTI_TRY(owner.ask_and_wait(engine::cluster_entity(),
                                 engine::make_message(engine::cluster_order{placement}),
                                 settings_request_timeout));
  TUTTI_TRY(owner.settings().change(change));
  await_live_settings(owner.settings(), change);
  auto after = TUTTI_TRY(list_settings(owner));
  std::erase_if(after.elements,
                [&](const auto& setting) { return !requested.values.contains(setting.name); });
  return after;
}

} // namespace

void add_settings_routes(http::route_table& table, node& owner) {
  const auto send = [](const result<http::settings_response>& body, const http::responder& to) {
    to(body ? http::json_response(response_json(*body)) : http::to_response(body.error()));
  };
  table.add(http::needs::admin_cluster,
            {"GET", "/api/v3/cluster/settings",
             [&owner, send](const http::request&, const http::responder& to) {
               send(list_settings(owner), to);
             }});
  table.add(http::needs::admin_cluster,
            {"POST", "/api/v3/cluster/settings/changes",
             [&owner, send](const http::request& request, const http::responder& to) {
               send(change_settings(owner, request), to);
             }});
  table.add(http::needs::admin_cluster,
            {"POST", "/api/v3/cluster/actions/finalize",
             [&owner](const http::request&, const http::responder& to) {
               if (const auto ok = finalize_upgrade(owner); !ok)
                 return to(http::to_response(ok.error()));
               to(http::json_response(response_json(
                 http::finalization_response{owner.protocol() == cluster::spoken.max})));
             }});
}

std::optional<error> unconfirmed_settings(const node& owner) {
  if (!owner.cluster() || owner.settings().phase() == settings_phase::confirmed)
    return std::nullopt;
  return error{ec::unavailable, "this node has not read the cluster settings since its start, "
                                "which needs a majority of shard 0; see 'tutti cluster status'"};
}

http::handler with_confirmed_settings(node& owner, http::handler serve) {
  if (!owner.cluster())
    return serve;
  return [&owner, serve = std::move(serve)](http::request request, http::responder respond) {
    if (unconfirmed_settings(owner) && request.method != "GET" && request.method != "HEAD"
        && !request.path.starts_with("/api/v3/shell/")) {
      owner.settings().await_phase(settings_request_timeout);
      if (const auto why = unconfirmed_settings(owner))
        return respond(http::to_response(*why));
    }
    serve(std::move(request), std::move(respond));
  };
}

} // namespace tutti::actors
