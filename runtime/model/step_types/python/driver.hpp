#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

/// A driver is a Python step that submits other steps, its calls, while it runs.
namespace tutti::model::step_types::python {

bool is_python_step(const step& definition);

/// Only the definition decides: no param of a start or restart makes a step a driver.
bool is_driver(const step& definition);

/// The entries of `python.uses`, such as `secret:db`.
std::vector<std::string> declared_uses(const step& definition);

} // namespace tutti::model::step_types::python
