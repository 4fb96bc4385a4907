#pragma once

#include "runtime/base/error.hpp"

#include <string>

/// The CLI's own words for the reason codes of docs/reference/reasons.md.
namespace tutti::ctl {

/// Empty if the server's message is to be shown: the reason is generic, or a field is missing.
std::string message_for_reason(const error& failure);

/// The command that helps after this error; empty if the reason suggests none.
std::string next_for_reason(const error& failure);

/// The reason of the error, or the generic one of its code.
std::string_view reason_or_generic(const error& failure);

} // namespace tutti::ctl
