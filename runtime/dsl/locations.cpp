#include "runtime/dsl/locations.hpp"

#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

namespace tutti::dsl {

namespace {

std::string location_string(const boost::json::object& location, std::string_view name) {
  const auto* value = location.if_contains(name);
  return value && value->is_string() ? std::string{value->get_string()} : std::string{};
}

std::size_t location_number(const boost::json::object& location, std::string_view name) {
  const auto* value = location.if_contains(name);
  return value && value->is_int64() && value->get_int64() > 0
           ? static_cast<std::size_t>(value->get_int64())
           : 0;
}

} // namespace

boost::json::array locations_json(const std::vector<mistake>& mistakes) {
  boost::json::array out;
  for (const auto& found : mistakes) {
    boost::json::object location{{"line", found.line},
                                 {"column", found.column},
                                 {"path", found.path},
                                 {"message", found.message}};
    if (found.line == 0)
      location["line"] = location["column"] = nullptr;
    if (!found.suggestion.empty())
      location["suggestion"] = found.suggestion;
    if (!found.reason.empty())
      location["reason"] = found.reason;
    out.push_back(std::move(location));
  }
  return out;
}

std::string location_fields(const std::vector<mistake>& mistakes) {
  return model::to_text(boost::json::object{{"locations", locations_json(mistakes)}});
}

std::vector<mistake> mistakes_of(const error& failure) {
  std::vector<mistake> out;
  const auto fields = model::parse_text(failure.fields);
  const auto* list = fields && fields->is_object() ? fields->get_object().if_contains("locations")
                                                   : nullptr;
  if (!list || !list->is_array())
    return out;
  for (const auto& element : list->get_array())
    if (const auto* location = element.if_object())
      out.push_back({location_number(*location, "line"), location_number(*location, "column"),
                     location_string(*location, "path"), location_string(*location, "message"),
                     location_string(*location, "suggestion"),
                     location_string(*location, "reason")});
  return out;
}

} // namespace tutti::dsl
