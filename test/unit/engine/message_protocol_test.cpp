#include "runtime/model/step_types/descriptor.hpp"
#include "test/support/engine_world.hpp"

#include <set>

using namespace tutti;
using namespace tutti::engine;

namespace {

template <class... Message>
std::vector<message_traits> all_traits(message_list<Message...> /*list*/) {
  return {Message::traits...};
}

} // namespace

TEST_CASE("no two messages have the same name") {
  std::set<std::string_view> names;
  for (const auto& traits : all_traits(all_messages{}))
    CHECK_MESSAGE(names.insert(traits.name).second, traits.name);
}

TEST_CASE("a new message or step type does not claim the protocol of an earlier release") {
  const auto check_release = [](auto protocol, std::string_view last_message,
                                model::step_type last_type) {
    auto is_new = false;
    for (const auto& traits : all_traits(all_messages{})) {
      CHECK_MESSAGE((traits.protocol > protocol) == is_new, traits.name);
      is_new = is_new || traits.name == last_message;
    }
    for (const auto& type : model::step_types::all())
      CHECK_MESSAGE((type.min_protocol > protocol) == (type.id > last_type), type.name);
  };
  check_release(std::uint64_t{5}, approvals_looked_up::traits.name, model::step_type{19});
  check_release(std::uint64_t{6}, import_run::traits.name, model::step_type{19});
  check_release(std::uint64_t{7}, cancel_delayed_start::traits.name, model::step_type{19});
}
