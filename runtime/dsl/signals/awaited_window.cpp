#include "runtime/dsl/signals/awaited_window.hpp"

#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/window_reader.hpp"

#include <boost/json/value.hpp>

namespace tutti::dsl {

namespace {

result<awaited_range> awaited_days(const boost::json::value& written, const form_context& ctx) {
  const auto window = TUTTI_TRY(model::read_window(written));
  const auto options = window.options.value_or(model::window_options{});
  if (window.unit != model::period_unit::day || !options.from || !options.to
      || options != model::window_options{.from = options.from, .to = options.to})
    return bad_request(
      "wait_for takes a complete range of days, such as "
      "{from: $TARGET_RUN_DATE-6, to: $TARGET_RUN_DATE}; move other windows to start_on");
  if (ctx.params.contains(window.key))
    return bad_request("$" + window.key + " is a param of this step; move it to the workflow");
  return awaited_range{.key = window.key, .from = *options.from, .to = *options.to};
}

} // namespace

std::optional<awaited_range> read_awaited_range(const entry& param, const path& where,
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
    if (!ctx.in.strict) {
      ctx.in.out.hint(param.value.at, where,
                      "wait_for appends this offset as a string; to count days, use the strict "
                      "format (tutti: 2)");
      return std::nullopt;
    }
  }
  auto days = awaited_days(written, ctx);
  if (!days)
    ctx.in.out.add(param.value.at, where, days.error().message);
  return days ? std::move(*days) : awaited_range{};
}

} // namespace tutti::dsl
