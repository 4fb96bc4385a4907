#pragma once

#include "runtime/base/error.hpp"
#include "runtime/engine/messages/address.hpp"

namespace tutti::shell {

std::string actor_type(engine::entity_kind kind);
std::vector<std::string> actor_types();

/// `workflow:etl`, `run:etl/7/1`, `step:etl/7/1/load`, `permits`.
std::string actor_name(const engine::entity_id& id);

result<engine::entity_id> parse_actor_name(const std::string& name);

/// Whether it has wildcards.
bool is_actor_pattern(const std::string& name);

} // namespace tutti::shell
