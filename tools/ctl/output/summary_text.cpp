#include "tools/ctl/output/summary_text.hpp"

#include "tools/ctl/output/text.hpp"

namespace tutti::ctl {

std::string logical_time_text(const json_value& owner) {
  return one_line(text_of(member(owner, "logical_time"), "text"));
}

std::string cause_text(const json_value& owner) {
  return one_line(text_of(member(owner, "failure"), "text"));
}

std::string overhead_text(const json_value& owner) {
  return one_line(text_of(member(owner, "overhead"), "text"));
}

std::string timing_text(const json_value& owner) {
  const auto& timing = member(owner, "timing");
  if (!timing.is_object())
    return {};
  std::string waits;
  for (const auto& wait : object_of(timing, "waits"))
    waits += (waits.empty() ? "" : ", ") + one_line(wait.key()) + " "
             + duration_text(number_of(member(timing, "waits"), wait.key()));
  return "worked " + duration_text(number_of(timing, "worked_ms")) + ", waited "
         + duration_text(number_of(timing, "waited_ms"))
         + (waits.empty() ? "" : " (" + waits + ")");
}

std::string newer_version_option(const json_value& owner) {
  const auto version = one_line(text_of(owner, "restart_version"));
  return version.empty() ? "" : " --version " + version;
}

std::string inputs_text(const json_value& owner) {
  std::string text;
  for (const auto& input : elements_of(owner, "inputs"))
    text += (text.empty() ? "" : ", ") + text_of(input, "name") + "=" + text_of(input, "text");
  return one_line(text);
}

} // namespace tutti::ctl
