#pragma once

#include "actors/shard/journal/reports.hpp"
#include "actors/shard/journal/shard_group.hpp"

namespace tutti::actors {

/// `group` is null if it is not open. A group that rests is not woken.
replica_report report_replica(storage::shard_id shard, shard_group* group);

} // namespace tutti::actors
