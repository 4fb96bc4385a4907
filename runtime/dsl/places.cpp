#include "runtime/dsl/places.hpp"

#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/yaml_tree.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <exception>
#include <optional>
#include <span>

namespace tutti::dsl {

namespace {

using word = std::string_view;

const entry* find(const node& in, word key) {
  for (const auto& x : in.entries) {
    const auto name = word{x.key.text}.substr(x.key.text.starts_with('!') ? 1 : 0);
    // The key of a param may have its type behind it: `days<array<long>>`.
    if (name == key
        || (name.size() > key.size() && name.starts_with(key) && name[key.size()] == '<'))
      return &x;
  }
  for (const auto& x : shaped_keys())
    if (!key.empty() && x.short_for == key)
      return in.find(x.name);
  // The strict format has its params here.
  if (const auto* params = in.find("params"); params && key != "jobs" && key != "id")
    return find(params->value, key);
  return key == "jobs" ? in.find("steps") : nullptr;
}

/// `retryPolicy` is `retry_policy` in the document.
std::string in_words(word member) {
  std::string out;
  for (const auto c : member) {
    if (std::isupper(static_cast<unsigned char>(c)) != 0)
      out += '_';
    out += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return out;
}

/// What stands between the first `open` at or behind `from` and the next `close`.
std::optional<word> between(word text, word open, word close, std::size_t from = 0) {
  const auto begin = text.find(open, from);
  if (begin == word::npos)
    return std::nullopt;
  const auto end = text.find(close, begin + open.size());
  if (end == word::npos)
    return std::nullopt;
  return text.substr(begin + open.size(), end - begin - open.size());
}

class finder {
public:
  /// `root`: the map below `workflow`.
  explicit finder(const node& root) : root_(root) {}

  std::optional<place> find_place(word sentence) const {
    if (sentence.starts_with("line "))
      return std::nullopt;
    if (sentence.starts_with("workflow."))
      if (auto found = member(sentence.substr(0, sentence.find(' '))))
        return found;
    if (constexpr word head = "properties."; sentence.starts_with(head))
      return member("workflow."
                    + std::string{sentence.substr(head.size(), sentence.find(' ') - head.size())});
    if (auto id = between(sentence, "step [", "]"))
      if (const auto* job = job_of(root_, *id))
        return inside(*job, sentence, *id);
    if (auto id = between(sentence, "contains cycle: ", " ->"))
      if (const auto* job = job_of(root_, *id))
        return at_id(*job);
    if (auto name = between(sentence, "aram [", "]"))
      if (const auto* found = find(root_, *name))
        return found->key.at;
    return std::nullopt;
  }

private:
  /// The map with the keys of a job, which has its kind as the only key above.
  static const node* body_of(const node& item) {
    return item.entries.empty() ? nullptr : &item.entries.front().value;
  }

  static place at_id(const node& job) {
    const auto* id = find(job, "id");
    return id ? id->at() : job.at;
  }

  static const node* job_of(const node& level, word id) {
    const auto* jobs = find(level, "jobs");
    for (std::size_t i = 0; jobs && i < jobs->value.items.size(); ++i) {
      const auto* job = body_of(jobs->value.items[i]);
      if (!job)
        continue;
      if (const auto* own = find(*job, "id"); own && own->value.text == id)
        return job;
      if (const auto* inner = job_of(*job, id))
        return inner;
    }
    for (const word key : {"on_failure", "on_success", "on_stop", "on_exit"})
      if (const auto* hook = level.find(key);
          hook && (id.find(key) != word::npos || text_in(hook->value, id)))
        return &hook->value;
    return nullptr;
  }

  /// `workflow.steps[1].steps[0].timeout`, or as much of it as there is.
  std::optional<place> member(word path) const {
    const node* at = &root_;
    std::optional<place> known;
    path.remove_prefix(word{"workflow."}.size());
    while (path.starts_with("steps[")) {
      const auto number = between(path, "[", "]");
      std::size_t index = 0;
      if (!number
          || std::from_chars(number->data(), number->data() + number->size(), index).ec
               != std::errc{})
        return known;
      const auto* jobs = find(*at, "jobs");
      if (!jobs || index >= jobs->value.items.size() || !body_of(jobs->value.items[index]))
        return known;
      at = body_of(jobs->value.items[index]);
      known = at_id(*at);
      const auto next = path.find('.');
      if (next == word::npos)
        return known;
      path.remove_prefix(next + 1);
    }
    const auto named = path.starts_with("params[") ? between(path, "[", "]") : std::nullopt;
    const auto key = named ? std::string{*named}
                           : in_words(path.substr(0, path.find_first_of(".[")));
    const auto* found = find(*at, key);
    if (!found)
      return known;
    if (!named && !found->value.items.empty() && path.find('[') != word::npos)
      return place_in(found->value, path.substr(path.find('[')));
    return named ? found->key.at : found->at();
  }

  /// Of what a sentence about a job has in brackets, the last that stands in the job.
  static std::optional<place> inside(const node& job, word sentence, word id) {
    auto best = at_id(job);
    for (auto from = sentence.find("step [") + 6; from < sentence.size();) {
      const auto next = sentence.find('[', from);
      const auto text = between(sentence, "[", "]", from);
      if (next == word::npos || !text)
        break;
      from = next + 1;
      if (const auto* found = *text == id || text->empty() ? nullptr : text_in(job, *text))
        best = *found;
    }
    return best;
  }

  /// A key or a text; of a list of transitions also one with a condition.
  static const place* text_in(const node& in, word text) {
    if (in.kind == node_kind::scalar
        && (in.text == text || in.text.ends_with(" " + std::string{text})))
      return &in.at;
    for (const auto& x : in.items)
      if (const auto* found = text_in(x, text))
        return found;
    if (const auto* found = find(in, text))
      return &found->key.at;
    for (const auto& x : in.entries)
      if (x.key.text != "jobs")
        if (const auto* found = text_in(x.value, text))
          return found;
    return nullptr;
  }

  const node& root_;
};

} // namespace

place place_in(const node& x, word json_path) {
  const auto* at = &x;
  auto out = x.at;
  while (!json_path.empty()) {
    const auto part = json_path.substr(0, json_path.find_first_of(".[]"));
    json_path.remove_prefix(std::min(part.size() + 1, json_path.size()));
    auto index = at->items.size();
    std::from_chars(part.data(), part.data() + part.size(), index);
    if (index < at->items.size()) {
      at = &at->items[index];
      out = at->at;
    } else if (const auto* found = at->find(part)) {
      at = &found->value;
      out = found->key.at;
    } else if (!part.empty()) {
      break;
    }
  }
  return out;
}

std::vector<mistake> locate(std::string_view yaml, std::vector<std::string> sentences) {
  std::vector<mistake> out;
  out.reserve(sentences.size());
  for (auto& sentence : sentences)
    out.push_back({0, 0, {}, std::move(sentence)});
  try {
    report unused;
    const auto document = load_tree(yaml, unused);
    if (!document || document->entries.empty())
      return out;
    const auto* root = document->find("workflow");
    root = root ? root : document->find("template");
    const finder all{(root ? *root : document->entries.front()).value};
    // Each place is a search through the document, and nobody reads more than these.
    constexpr std::size_t placed_max = 200;
    for (auto& x : std::span{out}.first(std::min(out.size(), placed_max)))
      if (const auto at = all.find_place(x.message)) {
        x.line = at->line;
        x.column = at->column;
      }
  } catch (const std::exception&) {
    // A place is a kindness; the sentences are what counts.
  }
  return out;
}

} // namespace tutti::dsl
