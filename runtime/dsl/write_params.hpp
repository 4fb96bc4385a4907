#pragma once

#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/yaml_writer.hpp"
#include "runtime/model/param.hpp"

#include <functional>
#include <string_view>

namespace tutti::dsl {

/// Whether a key would mean something else than a param.
using key_test = std::function<bool(std::string_view key)>;

/// Whether a key and a value say all of a param. They cannot say a validator, for one.
bool has_short_form(const std::string& name, const model::param& x);

/// Writes params as the keys of a map. What that cannot say of a param is left out.
void write_params(yaml_writer& out, const model::param_map& params, const key_test& taken);

/// Writes all of the params of a workflow or job, in their order: those from the first to the last
/// without a short form go under `params`, in the JSON form.
void write_all_params(yaml_writer& out, const model::param_map& params, const key_test& taken);

} // namespace tutti::dsl
