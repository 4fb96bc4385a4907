#pragma once

#include <boost/json/fwd.hpp>

namespace tutti::dsl::strict {

/// The JSON Schema of the strict format. The reader checks the keys of a document against it, so
/// the two cannot disagree.
const boost::json::value& document_schema();

} // namespace tutti::dsl::strict
