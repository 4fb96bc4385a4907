#include "tools/ctl/api/paging.hpp"

#include <utility>

namespace tutti::ctl {

namespace {

/// A partial list is requested only after a failure, because older servers reject the parameter.
result<json_value> get_page_or_part(const server_link& link, const std::string& target) {
  auto complete = link.get(target);
  if (complete || complete.error().code != ec::internal)
    return complete;
  auto partial = link.get(target + "&partial=true");
  return partial ? std::move(partial) : std::move(complete);
}

} // namespace

result<json_value> get_list(const server_link& link, const std::string& target, std::int64_t count,
                            std::string cursor) {
  const auto get_page = [&](std::int64_t size) {
    const auto query = "first=" + std::to_string(size)
                       + (cursor.empty() ? "" : "&cursor=" + client::percent_encode(cursor));
    return get_page_or_part(link,
                            target + (target.find('?') == std::string::npos ? "?" : "&") + query);
  };
  auto all = get_page(count);
  if (!all || !member(*all, "elements").is_array() || !member(*all, "page_info").is_object())
    return all;
  auto& elements = all->as_object().at("elements").as_array();
  auto& info = all->as_object().at("page_info");
  auto missing_shards = member(*all, "missing_shards");
  while (std::ssize(elements) < count) {
    auto next = text_of(info, "end_cursor");
    if (text_of(info, "has_next_page") != "true" || next == cursor)
      break;
    cursor = std::move(next);
    auto page = TUTTI_TRY(get_page(count - std::ssize(elements)));
    for (const auto& x : elements_of(page, "elements"))
      elements.push_back(x);
    for (const auto* name : {"end_cursor", "has_next_page"})
      info.as_object()[name] = member(member(page, "page_info"), name);
    if (auto* incomplete = all->as_object().if_contains("incomplete"))
      *incomplete = *incomplete == true || member(page, "incomplete") == true;
    if (auto* counts = all->as_object().if_contains("counts"); counts && counts->is_object())
      for (auto& sum : counts->get_object())
        sum.value() = number_of(*counts, sum.key()) + number_of(member(page, "counts"), sum.key());
    if (missing_shards.is_null())
      missing_shards = member(page, "missing_shards");
  }
  if (!missing_shards.is_null())
    all->as_object()["missing_shards"] = std::move(missing_shards);
  return all;
}

status for_each_element(const server_link& link, const std::string& target,
                        const std::function<status(const json_value&)>& visit) {
  constexpr std::int64_t page_size = 200;
  for (std::string cursor;;) {
    const auto page = TUTTI_TRY(get_list(link, target, page_size, cursor));
    if (!member(page, "missing_shards").is_null())
      return error{ec::internal, "server unavailable: some shards have no leader; try again"};
    for (const auto& element : elements_of(page, "elements"))
      TUTTI_TRY(visit(element));
    const auto& info = member(page, "page_info");
    if (text_of(info, "has_next_page") != "true" || text_of(info, "end_cursor") == cursor)
      return unit{};
    cursor = text_of(info, "end_cursor");
  }
}

result<boost::json::array> read_all_pages(const server_link& link, const std::string& target) {
  boost::json::array all;
  const auto visited = for_each_element(link, target, [&](const json_value& element) -> status {
    all.push_back(element);
    return unit{};
  });
  TUTTI_TRY(visited);
  return all;
}

} // namespace tutti::ctl
