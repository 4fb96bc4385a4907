#pragma once

#include "runtime/dsl/dsl.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::dsl {

/// Rewrites a document of Maestro's format in the strict format, with its comments and its layout.
/// A strict document is returned as it is. Fails like `read_workflow`, with each part that cannot
/// be converted. The result has been read again and compared with the original. `warnings` gets
/// the references in code whose values the document does not show.
result<std::string> convert_to_strict(std::string_view yaml,
                                      const template_lookup& find_template = {},
                                      std::vector<mistake>* warnings = nullptr);

/// The document as a server would get it, with placeholders for its script files and bundles.
result<std::string> with_placeholder_files(std::string_view yaml);

} // namespace tutti::dsl
