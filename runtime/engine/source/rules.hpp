#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <string>

/// How the entity of a signal handles requests about its source.
namespace tutti::engine {

status change_source(const std::string& signal, const put_source& request, const surroundings& ctx,
                     outcome& out);

status change_source(const std::string& signal, const delete_source& request,
                     const surroundings& ctx, outcome& out);

/// The events become messages to the signal itself, which are committed with the cursor.
status change_source(const std::string& signal, const commit_source& request,
                     const surroundings& ctx, outcome& out);

error source_not_found(const std::string& signal);

} // namespace tutti::engine
