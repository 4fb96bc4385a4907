#pragma once

#include "runtime/dsl/dsl.hpp"

#include <boost/json/fwd.hpp>

#include <vector>

namespace tutti::dsl {

/// Replaces the keys of strict YAML in the JSON of a create request by the members that they stand
/// for. The field `tutti` in `workflow`, which it removes, marks the strict format: durations are
/// then read as in YAML.
/// Leaves all other errors to the JSON reader. `hints` gets the warnings about these forms.
status expand_short_forms(boost::json::value& request, std::vector<mistake>* hints = nullptr,
                          const template_lookup& templates = {});

/// Reads a create request with its short forms, and adds the defaults of a push. `reword` gets an
/// error of the JSON reader.
result<model::workflow_create_request> read_json_workflow(boost::json::value request,
                                                          std::vector<mistake>* hints = nullptr,
                                                          const template_lookup& templates = {},
                                                          error (*reword)(const error&) = nullptr);

/// The text for the YAML reader, if this JSON is a whole strict document, with `tutti` and `jobs`.
std::optional<std::string> strict_document_in_json(std::string_view text);

} // namespace tutti::dsl
