#include "runtime/dsl/strict/scalars.hpp"

#include "runtime/base/escapes.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/inference/util_calls.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/strict/local_variables.hpp"
#include "runtime/dsl/strict/settings.hpp"
#include "runtime/model/decimals.hpp"
#include "runtime/params/typed_reference.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <span>

// YAML 1.1 reads `NO` as false, `0123` as 83 and `3.10` as 3.1. In the strict format:
//
// - `NO`, `on`, `0123`, `+49` and `7915e3` are strings.
// - `3.10`, `1e3` and `1_000` are numbers. A param remembers their spelling (params/spelling.hpp).
// - An iteration gets only the value of its item. Loop items are therefore strings if their
// spelling
//   would change, unless the workflow uses them as numbers.
// - Code that takes typed arguments cannot get both a number and its spelling, and would take the
//   string `no` for true. The author has to choose there.
// NOLINTBEGIN(misc-no-recursion): the depth of a document is limited
namespace tutti::dsl::strict {

namespace {

using word = std::string_view;

/// How a workflow uses its params, by name.
struct scalar_uses {
  std::set<std::string, std::less<>> computed;            ///< in an expression or an SQL query
  std::set<std::string, std::less<>> passed;              ///< as a whole, with its type
  std::multimap<std::string, std::string> loop_variables; ///< by the list that they iterate over
  bool passes_all = false; ///< a notebook, worker or subworkflow gets every param

  void collect(const node& map, word map_key) {
    for (const auto& item : map.items)
      collect(item, map_key);
    for (const auto& [key, value] : map.entries) {
      passes_all = passes_all || key.text == "notebook" || key.text == "subworkflow"
                   || key.text == "sub_type";
      const auto name = params::sole_reference(value.text);
      if (name && (map_key == "loop_params" || map_key == "loop_rows"))
        loop_variables.emplace(*name, name_in_key(key.text));
      else if (name && (map_key == "params" || map_key == "args" || map_key == "vars"))
        passed.insert(*name);
      // A script gets its params as strings.
      const auto is_for_script = key.text == "params"
                                 && (map.find("script") || map.find("command"));
      collect(value, is_for_script ? word{"env"} : word{key.text});
    }
    const auto is_query = map_key == "query";
    if (is_query || holds_expression(map_key))
      for (std::size_t at = 0, end = 0; at < map.text.size(); at = end) {
        end = expression_token_end(map.text, at);
        if (!is_query || (at > 0 && map.text[at - 1] == ':'))
          computed.emplace(trimmed(word{map.text}.substr(at, end - at), "${}"));
      }
  }
};

scalar_kind written_kind(const node& value) {
  return value.kind == node_kind::scalar ? resolve(value).kind : scalar_kind::none;
}

bool is_written_number(const node& value) {
  return written_kind(value) == scalar_kind::integer || written_kind(value) == scalar_kind::decimal;
}

/// `yes`, `no`, `on` or `off`.
bool is_switch_word(const node& value) {
  return written_kind(value) == scalar_kind::boolean && value.text.size() < 4;
}

/// A postal code, a phone number or a commit, which only looks like a number.
bool is_code_number(const node& value) {
  const auto digits = trimmed(value.text, "-");
  if (written_kind(value) == scalar_kind::integer)
    return digits.starts_with('+')
           || (digits.size() > 1 && digits.starts_with('0') && digits[1] != 'x');
  return written_kind(value) == scalar_kind::decimal && digits.size() > 3
         && std::ranges::all_of(value.text, is_alphanumeric);
}

/// `3.10` or `1.50`, but not `3.0` or `10.00`.
bool may_be_version(const node& value) {
  const auto fraction = word{value.text}.substr(std::min(value.text.find('.'), value.text.size()));
  return written_kind(value) == scalar_kind::decimal && fraction.ends_with('0')
         && fraction.find_first_not_of(".0") != word::npos
         && fraction.find_first_of("eE") == word::npos;
}

/// The text that a step would get of a number.
std::string number_as_text(const node& value, bool is_decimal) {
  const auto number = resolve(value);
  return is_decimal ? model::plain_double_text(model::to_double(number.number))
                    : number.number.text;
}

std::span<node> scalars_in(node& value) {
  return value.kind == node_kind::list ? std::span{value.items} : std::span{&value, 1};
}

bool has_decimal(std::span<const node> scalars) {
  return std::ranges::count(scalars, scalar_kind::decimal, written_kind) > 0;
}

bool loses_written_form(std::span<const node> scalars) {
  const auto is_decimal = has_decimal(scalars);
  return std::ranges::all_of(scalars, is_written_number)
         && std::ranges::any_of(scalars, [&](const node& value) {
              return number_as_text(value, is_decimal) != value.text;
            });
}

void make_strings(std::span<node> scalars) {
  for (auto& value : scalars)
    value.literal_text = value.kind == node_kind::scalar;
}

/// Also makes `[1, 0.5]` a list of decimals, whose first item would otherwise decide its type.
void make_plain_numbers(std::span<node> scalars) {
  const auto is_decimal = has_decimal(scalars);
  if (loses_written_form(scalars))
    for (auto& value : scalars)
      value.text = number_as_text(value, is_decimal);
}

void remember_spelling(node& value) {
  const auto scalars = scalars_in(value);
  if (!loses_written_form(scalars))
    return;
  for (const auto& item : scalars)
    value.spelling.append(value.spelling.empty() ? "" : ",").append(item.text);
  if (value.kind != node_kind::list)
    return;
  value.spelling = "[" + value.spelling + "]";
  if (auto& first = value.items.front();
      has_decimal(scalars) && written_kind(first) == scalar_kind::integer)
    first.text = number_as_text(first, true);
}

/// What the entries of a map are.
enum class scalar_role : std::uint8_t {
  param,
  loop_items,
  argument,
  data
};

class scalar_rewriter {
public:
  scalar_rewriter(const node& workflow, report& out) : out_(out) { uses_.collect(workflow, {}); }

