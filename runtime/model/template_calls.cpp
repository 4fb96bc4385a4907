#include "runtime/model/template_calls.hpp"

#include "runtime/model/projects/project.hpp"

#include <set>

namespace tutti::model {

namespace {

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void add_template_bundles(const std::vector<step>& steps, std::set<std::string>& digests) {
  for (const auto& one : steps) {
    const auto* bundle = one.params ? one.params->find(bundle_param) : nullptr;
    const auto* text = bundle && bundle->literal ? bundle->literal->as<std::string>() : nullptr;
    if (auto digest = text ? bundle_digest(*text) : std::nullopt)
      digests.insert(std::move(*digest));
    if (one.steps)
      add_template_bundles(*one.steps, digests);
  }
}

} // namespace

bool is_unlinked_call(const step& definition) {
  return definition.kind == step_kind::step && definition.type == step_type::template_
         && definition.sub_type;
}

void unlink_call(step& call) {
  call.kind = step_kind::step;
  call.type = step_type::template_;
  call.sub_type = call.job_template->name;
  if (const auto& version = call.job_template->version; !version.empty() && version != "default")
    call.sub_type_version = version;
  call.steps.reset();
  call.condition.reset();
  call.job_template.reset();
}

std::optional<output_source> parse_output_source(std::string_view reference) {
  if (!reference.starts_with("${") || reference.find('}') != reference.size() - 1)
    return std::nullopt;
  const auto inner = reference.substr(2, reference.size() - 3);
  const auto at = inner.find('@');
  if (at == 0 || at == std::string_view::npos)
    return std::nullopt;
  return output_source{std::string{inner.substr(at + 1)}, std::string{inner.substr(0, at)}};
}

workflow as_workflow(const job_template_definition& definition) {
  workflow out;
  out.id = definition.job_type;
  out.params = definition.params;
  out.param_schema = definition.param_schema;
  out.steps = definition.steps.value_or(std::vector<step>{});
  return out;
}

std::string project_of_template(const job_template& stored) {
  if (!stored.metadata || !stored.metadata->owner)
    return {};
  return std::string{base_project_of(project_of_owner(stored.metadata->owner->name).value_or(""))};
}

std::vector<std::string> bundles_of_template(const job_template_definition& definition) {
  std::set<std::string> digests;
  if (definition.steps)
    add_template_bundles(*definition.steps, digests);
  return {digests.begin(), digests.end()};
}

} // namespace tutti::model
