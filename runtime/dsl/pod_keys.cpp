#include "runtime/dsl/pod_keys.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace tutti::dsl {

namespace {

void index_lists_of_maps(node& value) {
  if (!value.items.empty() && value.items.front().kind == node_kind::map) {
    for (auto& item : std::exchange(value.items, {})) {
      node key;
      key.kind = node_kind::scalar;
      key.at = item.at;
      key.text = "_" + std::to_string(value.entries.size());
      value.entries.push_back({std::move(key), std::move(item)});
    }
    value.kind = node_kind::map;
  }
  // A key such as nvidia.com/gpu is no valid param name, so it needs a map of strings.
  const auto has_prefixed_key = std::ranges::any_of(value.entries, [](const auto& child) {
    return child.key.text.find('/') != std::string::npos;
  });
  for (auto& child : value.entries) {
    child.value.literal_text = child.value.literal_text || has_prefixed_key;
    index_lists_of_maps(child.value);
  }
}

} // namespace

entry kubernetes_as_params(entry kubernetes) {
  for (auto& setting : kubernetes.value.entries) {
    if (setting.key.text == "pod")
      index_lists_of_maps(setting.value);
    if (setting.key.text == "env")
      for (auto& variable : setting.value.entries)
        variable.value.literal_text = variable.value.literal_text
                                      || variable.key.text.find('<') == std::string::npos;
  }
  return kubernetes;
}

bool names_pod_image(const entry& kubernetes) {
  return kubernetes.value.find("image") != nullptr || kubernetes.value.find("!image") != nullptr;
}

} // namespace tutti::dsl
