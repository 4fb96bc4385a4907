#include "actors/api/deployments/consequence.hpp"

#include <array>

namespace tutti::http {

namespace {

constexpr std::array<std::string_view, 8> consequence_names{
  "BROKEN_DEPENDENT", "DANGLING_NAME",  "UNFINISHED_RUNS",     "OLDER_COMMIT",
  "OTHER_ORIGIN",     "UNDONE_CHANGES", "UNUSABLE_CREDENTIAL", "CHANGED_DEPENDENT"};

} // namespace

std::string_view to_string(consequence_kind kind) {
  return consequence_names.at(static_cast<std::size_t>(kind));
}

void deployment_consequence::describe(response_fields<deployment_consequence>& out) {
  using self = deployment_consequence;
  out.schema("DeploymentConsequence", "An effect of a deployment beyond its own files.");
  out.field("kind", &self::kind).one_of(consequence_names);
  out.field("message", &self::message,
            "It is also one of the warnings. Of `CHANGED_DEPENDENT`, only the first ten are.");
  out.field("path", &self::path, "The file that causes it.").omit_empty();
  out.field("workflow_id", &self::workflow_id, "The dependent, or the workflow of the runs.")
    .omit_empty();
  out.field("owner", &self::owner, "The owner of the dependent.").omit_empty();
  out.field("queued", &self::queued, "Includes backfill times that have no run yet.").omit_empty();
  out.field("running", &self::running).omit_empty();
  out.field("instances", &self::instances, "The first ten.").omit_empty();
}

} // namespace tutti::http
