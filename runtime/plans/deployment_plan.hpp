#pragma once

#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/model/connections/connection.hpp"
#include "runtime/views/views.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// Compares the objects of a project's files with those on the server, and orders the writes.
namespace tutti::engine {

/// Stored: append only.
enum class object_kind : std::uint8_t {
  workflow = 0,
  job_template = 1,
  connection = 2,
  signal = 3,
  source = 4,
};

/// As `dsl::document_kind_in` names it.
std::string_view to_string(object_kind kind);

/// Stored: append only.
enum class object_action : std::uint8_t {
  create = 0,
  update = 1,
  unchanged = 2,
  retire = 3,
  keep = 4, ///< its file is gone, and it is not pruned
  skip = 5, ///< it is not for this target, or is already gone
};

/// A push that has `deployed`, and properties with an owner. It stays encoded, because a plan has
/// thousands, and a parsed one takes twenty times the memory.
class packed_push {
public:
  explicit packed_push(const push_definition& push);

  /// Fails for a definition that is nested too deeply to be stored.
  result<push_definition> unpack() const;

  std::size_t size() const { return bytes_.size(); }

  deployed_push deployed;

private:
  std::string bytes_;
};

using object_definition = std::variant<std::monostate, packed_push, model::job_template,
                                       model::connection, model::signal_declaration, model::source>;

struct project_object {
  object_kind kind = object_kind::workflow;
  std::string name{}; ///< as stored; `JOB_TYPE:VERSION` for a template
  /// Before the comparison, it is `create` if the object has a definition to apply, and else says
  /// what becomes of an object whose file is gone.
  object_action action = object_action::create;
  object_definition definition{};
  std::vector<std::string> aliases{}; ///< the new ones of a workflow
  // The comparison sets the rest.
  object_definition present{}; ///< not for workflows
  std::vector<std::string> warnings{};
  std::optional<error> refusal{};
  std::vector<run_generation> outdated_runs{}; ///< for `batch_settings::queued`

  bool is_written() const {
    return action == object_action::create || action == object_action::update;
  }
};

/// Sets the action of each object that is not known to be unchanged. Fails only if rows cannot be
/// read.
status compare_objects(const shard_reader& from, const deployment_target& target,
                       std::vector<project_object>& objects);

struct batch_settings {
  deployment_target target{};
  std::int64_t number = 0; ///< 0: the batches do not publish the deployment
  shard_no shards = 1;
  std::string author{};
  time_ms now = 0;
  bool pins_runs = false;
  std::int64_t oldest_in_use = 0;
  queue_action queued = queue_action::keep;
};

/// Whether the batches would change an object or a run.
bool has_writes(const std::vector<project_object>& objects, queue_action queued);

/// Each object is written after those that it uses, and retired before them.
/// @pre the objects are compared
result<std::vector<deployment_batch>> deployment_batches(std::vector<project_object> objects,
                                                         const batch_settings& settings);

} // namespace tutti::engine
