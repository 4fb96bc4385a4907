#include "actors/executors/workers/masking.hpp"

#include "runtime/base/json_masking.hpp"

namespace tutti::actors {

void mask_report(engine::worker_report& report, const masker& secrets) {
  report.masked = true;
  report.message = secrets.mask(report.message);
  report.log = secrets.mask(report.log);
  if (report.external_id)
    report.external_id = secrets.mask(*report.external_id);
  masked_places outputs;
  report.outputs_json = mask_json(report.outputs_json, secrets, outputs);
  report.masked_outputs = params::to_masked_outputs(outputs);
  masked_places artifacts;
  report.artifacts_json = mask_json(report.artifacts_json, secrets, artifacts);
  for (const auto& x : artifacts)
    report.masked_outputs.push_back({x.key.empty() ? "" : "artifacts", x.key, x.secret});
}

} // namespace tutti::actors
