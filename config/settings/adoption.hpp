#pragma once

#include "config/options/node_options.hpp"
#include "config/settings/state.hpp"

#include <filesystem>

/// Between the options of one member and the settings of its cluster.
namespace tutti::config {

using node_option = option<node_options>;

/// Replaces a value that may contain a password. No member adopts it.
inline constexpr std::string_view hidden_value = "(hidden)";

/// The entries of `node_table` that are cluster settings.
const std::vector<node_option>& settings_table();

std::string default_of(const node_option& entry);

/// @param directory the member's working directory, for relative paths
option_values flags_of(const node_options& own, const std::filesystem::path& directory);

/// For `member_report::in_effect`.
option_values values_in_effect(const node_options& options, const std::filesystem::path& directory);

std::string cluster_value(const settings_state& state, const node_option& entry);

/// What the member has to use: its flag, or else the cluster's value.
std::string member_value(const settings_state& state, const member_report& member,
                         const node_option& entry);

/// Assigns the settings for which the member has no flag.
node_options adopt_all(node_options options, const settings_state& state,
                       const member_report& member);

/// The same for a running member: only the settings that need no restart.
node_options adopt_live(node_options options, const settings_state& state,
                        const member_report& member);

/// Like `validate`, but an adopted value need not have an effect on this member.
status validate_adopted(const node_options& own, node_options adopted);

/// Like `validate`, but a member's option may depend on a setting that it has yet to adopt.
status validate_before_adoption(node_options own);

/// Resets the settings that a new member would adopt with the same value.
node_options without_cluster_values(node_options options, const settings_state& state,
                                    const std::filesystem::path& directory);

} // namespace tutti::config
