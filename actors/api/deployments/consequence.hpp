#pragma once

#include "runtime/model/response/declare.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::http {

enum class consequence_kind : std::uint8_t {
  broken_dependent,
  dangling_name,
  unfinished_runs,
  older_commit,
  other_origin,
  undone_changes,
  unusable_credential,
  changed_dependent,
};

std::string_view to_string(consequence_kind kind);

/// An effect of a deployment beyond its own files.
struct deployment_consequence {
  consequence_kind kind = consequence_kind::broken_dependent;
  std::string message{};
  std::string path{};
  std::string workflow_id{};
  std::string owner{};
  std::int64_t queued = 0;
  std::int64_t running = 0;
  std::vector<std::int64_t> instances{};

  static void describe(response_fields<deployment_consequence>& out);
};

} // namespace tutti::http
