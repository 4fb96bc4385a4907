#include "runtime/engine/entities/permit/entity.hpp"

#include "runtime/engine/entities/deployment/receiver.hpp"
#include "runtime/engine/entities/permit/roles.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/model/stored.hpp"

// Routes the messages of a shard's permit entity, which has four roles. It keeps the *claims* of
// the shard's steps (claims.cpp), and the *queues* of the tags that the shard owns (queues/). One
// of these entities is also the *registry* of the limits that clients set (registry.cpp). In older
// releases the registry managed all permits (stage `central`), and the *hand-over* distributes them
// once (hand_over.cpp).
namespace tutti::engine {

namespace {

result<outcome> decide_permit_role(permits_memory& memory, const message& what,
                                   const surroundings& ctx) {
  if (what.is<hand_over_permits>())
    return decide_hand_over(memory, what, ctx);
  if (what.is<change_tag_permit>() || what.is<tag_limit_applied>())
    return decide_registry(memory, what, ctx);
  const auto is_of_claim = what.is<ask_permits>() || what.is<return_permits>()
                           || what.is<permits_decided>() || what.is<copy_limited_tags>()
                           || what.is<count_holders>();
  return is_of_claim && memory.stage() != hand_over_stage::central
           ? decide_claims(memory, what, ctx)
           : decide_queues(memory, what, ctx);
}

/// Whether the message starts the hand-over. The first use of permits does, so an installation
/// without tags never pays for it.
bool starts_hand_over(const message& what) {
  if (const auto* change = what.get_if<change_tag_permit>())
    return !change->remove && change->limit_time == 0;
  return what.is<ask_permits>();
}

/// Makes a deployment continue only when its limit applies. The decision has sent two messages: the
/// limit to its owner, and the report to the deployment. The report becomes the limit's receipt,
/// which the owner sends when it is done.
void defer_deployment_report(outcome& out) {
  const auto* sent = out.sends.size() == 2 ? out.sends[0].what->get_if<apply_tag_limit>() : nullptr;
  if (!sent)
    return;
  auto change = *sent;
  change.receipt = encode_envelope(out.sends.back());
  out.sends.pop_back();
  out.sends[0].what = make_message(std::move(change));
}

} // namespace

// NOLINTNEXTLINE(misc-no-recursion): a deployment wraps a request once
result<outcome> decide(permits_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>()) {
    auto out = TUTTI_TRY(decide_deployed(memory, *write, ctx));
    defer_deployment_report(out);
    return out;
  }
  const auto before = memory.state;
  const auto hands_over = memory.stage() == hand_over_stage::central && starts_hand_over(what);
  auto out = TUTTI_TRY(hands_over && what.is<ask_permits>()
                         ? decide_claims(memory, what, ctx)
                         : decide_permit_role(memory, what, ctx));
  if (hands_over)
    begin_hand_over(memory, out);
  if (memory.state != before)
    out.rows.push_back({rows::permits(), model::encode(memory.state)});
  return out;
}

void send_to_all_permits(const message_ptr& what, const surroundings& ctx, outcome& out) {
  for (shard_no shard = 0; shard < ctx.options->shards; ++shard)
    out.sends.push_back({permits_entity(shard, ctx.options->shards), what});
}

} // namespace tutti::engine
