#pragma once

#include "tools/ctl/verb.hpp"

namespace tutti::ctl {

verb secret_entry();
verb step_token_entry();
verb audit_entry();

} // namespace tutti::ctl
