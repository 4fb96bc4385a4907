#include "runtime/dsl/secrets.hpp"

#include "runtime/dsl/pod_keys.hpp"

#include <algorithm>

// Lets a job write `{secret: NAME}` where the value is needed, in `env` or in HTTP headers. Before
// the job is read, those entries are moved to its `secrets`. They thus never become params, whose
// values are stored and shown.
namespace tutti::dsl {

namespace {

bool is_secret_reference(const entry& x) {
  const auto* name = x.value.find("secret");
  return name && name->value.kind == node_kind::scalar;
}

/// The value of a key of a map; null if either is absent.
template <class Node>
Node* value_under(Node* map, std::string_view key) {
  if (map)
    for (auto& x : map->entries)
      if (x.key.text == key)
        return &x.value;
  return nullptr;
}

/// The map of texts under these keys of a job; null without keys.
template <class Node>
Node* handed_texts_of(Node& job, const std::vector<std::string_view>& keys) {
  auto* map = keys.empty() ? nullptr : &job;
  for (const auto key : keys)
    map = value_under(map, key);
  return map;
}

/// Erases the entry of a job, or of one of its maps, that has this value.
void erase_entry_of(node& map, const node* value) {
  const auto found = std::find_if(map.entries.begin(), map.entries.end(),
                                  [&](const entry& x) { return &x.value == value; });
  if (found != map.entries.end())
    map.entries.erase(found);
  else
    for (auto& x : map.entries)
      erase_entry_of(x.value, value);
}

std::optional<entry> gather_secrets_under(const entry& job,
                                          const std::vector<std::string_view>& keys,
                                          const path& where, report& out) {
  if (const auto* given = handed_texts_of(job.value, keys);
      !given || !has_secret_references(*given))
    return std::nullopt;
  auto made = job;
  if (!made.value.find("secrets")) {
    auto& added = made.value.entries.emplace_back();
    added.key = job.key;
    added.key.text = "secrets";
    added.value.kind = node_kind::map;
    added.value.at = job.key.at;
  }
  auto* texts = handed_texts_of(made.value, keys);
  auto* secrets = value_under(&made.value, "secrets");
  if (!texts || !secrets)
    return std::nullopt;
  for (const auto& x : texts->entries)
    if (secrets->find(x.key.text))
      out.add(x.key.at, where, quoted(x.key.text) + " is defined twice, here and in secrets");
    else if (is_secret_reference(x))
      secrets->entries.push_back(x);
  std::erase_if(texts->entries, is_secret_reference);
  // An empty map would be a param of another type than a map of texts.
  if (texts->entries.empty())
    erase_entry_of(made.value, texts);
  return made;
}

} // namespace

bool has_secret_references(const node& x) {
  return std::any_of(x.entries.begin(), x.entries.end(), is_secret_reference);
}

std::optional<entry> gather_secrets(const entry& job, const model::step_types::descriptor* type,
                                    const path& where, report& out) {
  if (!type)
    return std::nullopt;
  auto gathered = gather_secrets_under(job, type->secrets_path, where, out);
  const auto* pod = job.value.find("kubernetes");
  if (!pod || !model::step_types::accepts_pod(*type)
      || (type->id == model::step_type::shell && !names_pod_image(*pod)))
    return gathered;
  auto with_pod = gather_secrets_under(gathered ? *gathered : job, {"kubernetes", "env"}, where,
                                       out);
  return with_pod ? std::move(with_pod) : std::move(gathered);
}

bool hint_at_secret(const entry& param, const path& where, report& out) {
  if (param.key.text != "secret" && !is_secret_reference(param))
    return false;
  out.hint(param.key.at, path{where, param.key.text},
           "this is an ordinary param; to pass a stored secret to a job, write secrets: {NAME: "
           "{secret: db/password}}");
  return true;
}

} // namespace tutti::dsl
