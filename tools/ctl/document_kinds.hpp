#pragma once

#include "runtime/base/error.hpp"

#include <string_view>

namespace tutti::ctl {

/// Something other than a workflow that `tutti push` stores.
struct document_kind {
  std::string_view key;        ///< the root key, and the name of its command
  std::string_view route;      ///< takes the document by POST
  std::string_view name_field; ///< of the response
  status (*check)(std::string_view text);
};

/// Null for a workflow.
const document_kind* document_kind_of(std::string_view text);

/// Whether a document is a template in Maestro's form. It has no `document_kind`, because only
/// `tutti template push` and the push of a project store it.
bool is_maestro_template(std::string_view text);

/// Makes the checks of the server that need no stored state.
status check_maestro_template(std::string_view text, bool is_json);

/// Whether a file only happens to have a root key such as `source`: it is data or configuration,
/// and not even a damaged definition.
bool is_data_document(std::string_view text, bool is_json);

} // namespace tutti::ctl
