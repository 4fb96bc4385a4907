#pragma once

#include "runtime/model/definition.hpp"

/// Fields of params with which a push selects Tutti's meaning where Maestro's loses a value. They
/// are stored in `param::meta`, and are part of the API.
namespace tutti::model {

/// On a param that calls `getFromForeach`: its step collects no placeholder for a missing value.
inline constexpr std::string_view taken_only_field = "taken_only";

/// Whether the validator applies to every value but the param's default, whoever has set it.
bool has_strict_validator(const param& declared);

/// Whether the subworkflow of this step rejects an argument that it neither declares nor reads.
bool has_strict_arguments(const step& call);

bool collects_taken_only(const step& reader);

/// For a definition in the strict format.
void mark_strict_validators(param_map& params);

/// Sets all three on a step in the strict format, but not on the steps in its body.
void mark_strict_params(step& definition);

} // namespace tutti::model
