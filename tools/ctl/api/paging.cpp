#include "tools/ctl/api/paging.hpp"

#include <algorithm>
#include <utility>

// This directory makes the CLI's requests to the server, and resolves addresses such as
// `orders/7/load` to routes. Its functions return results and errors for the commands to print.
//
// This file reads API responses that come in pages. The server may end a page early because of its
// size, so only the absence of a cursor means that a list is complete. These functions follow the
// cursors and join the pages into one response of the same form, and commands need not know where
// pages ended. Functions that promise all elements fail if a shard did not respond.
namespace tutti::ctl {

namespace {

/// Gets a page. If a shard does not respond, asks again for what the other shards have. That is
/// done only after a failure, because the routes that read one shard reject `partial`.
result<json_value> get_page_or_part(const server_link& link, const std::string& target) {
  auto complete = link.get(target);
  if (complete || complete.error().code != ec::internal)
    return complete;
  auto partial = link.get(target + "&partial=true");
  return partial ? std::move(partial) : std::move(complete);
}

std::string with_query(const std::string& target, const std::string& name,
                       const std::string& value) {
  if (value.empty())
    return target;
  return target + (target.find('?') == std::string::npos ? "?" : "&") + name + "="
         + client::percent_encode(value);
}

/// Adds a page to `sum`: arrays are joined, integers added, `true` stays, and the rest is replaced.
void add_page_fields(boost::json::object& sum, const boost::json::object& page) {
  for (const auto& field : page) {
    auto& total = sum[field.key()];
    const auto& value = field.value();
    if (total.is_array() && value.is_array())
      std::ranges::copy(value.get_array(), std::back_inserter(total.get_array()));
    else if (total.is_int64() && value.is_int64())
      total.get_int64() += value.get_int64();
    else if (total != true)
      total = value;
  }
}

/// Appends a page to the list `all`. `total_count` and the start cursor stay those of the first
/// page.
void extend_list(json_value& all, const json_value& page) {
  auto& fields = all.as_object();
  std::ranges::copy(elements_of(page, "elements"),
                    std::back_inserter(fields.at("elements").as_array()));
  for (const auto* name : {"end_cursor", "has_next_page"})
    fields.at("page_info").as_object()[name] = member(member(page, "page_info"), name);
  if (member(page, "incomplete") == true)
    fields["incomplete"] = true;
  if (member(all, "counts").is_object())
    add_page_fields(fields.at("counts").get_object(), object_of(page, "counts"));
  if (const auto& shards = member(page, "missing_shards"); !shards.is_null())
    fields.emplace("missing_shards", shards);
}

} // namespace

std::string next_cursor(const json_value& page) {
  const auto& info = member(page, "page_info");
  return member(info, "has_next_page") == true ? text_of(info, "end_cursor")
                                               : text_of(page, "next_cursor");
}

status follow_cursors(std::string cursor,
                      const std::function<result<json_value>(const std::string&)>& read) {
  for (;;) {
    auto next = next_cursor(TUTTI_TRY(read(cursor)));
    if (next.empty() || next == cursor)
      return unit{};
    cursor = std::move(next);
  }
}

result<json_value> sum_pages(const server_link& link, const std::string& target,
                             const std::string& method) {
  boost::json::object sum;
  const auto add = [&](const std::string& cursor) {
    const auto next = with_query(target, "cursor", cursor);
    auto page = method == "GET" ? link.get(next) : link.send(method, next);
    if (page && page->is_object())
      add_page_fields(sum, page->get_object());
    return page;
  };
  TUTTI_TRY(follow_cursors({}, add));
  sum.erase("next_cursor");
  return json_value(std::move(sum));
}

result<json_value> get_complete(const server_link& link, const std::string& target) {
  auto summary = link.get(target);
  return summary && !next_cursor(*summary).empty()
           ? sum_pages(link, with_query(target, "all", "true"))
           : summary;
}

result<json_value> get_list(const server_link& link, const std::string& target, std::int64_t count,
                            std::string cursor) {
  json_value all;
  const auto missing_count = [&] { return count - std::ssize(elements_of(all, "elements")); };
  const auto add = [&](const std::string& after) -> result<json_value> {
    const auto sized = with_query(target, "first", std::to_string(missing_count()));
    auto page = TUTTI_TRY(get_page_or_part(link, with_query(sized, "cursor", after)));
    if (all.is_null())
      all = page;
    else
      extend_list(all, page);
    const auto is_list = member(all, "elements").is_array() && member(all, "page_info").is_object();
    return is_list && missing_count() > 0 ? std::move(page) : json_value{};
  };
  TUTTI_TRY(follow_cursors(std::move(cursor), add));
  return all;
}

status for_each_element(const server_link& link, const std::string& target,
                        const std::function<status(const json_value&)>& visit) {
  constexpr std::int64_t page_size = 200;
  return follow_cursors({}, [&](const std::string& cursor) -> result<json_value> {
    auto page = TUTTI_TRY(get_list(link, target, page_size, cursor));
    if (!member(page, "missing_shards").is_null())
      return error{ec::internal, "server unavailable: some shards have no leader; try again"};
    for (const auto& element : elements_of(page, "elements"))
      TUTTI_TRY(visit(element));
    return page;
  });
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
