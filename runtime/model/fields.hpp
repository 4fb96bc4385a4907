#pragma once

#include "runtime/model/nullable_text.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

/// One declaration per type. A struct of the data model lists its members once:
///
///     struct git_info {
///       std::optional<std::string> origin;
///       template <class self = git_info>
///       static constexpr auto fields() {
///         return field_list(field(1, "origin", &self::origin));
///       }
///     };
///
/// It is a template so that only files that read or write the type pay for its tuple: without that,
/// each file that sees all messages takes twice as long to compile.
///
/// From that line come the JSON form (name, order, when it is left out; `json.hpp`) and the
/// stored form (number; `stored.hpp`). Numbers are on disk: append, never reuse one.
namespace tutti::model {

/// When JSON leaves a member out. A null (`std::nullopt`) is left out unless `always`.
enum class emit : std::uint8_t {
  /// Left out when null.
  not_null,
  /// Also left out when an empty text, list or map.
  not_empty,
  /// Left out when zero or false.
  not_zero,
  /// Always written, `null` too.
  always,
  /// Never written to JSON and never read from it; stored only.
  stored_only,
};

template <class T, class M>
struct field_decl {
  std::uint32_t id;
  std::string_view name;
  M T::*member;
  emit when;
};

template <class T, class M>
constexpr field_decl<T, M> field(std::uint32_t id, std::string_view name, M T::*member,
                                 emit when = emit::not_null) {
  return {id, name, member, when};
}

namespace detail {

template <std::size_t I, class F>
struct field_slot {
  F value;
};

template <class Is, class... Fs>
struct field_slots;

template <std::size_t... Is, class... Fs>
struct field_slots<std::index_sequence<Is...>, Fs...> : field_slot<Is, Fs>... {
  template <class V>
  constexpr void each(V&& visit) const {
    (visit(field_slot<Is, Fs>::value), ...);
  }
};

} // namespace detail

/// What `fields()` and `retired_fields()` return. Not a `std::tuple`: the checks of its
/// constructors took the compiler longer than all else that is made from a declaration.
template <class... Fs>
constexpr auto field_list(Fs... fs) {
  return detail::field_slots<std::index_sequence_for<Fs...>, Fs...>{{fs}...};
}

template <class T>
concept described = requires {
  T::fields();
};

/// A number that is no longer written. What an earlier version stored under it is read as `Old`
/// and given to `adopt`, which moves it into the members of today.
template <class T, class Old>
struct retired_decl {
  std::uint32_t id;
  void (*adopt)(Old&&, T&);
};

template <class T, class Old>
constexpr retired_decl<T, Old> retired(std::uint32_t id, void (*adopt)(Old&&, T&)) {
  return {id, adopt};
}

/// Has `static constexpr auto retired_fields()`: a `field_list` of `retired_decl`.
template <class T>
concept has_retired_fields = requires {
  T::retired_fields();
};

/// Marks a type whose JSON is not its `fields()`: `using own_json = void;` in the type, and two
/// functions declared in `json_own_forms.hpp`.
template <class T>
concept has_own_json = requires {
  typename T::own_json;
};

namespace detail {

/// As a local constant it would be copied to the stack with each call.
template <described T>
inline constexpr auto fields_of = T::fields();

} // namespace detail

/// Calls `f(field_decl)` for each member in declaration order.
template <described T, class F>
constexpr void for_each_field(F&& f) {
  detail::fields_of<T>.each(f);
}

} // namespace tutti::model
