#pragma once

#include <boost/json/object.hpp>

/// The parts of the JSON Schema that are derived from the step type descriptors.
namespace tutti::dsl {

/// Adds the params that step types read to the properties of a job.
void add_step_type_properties(boost::json::object& properties);

/// The descriptors as data, for the web form and the reference page.
boost::json::object step_type_catalog();

} // namespace tutti::dsl
