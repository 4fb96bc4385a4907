#pragma once

#include "runtime/base/error.hpp"

#include <string>

/// What the CLI adds to the reason codes of docs/reference/reasons.md.
namespace tutti::ctl {

/// The command that helps after this error; empty if the reason suggests none.
std::string next_for_reason(const error& failure);

/// The reason of the error, or the generic one of its code.
std::string_view reason_or_generic(const error& failure);

} // namespace tutti::ctl
