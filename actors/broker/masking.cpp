#include "actors/broker/masking.hpp"

#include "runtime/model/json.hpp"

#include <boost/json.hpp>

namespace tutti::actors {

namespace {

void mask_reported_value(boost::json::value& x, const masker& secrets) {
  if (auto* items = x.if_array()) {
    for (auto& item : *items)
      mask_reported_value(item, secrets);
  } else if (auto* members = x.if_object()) {
    boost::json::object masked;
    for (auto& member : *members)
      mask_reported_value(masked[secrets.mask(member.key())] = std::move(member.value()), secrets);
    *members = std::move(masked);
  } else if (x.is_number() || !model::exact_digits(x).empty()) {
    if (const auto digits = model::to_text(x); secrets.mask(digits) != digits)
      x = mask_text;
  } else if (auto* text = x.if_string()) {
    *text = secrets.mask(*text);
  }
}

} // namespace

void mask_report(engine::worker_report& report, const masker& secrets) {
  report.masked = true;
  report.message = secrets.mask(report.message);
  report.log = secrets.mask(report.log);
  if (report.external_id)
    report.external_id = secrets.mask(*report.external_id);
  for (auto* json : {&report.outputs_json, &report.artifacts_json}) {
    if (json->empty())
      continue;
    auto value = model::parse_text(*json);
    if (value)
      mask_reported_value(*value, secrets);
    *json = value ? model::to_text(*value) : secrets.mask(*json);
  }
}

} // namespace tutti::actors
