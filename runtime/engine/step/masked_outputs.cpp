#include "runtime/base/masker.hpp"
#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/masked.hpp"

#include <utility>

// Outputs that masking has changed. They are marked, so that whatever reads one fails. Where the
// engine itself would use the value, the step that reported it fails.
namespace tutti::engine {

namespace {

bool shows_mask(const model::param& x) {
  return x.evaluated_result
         && params::to_text(*x.evaluated_result).find(mask_text) != std::string::npos;
}

/// Empty if only an expression can use the value.
std::string_view immediate_use(const params::masked_output& x, const run_context& run) {
  if (x.key.empty() || x.key.find(mask_text) != std::string::npos
      || x.member.find(mask_text) != std::string::npos)
    return "masking it changes the structure of the outputs";
  if (x.key == "artifacts" && x.member == "maestro_dynamic_output")
    return "the signals would be sent with *** in its place";
  const auto& loop_values = run.spec.loop_values;
  if (loop_values.contains(x.key) || (x.key == "params" && loop_values.contains(x.member)))
    return "the next iteration would get *** in its place";
  return {};
}

} // namespace

/// False if it has failed the step.
bool step_processor::check_masked_outputs(const params::masked_outputs& masked) {
  for (const auto& x : masked)
    if (const auto use = immediate_use(x, *mem_.run); !use.empty()) {
      fail_at_once("The outputs cannot be used: " + params::describe_masked(x) + ", and "
                   + std::string{use} + ". " + params::masked_advice);
      return false;
    }
  return true;
}

void step_processor::mark_masked_outputs(model::param_map& merged,
                                         const params::masked_outputs& masked) {
  constexpr std::size_t notes_max = 5;
  std::size_t notes = 0;
  for (const auto& x : masked)
    for (const auto* name : {&x.key, &x.member}) {
      auto* output = merged.find(*name);
      if (!output || !shows_mask(*output) || (name == &x.member && x.key != "params"))
        continue;
      params::mark_masked(*output, x.secret);
      if (notes++ < notes_max)
        note(model::log_level::warn, "Output [" + *name + "] contains the secret [" + x.secret
                                       + "], which was replaced by ***. A step that uses this "
                                         "output will fail.");
    }
}

/// A job would attach to other work by a masked `external_id`. False if it has failed the step.
bool step_processor::check_external_id() {
  if (!mem_.state.worker && !mem_.state.external_id)
    return true;
  auto& id = mem_.state.worker ? mem_.state.worker->external_id : mem_.state.external_id->id;
  if (id.find(mask_text) == std::string::npos)
    return true;
  const auto secrets = credentials_of(mem_).secrets;
  if (secrets.empty())
    return true;
  std::string names;
  for (const auto& x : secrets)
    names.append(names.empty() ? "" : ", ").append(x.second.secret);
  fail_at_once("Cannot resume the work with external_id [" + std::exchange(id, {})
               + "], which may still be running: a secret of the step [" + names
               + "] was replaced by *** in that id. " + params::masked_advice);
  return false;
}

} // namespace tutti::engine
