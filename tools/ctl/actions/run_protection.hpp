#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// Why `tutti run FILE` must not push these definitions, as a clause. Empty if the push would
/// change no version that a trigger starts, or that someone else may rely on.
result<std::string> reason_against_push(const invocation& call, const definition_set& definitions);

} // namespace tutti::ctl
