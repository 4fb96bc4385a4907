#pragma once

#include "runtime/model/kept_form.hpp"
#include "runtime/model/param.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace tutti::model {

/// Makes a `while` step the call of a template: its steps are the template's jobs, and run once.
/// The server writes it, and reads only the name and the version from a client. Stored. Protocol 6.
struct template_link {
  TUTTI_DECLARE_VALUE(template_link);

  std::string name;
  std::string version;
  /// Absent if the template was deployed with the workflow. Runs then take no other revision.
  std::optional<std::int64_t> revision;
  /// The blob scope with the bundles of the jobs; empty for that of the workflow.
  std::string bundle_holder;
  /// As declared. One that names a connection or a secret is a constant.
  param_map params;
  std::optional<ordered_map<raw_json>> param_schema;
  string_map outputs; ///< `${PARAM@STEP}` by name
  /// Only in a run: why the current revision cannot be used. The step fails with it.
  std::string problem;

  bool operator==(const template_link&) const = default;

  template <class Self = template_link>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "version", &Self::version),
                      field(3, "revision", &Self::revision),
                      field(4, "bundle_holder", &Self::bundle_holder, emit::not_empty),
                      field(5, "params", &Self::params, emit::not_empty),
                      field(6, "param_schema", &Self::param_schema),
                      field(7, "outputs", &Self::outputs, emit::not_empty),
                      field(8, "problem", &Self::problem, emit::not_empty));
  }
};

} // namespace tutti::model
