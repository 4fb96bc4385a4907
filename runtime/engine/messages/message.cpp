#include "runtime/engine/messages/message.hpp"

#include <algorithm>
#include <array>

namespace tutti::engine {

template <class T>
message_ptr make_message(T x) {
  return std::make_shared<typed_message<T>>(std::move(x));
}

template <class T>
struct message_maker {
  message_ptr (*make)(T) = &make_message<T>;
};

template <class List>
struct message_makers;

template <class... Ts>
struct message_makers<message_list<Ts...>> : message_maker<Ts>... {};

/// Makes the compiler define `make_message` of every type. Not in an unnamed namespace: there it
/// would see that nobody asks for them.
extern const message_makers<all_messages> all_message_makers;
const message_makers<all_messages> all_message_makers{};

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
constexpr auto traits_by_index(message_list<Ts...> /*list*/) {
  return std::array{Ts::traits...};
}

constexpr auto all_message_traits = traits_by_index(all_messages{});

/// A node that supports a protocol knows the list up to some index, and nothing after it.
constexpr bool is_ordered_by_protocol() {
  return std::is_sorted(all_message_traits.begin(), all_message_traits.end(),
                        [](const auto& a, const auto& b) { return a.protocol < b.protocol; });
}

static_assert(is_ordered_by_protocol(), "append new messages, with the newest protocol");

template <class T>
bool is_idempotent_message([[maybe_unused]] const message& x) {
  if constexpr (requires { &T::is_idempotent; })
    return x.get<T>().is_idempotent();
  else
    return T::traits.idempotent;
}

template <class... Ts>
constexpr auto idempotence_by_index(message_list<Ts...> /*list*/) {
  return std::array{&is_idempotent_message<Ts>...};
}

} // namespace

const message_traits& traits_of(const message& x) {
  return all_message_traits[x.index()];
}

bool repeatable(const message& x) {
  static constexpr auto checks = idempotence_by_index(all_messages{});
  return checks[x.index()](x);
}

std::string_view name_of(const message& x) {
  return traits_of(x).name;
}

} // namespace tutti::engine
