#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/model/definition.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Job templates (spec 01 §17).
namespace tutti::model {

/// What a template gives to steps.
struct job_template_definition {
  nullable_text job_type;
  std::optional<model::step_type> step_type;
  nullable_text version;
  std::optional<std::string> description;
  std::optional<std::vector<tag>> tags;
  std::optional<string_map> inherit_from;
  std::optional<param_map> params;
  // Only a template of the step type `template` has the rest. Protocol 6.
  std::optional<ordered_map<raw_json>> param_schema{};
  /// Params that each call must set. Their values in `params` only show the type.
  std::optional<std::vector<std::string>> required{};
  std::optional<string_map> outputs{}; ///< `${PARAM@STEP}` by name
  std::optional<std::vector<step>> steps{};

  bool operator==(const job_template_definition&) const = default;

  template <class self = job_template_definition>
  static constexpr auto fields() {
    return field_list(field(1, "job_type", &self::job_type),
                      field(2, "step_type", &self::step_type), field(3, "version", &self::version),
                      field(4, "description", &self::description), field(5, "tags", &self::tags),
                      field(6, "inherit_from", &self::inherit_from),
                      field(7, "params", &self::params),
                      field(940, "param_schema", &self::param_schema),
                      field(941, "required", &self::required),
                      field(942, "outputs", &self::outputs), field(943, "steps", &self::steps));
  }
};

/// Who made a template.
struct job_template_metadata {
  TUTTI_DECLARE_VALUE(job_template_metadata);

  std::optional<user> owner;
  std::optional<user> version_author;
  std::optional<std::string> status;
  std::optional<std::string> support;
  std::optional<std::vector<std::string>> test_workflows;
  std::optional<model::git_info> git_info;
  std::int64_t create_time = 0;
  ordered_map<std::string> extras;

  bool operator==(const job_template_metadata&) const = default;

  template <class self = job_template_metadata>
  static constexpr auto fields() {
    return field_list(field(1, "owner", &self::owner),
                      field(2, "version_author", &self::version_author),
                      field(3, "status", &self::status), field(4, "support", &self::support),
                      field(5, "test_workflows", &self::test_workflows),
                      field(6, "git_info", &self::git_info),
                      field(7, "create_time", &self::create_time),
                      field(8, "extras", &self::extras, emit::stored_only));
  }
};

/// A version of a template.
struct job_template {
  std::optional<job_template_metadata> metadata;
  std::optional<job_template_definition> definition;
  /// Counts the changes of this version. 0: not stored yet, or stored before protocol 6.
  std::int64_t revision = 0;
  std::string bundle_project{}; ///< whose blobs have the bundles of the jobs

  bool operator==(const job_template&) const = default;

  template <class self = job_template>
  static constexpr auto fields() {
    return field_list(field(1, "metadata", &self::metadata),
                      field(2, "definition", &self::definition),
                      field(940, "revision", &self::revision, emit::stored_only),
                      field(941, "bundle_project", &self::bundle_project, emit::stored_only));
  }
};

/// Body of a push.
struct job_template_create_request {
  std::optional<user> owner;
  std::optional<std::string> status;
  std::optional<std::string> support;
  std::optional<std::vector<std::string>> test_workflows;
  std::optional<model::git_info> git_info;
  std::optional<job_template_definition> definition;
  ordered_map<std::string> extras;

  bool operator==(const job_template_create_request&) const = default;

  template <class self = job_template_create_request>
  static constexpr auto fields() {
    return field_list(field(1, "owner", &self::owner), field(2, "status", &self::status),
                      field(3, "support", &self::support),
                      field(4, "test_workflows", &self::test_workflows),
                      field(5, "git_info", &self::git_info),
                      field(6, "definition", &self::definition),
                      field(7, "extras", &self::extras, emit::stored_only));
  }
};

} // namespace tutti::model
