#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

inline const std::string bundle_path = workflow_path + "/blobs/{sha256}";
inline const std::string instance_blob_path = instance_path + "/blobs/{sha256}";

void add_blob_routes(route_table& table, const deps_ptr& deps);
void add_checkpoint_routes(route_table& table, const deps_ptr& deps);

/// Serves an upload whose path has `{project}`. The caller checks the permission.
void put_project_blob(const api_deps& deps, request incoming, const responder& respond);

/// Whether a step reads a blob of its own tree of subworkflows. Values are passed up and down that
/// tree, so the step may read them even if its owner has no role on the other workflow.
result<bool> reads_blob_of_own_tree(const api_deps& deps, const request& incoming,
                                    const route& matched);

} // namespace tutti::http
