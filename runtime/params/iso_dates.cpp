#include "runtime/params/iso_dates.hpp"

#include "runtime/base/text.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interval_dates.hpp"

namespace tutti::params {

std::optional<std::string_view> date_of_iso_name(std::string_view name) {
  if (!name.ends_with(iso_date_suffix))
    return std::nullopt;
  name.remove_suffix(iso_date_suffix.size());
  if (is_interval_date(name) && name.find("_DATE") != std::string_view::npos)
    return name;
  const auto* date = find_default(system_defaults(), name);
  return date && !date->from.empty() && !date->hour_only ? std::optional{date->name} : std::nullopt;
}

model::value to_iso_date(const model::value& date) {
  auto text = to_text(date);
  if (text.size() != 8 || digits_at(text, 0) != text.size())
    return date;
  return model::value{text.insert(6, "-").insert(4, "-")};
}

} // namespace tutti::params
