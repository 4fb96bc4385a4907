#include "runtime/model/datasets/dataset.hpp"

#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

namespace tutti::model {

namespace {

/// Empty if the field cannot be part of a row key.
std::string dataset_field(const boost::json::value& item, std::string_view name) {
  constexpr std::size_t bytes_max = 1024;
  const auto* value = item.is_object() ? item.get_object().if_contains(name) : nullptr;
  if (!value || !value->is_string() || !exact_digits(*value).empty())
    return {};
  std::string text{value->get_string()};
  return text.size() <= bytes_max && text.find('\0') == std::string::npos ? text : std::string{};
}

std::vector<dataset> dataset_list(const raw_json* field) {
  constexpr std::size_t count_max = 200;
  std::vector<dataset> datasets;
  const auto items = parse_text(field ? field->text : "null");
  if (!items || !items->is_array())
    return datasets;
  for (const auto& item : items->get_array()) {
    dataset next{.name_space = dataset_field(item, "namespace"),
                 .name = dataset_field(item, "name")};
    if (!next.name_space.empty() && !next.name.empty() && datasets.size() < count_max)
      datasets.push_back(std::move(next));
  }
  return datasets;
}

} // namespace

step_datasets datasets_of(const std::optional<artifact_map>& artifacts) {
  const auto* found = artifacts ? artifacts->find("tutti_data") : nullptr;
  const auto* report = found ? std::get_if<default_artifact>(&found->v) : nullptr;
  if (!report)
    return {};
  return {.inputs = dataset_list(report->data.find("reads")),
          .outputs = dataset_list(report->data.find("writes"))};
}

} // namespace tutti::model
