#pragma once

#include <optional>
#include <string>
#include <string_view>

/// A client that puts script files or bundles into YAML sends the author's text along, as a last
/// line `# tutti-source: NAME TEXT DIGEST`. NAME and TEXT are in Base64. As a comment, it changes
/// no position and no meaning, also for servers that do not know it. Those store the line, so
/// DIGEST, the MD5 of what precedes it, shows whether the document has been edited since.
namespace tutti::http {

struct written_source {
  std::string name{}; ///< of the file; never empty
  std::string text{};
};

/// `yaml` with that line. Unchanged if the result would exceed the size limit of a document.
std::string with_written_source(std::string yaml, const written_source& source);

/// Removes that line. Any other last line is an ordinary comment, and stays.
std::optional<written_source> take_written_source(std::string& yaml);

} // namespace tutti::http
