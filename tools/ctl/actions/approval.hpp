#pragma once

#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

inline constexpr flag approval_comment_flag{"comment", 'm', "TEXT",
                                            "record a comment; it becomes the output 'comment'"};

/// `action` is `approve` or `reject`.
exit_code answer_approval_step(const invocation& call, std::string_view action);

} // namespace tutti::ctl
