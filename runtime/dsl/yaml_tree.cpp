#include "runtime/dsl/yaml_tree.hpp"

#include "runtime/dsl/yaml_text.hpp"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <functional>
#include <sstream>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace tutti::dsl {

namespace {

/// Thrown through the parser to stop it early.
struct over_limit {
  YAML::Mark at;
  std::string message;
};

/// Replaces each `<<` by the entries of its maps. Own keys win, then those of the earlier map.
void apply_merges(node& map) {
  if (std::none_of(map.entries.begin(), map.entries.end(), std::mem_fn(&entry::merges)))
    return;
  std::unordered_set<std::string> keys;
  for (const auto& x : map.entries)
    keys.insert(x.key.text);
  const auto is_map = [](const node& x) { return x.kind == node_kind::map; };
  for (auto& x : std::exchange(map.entries, {})) {
    const auto sources = x.value.kind == node_kind::list ? std::span{x.value.items}
                                                         : std::span{&x.value, 1};
    if (!x.merges() || !std::all_of(sources.begin(), sources.end(), is_map)) {
      map.entries.push_back(std::move(x));
      continue;
    }
    for (auto& source : sources)
      for (auto& item : source.entries)
        if (keys.insert(item.key.text).second || item.merges())
          map.entries.push_back(std::move(item));
  }
}

/// YAML ends lines at a lone CR too; the parser does not.
std::string with_line_feeds(std::string_view text) {
  std::string out{text};
  for (std::size_t i = 0; i < out.size(); ++i)
    if (out[i] == '\r' && out[i + 1] != '\n')
      out[i] = '\n';
  return out;
}

/// Builds the tree from the parser's events. Parts grow on a stack and are moved into their
/// parent when they end.
class tree_builder : public YAML::EventHandler {
public:
  explicit tree_builder(const yaml_text& source) : source_(source) {}

  std::optional<node> root;
  std::optional<place> last_quoted; ///< the last scalar that is not plain

  void OnDocumentStart(const YAML::Mark&) override {}

  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    finish(begin(node_kind::null, mark, {}), anchor, mark);
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end())
      throw over_limit{mark, "this alias is inside its own anchor"};
    count_copy(found->second, open_.size(), mark);
    auto x = found->second;
    x.at = source_.place_of(mark.line, mark.column);
    finish(std::move(x), 0, mark);
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    auto x = begin(node_kind::scalar, mark, tag);
    x.text = text;
    last_quoted = x.literal_text ? std::optional{x.at} : std::nullopt;
    finish(std::move(x), anchor, mark);
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    open(begin(node_kind::list, mark, tag), anchor, mark);
  }

  void OnSequenceEnd() override { close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    open(begin(node_kind::map, mark, tag), anchor, mark);
  }

  void OnMapEnd() override { close(); }

private:
  /// A few lines of aliases can stand for gigabytes.
  void count_copy(const node& x, std::size_t depth, const YAML::Mark& mark) {
    copied_bytes_ += x.text.size() + x.tag.size();
    if (++count_ > node_limit || copied_bytes_ > 2 * size_limit || depth > depth_limit)
      throw over_limit{mark,
                       "with its aliases expanded, the document is too large or too deeply nested"};
    for (const auto& item : x.items)
      count_copy(item, depth + 1, mark);
    for (const auto& item : x.entries) {
      count_copy(item.key, depth + 1, mark);
      count_copy(item.value, depth + 1, mark);
    }
  }

  node begin(node_kind kind, const YAML::Mark& mark, const std::string& tag) {
    if (++count_ > node_limit)
      throw over_limit{mark, "the document has more than " + std::to_string(node_limit)
                               + " keys and values"};
    node x;
    x.kind = kind;
    x.at = source_.place_of(mark.line, mark.column);
    // The parser gives `?` for what is plain and `!` for what is quoted.
    auto is_text = tag == "!" || tag == "tag:yaml.org,2002:str";
    x.literal_text = kind == node_kind::scalar && is_text;
    auto known = tag.empty() || tag == "?" || x.literal_text
                 || (kind == node_kind::list && tag == "tag:yaml.org,2002:seq")
                 || (kind == node_kind::map && tag == "tag:yaml.org,2002:map");
    if (!known)
      x.tag = tag;
    return x;
  }

  void open(node x, YAML::anchor_t anchor, const YAML::Mark& mark) {
    if (open_.size() >= depth_limit)
      throw over_limit{mark, "the document is nested deeper than " + std::to_string(depth_limit)
                               + " levels"};
    open_.push_back({std::move(x), std::nullopt, anchor, mark});
  }

  void close() {
    auto x = std::move(open_.back());
    open_.pop_back();
    apply_merges(x.part);
    finish(std::move(x.part), x.anchor, x.mark);
  }

  void finish(node x, YAML::anchor_t anchor, const YAML::Mark& mark) {
    if (anchor != 0) {
      count_copy(x, 0, mark);
      anchors_[anchor] = x;
    }
    if (open_.empty()) {
      root = std::move(x);
      return;
    }
    auto& part = open_.back().part;
    auto& key = open_.back().key;
    if (part.kind == node_kind::list)
      part.items.push_back(std::move(x));
    else if (!key)
      key = std::move(x);
    else {
      part.entries.push_back({std::move(*key), std::move(x)});
      key.reset();
    }
  }

  struct open_part {
    node part;
    std::optional<node> key;
    YAML::anchor_t anchor;
    YAML::Mark mark;
  };

  const yaml_text& source_;
  std::vector<open_part> open_;
  std::unordered_map<YAML::anchor_t, node> anchors_;
  std::size_t copied_bytes_ = 0;
  std::size_t count_ = 0;
};

