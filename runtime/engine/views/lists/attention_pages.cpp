#include "runtime/engine/views/lists/attention_pages.hpp"

#include "runtime/engine/views/survey/reader.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t attention_window_max = 1024;

/// Only the elements of these workflows, or without any, those that belong to no workflow.
json_result attention_of(shard_reader from, query request, std::span<const found_workflow> window,
                         const json::array& platform = {}) {
  access::reach reach;
  std::vector<std::string> ids;
  for (const auto& workflow : window)
    ids.push_back(workflow.id + '\0');
  reach.workflows = prefix_set{std::move(ids)};
  if (window.empty())
    reach.signals = from.reached_signals();
  from.reach = std::make_shared<access::reach>(std::move(reach));
  request.cursor.clear();
  // The elements of one workflow, or of none, cannot be split.
  const auto size_max = window.size() <= 1 ? visits_max : request.first;
  constexpr std::size_t cluster_elements_max = 50;
  request.first = size_max + cluster_elements_max;
  auto out = TUTTI_TRY(attention(from, request, platform));
  auto& elements = out.at("elements").as_array();
  json::array own;
  for (auto& element : elements)
    if (text_in(element.as_object(), "workflow_id").empty() == window.empty())
      own.push_back(std::move(element));
  if (out.at("counts").at("attention") != elements.size() || own.size() > size_max)
    out.at("incomplete") = true;
  elements = std::move(own);
  return out;
}

} // namespace

json_result attention_page(const shard_reader& from, const query& request,
                           const json::array& platform) {
  auto next = request;
  next.first = attention_window_max;
  auto page = TUTTI_TRY(match_workflows(from, next));
  auto out = TUTTI_TRY(attention_of(from, request, page.found));
  // A limit that not even one workflow stays below is no reason for many small pages.
  for (auto size = page.found.size(); out.at("incomplete") == true && size > 1;) {
    size = (size + 3) / 4;
    auto part = TUTTI_TRY(attention_of(from, request, std::span{page.found}.first(size)));
    if (part.at("incomplete") == true && (size > 1 || part.at("elements").as_array().empty()))
      continue;
    out = std::move(part);
    page.cursor = page.found[size - 1].id;
    page.more = true;
  }
  auto& elements = out.at("elements").as_array();
  if (page.found.empty())
    elements.clear();
  if (request.cursor.empty()) {
    const auto others = TUTTI_TRY(attention_of(from, request, {}, platform));
    const auto& first = others.at("elements").as_array();
    elements.insert(elements.begin(), first.begin(), first.end());
    out.at("incomplete") = out.at("incomplete") == true || others.at("incomplete") == true;
  }
  out.at("counts").at("attention") = elements.size();
  out.as_object()["page_info"] = page_of({}, page.cursor, page.more).at("page_info");
  return out;
}

} // namespace tutti::engine::views::survey
