#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/response/declare.hpp"

/// Changes of a template outside deployments, and its history.
namespace tutti::http {

struct template_history_response {
  struct element : model::job_template {
    bool is_current = false;
    static void describe(response_fields<element>& out);
  };

  std::vector<element> elements{};
  static void describe(response_fields<template_history_response>& out);
};

/// Stores a checked template as the caller's, and responds. The workflows that it would break are
/// warnings if it is in Maestro's form or the query has `allow_breaking`, and otherwise a conflict.
void store_template(const api_deps& deps, const request& incoming, model::job_template next,
                    std::vector<std::string> warnings, const responder& respond);

/// The routes below `path`, which ends with `{jobType}`: revisions, rollbacks and their bundles.
void add_template_history_routes(route_table& table, const deps_ptr& deps, const std::string& path);

} // namespace tutti::http
