#include "tools/ctl/api/template_calls.hpp"

namespace tutti::ctl {

result<std::vector<template_call>> find_template_calls(const server_link& link,
                                                       const std::string& run_path,
                                                       const std::string& step_id) {
  const auto progress = TUTTI_TRY(link.get(run_path + "/progress"));
  std::vector<template_call> calls;
  for (const auto& step : elements_of(progress, "steps")) {
    const auto id = text_of(step, "step_id");
    if (member(step, "template").is_null() || (!step_id.empty() && id != step_id))
      continue;
    const auto page = link.get(run_path + "/steps/" + client::percent_encode(id) + "/iterations");
    if (!page && page.error().code == ec::not_found)
      continue;
    TUTTI_TRY(page);
    for (const auto& jobs : elements_of(*page, "elements"))
      if (const auto run_id = number_of(jobs, "workflow_run_id"); run_id != 0)
        calls.push_back({id, {text_of(jobs, "workflow_id"), 1, run_id}});
  }
  return calls;
}

} // namespace tutti::ctl
