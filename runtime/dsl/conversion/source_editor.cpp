#include "runtime/dsl/conversion/source_editor.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/yaml_writer.hpp"

#include <algorithm>
#include <span>

// Edits YAML as text, because parsing and writing it again would lose comments, anchors and layout.
// The parser gives only the start of each node, so `block_extent` and `flow_extent` find the end of
// an entry from indentation and brackets. Each operation records replacements of byte ranges in the
// unchanged source, and `result` applies them all, or fails if two overlap. An unusual layout can
// give a wrong text, which the caller detects by reading it again.
namespace tutti::dsl::conversion {

namespace {

constexpr auto not_found = std::string_view::npos;

/// Escapes the quote character as YAML does: `\"` in double quotes, and `''` in single quotes. For
/// any other `quote`, the scalar is not quoted, and the text is returned unchanged.
std::string in_style(std::string_view text, char quote) {
  std::string out;
  for (const auto c : text) {
    if (c == quote && (c == '"' || c == '\''))
      out += c == '"' ? '\\' : '\'';
    out += c;
  }
  return out;
}

/// The entries that end up under the new key: the entry itself, or those of its map if `is_open`.
std::span<const entry> moved_parts(const source_editor::moved_entry& moved) {
  return moved.is_open ? std::span{moved.item->value.entries} : std::span{moved.item, 1};
}

} // namespace

std::string with_edits(std::string_view text, const std::vector<text_edit>& edits) {
  std::string out;
  std::size_t done = 0;
  for (const auto& edit : edits) {
    out.append(text.substr(done, edit.begin - done)).append(edit.replacement);
    done = edit.end;
  }
  return out.append(text.substr(done));
}

/// Where a value starts, after its anchor and its tag.
std::size_t source_editor::content_of(const node& value) const {
  auto at = source_.offset_of(value.at);
  while (at < text_.size() && (text_[at] == '&' || text_[at] == '!'))
    at = text_.find_first_not_of(" \t\n", text_.find_first_of(" \t\n", at));
  return std::min(at, text_.size() - 1);
}

bool source_editor::is_flow(const node& map) const {
  return text_[content_of(map)] == '{';
}

std::size_t source_editor::line_start(std::size_t at) const {
  return at == 0 ? 0 : text_.rfind('\n', at - 1) + 1;
}

/// The offset just after the line break that ends the line of `at`.
std::size_t source_editor::line_end(std::size_t at) const {
  return std::min(text_.find('\n', at), text_.size() - 1) + 1;
}

/// The offset just after the closing quote, for the opening quote at `at`.
std::size_t source_editor::quoted_end(std::size_t at) const {
  const auto quote = text_[at];
  for (++at; at < text_.size(); ++at) {
    if (quote == '"' ? text_[at] == '\\' : text_.substr(at).starts_with("''"))
      ++at;
    else if (text_[at] == quote)
      break;
  }
  return std::min(at + 1, text_.size());
}

/// The whole lines of an entry in a block map, including the comments directly above it.
source_editor::extent source_editor::block_extent(const entry& item) const {
  const auto key = source_.offset_of(item.key.at);
  extent out{line_start(key), line_end(key)};
  const auto column = key - out.begin;
  while (out.begin > 0) {
    const auto above = line_start(out.begin - 1);
    if (text_.find_first_not_of(' ', above) != above + column || text_[above + column] != '#')
      break;
    out.begin = above;
  }
  // The value continues while lines are indented deeper than the key. YAML also allows list items
  // and closing brackets in the key's own column.
  for (auto at = out.end; at < text_.size(); at = line_end(at)) {
    const auto line = text_.substr(at, line_end(at) - at);
    const auto indent = line.find_first_not_of(" \t\n");
    if (indent == not_found || (indent <= column && line[indent] == '#'))
      continue;
    const auto continues = line.substr(indent).starts_with("- ") || line[indent] == ']'
                           || line[indent] == '}';
    if (indent < column || (indent == column && !continues))
      break;
    out.end = line_end(at);
  }
  return out;
}

/// An entry in a map with braces: from its key up to the comma or brace that ends it.
source_editor::extent source_editor::flow_extent(const entry& item) const {
  const auto begin = source_.offset_of(item.key.at);
  extent out{begin, begin};
  std::size_t depth = 0;
  // A quote opens a string only at the start of a value, and not within one such as `it's`.
  auto starts_value = true;
  for (auto at = begin; at < text_.size();) {
    const auto c = text_[at];
    if (c == ' ' || c == '\t' || c == '\n') {
      at = text_.substr(at + 1).starts_with('#') ? line_end(at + 1) : at + 1;
      continue;
    }
    if (depth == 0 && (c == ',' || c == '}'))
      break;
    if (c == '{' || c == '[')
      ++depth;
    else if (c == '}' || c == ']')
      --depth;
    at = out.end = starts_value && (c == '"' || c == '\'') ? quoted_end(at) : at + 1;
    starts_value = std::string_view{"{[,:"}.find(c) != not_found;
  }
  return out;
}

void source_editor::rename_key(const entry& item, std::string_view name) {
  const auto begin = content_of(item.key);
  const auto end = item.key.literal_text ? quoted_end(begin) : begin + item.key.text.size();
  edits_.push_back({begin, end, std::string{name}});
}

bool source_editor::edit_scalar(const node& scalar, const std::vector<text_edit>& edits) {
  // `raw` is a position in the source. It starts at the scalar, and then moves from one dollar sign
  // to the next, in step with `dollar`, which is a position in the parsed value.
  auto raw = content_of(scalar);
  const auto style = text_[raw];
  // The scalar is an alias. Its anchor may have other users, so the edited value replaces the
  // alias.
  if (style == '*' && !edits.empty()) {
    edits_.push_back({raw, std::min(text_.find_first_of(" \t\n,]}", raw), text_.size()),
                      text_scalar(with_edits(scalar.text, edits), true)});
    return true;
  }
  raw = style == '|' || style == '>' ? line_end(raw) : raw;
  // Quotes, escapes and indentation shift all offsets, but the nth dollar sign of the value is the
  // nth one of the source. An edit is therefore located by its first dollar sign.
  auto dollar = scalar.text.find('$');
  raw = text_.find('$', raw);
  for (const auto& edit : edits) {
    for (; dollar < edit.begin && raw != not_found; dollar = scalar.text.find('$', dollar + 1))
      raw = text_.find('$', raw + 1);
    const auto old = in_style(scalar.text.substr(edit.begin, edit.end - edit.begin), style);
    if (raw == not_found || raw < old.find('$')
        || !text_.substr(raw - old.find('$')).starts_with(old))
      return false;
    const auto begin = raw - old.find('$');
    edits_.push_back({begin, begin + old.size(), in_style(edit.replacement, style)});
  }
  return true;
}

/// The entry as lines of a block map with this indentation.
std::string source_editor::block_text(const entry& item, const node& map,
                                      std::size_t indent) const {
  const auto flow = is_flow(map);
  const auto [begin, end] = flow ? flow_extent(item) : block_extent(item);
  const auto column = flow ? 0 : item.key.at.column - 1;
  std::string out;
  for (auto at = begin; at < end; at = line_end(at)) {
    auto line = text_.substr(at, std::min(line_end(at), end) - at);
    line.remove_prefix(std::min({line.find_first_not_of(' '), column, line.size()}));
    out.append(line == "\n" ? 0 : indent, ' ').append(line);
  }
  return out.ends_with('\n') ? out : out + '\n';
}

void source_editor::group_entries(const node& map, const std::vector<moved_entry>& entries,
                                  std::string_view key) {
  if (is_flow(map))
    return group_in_flow(entries, key);
  const auto indent = entries.front().item->key.at.column - 1;
  auto group = std::string(indent, ' ').append(key).append(":\n");
  for (const auto& moved : entries) {
    for (const auto& part : moved_parts(moved))
      group += block_text(part, moved.is_open ? moved.item->value : map, indent + 2);
    if (const auto [begin, end] = block_extent(*moved.item); !moved.stays)
      edits_.push_back({begin, end, {}});
  }
  const auto first = block_extent(*entries.front().item).begin;
  edits_.push_back({first, first, std::move(group)});
}

/// `group_entries` for a map with braces. Each later entry is removed with the comma before it.
void source_editor::group_in_flow(const std::vector<moved_entry>& entries, std::string_view key) {
  std::string parts;
  for (const auto& moved : entries) {
    for (const auto& part : moved_parts(moved)) {
      const auto [begin, end] = flow_extent(part);
      parts.append(parts.empty() ? "" : ", ").append(text_.substr(begin, end - begin));
    }
    if (const auto [begin, end] = flow_extent(*moved.item); !moved.stays && &moved != &entries[0])
      edits_.push_back({text_.rfind(',', begin), end, {}});
  }
  const auto [begin, end] = flow_extent(*entries.front().item);
  const auto group = std::string{key} + ": {" + parts + "}";
  edits_.push_back(entries.front().stays ? text_edit{begin, begin, group + ", "}
                                         : text_edit{begin, end, group});
}

void source_editor::copy_entry(const entry& item, const node& map, const entry& sibling) {
  const auto at = block_extent(sibling).begin;
  edits_.push_back({at, at, block_text(item, map, sibling.key.at.column - 1)});
}

void source_editor::insert_line(std::string_view line, const entry& sibling) {
  const auto at = block_extent(sibling).begin;
  edits_.push_back({at, at, std::string(sibling.key.at.column - 1, ' ').append(line) + '\n'});
}

void source_editor::remove_entry(const entry& item) {
  edits_.push_back({line_start(source_.offset_of(item.key.at)), block_extent(item).end, {}});
}

std::string source_editor::separator_before(const entry& item, const node& map) const {
  const auto at = source_.offset_of(item.key.at);
  return is_flow(map) ? ", " : '\n' + std::string(at - line_start(at), ' ');
}

void source_editor::prepend_entry(const node& root, std::string_view line) {
  if (is_flow(root)) {
    const auto at = content_of(root) + 1;
    return edits_.push_back({at, at, std::string{line} + ", "});
  }
  const auto at = source_.offset_of(root.entries.front().key.at);
  edits_.push_back({at, at, std::string{line} + '\n' + std::string(at - line_start(at), ' ')});
}

std::optional<std::string> source_editor::result() const {
  auto edits = edits_;
  std::ranges::sort(edits);
  // An anchor is edited once for each of its aliases.
  edits.erase(std::unique(edits.begin(), edits.end()), edits.end());
  for (std::size_t i = 0; i < edits.size(); ++i)
    if (edits[i].begin > edits[i].end || (i > 0 && edits[i - 1].end > edits[i].begin))
      return std::nullopt;
  return with_edits(text_, edits);
}

} // namespace tutti::dsl::conversion
