#include "runtime/dsl/signals/awaited_window.hpp"

#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/window_reader.hpp"

#include <boost/json/value.hpp>

#include <fmt/format.h>

namespace tutti::dsl {

namespace {

constexpr std::int64_t awaited_days_max = 100;

result<boost::json::array> awaited_days(const boost::json::value& written,
                                        const form_context& ctx) {
  const auto window = TUTTI_TRY(model::read_window(written));
  const auto options = window.options.value_or(model::window_options{});
  if (window.unit != model::period_unit::day || !options.from || !options.to
      || options != model::window_options{.from = options.from, .to = options.to}
      || *options.to - *options.from >= awaited_days_max)
    return bad_request(
      fmt::format("wait_for takes a complete range of up to {} days, such as "
                  "{{from: $RUN_DATE-6, to: $RUN_DATE}}; move other windows to start_on",
                  awaited_days_max));
  if (ctx.in.has_calendar)
    return bad_request("wait_for cannot count the business days of a calendar; use "
                       "$TARGET_BUSINESS_DATE_MINUS_1, or move the window to start_on");
  if (ctx.params.contains(window.key))
    return bad_request("$" + window.key + " is a param of this step; move it to the workflow");
  boost::json::array days;
  for (auto offset = *options.from; offset <= *options.to; ++offset) {
    const auto day = fmt::format("Util.incrementDateInt(String.valueOf({}).replace('-', ''), {})",
                                 window.key, offset);
    days.push_back(boost::json::object{
      {"param", boost::json::object{{"type", "STRING"}, {"expression", day}}}, {"operator", "="}});
  }
  return days;
}

} // namespace

std::optional<boost::json::array> read_awaited_window(const entry& param, const path& where,
                                                      const form_context& ctx) {
  boost::json::object fields;
  for (const auto& field : param.value.entries)
    fields[field.key.text] = field.value.text;
  const auto written = fields.empty() ? boost::json::value(param.value.text)
                                      : boost::json::value(fields);
  if (!model::is_window(written))
    return std::nullopt;
  if (fields.empty()) {
    // `$month-01` and `batch: $day-2` are strings.
    if (const auto window = model::read_window(written); !model::is_date_key_name(param.key.text)
                                                         || !window
                                                         || window->unit != model::period_unit::day)
      return std::nullopt;
    if (!ctx.in.defaults.keeps_reference_types) {
      ctx.in.out.hint(warning_scope::edition_2, param.value.at, where,
                      "wait_for appends this offset as a string; to count days, write tutti: 2");
      return std::nullopt;
    }
  }
  auto days = awaited_days(written, ctx);
  if (!days)
    ctx.in.out.add(param.value.at, where, days.error().message);
  return days ? std::move(*days) : boost::json::array{};
}

} // namespace tutti::dsl
