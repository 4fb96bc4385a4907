#include "config/options/owner_weights.hpp"

#include "config/options/values.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"

namespace tutti::config {

result<ordered_map<std::int64_t>> parse_owner_weights(std::string_view text) {
  constexpr std::int64_t weight_max = 1000;
  ordered_map<std::int64_t> weights;
  for (const auto& item : split_list(text)) {
    const auto equals = item.rfind('=');
    const std::string owner{trimmed(std::string_view{item}.substr(0, equals))};
    const auto weight = read_integer(
      std::string{trimmed(std::string_view{item}.substr(equals + 1))}, {1, weight_max});
    if (equals == std::string::npos || owner.empty() || !weight)
      return bad_request("owner-weights has '" + item
                         + "'; expected OWNER=WEIGHT with a weight from 1 to 1000, such as ana=3");
    if (weights.contains(owner))
      return bad_request("owner-weights lists '" + owner + "' twice");
    weights.append(owner, *weight);
  }
  return weights;
}

} // namespace tutti::config
