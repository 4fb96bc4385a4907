#pragma once

#include "runtime/model/access/access_control.hpp"
#include "runtime/model/param.hpp"

#include <string>
#include <string_view>

/// The flags of `param_origin`. A derived value has the flags of all values that it has read.
/// Stored: never change their numbers.
namespace tutti::model::origin {

/// A caller has supplied the value, so validators apply. All other flags imply it.
inline constexpr param_origin supplied = 1;
/// A number or a date from a caller with only `run`.
inline constexpr param_origin number = 2;
/// Any other value from such a caller.
inline constexpr param_origin word = 4;
/// From such a caller, but this workflow lists the param. Other workflows decide again.
inline constexpr param_origin listed = 8;
/// A param of a signal that such a caller has announced.
inline constexpr param_origin announced = 16;
/// From a supplied value in which a shell could find syntax, unless `open_params` lists the param.
inline constexpr param_origin special = 32;

/// Whether the workflow may use the value only as data.
constexpr bool is_restricted(param_origin x) {
  return (x & (number | word)) != 0;
}

constexpr bool is_restricted_or_listed(param_origin x) {
  return (x & (number | word | listed)) != 0;
}

/// The origin of a value that a caller with only `run` has chosen.
param_origin restricted(const value& x);

/// The origin of a restricted value in a param that the workflow lists.
param_origin as_listed(param_origin x);

/// The origin that a value has in another workflow. A list applies only to its own workflow, so a
/// listed value is restricted again.
param_origin passed_on(param_origin x, const value& content);

/// For a value that a job has reported: the origins of the restricted or listed `inputs` that it
/// repeats anywhere in its strings, unless as a part of a longer word.
param_origin by_content(const value& reported, const param_map& inputs);

/// Whether the string is free of anything that a shell, SQL, URL or option parser takes for syntax.
/// It has only letters, digits and `_.,:/@+-`, no `..`, and does not start with `/`, `@` or the
/// dash of an option.
bool is_plain_word(std::string_view text);

/// A number, a boolean, a plain word or a list of them.
bool is_plain_value(const value& x);

/// Whether a shell finds no syntax in the string. This is wider than `is_plain_word`: it allows any
/// path or option, and also `=`, `%` and spaces, which cannot start a command.
bool is_inert_text(std::string_view text);

/// The same for all strings in a value.
bool is_inert_value(const value& content);

bool is_decimal_number(std::string_view text);

/// Whether the lists let a caller with only `run` choose this value of the param, for any use.
bool is_listed(const access_control& lists, std::string_view name, const value* content);

/// An outline is a result in which one of these bytes replaces each restricted value. UTF-8 does
/// not use them.
namespace marker {

inline constexpr char number = '\xFD';
inline constexpr char word = '\xFE';
/// A string that may contain shell syntax.
inline constexpr char any_text = '\xFF';
inline constexpr std::string_view all = "\xFD\xFE\xFF";

} // namespace marker

/// What replaces a restricted value in an outline. The marker shows how much syntax `x` may have.
std::string marker_for(const value& x, param_origin from);

bool has_marker(std::string_view text);
bool has_marker(const value& outline);

} // namespace tutti::model::origin
