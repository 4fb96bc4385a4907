#pragma once

#include <boost/json/fwd.hpp>

#include <string>
#include <vector>

namespace tutti::dsl {

// What a push does to a workflow. `stored` is a version as the API answers it, `pushed` a request
// in the JSON form.

/// `{kind, path, before, after}` for each difference, at most 200. The kind is `added`, `removed`
/// or `changed`; paths name steps by their ids; long values are cut.
boost::json::array changes_of_push(const boost::json::value& stored,
                                   const boost::json::value& pushed);

/// A definition, or null, and the properties of its workflow, in their JSON forms.
struct workflow_parts {
  const boost::json::value& definition;
  const boost::json::value& properties;
};

/// A `PlannedChange` for each step, param, trigger, other setting and property that differs.
boost::json::array changed_parts(workflow_parts before, workflow_parts after);

/// The names of the triggers that start runs while the definition is active.
std::vector<std::string> enabled_triggers(workflow_parts workflow);

/// A sentence for each trigger of an active version that the push ends.
std::vector<std::string> dropped_triggers(const boost::json::value& stored,
                                          const boost::json::value& pushed);

/// One sentence for each trigger that the push turns on by activating an inactive workflow.
std::vector<std::string> reactivated_triggers(const boost::json::value& stored,
                                              const boost::json::value& pushed);

/// Whether the push would only repeat the latest version, which is active.
bool repeats_version(const boost::json::value& stored, const boost::json::value& pushed);

} // namespace tutti::dsl
