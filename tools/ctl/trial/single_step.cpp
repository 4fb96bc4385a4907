#include "tools/ctl/trial/single_step.hpp"

#include "actors/executors/files/bundle_packing.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/engine/job/file_params.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/masked.hpp"
#include "runtime/params/pass_down.hpp"
#include "runtime/params/references.hpp"
#include "tools/ctl/actions/run_files.hpp"
#include "tools/ctl/api/start_run.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace tutti::ctl {

namespace {

/// The `params` of an instance or a step in a response.
result<model::param_map> evaluated_params_of(const json_value& response) {
  return model::from_json<model::param_map>(json_value(object_of(response, "params")));
}

/// A param whose value is the result of an evaluated one.
model::param recorded_param(const model::param& evaluated) {
  model::param out;
  out.type = evaluated.type;
  out.literal = params::to_final_definition(evaluated).literal;
  return out;
}

/// Loops, subworkflows and signals have no stand-ins, so what is read from them is not evaluated.
bool needs_recorded_value(const model::param& definition) {
  return params::refers_to_any(params::param_references(definition),
                               {"getFromForeach", "getFromWhile", "getFromSubworkflow",
                                "getFromSignal", "getFromSignalOrDefault"});
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void add_input_sources(const model::step& step, std::vector<std::string>& sources) {
  for (const auto& input : engine::input_files_of(step.params.value_or(model::param_map{})))
    sources.push_back(input.second);
  if (step.steps)
    for (const auto& inner : *step.steps)
      add_input_sources(inner, sources);
}

class earlier_instance {
public:
  earlier_instance(const invocation& call, const server_link& link, run_name run)
    : call_(call),
      link_(link),
      run_(std::move(run)) {}

  status copy_workflow_params(model::workflow& workflow, boost::json::object& run_params) const {
    const auto response = link_.get(run_.path());
    const auto recorded = response ? evaluated_params_of(*response) : response.error();
    if (!recorded)
      return recorded.error();
    auto& own = workflow.params ? *workflow.params : workflow.params.emplace();
    const auto has_own_time = run_params.contains("RUN_TS");
    for (const auto& [name, param] : *recorded) {
      if (!param.evaluated_result)
        continue;
      const auto* built_in = params::find_default(params::system_defaults(), name);
      if (!built_in)
        own.set(name, recorded_param(param));
      else if (!built_in->reserved && !own.contains(name) && !has_own_time)
        run_params.emplace(name, model::to_json(recorded_param(param)));
    }
    return unit{};
  }

  status copy_unreachable_params(model::step& step) const {
    if (!step.params)
      return unit{};
    for (auto& [name, param] : *step.params) {
      if (!needs_recorded_value(param))
        continue;
      const auto recorded = params_of_step(step.id);
      const auto* earlier = recorded ? recorded->find(name) : nullptr;
      if (!earlier || !earlier->evaluated_result)
        return bad_request("param [" + name + "] reads a loop, a subworkflow or a signal, and "
                           + description() + " has no value for it; use --trial instead of --only");
      param = recorded_param(*earlier);
    }
    return unit{};
  }

  /// Its type stays NoOp unless `reader` takes files from it. Without params if nothing is read.
  result<model::step> stand_in(const std::string& id, const model::step& reader,
                               std::vector<code_bundle>& bundles) const {
    model::step out;
    out.id = id;
    out.transition.successors.set(reader.id, "true");
    if (auto ok = copy_outputs(reader, out); !ok)
      return ok.error();
    if (auto ok = copy_files(reader, out, bundles); !ok)
      return ok.error();
    return out;
  }

private:
  std::string description() const { return "instance " + std::to_string(run_.instance_id); }

  result<model::param_map> params_of_step(const std::string& id) const {
    const auto response = link_.get(
      step_path({.workflow_id = run_.workflow_id, .instance_id = run_.instance_id, .step_id = id}));
    return response ? evaluated_params_of(*response) : response.error();
  }

  status copy_outputs(const model::step& reader, model::step& out) const {
    auto references = params::step_references(reader);
    references.merge(params::body_references(reader));
    std::optional<result<model::param_map>> recorded;
    for (const auto& reference : references) {
      const auto name = params::referenced_param(reference, out.id);
      if (!name)
        continue;
      if (!recorded)
        recorded = params_of_step(out.id);
      if (!*recorded && recorded->error().code != ec::not_found)
        return recorded->error();
      if (!out.params)
        out.params.emplace();
      if (params::find_default(params::step_defaults(), *name) || name->starts_with("MAESTRO_"))
        continue;
      const auto* output = *recorded ? (*recorded)->find(*name) : nullptr;
      if (!output || !output->evaluated_result)
        return bad_request("step [" + out.id + "] has no output [" + std::string{*name} + "] in "
                           + description());
      if (auto ok = params::check_not_masked(*output, *name, out.id); !ok)
        return bad_request(ok.error().message);
      out.params->set(std::string{*name}, recorded_param(*output));
    }
    return unit{};
  }

  /// The output files of a step that one of the sources may name.
  result<boost::json::array> files_named(const std::string& id,
                                         const std::vector<std::string>& sources) const {
    const auto response = link_.get(run_with_step(link_, run_, id).path() + "/files");
    if (!response)
      return response.error();
    boost::json::array files;
    for (const auto& file : elements_of(*response, "files")) {
      const auto names_it = [&](const std::string& source) {
        return source.find('$') != std::string::npos
               || is_at_or_below(id + "/" + text_of(file, "name"), source);
      };
      if (text_of(file, "step_id") == id && member(file, "kind") == "output"
          && std::ranges::any_of(sources, names_it))
        files.push_back(file);
    }
    if (files.empty())
      return bad_request("step [" + id + "] has no file for [" + sources.front() + "] in "
                         + description() + "; files of loops and subworkflows need --trial");
    return files;
  }

  result<files::packed_bundle> pack(boost::json::array stored) const {
    std::error_code ignored;
    const auto directory = std::filesystem::temp_directory_path(ignored) / ("tutti-" + new_uuid());
    std::filesystem::create_directory(directory, ignored);
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, ignored);
    const auto saved = save_run_files(call_, link_, stored, directory, false);
    // No name is left out of this bundle.
    std::ofstream{directory / ".tuttiignore"} << "!*\n";
    auto packed = saved ? files::pack_bundle(directory) : saved.error();
    std::filesystem::remove_all(directory, ignored);
    return packed;
  }

  /// The stand-in starts with the files in its directory, and stores them as its outputs.
  status copy_files(const model::step& reader, model::step& out,
                    std::vector<code_bundle>& bundles) const {
    std::vector<std::string> sources;
    add_input_sources(reader, sources);
    std::erase_if(sources, [&](const auto& source) { return !source.starts_with(out.id + "/"); });
    if (sources.empty())
      return unit{};
    const auto stored = files_named(out.id, sources);
    auto packed = stored ? pack(*stored) : stored.error();
    if (!packed)
      return packed.error();
    out.type = model::step_type::shell;
    auto& own = out.params ? *out.params : out.params.emplace();
    own.set("script", model::make_param(model::value{std::string{"rm .tuttiignore"}}));
    own.set(std::string{model::bundle_param},
            model::make_param(model::value{std::string{model::bundle_prefix} + packed->sha256}));
    own.set(std::string{engine::output_files_param},
            model::make_param(model::value{std::vector<std::string>{"**/*"}}));
    bundles.push_back({.sha256 = packed->sha256, .bytes = std::move(packed->bytes)});
    return unit{};
  }

  const invocation& call_;
  const server_link& link_;
  run_name run_;
};

} // namespace

