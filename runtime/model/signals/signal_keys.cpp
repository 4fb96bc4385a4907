#include "runtime/model/signals/signal_keys.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/int_seq.hpp"

#include <algorithm>
#include <charconv>

namespace tutti::model {

bool is_date_key_name(std::string_view name) {
  const auto word = lower(name);
  return word == "day" || word == "date" || word == "ds" || word == "dt" || word.ends_with("_day")
         || word.ends_with("_date");
}

std::optional<std::int64_t> day_of_key(std::string_view key) {
  std::string digits{key};
  if (key.size() == 10 && key[4] == '-' && key[7] == '-')
    digits.erase(7, 1).erase(4, 1);
  if (digits.size() != 8 || digits_at(digits, 0) != 8)
    return std::nullopt;
  std::int64_t day = 0;
  if (digits < "1980" || digits >= "2200" || !day_number(std::stoll(digits), day))
    return std::nullopt;
  return day;
}

std::string compact_date_of(std::int64_t day) {
  return std::to_string(day_of_number(day));
}

std::string iso_date_of(std::int64_t day) {
  return compact_date_of(day).insert(6, 1, '-').insert(4, 1, '-');
}

std::string key_text(const signal_value& value) {
  const auto* text = std::get_if<std::string>(&value.v);
  if (!text)
    return std::to_string(std::get<std::int64_t>(value.v));
  const auto day = day_of_key(*text);
  return day ? compact_date_of(*day) : *text;
}

std::vector<signal_value> spellings_of_key(const signal_value& value) {
  const auto key = key_text(value);
  std::vector<signal_value> spellings{{key}};
  std::int64_t number = 0;
  std::from_chars(key.data(), key.data() + key.size(), number);
  if (std::to_string(number) == key)
    spellings.push_back({number});
  if (const auto day = day_of_key(key))
    spellings.push_back({iso_date_of(*day)});
  return spellings;
}

bool is_built_in_date_key(std::string_view name) {
  return name == "RUN_DATE" || name == "RUN_DATE_ISO" || name == "TARGET_RUN_DATE"
         || name == "TARGET_RUN_DATE_ISO";
}

bool is_last_hour(std::string_view param, const signal_match_param& condition) {
  const auto word = lower(param.substr(param.rfind('_') + 1));
  return (word == "hour" || word == "hr") && condition.op == signal_operator::equal
         && condition.value && key_text(*condition.value) == "23";
}

const std::string* date_key_of(const signal_trigger& trigger) {
  if (!trigger.key_params)
    return nullptr;
  const auto& names = *trigger.key_params;
  auto found = std::find_if(names.begin(), names.end(), is_built_in_date_key);
  if (found == names.end())
    found = std::find_if(names.begin(), names.end(), is_date_key_name);
  return found == names.end() ? nullptr : &*found;
}

} // namespace tutti::model
