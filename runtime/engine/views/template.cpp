#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/params/template_use.hpp"
#include "runtime/engine/views/page.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/json.hpp"

#include <algorithm>

/// Job templates for readers (spec 05 §8): their homes are read, never copies.
namespace tutti::engine::views {

template_reader templates_of(const shard_reader& from) {
  return [&from](std::string_view job_type, std::string_view version) {
    auto home = template_entity(std::string{job_type});
    return templates_in(from.of(home))(job_type, version);
  };
}

json_result job_template(const shard_reader& from, const std::string& job_type,
                         const std::string& version) {
  auto found = TUTTI_TRY(templates_of(from)(job_type, version));
  if (!found || !found->definition)
    return with_reason({ec::not_found, "No job template found for job_type [" + job_type
                                         + "] and version [" + version + "]"},
                       error_reason::template_not_found,
                       {{"job_type", job_type}, {"version", version}});
  return model::to_json(*found);
}

json_result job_templates_page(const shard_reader& from, const std::string& version,
                               std::int64_t first, std::string_view cursor) {
  auto [begin, end] = rows::table('J');
  if (!cursor.empty())
    begin = rows::range_of_prefix(rows::job_template_prefix(cursor)).second;
  const auto wanted = [&](shard_no shard, std::string_view key, std::string_view) {
    const std::string job_type{rows::first_text(key)};
    // Most rows are copies.
    return shard_of(template_entity(job_type), from.shards) == shard
           && key == rows::job_template(job_type, version);
  };
  const auto most = static_cast<std::size_t>(first);
  auto keys = TUTTI_TRY(lowest_keys(from, begin, end, most + 1, wanted));
  json::array elements;
  json::value end_cursor;
  page_budget budget;
  std::size_t used = 0;
  for (; used < std::min(most, keys.size()) && !budget.full(); ++used) {
    const auto job_type = rows::first_text(keys[used]);
    end_cursor = text(job_type);
    auto found = TUTTI_TRY(templates_of(from)(job_type, version));
    if (!found)
      continue;
    elements.push_back(model::to_json(*found));
    budget.add(elements.back());
  }
  json::object info{{"end_cursor", std::move(end_cursor)}, {"has_next_page", used < keys.size()}};
  return json::value(
    json::object{{"page_info", std::move(info)}, {"elements", std::move(elements)}});
}

json_result job_templates(const shard_reader& from, const std::string& version) {
  constexpr std::int64_t page_size = 10'000;
  // Clients of the first release know no pages, so this only keeps the node alive.
  constexpr std::size_t answer_bytes_max = std::size_t{512} << 20U;
  json::array out;
  std::string cursor;
  for (std::size_t bytes = 0; bytes <= answer_bytes_max;) {
    auto page = job_templates_page(from, version, page_size, cursor);
    if (!page)
      return page;
    bytes += written_bytes(*page);
    for (auto& x : page->as_object()["elements"].as_array())
      out.push_back(std::move(x));
    const auto& info = page->at("page_info");
    if (!info.at("has_next_page").as_bool())
      return json::value(std::move(out));
    cursor = std::string_view{info.at("end_cursor").as_string()};
  }
  return error{ec::too_large, "the job templates of version [" + version + "] exceed "
                                + std::to_string(answer_bytes_max)
                                + " bytes; request pages with first and cursor"};
}

} // namespace tutti::engine::views
