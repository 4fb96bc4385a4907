#pragma once

#include "runtime/engine/rules/params/param_rules.hpp"

#include <string>
#include <string_view>

/// Values that are inserted into the message of a hook stay text; the author's markup stays markup.
namespace tutti::engine {

/// Text in which Slack and Mattermost find no mention and no labelled link.
std::string escape_for_chat(std::string_view text);

/// Evaluates the text of a chat hook again, with escaped values.
result<model::param_map> escape_chat_message(model::param_map evaluated, const step_scope& in);

} // namespace tutti::engine
