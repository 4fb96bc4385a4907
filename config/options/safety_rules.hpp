#pragma once

#include "config/options/node_options.hpp"

#include <map>
#include <span>

/// The options whose defaults suit a trial, but not production. A new cluster and the profile set
/// those that have one safe value, and `tutti admin doctor` reports those that are still unsafe.
namespace tutti::config {

struct safety_rule {
  std::string_view option; ///< also the name of the check
  bool (*is_unsafe)(const node_options&) = nullptr;
  std::string_view risk;
  /// Null if the value depends on the installation. The rule then has `advice`.
  const char* production_value = nullptr;
  std::string_view advice{};
};

std::span<const safety_rule> safety_rules();

std::string remedy_of(const safety_rule& rule);

/// Sets the profile's node options, except those that the operator has set.
status apply_profile(node_options& options);

/// The settings that a new cluster stores, or a new single node with the profile. They are stored
/// instead of being the options' defaults, so that an upgrade changes no existing cluster.
std::map<std::string, std::string> initial_settings(const node_options& options, bool is_cluster);

/// Whether the profile lets the replicas of a new cluster follow the number of its members.
bool profile_scales_replicas(const node_options& options);

} // namespace tutti::config
