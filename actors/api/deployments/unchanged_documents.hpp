#pragma once

#include "actors/api/deployments/draft.hpp"

#include <map>
#include <string_view>

namespace tutti::http {

/// Recognizes the workflows that are deployed as their documents say, without parsing these.
class unchanged_documents {
public:
  /// @pre the documents of the draft have their kinds
  unchanged_documents(const deployment_draft& draft, const deployment_manifest& previous);

  /// The same document in the previous deployment. Null if it must be parsed.
  const manifest_document* find(const manifest_document& document) const;

private:
  const deployment_draft& draft_;
  std::map<std::string_view, const manifest_document*> by_text_;
};

} // namespace tutti::http