/// `tag:yaml.org,2002:python/tuple` as its author wrote it.
std::string written_tag(const std::string& tag) {
  constexpr std::string_view prefix = "tag:yaml.org,2002:";
  return shortened(tag.starts_with(prefix) ? "!!" + tag.substr(prefix.size()) : tag);
}

void check_key(const entry& item, const path& where, report& out) {
  const auto& key = item.key;
  if (!key.tag.empty())
    out.add(key.at, where,
            "the YAML tag " + written_tag(key.tag)
              + " is not supported; a key that starts with ! must be put in quotes");
  else if (key.kind == node_kind::null)
    out.add(key.at, where, "found nothing instead of a key; put the key in quotes");
  else if (key.kind != node_kind::scalar)
    out.add(key.at, where, "found a list or map instead of a key, expected a string");
  else if (item.merges())
    out.add(key.at, where, "a merge key (<<) takes a map, such as *defaults, or a list of maps");
}

void check_tree(const node& x, const path& where, report& out) {
  if (!x.tag.empty())
    out.add(x.at, where, "the YAML tag " + written_tag(x.tag) + " is not supported");
  for (std::size_t i = 0; i < x.items.size(); ++i)
    check_tree(x.items[i], path{where, i}, out);
  std::unordered_map<std::string_view, place> seen;
  for (const auto& item : x.entries) {
    check_key(item, where, out);
    if (item.named()) {
      auto [first, fresh] = seen.emplace(item.key.text, item.key.at);
      if (!fresh)
        out.add(item.key.at, where,
                "duplicate key " + quoted(item.key.text) + "; it is first used on line "
                  + std::to_string(first->second.line));
    }
    check_tree(item.value, path{where, item.key.text}, out);
  }
}

bool parse(const yaml_text& source, tree_builder& builder, report& out) {
  try {
    std::istringstream in{std::string{source.text()}};
    YAML::Parser parser{in};
    if (!parser.HandleNextDocument(builder))
      return true;
    tree_builder second{source};
    if (parser.HandleNextDocument(second) && second.root && second.root->kind != node_kind::null) {
      // A first line that is no key ends the first document.
      const auto is_text = builder.root && builder.root->kind == node_kind::scalar;
      out.add(second.root->at, "a second document starts here, expected one document"
                                 + (is_text ? source.syntax_hint(builder.root->at, {}) : ""));
      return false;
    }
    return true;
  } catch (const over_limit& why) {
    out.add(source.place_of(why.at.line, why.at.column), why.message);
  } catch (const YAML::Exception& why) {
    auto at = source.place_of(why.mark.line, why.mark.column);
    out.add(at, "invalid YAML: " + why.msg + source.syntax_hint(at, why.msg));
  }
  return false;
}

} // namespace

const entry* node::find(std::string_view key) const {
  for (const auto& x : entries)
    if (x.key.text == key && x.named())
      return &x;
  return nullptr;
}

std::optional<node> load_tree(std::string_view text, report& out) {
  if (text.size() > size_limit) {
    out.add({}, "the document has " + std::to_string(text.size())
                  + " bytes, more than the limit of " + std::to_string(size_limit));
    return std::nullopt;
  }
  const auto lines = with_line_feeds(text);
  yaml_text source{lines};
  if (auto bad = source.first_bad_byte()) {
    out.add(bad->at, bad->message);
    return std::nullopt;
  }
  tree_builder builder{source};
  if (!parse(source, builder, out))
    return std::nullopt;
  if (builder.last_quoted && source.unclosed_quote(*builder.last_quoted)) {
    out.add(*builder.last_quoted, "invalid YAML: this quote is never closed");
    return std::nullopt;
  }
  if (!builder.root || builder.root->kind == node_kind::null) {
    out.add({}, "the document is empty, expected the root key workflow");
    return std::nullopt;
  }
  const auto& root = *builder.root;
  // The root key may be spelled in two ways; paths show one.
  if (root.kind == node_kind::map && root.entries.size() == 1 && root.entries[0].named())
    check_tree(root.entries[0].value, path{root.find("project") ? "project" : "workflow"}, out);
  else
    check_tree(root, path{""}, out);
  return std::move(builder.root);
}

} // namespace tutti::dsl
