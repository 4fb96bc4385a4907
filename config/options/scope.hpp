#pragma once

#include <cstdint>
#include <string_view>

namespace tutti::config {

/// Where the value of an option applies. The scopes from `cluster` on are cluster settings: the
/// cluster stores them, and a member without the option adopts them.
///
/// An option that names a program, a private file or an account, or that executors read, must be
/// `machine` or `node`.
enum class scope : std::uint8_t {
  /// The identity or capacity of one machine.
  machine,
  /// Of one node, but a new member usually needs it too, so `tutti node join` prints it.
  node,
  /// Read when the cluster is created.
  initial,
  /// A change takes effect at the next start of each member.
  cluster,
  /// A change takes effect immediately, so no component may keep a copy.
  live,
  /// Like `live`. A larger value deletes less, and 0 deletes nothing.
  retention,
  /// Like `live`. A larger value deletes less.
  minimum,
  /// Like `cluster`, but it decides which systems a node contacts or trusts. The API cannot change
  /// it, and a restored copy does not inherit it.
  flag_only,
  /// Like `flag_only`. A member that falls back to the default loses data.
  location,
};

constexpr bool is_cluster_setting(scope of) {
  return of >= scope::cluster;
}

constexpr bool is_live(scope of) {
  return of == scope::live || of == scope::retention || of == scope::minimum;
}

constexpr bool is_settable(scope of) {
  return of == scope::cluster || is_live(of);
}

constexpr bool protects_data(scope of) {
  return of == scope::retention || of == scope::minimum || of == scope::location;
}

/// The name in the manual.
constexpr std::string_view scope_label(scope of) {
  if (!is_cluster_setting(of))
    return of == scope::initial ? "new cluster" : "node";
  if (!is_settable(of))
    return "cluster, option only";
  return is_live(of) ? "cluster" : "cluster, restart";
}

} // namespace tutti::config
