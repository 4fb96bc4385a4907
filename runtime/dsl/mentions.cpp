#include "runtime/dsl/mentions.hpp"

#include "runtime/dsl/pipelines/start_conditions.hpp"

#include <algorithm>

namespace tutti::dsl {

namespace {

using name_set = std::unordered_set<std::string_view>;

void add_mentions(std::string_view text, bool expression, name_set& out) {
  constexpr std::string_view letters
    = "abcdefghijklmnopqrstuvwxyz_ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
  constexpr std::string_view openers[] = {"$",     "${",     "['",       "[\"",
                                          "get('", "get(\"", "getenv('", "getenv(\""};
  for (auto at = text.find_first_of(letters); at != std::string_view::npos;) {
    const auto end = std::min(text.find_first_not_of(letters, at), text.size());
    const auto opens = [before = text.substr(0, at)](std::string_view x) {
      return before.ends_with(x);
    };
    const auto name = text.substr(at, end - at);
    // In an expression, `if` is the keyword.
    if ((expression && name != "if")
        || std::any_of(std::begin(openers), std::end(openers), opens)) {
      const auto split = name.find("__");
      out.insert(split == std::string_view::npos ? name : name.substr(split + 2));
    }
    at = text.find_first_of(letters, end);
  }
}

/// Adds the words of all keys, which include the names of all declared params.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
void add_key_words(const node& tree, name_set& out) {
  for (const auto& item : tree.items)
    add_key_words(item, out);
  for (const auto& item : tree.entries) {
    add_mentions(item.key.text, true, out);
    add_key_words(item.value, out);
  }
}

void add_mentions(const node& x, bool expression, const name_set& keys, name_set& out) {
  add_mentions(x.text, expression || x.text.starts_with("IF ") || x.text.starts_with("if "), out);
  for (const auto& item : x.items)
    add_mentions(item, expression, keys, out);
  for (const auto& item : x.entries)
    add_mentions(item.value,
                 item.key.text.starts_with('!') || item.key.text == "condition"
                   || (item.key.text == "if"
                       && (!is_bare_name(item.value) || keys.contains(item.value.text))),
                 keys, out);
}

} // namespace

name_set mentioned_names(const node& document) {
  name_set keys;
  add_key_words(document, keys);
  name_set out;
  add_mentions(document, false, keys, out);
  return out;
}

} // namespace tutti::dsl
