#include "config/options/cluster_options.hpp"

#include "config/options/node_options.hpp"
#include "config/options/values.hpp"
#include "runtime/base/list_text.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>

// Derives and validates the addresses of a cluster member: the one that it advertises, and those
// that it joins. A node removes itself from the `join` list, so all nodes can share one
// configuration. An advertised address that peers could not use, such as a wildcard, is rejected at
// startup.
namespace tutti::config {

namespace {

bool has_only(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0
           || punctuation.find(c) != std::string_view::npos;
  });
}

bool is_peer_address(const std::string& text) {
  const auto where = read_endpoint(text);
  return where && where->port != 0 && has_only(where->host, ".-_:%");
}

status validate_advertise(const node_options& options) {
  if (options.advertise.empty())
    return unit{};
  if (options.listen.empty())
    return bad_request("advertise requires 'listen', the address that this node binds to");
  if (!read_endpoint(options.listen))
    return unit{};
  const auto address = advertised_address(options);
  if (!is_peer_address(address) || is_wildcard(read_endpoint(address)->host))
    return bad_request("advertise is '" + options.advertise
                       + "'; expected a HOST or HOST:PORT that other nodes can reach, with an IPv6 "
                         "address in brackets");
  return unit{};
}

status validate_zone(const node_options& options) {
  if (!has_only(options.zone, ".-_"))
    return bad_request("zone is '" + options.zone
                       + "'; expected letters, digits, '.', '-' and '_', such as eu-west-1a");
  if (options.zone.empty())
    return unit{};
  for (const auto& label : labels_of(options))
    if (label.starts_with("zone=") && label != "zone=" + options.zone)
      return bad_request("zone is '" + options.zone + "', but labels has '" + label
                         + "'; remove one of them");
  return unit{};
}

} // namespace

bool is_wildcard(std::string_view host) {
  return host == "0.0.0.0" || host == "::" || host == "*";
}

bool is_cluster_member(const node_options& options) {
  std::error_code ignored;
  return !options.listen.empty() || std::filesystem::exists(options.data + "/cluster", ignored);
}

std::string advertised_address(const node_options& options) {
  const auto& host = options.advertise;
  if (host.empty())
    return options.listen;
  const auto has_port = host.find(':') != std::string::npos && host.back() != ']';
  const auto listen = read_endpoint(options.listen);
  return has_port || !listen ? host : host + ":" + std::to_string(listen->port);
}

std::vector<std::string> join_addresses_of(const node_options& options) {
  auto addresses = split_list(options.join);
  std::erase(addresses, options.listen);
  std::erase(addresses, advertised_address(options));
  return addresses;
}

status validate_cluster(const node_options& options) {
  auto addresses = split_list(options.join);
  if (addresses.empty() && !options.join.empty())
    addresses.push_back(options.join);
  for (const auto& address : addresses)
    if (!is_peer_address(address))
      return bad_request((addresses.size() == 1 ? "join is '" : "join has '") + address
                         + "'; expected the 'listen' address of a cluster member, as HOST:PORT");
  if (options.init_cluster && options.listen.empty())
    return bad_request("init-cluster requires 'listen'; use the options that the node runs with");
  TUTTI_TRY(validate_advertise(options));
  return validate_zone(options);
}

} // namespace tutti::config
