#include "actors/api/deployments/unchanged_documents.hpp"

#include "runtime/views/rows.hpp"

#include <set>

// Lets a large deployment skip parsing the workflows that have not changed. That is safe only if
// the same text must give the same result, and that result is still in place. So the release, the
// project file, the environment and the templates must be unchanged, the workflow must use no
// template, and its stored version must be the one that the previous deployment wrote. In any
// doubt, the document is parsed.
namespace tutti::http {

namespace {

std::set<std::string_view> template_texts_of(const deployment_manifest& manifest) {
  std::set<std::string_view> texts;
  for (const auto& document : manifest.documents)
    if (document.kind == engine::object_kind::job_template && !document.text.empty())
      texts.insert(document.text);
  return texts;
}

} // namespace

unchanged_documents::unchanged_documents(const deployment_draft& draft,
                                         const deployment_manifest& previous)
  : draft_(draft) {
  if (!draft.rows || draft.manifest.environment_settings != previous.environment_settings
      || draft.manifest.project_file != previous.project_file
      || template_texts_of(draft.manifest) != template_texts_of(previous))
    return;
  // A template from outside the project can change what the same text means.
  for (const auto& document : previous.documents)
    if (!document.deployed_digest.empty() && !document.is_leftover && !document.uses_templates
        && document.is_of_this_release())
      by_text_.emplace(document.text, &document);
}

const manifest_document* unchanged_documents::find(const manifest_document& document) const {
  const auto found = by_text_.find(document.text);
  if (found == by_text_.end() || !document.is_of_this_release())
    return nullptr;
  const auto& before = *found->second;
  if (document.path != before.path || document.is_json != before.is_json
      || document.source_digest != before.source_digest)
    return nullptr;
  // If the row cannot be read, parse the document. The comparison with the server reports the
  // error.
  const auto row = engine::views::read_workflow(*draft_.rows, draft_.stored_name(before.name));
  if (!row || !*row)
    return nullptr;
  const auto& state = **row;
  const auto& mark = state.deployed;
  const std::string owner = state.snapshot.properties.owner.value_or(model::user{}).name;
  const auto is_current = mark && !mark->is_retired && mark->version == state.latest_version
                          && mark->digest == before.deployed_digest
                          && owner == model::project_owner(draft_.target.full_name());
  return is_current ? &before : nullptr;
}

} // namespace tutti::http