  void visit(node& map, word map_key, const path& where) {
    for (std::size_t i = 0; i < map.items.size(); ++i)
      visit(map.items[i], map_key, path{where, i});
    for (auto& [key, value] : map.entries) {
      const path here{where, key.text};
      if (const auto role = role_of(key.text, map_key); role && value.kind == node_kind::map)
        rewrite_entries(value, *role, here);
      else if (key.text == "env" && value.kind == node_kind::map)
        make_variables_strings(value);
      else if (key.text == "args" && map_key == "kubernetes")
        make_strings(value.items);
      else if (!is_json_or_signal_key(key.text))
        visit(value, key.text, here);
    }
  }

private:
  static std::optional<scalar_role> role_of(word key, word map_key) {
    constexpr word owners[] = {"workflow", "job", "foreach", "while", "subworkflow", "schedule"};
    if (key == "params")
      return std::ranges::count(owners, map_key) > 0 ? scalar_role::param : scalar_role::data;
    if (key == "loop_params" || key == "loop_rows")
      return scalar_role::loop_items;
    return key == "args" || key == "vars" ? std::optional{scalar_role::argument} : std::nullopt;
  }

  /// Signals keep the spelling of their params themselves, and the JSON fields state their types.
  static bool is_json_or_signal_key(word key) {
    return key == "start_on" || key == "wait_for" || key == "announce" || key == "param_schema"
           || key == "time_triggers" || key.starts_with("signal_");
  }

  static void make_variables_strings(node& env) {
    for (auto& [key, value] : env.entries)
      if (name_in_key(key.text) == key.text)
        make_strings({&value, 1});
  }

  void rewrite_entries(node& map, scalar_role role, const path& where) {
    for (auto& item : map.entries) {
      const path here{where, item.key.text};
      if (item.key.text.starts_with('!') || is_long_param(item))
        continue;
      if (item.value.kind == node_kind::map)
        rewrite_entries(item.value, scalar_role::argument, here);
      else
        rewrite_value(item, role, here);
    }
  }

