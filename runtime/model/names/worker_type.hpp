#pragma once

#include <string>
#include <string_view>

/// The names of step types that workers serve. Such a step is stored with the type `Worker` and the
/// name as its `sub_type`.
namespace tutti::model {

/// What is wrong with the name; empty if nothing is.
std::string worker_type_flaw(std::string_view name);

/// Whether `type: NAME` means a worker: a valid name that is not a misspelt built-in type.
bool reads_as_worker_type(std::string_view name);

} // namespace tutti::model
