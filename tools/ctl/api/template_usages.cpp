#include "tools/ctl/api/template_usages.hpp"

#include "tools/ctl/api/paging.hpp"

#include <map>
#include <set>
#include <utility>
#include <vector>

namespace tutti::ctl {

namespace {

/// A name and a version. The version is empty if only a run can tell it.
using template_key = std::pair<std::string, std::string>;

/// The version that a workflow selects for steps that name none.
std::string selected_template_version(const json_value& workflow) {
  const auto& param = member(member(workflow, "params"), "job_template_version");
  if (param.is_null())
    return "default";
  const auto version = text_of(param, "value");
  return version.find('$') == std::string::npos ? version : "";
}

class template_usage_finder {
public:
  template_usage_finder(const server_link& link, template_key target)
    : link_(link),
      target_(std::move(target)) {}

  status add_workflow(const std::string& id) {
    const auto stored
      = link_.get("/api/v3/workflows/" + client::percent_encode(id) + "/versions/default");
    if (!stored)
      return stored.error().code == ec::not_found ? status{unit{}} : status{stored.error()};
    return add_steps(*stored, member(*stored, "workflow"), "");
  }

  boost::json::array take() && { return std::move(usages_); }

private:
  // NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
  status add_steps(const json_value& stored, const json_value& parent, const std::string& prefix) {
    for (const auto& wrapper : elements_of(parent, "steps")) {
      if (!wrapper.is_object() || wrapper.get_object().empty())
        continue;
      const auto& step = wrapper.get_object().begin()->value();
      const auto path = prefix + text_of(step, "id");
      TUTTI_TRY(add_step(stored, step, path));
      TUTTI_TRY(add_steps(stored, step, path + "/"));
    }
    return unit{};
  }

  status add_step(const json_value& stored, const json_value& step, const std::string& path) {
    template_key key{text_of(step, "sub_type"), text_of(step, "sub_type_version")};
    if (key.first.empty() || text_of(step, "type") == "Worker")
      return unit{};
    const auto& workflow = member(stored, "workflow");
    if (key.second.empty())
      key.second = selected_template_version(workflow);
    const auto matches = TUTTI_TRY(leads_to_target(key));
    if (matches)
      usages_.push_back(boost::json::object{
        {"workflow_id", text_of(workflow, "id")},
        {"workflow_version_id", number_of(member(stored, "metadata"), "workflow_version_id")},
        {"step_id", path},
        {"job_type", key.first},
        {"version", key.second.empty() ? json_value() : json_value(key.second)}});
    return unit{};
  }

  result<bool> leads_to_target(const template_key& start) {
    std::set<template_key> seen{start};
    for (std::vector<template_key> pending{start}; !pending.empty();) {
      const auto key = std::move(pending.back());
      pending.pop_back();
      if (key.first == target_.first
          && (key.second.empty() || target_.second.empty() || key.second == target_.second))
        return true;
      const auto parents = TUTTI_TRY(parents_of(key));
      for (const auto& parent : parents)
        if (seen.insert(parent).second)
          pending.push_back(parent);
    }
    return false;
  }

  result<std::vector<template_key>> parents_of(const template_key& key) {
    if (const auto known = parents_.find(key); known != parents_.end())
      return known->second;
    const auto found = link_.get(template_route(key.first, key.second));
    if (!found && found.error().code != ec::not_found)
      return found.error();
    auto& parents = parents_[key];
    if (!found)
      return parents;
    const auto& definition = member(*found, "definition");
    for (const auto& parent : object_of(definition, "inherit_from"))
      parents.emplace_back(std::string{parent.key()},
                           text_of(member(definition, "inherit_from"), parent.key()));
    return parents;
  }

  const server_link& link_;
  template_key target_;
  std::map<template_key, std::vector<template_key>> parents_;
  boost::json::array usages_;
};

} // namespace

std::string template_route(const std::string& name, const std::string& version) {
  return "/api/v3/job-templates/" + client::percent_encode(name)
         + (version.empty() ? "" : "?version=" + client::percent_encode(version));
}

result<boost::json::array> find_template_usages(const server_link& link,
                                                const std::string& workflows_target,
                                                const std::string& name,
                                                const std::string& version) {
  template_usage_finder finder{link, {name, version}};
  const auto listed = for_each_element(link, workflows_target, [&](const json_value& workflow) {
    return finder.add_workflow(text_of(workflow, "workflow_id"));
  });
  TUTTI_TRY(listed);
  return std::move(finder).take();
}

} // namespace tutti::ctl
