#pragma once

#include "runtime/dsl/yaml_text.hpp"
#include "runtime/dsl/yaml_tree.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::dsl::conversion {

/// Replaces the bytes from `begin` up to `end`.
struct text_edit {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string replacement{};

  auto operator<=>(const text_edit&) const = default;
};

/// @pre the edits are in order and do not overlap
std::string with_edits(std::string_view text, const std::vector<text_edit>& edits);

/// Changes parts of a YAML text, and leaves its comments and layout alone. It knows the common
/// layouts only, so its caller must read the result again.
class source_editor {
public:
  /// Keeps a view of the text, whose lines end with LF.
  explicit source_editor(std::string_view text) : source_(text), text_(source_.text()) {}

  /// Whether the entry is written in this map, and does not come from an alias.
  static bool is_written_in(const entry& item, const node& map) { return item.key.at >= map.at; }

  void rename_key(const entry& item, std::string_view name);

  /// Applies edits of a scalar's value to its spelling in the source.
  /// @pre the edits are sorted, and each replaces text that has a dollar sign and no line break
  /// @returns false if the value is spelled in a way that cannot be edited
  bool edit_scalar(const node& scalar, const std::vector<text_edit>& edits);

  /// An entry that `group_entries` puts under the new key.
  struct moved_entry {
    const entry* item = nullptr;
    bool stays = false;   ///< the entry is copied, and also remains where it is
    bool is_open = false; ///< the entry is a map: its entries are moved, and its key is removed
  };

  /// Collects entries of a map under a new key, which takes the position of the first entry. For
  /// example, grouping `a` and `b` under `params` turns `{a: 1, id: x, b: 2}` into `{params: {a: 1,
  /// b: 2}, id: x}`.
  void group_entries(const node& map, const std::vector<moved_entry>& entries,
                     std::string_view key);

  /// Copies an entry of `map` to the lines above `sibling`, which is in a block map.
  void copy_entry(const entry& item, const node& map, const entry& sibling);

  /// Adds a line above an entry of a block map.
  void insert_line(std::string_view line, const entry& sibling);

  /// Removes an entry of a block map, but not the comments above it.
  void remove_entry(const entry& item);

  /// Whether the map is written in braces. The other style, with indented lines, is a block map.
  bool is_flow(const node& map) const;

  /// What separates another entry of the map from this one, which follows it.
  std::string separator_before(const entry& item, const node& map) const;

  /// Adds an entry to the root, below the comments at the top.
  void prepend_entry(const node& root, std::string_view line);

  /// The source with all edits applied. Returns nothing if two edits overlap.
  std::optional<std::string> result() const;

private:
  struct extent {
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  std::size_t content_of(const node& value) const;
  std::size_t line_start(std::size_t at) const;
  std::size_t line_end(std::size_t at) const;
  std::size_t quoted_end(std::size_t at) const;
  extent block_extent(const entry& item) const;
  extent flow_extent(const entry& item) const;
  std::string block_text(const entry& item, const node& map, std::size_t indent) const;
  void group_in_flow(const std::vector<moved_entry>& entries, std::string_view key);

  yaml_text source_;
  std::string_view text_;
  std::vector<text_edit> edits_;
};

} // namespace tutti::dsl::conversion
