#pragma once

#include "runtime/base/error.hpp"
#include "runtime/base/ordered_map.hpp"
#include "runtime/model/environments/classes.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Projects and their environments. A project owns all names under its prefix, and its steps run as
/// the owner `project:NAME`, so that its work does not depend on one person's account. An
/// environment is a separate copy of the project, for tests or staging. It is stored as a project
/// with a base, and has the full name `BASE@ENVIRONMENT`.
namespace tutti::model {

inline constexpr std::string_view project_owner_prefix = "project:";
/// In the record store. The key is the full name, and the value an encoded `project`.
inline constexpr char projects_table[] = "projects";
inline constexpr std::size_t project_name_max = 40; ///< also of the name of an environment

/// Only cluster administrators set these. They apply to a project and its environments together.
/// Stored.
struct project_limits {
  std::optional<std::int64_t> weight{};
  std::optional<std::int64_t> max_slots{};
  std::optional<std::int64_t> max_priority{};
  std::optional<std::int64_t> max_stored_bytes{};
  std::optional<std::int64_t> max_secret_bytes{}; ///< absent: the default. Protocol 7

  bool operator==(const project_limits&) const = default;

  template <class Self = project_limits>
  static constexpr auto fields() {
    return field_list(field(1, "weight", &Self::weight), field(2, "max_slots", &Self::max_slots),
                      field(3, "max_priority", &Self::max_priority),
                      field(4, "max_stored_bytes", &Self::max_stored_bytes),
                      field(1500, "max_secret_bytes", &Self::max_secret_bytes));
  }
};

/// Stored.
struct project {
  std::string name{}; ///< `sales` or `sales@pr-42`
  std::string description{};
  project_limits limits{}; ///< empty in an environment
  std::int64_t version = 0;
  std::int64_t create_time = 0;
  std::int64_t modify_time = 0;
  std::string modified_by{};

  // -- only in an environment ----
  std::string base{};
  std::int64_t lifetime_ms = 0;      ///< 0: unlimited
  std::int64_t expire_time = 0;      ///< 0: never
  ordered_map<std::string> params{}; ///< each value is JSON
  bool triggers = false;
  bool deleting = false;
  bool has_classes_in_file = false; ///< in that of its last deployment. Protocol 6

  // -- added when an environment is read, and not stored ----
  declared_environments declared{};

  const environment_class& own_class() const { return declared.class_of(name); }

  template <class Self = project>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "description", &Self::description),
                      field(3, "limits", &Self::limits), field(4, "version", &Self::version),
                      field(5, "create_time", &Self::create_time),
                      field(6, "modify_time", &Self::modify_time),
                      field(7, "modified_by", &Self::modified_by), field(20, "base", &Self::base),
                      field(21, "lifetime_ms", &Self::lifetime_ms),
                      field(22, "expire_time", &Self::expire_time),
                      field(23, "params", &Self::params), field(24, "triggers", &Self::triggers),
                      field(25, "deleting", &Self::deleting),
                      field(26, "has_classes_in_file", &Self::has_classes_in_file));
  }
};

/// Whether this can be the part of a full name before or after the `@`.
bool is_project_name_part(std::string_view part);

/// Rejects the full name of an environment.
status check_project_name(std::string_view name);

/// Accepts `sales` and `sales@pr-42`.
bool is_full_project_name(std::string_view name);

/// `sales` for both `sales` and `sales@pr-42`.
std::string_view base_project_of(std::string_view full_name);

/// `pr-42` for `sales@pr-42`; empty for `sales`.
std::string_view environment_part_of(std::string_view full_name);

/// `project:sales@pr-42` for `sales@pr-42`.
std::string project_owner(std::string_view full_name);

/// The reverse; nothing if the owner is a user. Views the argument.
std::optional<std::string_view> project_of_owner(std::string_view owner);

/// `sales` for the user `project:sales/ci`: an account whose tokens the administrators of that
/// project issue. Nothing for other users. Views the argument.
std::optional<std::string_view> project_of_account(std::string_view user);

/// The full name of the project that owns a workflow, signal, source, secret or connection of this
/// name, if that project exists.
std::optional<std::string> project_of_name(std::string_view object_name);

} // namespace tutti::model
