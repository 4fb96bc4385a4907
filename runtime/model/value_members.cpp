#include "runtime/model/alerting.hpp"
#include "runtime/model/artifact.hpp"
#include "runtime/model/commands.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/instance.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/overview.hpp"
#include "runtime/model/param.hpp"
#include "runtime/model/requests.hpp"
#include "runtime/model/restart.hpp"

/// See base/value_members.hpp.
namespace tutti::model {

TUTTI_DEFINE_VALUE(alerting)
TUTTI_DEFINE_VALUE(backoff)
TUTTI_DEFINE_VALUE(foreach_artifact)
TUTTI_DEFINE_VALUE(foreach_step_overview)
TUTTI_DEFINE_VALUE(initiator)
TUTTI_DEFINE_VALUE(job_template_metadata)
TUTTI_DEFINE_VALUE(kubernetes_artifact)
TUTTI_DEFINE_VALUE(kubernetes_command)
TUTTI_DEFINE_VALUE(param)
TUTTI_DEFINE_VALUE(properties)
TUTTI_DEFINE_VALUE(properties_snapshot)
TUTTI_DEFINE_VALUE(restart_config)
TUTTI_DEFINE_VALUE(step)
TUTTI_DEFINE_VALUE(template_link)
TUTTI_DEFINE_VALUE(timeline_event)
TUTTI_DEFINE_VALUE(titus_artifact)
TUTTI_DEFINE_VALUE(titus_command)
TUTTI_DEFINE_VALUE(while_artifact)
TUTTI_DEFINE_VALUE(workflow)
TUTTI_DEFINE_VALUE(workflow_create_request)
TUTTI_DEFINE_VALUE(workflow_runtime_overview)
TUTTI_DEFINE_VALUE(workflow_start_request)

} // namespace tutti::model
