#include "runtime/model/names/permit_weight.hpp"

#include "runtime/model/durations.hpp"

namespace tutti::model {

std::optional<std::int64_t> permit_weight(const tag& of) {
  const auto* json_text = of.attributes.find(permit_weight_key);
  if (json_text == nullptr)
    return 1;
  const auto weight = parse_count(*json_text);
  if (!weight || *weight < 1 || *weight > permit_weight_max)
    return std::nullopt;
  return *weight;
}

} // namespace tutti::model
