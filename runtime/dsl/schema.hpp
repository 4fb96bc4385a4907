#pragma once

#include "runtime/dsl/keys.hpp"

#include <boost/json/fwd.hpp>

namespace tutti::dsl {

/// The JSON Schema (draft 7) of documents of the DSL, made of the tables in `keys.hpp`, for editors
/// and for tools that write documents. Every document that `read_workflow` takes is valid by it,
/// except for keys of params with blanks in odd places and
/// for `steps` in place of `jobs`. It does not know everything that makes a
/// document bad: ids used twice, types of literals, references between jobs.
boost::json::value json_schema();

/// The schema of the value of a key. It may refer to `params`, `range`, `transitions` and `jobItem`.
boost::json::object key_schema(const key_decl& key);

/// A pattern that takes the words in any letter case.
std::string any_case_pattern(word_list words);

} // namespace tutti::dsl
