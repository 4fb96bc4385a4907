#include "runtime/cluster/authority.hpp"

#include "runtime/base/invariant.hpp"

#include <algorithm>

namespace tutti::cluster {

authority_history after_rotation(authority_history history, former_authority replaced,
                                 std::uint64_t generation, std::int64_t now_ms) {
  invariant(replaced.generation == history.generation && generation > history.generation,
            "a rotation replaces the current CA with a later one");
  for (auto& older : history.former) {
    older.accepted_until_ms = std::min(older.accepted_until_ms, replaced.accepted_until_ms);
    if (older.accepted_until_ms <= now_ms)
      older.key.clear();
  }
  history.former.insert(history.former.begin(), std::move(replaced));
  if (history.former.size() > former_authorities_max)
    history.former.pop_back();
  history.generation = generation;
  history.rotate_ms = now_ms;
  return history;
}

std::string cross_chain_of(const authority_history& history) {
  // A verifier follows the first certificate that has the issuer's key, so the roots come last.
  // They are there for tokens, which contain only a fingerprint.
  std::string chain;
  for (const auto& authority : history.former)
    chain += authority.cross_certificate;
  for (const auto& authority : history.former)
    chain += authority.certificate;
  return chain;
}

} // namespace tutti::cluster
