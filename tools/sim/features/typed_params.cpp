#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/model/upload_ref.hpp"
#include "runtime/params/coerce.hpp"
#include "tools/sim/features/feature.hpp"

#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto typed_workflow = "typed-params";

/// Starts runs with valid and invalid choices, and with files that may not be uploaded.
///
/// - Exactly the valid starts are accepted.
/// - The file of each run is stored, and retained for its instance.
class typed_params_feature final : public feature {
public:
  explicit typed_params_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(tutti: 2
workflow: {id: typed-params, owner: sim, params: {country: de, data: ''},
  param_schema: {country: {enum: [de, fr]}, data: {format: file}},
  jobs: [job: {id: typed_load, type: noop}]})");
    for (const auto digit : std::string_view{"12345678"})
      enqueue_case(std::string(64, digit));
  }

private:
  void check_files() const {
    const auto all = reader();
    for (const auto& run : runs(typed_workflow)) {
      const auto spec = engine::load_run_spec(run.id, all.of(run.id));
      if (!spec || !*spec)
        continue;
      const auto& value = (*spec)->params.find("data")->evaluated_result;
      const auto upload = model::parse_upload_ref(params::to_text(*value));
      const auto blob = engine::read_row<engine::blob_manifest>(
        all.of(engine::workflow_entity(typed_workflow)),
        engine::blob_manifest_key({typed_workflow}, upload->sha256));
      count("retained files");
      if (blob && (!*blob || (*blob)->first_instance != run.id.instance_id))
        violation("the file of a run is not retained");
    }
  }

  void enqueue_case(const std::string& sha256) {
    const auto owner = engine::workflow_entity(typed_workflow);
    const auto is_uploaded = dice(4) != 0;
    const auto is_choice = dice(4) != 0;
    if (is_uploaded)
      enqueue(owner,
              engine::make_message(engine::put_blob_rows{{typed_workflow}, sha256, 1, 0, "x"}));
    engine::start_run request;
    request.version = "latest";
    request.uuid = server().make_uuid();
    request.request.initiator.user = model::user{"sim", {}, false};
    auto& values = request.request.run_params.emplace();
    values.set("country", model::make_param({std::string{is_choice ? "fr" : "FR"}}));
    values.set("data",
               model::make_param({to_string(model::upload_ref{typed_workflow, sha256, "a.csv"})}));
    enqueue(owner, engine::make_message(std::move(request)),
            [this, is_valid = is_uploaded && is_choice](const response& received) {
              if (received.has_value() != is_valid)
                violation(is_valid ? "a valid start was rejected"
                                   : "an invalid start was accepted");
            });
  }

  bool is_complete() const override { return is_deleted_; }

  /// A workflow with blobs sweeps them daily, so the simulation comes to rest only without it.
  void act() override {
    if (is_deleted_ || !is_idle(typed_workflow))
      return;
    check_files();
    is_deleted_ = true;
    // A repeated request is rejected, so either response will do.
    enqueue(engine::workflow_entity(typed_workflow),
            engine::make_message(engine::delete_workflow{"sim"}), [](const response&) {});
  }

  bool is_deleted_ = false;
};

} // namespace

std::unique_ptr<feature> make_typed_params(feature_context context) {
  return std::make_unique<typed_params_feature>(std::move(context));
}

} // namespace tutti::sim
