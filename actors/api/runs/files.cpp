#include "actors/api/runs/files.hpp"

#include "runtime/engine/views/files.hpp"

namespace tutti::http {

void add_file_routes(route_table& to, const deps_ptr& deps) {
  const auto run = instance_path + "/runs/{workflowRun}";
  add_read(to, needs::view_workflow, run + "/files", [deps](param_reader& read) {
    const auto name = run_of(read);
    return name ? engine::views::run_files(deps->rows, *name) : name.error();
  });
  add_read(to, needs::view_workflow, run + "/steps/{stepId}/files",
           [deps](param_reader& read) -> engine::views::json_result {
             const auto name = run_of(read);
             const auto* given = read.text("attempt");
             const auto attempt = name ? number_or_latest(given ? *given : "latest") : name.error();
             if (!attempt)
               return attempt.error();
             return engine::views::step_files(deps->rows, *name, read.required_text("stepId"),
                                              *attempt);
           });
}

} // namespace tutti::http