status keep_single_step(const invocation& call, const server_link& link, model::workflow& workflow,
                        std::vector<code_bundle>& bundles, boost::json::object& run_params) {
  const auto id = call.given.text("only");
  const auto found = std::ranges::find_if(workflow.steps, [&](const model::step& step) {
    return step.id == id && !step.runs_on;
  });
  if (found == workflow.steps.end())
    return bad_request("--only: the workflow has no top-level step [" + id
                       + "]; for a step inside a loop, name the loop");
  auto step = *found;
  step.transition = {};
  step.run_if.reset();
  step.failure_mode.reset();
  const auto from = read_address({workflow.id, call.given.text("from")});
  const auto run = from ? latest_run(link, *from) : from.error();
  if (!run)
    return run.error();
  const earlier_instance earlier{call, link, *run};
  if (auto ok = earlier.copy_workflow_params(workflow, run_params); !ok)
    return ok;
  if (auto ok = earlier.copy_unreachable_params(step); !ok)
    return ok;
  std::vector<model::step> steps;
  for (const auto& other : workflow.steps) {
    if (other.id == id)
      continue;
    auto made = earlier.stand_in(other.id, step, bundles);
    if (!made)
      return made.error();
    if (made->params)
      steps.push_back(*std::move(made));
  }
  steps.push_back(std::move(step));
  workflow.steps = std::move(steps);
  return unit{};
}

} // namespace tutti::ctl
