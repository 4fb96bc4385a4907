#pragma once

#include "runtime/base/error.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace tutti::dsl {

/// Gives the content of a file that a document names, or why it cannot.
using file_reader = std::function<result<std::string>(const std::string& name)>;

/// The document with each `script: {file: NAME}` replaced by the text of that file. All keys stay
/// in their lines. Only clients call this: a server never reads files for a definition.
///
/// A document that names no file, or is no YAML, is returned as it is.
result<std::string> inline_script_files(std::string_view yaml, const file_reader& read);

/// Packs the directory that a document names, and returns the SHA-256 of the archive. Fails with
/// not_found if there is no such directory.
using bundle_packer = std::function<result<std::string>(const std::string& directory)>;

/// The document with each `bundle: DIRECTORY` replaced by a reference to its archive. `pack` is
/// called once for each directory. Otherwise as `inline_script_files`.
result<std::string> resolve_bundles(std::string_view yaml, const bundle_packer& pack);

} // namespace tutti::dsl
