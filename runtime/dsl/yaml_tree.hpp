#pragma once

#include "runtime/dsl/report.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// A YAML document as a tree, with places. Aliases and merge keys are replaced by copies, which
/// count against the limits of a document.
namespace tutti::dsl {

enum class node_kind : std::uint8_t {
  null,
  scalar,
  list,
  map
};

struct entry;

struct node {
  node_kind kind = node_kind::null;
  place at;
  std::string text;           ///< of a scalar
  bool literal_text = false;  ///< a text whatever it looks like: quoted, block, `!!str`
  std::string tag;            ///< a tag that has no meaning here, such as `!!python/tuple`
  std::vector<node> items;    ///< of a list
  std::vector<entry> entries; ///< of a map, in document order
  std::string spelling{};     ///< of numbers whose param is to remember how they are written

  /// The entry of a map, or null.
  const entry* find(std::string_view key) const;
};

struct entry {
  node key;
  node value;

  /// Whether the key is a name; if not, `load_tree` has reported it.
  bool named() const { return key.kind == node_kind::scalar && key.tag.empty() && !merges(); }

  /// Whether the key is `<<`.
  bool merges() const { return key.text == "<<" && !key.literal_text; }

  /// Where to point for a mistake in the value: a missing value has no place of its own.
  place at() const { return value.kind == node_kind::null ? key.at : value.at; }
};

/// Reads the only document of a text. Reports everything that is wrong with it as YAML: syntax,
/// limits, keys used twice, keys that are no names, and tags. Nothing when it could not
/// be read, or is refused.
std::optional<node> load_tree(std::string_view text, report& out);

} // namespace tutti::dsl
