#pragma once

// Lets a failed check print lists, pairs, optionals, results and stored structs instead of `{?}`.
// The build includes it in every test, so that all files of a program print a type alike.

#include "runtime/base/error.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <ostream>
#include <string>
#include <string_view>
#include <type_traits>

namespace tutti::printing {

template <class T>
concept list = requires(const T& x) {
  x.begin();
  x.size();
};

template <class T>
concept pair = requires(const T& x) {
  x.first;
  x.second;
};

template <class T>
concept maybe = requires(const T& x) {
  x.has_value();
  *x;
};

template <class T>
concept record = requires {
  T::fields();
};

template <class T>
concept composite = !doctest::detail::has_insertion_operator<T>::value
                    && (list<T> || pair<T> || maybe<T> || record<T> || std::is_same_v<T, error>);

/// Goes `Depth` levels down: each level of a large struct costs time to compile.
template <int Depth, class T>
std::string text_of(const T& x);

template <int Depth, class T>
std::string elements_of(const T& xs) {
  constexpr std::size_t bytes_max = 2000;
  std::string out;
  for (const auto& x : xs) {
    if (out.size() > bytes_max)
      return "[" + out + ", ... " + std::to_string(xs.size()) + " in all]";
    out.append(out.empty() ? "" : ", ").append(text_of<Depth>(x));
  }
  return "[" + out + "]";
}

template <class T>
std::string members_of(const T& x) {
  std::string out;
  T::fields().each([&](const auto& field) {
    out.append(out.empty() ? "" : ", ").append(field.name).append(": ");
    out.append(text_of<0>(x.*field.member));
  });
  return "{" + out + "}";
}

template <class T>
std::string absence_of(const T& /*unused*/) {
  return "nothing";
}

template <class T>
std::string absence_of(const result<T>& x) {
  return text_of<0>(x.error());
}

template <int Depth, class T>
std::string text_of(const T& x) {
  if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>)
    return '"' + std::string{x} + '"';
  else if constexpr (std::is_arithmetic_v<T>)
    return std::to_string(x);
  else if constexpr (std::is_enum_v<T>)
    return std::to_string(static_cast<long long>(x));
  else if constexpr (std::is_same_v<T, error>)
    return "error: " + x.message;
  else if constexpr (maybe<T>)
    return x.has_value() ? text_of<Depth>(*x) : absence_of(x);
  else if constexpr (pair<T>)
    return "(" + text_of<Depth>(x.first) + ", " + text_of<Depth>(x.second) + ")";
  else if constexpr (Depth > 0 && list<T>)
    return elements_of<Depth - 1>(x);
  else if constexpr (Depth > 0 && record<T>)
    return members_of(x);
  else
    return "...";
}

} // namespace tutti::printing

template <tutti::printing::composite T>
struct doctest::StringMaker<T> {
  static String convert(const T& x) {
    const auto text = tutti::printing::text_of<2>(x);
    return {text.data(), static_cast<String::size_type>(text.size())};
  }
};
