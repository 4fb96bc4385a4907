#include "runtime/engine/rules/job/value_summaries.hpp"

#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

namespace tutti::engine {

namespace {

constexpr std::string_view summary_output = "tutti_summary";
constexpr std::size_t value_summaries_max_bytes = std::size_t{12} << 10U;

} // namespace

bool may_have_value_summaries(const job_update& update) {
  return update.outputs_json.find(summary_output) != std::string::npos;
}

std::string take_value_summaries(job_update& update) {
  auto report = model::parse_text(update.outputs_json);
  boost::system::error_code missing;
  const auto* text = report ? report->find_pointer("/params/tutti_summary/value", missing)
                            : nullptr;
  // The runner writes this prefix. Anything else is an output of the user.
  if (text == nullptr || !text->is_string() || !text->get_string().starts_with(R"({"arguments":)"))
    return {};
  std::string summaries{text->get_string()};
  auto& fields = report->get_object();
  auto& outputs = fields["params"].get_object();
  outputs.stable_erase(summary_output);
  if (outputs.empty())
    fields.stable_erase("params");
  update.outputs_json = fields.empty() ? "" : model::to_text(*report);
  std::erase_if(update.masked_outputs, [](const auto& x) { return x.member == summary_output; });
  return summaries.size() <= value_summaries_max_bytes ? summaries : "";
}

std::optional<std::int64_t> reported_function_cpu_ms(const std::string& summaries) {
  const auto report = model::parse_text(summaries);
  boost::system::error_code missing;
  const auto* time = report ? report->find_pointer("/function_cpu_ms", missing) : nullptr;
  if (time == nullptr || !time->is_int64() || time->get_int64() < 0)
    return std::nullopt;
  return time->get_int64();
}

} // namespace tutti::engine