  void rewrite_value(entry& item, scalar_role role, const path& where) {
    const std::string name{name_in_key(item.key.text)};
    const auto scalars = scalars_in(item.value);
    const auto type = lower(word{item.key.text}.substr(name.size()));
    const auto has_type = type.find('<') != std::string::npos;
    if (has_type)
      fit_declared_type(scalars, type, where);
    else
      infer_strings(scalars,
                    role == scalar_role::argument || role == scalar_role::data
                      || uses_.passed.contains(name) || uses_.computed.contains(name),
                    where);
    if (!has_type && item.value.kind == node_kind::list && loses_written_form(scalars))
      decide_loop_items(scalars, name, role, where);
    if (role == scalar_role::param)
      return remember_spelling(item.value);
    if (role == scalar_role::argument && !has_type)
      reject_versions(scalars, where);
    make_plain_numbers(scalars);
  }

  void fit_declared_type(std::span<node> scalars, word type, const path& where) {
    if (type.find("string") != word::npos)
      return make_strings(scalars);
    for (auto& value : scalars)
      if (is_ambiguous_octal(value))
        reject_octal(value, where, out_);
      else if (is_switch_word(value))
        value.text = plain_text(value);
  }

  /// A list has one type, so one string makes all of its items strings.
  void infer_strings(std::span<node> scalars, bool is_passed, const path& where) {
    const auto is_string = [](const node& value) {
      return written_kind(value) == scalar_kind::text || is_switch_word(value)
             || is_code_number(value) || written_kind(value) == scalar_kind::huge;
    };
    // In capitals, `NO` and `ON` are the codes of a country and a province.
    if (is_passed && scalars.size() == 1 && is_switch_word(scalars[0])
        && upper(scalars[0].text) != scalars[0].text)
      out_.add(scalars[0].at, where,
               scalars[0].text + " may be a boolean or a string; write " + plain_text(scalars[0])
                 + " or " + quoted(scalars[0].text));
    if (std::ranges::any_of(scalars, is_string))
      make_strings(scalars);
  }

  void decide_loop_items(std::span<node> items, const std::string& name, scalar_role role,
                         const path& where) {
    std::vector<std::string> names{name};
    for (auto [use, end] = uses_.loop_variables.equal_range(name); use != end; ++use)
      names.push_back(use->second);
    const auto is_in = [&](const auto& uses) {
      return std::ranges::any_of(names, [&](const auto& one) { return uses.contains(one); });
    };
    const auto is_iterated = role == scalar_role::loop_items
                             || (role == scalar_role::param && names.size() > 1);
    if (!is_iterated || is_in(uses_.computed))
      return;
    if (uses_.passes_all || is_in(uses_.passed))
      reject_versions(items, where);
    else
      make_strings(items);
  }

  void reject_versions(std::span<const node> scalars, const path& where) {
    if (const auto found = std::ranges::find_if(scalars, may_be_version); found != scalars.end())
      out_.add(found->at, where,
               shortened(found->text) + " would lose its last zero here; write "
                 + number_as_text(*found, true) + " for a number, or " + quoted(found->text)
                 + " for a string");
  }

  report& out_;
  scalar_uses uses_;
};

} // namespace

bool is_ambiguous_octal(const node& value) {
  const auto digits = trimmed(value.text, "+-");
  return written_kind(value) == scalar_kind::integer && digits.starts_with('0')
         && digits_at(digits, 1) > 0 && std::abs(resolve(value).integer) > 7;
}

void reject_octal(const node& value, const path& where, report& out) {
  out.add(value.at, where,
          shortened(value.text) + " is the octal number " + plain_text(value)
            + " in YAML; write the number without a leading zero");
}

void keep_written_scalars(node& workflow, report& out) {
  scalar_rewriter{workflow, out}.visit(workflow, "workflow", path{"workflow"});
}

} // namespace tutti::dsl::strict

// NOLINTEND(misc-no-recursion)
