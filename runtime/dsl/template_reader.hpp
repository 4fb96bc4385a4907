#pragma once

#include "runtime/dsl/dsl.hpp"
#include "runtime/model/job_template.hpp"

namespace tutti::dsl {

/// Whether the document is a template with jobs, under the root key `template`.
bool is_template_document(std::string_view yaml);

/// Reads such a document by the rules of a strict workflow. The request has no owner.
result<model::job_template_create_request> read_template(std::string_view yaml,
                                                         const template_lookup& find_template = {},
                                                         std::vector<mistake>* hints = nullptr);

} // namespace tutti::dsl
