#include "runtime/params/pass_down.hpp"

#include "runtime/params/interpolate.hpp"
#include "runtime/params/spelling.hpp"
#include "runtime/params/limits.hpp"
#include "runtime/params/merge.hpp"

#include <algorithm>

namespace tutti::params {

namespace {

using model::param;
using model::param_map;
using model::value;

/// A MAP keeps the definitions of its entries, with their results.
value map_literal(const param_map& definitions, const model::value_map& results) {
  param_map out;
  out.reserve(results.size());
  for (const auto& [name, x] : results) {
    auto entry = model::make_param(x);
    if (const auto* old = definitions.find(name)) {
      const auto* inner = x.as<model::value_map>();
      const auto* nested = old->literal ? old->literal->as<param_map>() : nullptr;
      if (inner && nested)
        entry.literal = map_literal(*nested, *inner);
      entry.mode = old->mode;
      entry.source = old->source;
      entry.validator = old->validator;
      entry.tags = old->tags;
    }
    out.append(name, std::move(entry));
  }
  return value{std::move(out)};
}

void escape_literal(value& x) {
  if (auto* text = std::get_if<std::string>(&x.v)) {
    *text = escape_dollars(*text);
  } else if (auto* texts = std::get_if<std::vector<std::string>>(&x.v)) {
    for (auto& item : *texts)
      item = escape_dollars(item);
  } else if (auto* pairs = std::get_if<model::string_map>(&x.v)) {
    model::string_map escaped;
    for (const auto& [key, item] : *pairs)
      escaped.append(escape_dollars(key), escape_dollars(item));
    *pairs = std::move(escaped);
  } else if (auto* entries = std::get_if<param_map>(&x.v)) {
    for (auto& [name, entry] : *entries)
      if (entry.literal)
        escape_literal(*entry.literal);
  }
}

/// Resolves each reference to a byte that UTF-8 does not use.
class gap_scope : public scope {
public:
  static constexpr char gap = '\xff';

  result<value> resolve(std::string_view) override { return value{std::string(1, gap)}; }

  result<value> call(std::string_view, const std::vector<std::string>&) override { return value{}; }
};

/// Escapes the parts of `text` that the references of `written` have put in, or all of it if it is
/// no result of `written`.
std::string escape_inserted(std::string_view text, std::string_view written) {
  constexpr auto nowhere = std::string_view::npos;
  if (written.find("$$") == nowhere)
    return escape_dollars(text);
  gap_scope gaps;
  const auto outline = interpolate(written, gaps);
  if (!outline)
    return escape_dollars(text);
  std::string out;
  auto rest = text;
  for (std::size_t from = 0; from <= outline->size();) {
    const auto to = std::min(outline->find(gap_scope::gap, from), outline->size());
    const auto piece = std::string_view{*outline}.substr(from, to - from);
    const auto at = to == outline->size() ? rest.rfind(piece) : rest.find(piece);
    if (at == nowhere || (from == 0 && at != 0))
      return escape_dollars(text);
    for (const auto c : rest.substr(0, at))
      out.append(c == '$' ? 2 : 1, c);
    out += piece;
    rest.remove_prefix(at + piece.size());
    from = to + 1;
  }
  return rest.empty() ? out : escape_dollars(text);
}

model::string_map escape_inserted_pairs(const model::string_map& pairs,
                                        const model::string_map& written) {
  model::string_map out;
  auto source = written.begin();
  for (const auto& [key, item] : pairs) {
    if (source == written.end()) {
      out.set(escape_dollars(key), escape_dollars(item));
      continue;
    }
    const auto* same_key = written.find(key);
    out.set(escape_inserted(key, source->first),
            escape_inserted(item, same_key ? *same_key : source->second));
    ++source;
  }
  return out;
}

/// Escapes a result, except for the text that its definition spells out: as in Maestro, the child
/// reads that again. The YAML reader opts out with `interpolate_once`.
void escape_unwritten(value& x, const param* definition) {
  if (!definition || !definition->literal || definition->literal->v.index() != x.v.index())
    return escape_literal(x);
  if (const auto* once = definition->meta.find("interpolate_once"); once && *once == "true")
    return escape_literal(x);
  const auto& written = definition->literal->v;
  if (auto* text = std::get_if<std::string>(&x.v)) {
    *text = escape_inserted(*text, std::get<std::string>(written));
  } else if (auto* texts = std::get_if<std::vector<std::string>>(&x.v)) {
    const auto& items = std::get<std::vector<std::string>>(written);
    for (std::size_t i = 0; i < texts->size(); ++i) {
      auto& item = (*texts)[i];
      item = i < items.size() ? escape_inserted(item, items[i]) : escape_dollars(item);
    }
  } else if (auto* pairs = std::get_if<model::string_map>(&x.v)) {
    *pairs = escape_inserted_pairs(*pairs, std::get<model::string_map>(written));
  } else if (auto* entries = std::get_if<param_map>(&x.v)) {
    for (auto& [name, entry] : *entries)
      if (entry.literal)
        escape_unwritten(*entry.literal, std::get<param_map>(written).find(name));
  }
}

param to_child_definition(const param& evaluated, const param& definition) {
  auto out = to_definition(evaluated);
  if (evaluated.evaluated_result && out.literal)
    escape_unwritten(*out.literal, &definition);
  return out;
}

void strip_results(param& x) {
  const auto spelling = spelling_of(x);
  x.evaluated_result.reset();
  x.evaluated_time.reset();
  x.meta.clear();
  set_spelling(x, spelling);
}

} // namespace

param to_definition(const param& evaluated) {
  auto out = evaluated;
  strip_results(out);
  if (!evaluated.evaluated_result)
    return out;
  const auto* results = evaluated.evaluated_result->as<model::value_map>();
  const auto* definitions = evaluated.literal ? evaluated.literal->as<param_map>() : nullptr;
  out.literal = results && definitions ? map_literal(*definitions, *results)
                                       : model::make_param(*evaluated.evaluated_result).literal;
  out.expression.reset();
  return out;
}

param to_final_definition(const param& evaluated) {
  auto out = to_definition(evaluated);
  if (evaluated.evaluated_result && out.literal)
    escape_literal(*out.literal);
  return out;
}

status restore(param_map& out, const param_map& previous) {
  param_map definitions;
  definitions.reserve(previous.size());
  for (const auto& [name, x] : previous) {
    if (is_reserved_name(name))
      continue;
    if (x.mode != model::param_mode::immutable) {
      definitions.append(name, to_final_definition(x));
      continue;
    }
    strip_results(definitions.append(name, x));
  }
  return merge(out, definitions, {model::param_source::system, false, true});
}

param_map pass_down(const parent_params& in) {
  // The params of an iteration are not evaluated again.
  const auto convert = in.iteration ? to_definition : to_final_definition;
  param_map out;
  if (in.workflow)
    for (const auto& [name, x] : *in.workflow)
      if (!in.explicit_params
          || std::find(in.always_pass_down.begin(), in.always_pass_down.end(), name)
               != in.always_pass_down.end())
        out.append(name, convert(x));
  if (in.step && in.step_definition)
    for (const auto& [name, x] : *in.step)
      if (const auto* definition = in.step_definition->find(name))
        out.set(name, in.iteration ? to_definition(x) : to_child_definition(x, *definition));
  if (in.iteration) {
    out.erase("loop_params");
  } else {
    out.erase("subworkflow_id");
    out.erase("subworkflow_version");
  }
  return out;
}

} // namespace tutti::params
