#include "runtime/model/access/param_origin.hpp"
#include "runtime/params/evaluation.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/spelling.hpp"
#include "runtime/params/stored_list.hpp"

#include <utility>

// The part of an evaluation that tracks origins (model/access/param_origin.hpp). Each param gets
// the origins of all values that it reads. For a param with a restricted origin, the interpolation
// is repeated with markers in place of the restricted values, which gives its *outline*. An
// expression cannot be outlined, so its whole result counts as restricted.
namespace tutti::params {

namespace {

/// The outline of a result that is restricted as a whole.
model::value outline_of_whole(const model::value& result, model::param_origin from) {
  const auto marker = model::origin::marker_for(result, from);
  if (result.as<model::string_map>() || result.as<model::value_map>())
    return model::value{model::string_map{{marker, marker}}};
  const auto* list = result.as<std::vector<std::string>>();
  if (list)
    return model::value{std::vector<std::string>(list->size(), marker)};
  return model::value{marker};
}

} // namespace

/// Resolves names as the evaluation does, but to markers where their values are restricted.
class evaluation::marking_scope final : public scope {
public:
  explicit marking_scope(evaluation& outer) : outer_(outer) {}

  result<model::value> resolve(std::string_view name) override {
    const auto before = std::exchange(outer_.origin_, model::param_origin{0});
    auto found = outer_.resolve(name);
    const auto from = std::exchange(outer_.origin_, before);
    if (found && model::origin::is_restricted(from))
      return model::value{model::origin::marker_for(*found, from)};
    return found;
  }

  result<model::value> call(std::string_view function,
                            const std::vector<std::string>& args) override {
    return outer_.call(function, args);
  }

  std::string outline(std::string_view text) {
    auto out = interpolate(text, *this);
    return out ? std::move(*out) : std::string{model::origin::marker::any_text};
  }

private:
  evaluation& outer_;
};

const model::value& evaluation::read_result(const model::param& x) {
  origin_ |= x.origin;
  read_spelling_ = spelling_of(x);
  paged_list_reads_ += is_paged_list(*x.evaluated_result) ? 1 : 0;
  return *x.evaluated_result;
}

/// Sets the origin of a param after its evaluation, and records its outline if it is restricted.
/// @param read the origins of all values that the evaluation has read
void evaluation::track_origin(std::string_view name, model::param& x, model::param_origin read,
                              const model::value& result) {
  const auto supplied = x.origin;
  const auto* lists = around_.instance->param_access;
  const auto listed = lists && model::origin::is_listed(*lists, name, &result);
  x.origin |= read;
  if (listed)
    x.origin = model::origin::as_listed(x.origin);
  track_entries(x, supplied, listed);
  if (!around_.trace || !model::origin::is_restricted(x.origin))
    return;
  // Names must resolve as they did for the result, and this param is not evaluated yet.
  chain_.push_back(name);
  auto outline = model::origin::is_restricted(supplied) ? outline_of_whole(result, x.origin)
                                                        : outline_of(x, result);
  chain_.pop_back();
  around_.trace->outlines.set(std::string{name}, std::move(outline));
}

/// Gives each entry of a map its own origin, so that one restricted entry does not restrict the
/// others. `supplied` is the origin that the whole map had before its evaluation.
void evaluation::track_entries(model::param& x, model::param_origin supplied, bool listed) {
  auto* entries = x.literal ? std::get_if<model::param_map>(&x.literal->v) : nullptr;
  if (!entries)
    return;
  for (auto& [name, entry] : *entries) {
    const auto found = entry_origins_.find(&entry);
    entry.origin = supplied;
    if (found != entry_origins_.end())
      entry.origin |= found->second;
    if (listed)
      entry.origin = model::origin::as_listed(entry.origin);
    track_entries(entry, supplied, listed);
  }
}

model::value evaluation::outline_of(const model::param& x, const model::value& result) {
  if (!model::origin::is_restricted(x.origin))
    return result;
  marking_scope names{*this};
  auto out = x.literal && !x.expression ? *x.literal : model::value{};
  const auto* results = result.as<model::value_map>();
  if (auto* text = std::get_if<std::string>(&out.v)) {
    *text = names.outline(*text);
  } else if (auto* list = std::get_if<std::vector<std::string>>(&out.v)) {
    for (auto& item : *list)
      item = names.outline(item);
  } else if (const auto* pairs = out.as<model::string_map>()) {
    model::string_map marked;
    for (const auto& [key, item] : *pairs)
      marked.set(names.outline(key), names.outline(item));
    out.v = std::move(marked);
  } else if (const auto* entries = out.as<model::param_map>(); entries && results) {
    model::value_map marked;
    for (const auto& [key, entry] : *entries)
      if (const auto* item = results->find(key))
        marked.append(key, outline_of(entry, *item));
    out.v = std::move(marked);
  }
  // If no marker shows where the restricted value has gone, the whole result counts as restricted.
  return model::origin::has_marker(out) ? out : outline_of_whole(result, x.origin);
}

} // namespace tutti::params
