#pragma once

#include "runtime/dsl/scalar.hpp"
#include "runtime/model/param.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

/// Params: their keys and values (spec 01 §15.4).
namespace tutti::dsl {

/// `["!"] name ["<" type ">"] ["(" mode ")"]`
struct param_key {
  bool is_expression = false;
  std::string name;
  std::optional<model::param_type> type;
  std::optional<model::param_mode> mode;
};

bool is_array(model::param_type type);

/// Nothing when it is no such key, which is reported.
std::optional<param_key> parse_param_key(const node& key, const path& where, report& out);

/// What a text in place of a value stands for.
enum class text_means : std::uint8_t {
  literal,
  /// In the loop params of a foreach, one whole reference stands for an array.
  array_reference,
};

/// The params of one map, entry by entry.
class param_collector {
public:
  explicit param_collector(report& out, text_means texts = text_means::literal)
    : out_(out),
      texts_(texts) {}

  /// Reads a param. Two keys that give the same name are a mistake.
  void add(const entry& item, const path& where);

  /// Reads a map of params. @pre `where` is the path of the map
  void add_all(const node& map, const path& where);

  /// Replaces all that was read so far; later params win over these.
  void replace(const node& map, const path& where);

  /// A map of texts that was read under this name is a MAP of params, unless its key has a type.
  void mean_params(std::string_view name);

  /// Adds params that `item` has in the JSON form.
  void add_ready(model::param_map all, const entry& item, const path& where);

  bool has(std::string_view name) const { return params_.contains(name); }

  /// Sets a param that the reader makes itself.
  void set(const std::string& name, model::param x) { params_.set(name, std::move(x)); }

  model::param_map take() && { return std::move(params_); }

private:
  report& out_;
  text_means texts_;
  model::param_map params_;
  std::unordered_map<std::string, std::string> names_; ///< name to its key
};

/// The SEL text of a whole reference `${name}`, `${name@step}` or `${step__name}`, if it is one.
std::optional<std::string> reference_expression(std::string_view text);

} // namespace tutti::dsl
