#include "actors/api/workflows/pod_advice.hpp"

#include "runtime/model/commands.hpp"
#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::http {

void warn_about_pod_entries(const model::step& step, std::vector<std::string>& warnings) {
  if (const auto* type = model::step_types::find(step.type);
      !type || !model::step_types::accepts_pod(*type))
    return;
  const auto* param = step.params ? step.params->find("kubernetes") : nullptr;
  const auto* entries = param && param->literal ? param->literal->as<model::param_map>() : nullptr;
  if (!entries)
    return;
  for (const auto& entry : *entries) {
    const auto& name = entry.first;
    auto known = name == "pod";
    model::for_each_field<model::kubernetes_command>(
      [&](const auto& field) { known = known || name == field.name; });
    if (!known)
      warnings.push_back(
        "step [" + step.id + "], [" + name
        + "]: unknown entry of kubernetes, so the step will fail; set other pod "
          "fields under pod, for example pod: {spec: {nodeSelector: {disk: ssd}}}");
  }
}

} // namespace tutti::http
