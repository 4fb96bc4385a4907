#include "runtime/engine/messages/message.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <type_traits>

namespace tutti::engine {

template <class T>
message_ptr make_message(T x) {
  return std::make_shared<const message>(std::move(x));
}

template <class Message>
struct message_makers;

template <class... Ts>
struct message_makers<std::variant<Ts...>> {
  std::tuple<message_ptr (*)(Ts)...> all{&make_message<Ts>...};
};

/// Makes the compiler define `make_message` of every alternative. Not in an unnamed namespace:
/// there it would see that nobody asks for them.
extern const message_makers<message> all_message_makers;
const message_makers<message> all_message_makers;

std::string_view to_string(stop_kind x) {
  switch (x) {
    case stop_kind::stop:
      return "STOP";
    case stop_kind::kill:
      return "KILL";
    case stop_kind::time_out:
      return "TIME_OUT";
    case stop_kind::skip:
      return "SKIP";
  }
  return "STOP";
}

namespace {

template <class... Ts>
constexpr auto traits_by_index(std::type_identity<std::variant<Ts...>> /*variant*/) {
  return std::array{Ts::traits...};
}

constexpr auto all_message_traits = traits_by_index(std::type_identity<message>{});

/// A node that supports a protocol knows the variant up to some index, and nothing after it.
constexpr bool is_ordered_by_protocol() {
  return std::is_sorted(all_message_traits.begin(), all_message_traits.end(),
                        [](const auto& a, const auto& b) { return a.protocol < b.protocol; });
}

constexpr bool has_unique_names() {
  return std::all_of(all_message_traits.begin(), all_message_traits.end(), [](const auto& one) {
    return std::count_if(all_message_traits.begin(), all_message_traits.end(),
                         [&](const auto& other) { return other.name == one.name; })
           == 1;
  });
}

static_assert(is_ordered_by_protocol(), "append new messages, with the newest protocol");
static_assert(has_unique_names(), "two messages declare the same name");

} // namespace

const message_traits& traits_of(const message& x) {
  return all_message_traits[x.index()];
}

bool repeatable(const message& x) {
  return std::visit(
    [](const auto& request) {
      if constexpr (requires { request.is_idempotent(); })
        return request.is_idempotent();
      else
        return std::remove_cvref_t<decltype(request)>::traits.idempotent;
    },
    x);
}

std::string_view name_of(const message& x) {
  return traits_of(x).name;
}

} // namespace tutti::engine
