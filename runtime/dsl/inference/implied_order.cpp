#include "runtime/dsl/inference/implied_order.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/inference/util_calls.hpp"
#include "runtime/model/names/default_functions.hpp"
#include "runtime/model/step_types/settings.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

namespace tutti::dsl {

namespace {

constexpr std::string_view reference_letters
  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

/// Finds the jobs whose outputs the params of one job always read.
class output_references {
public:
  output_references(const model::step& step, const model::param_map& own, const reading& in)
    : own_(own),
      in_(in) {
    // A job that waits for a signal evaluates its params later, and may rely on that for its order.
    if (!step.signal_dependencies)
      add_params(own);
    add_expression(step.run_if.value_or(""));
  }

  const std::set<std::string>& job_ids() const { return job_ids_; }

private:
  // NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
  void add_params(const model::param_map& params) {
    for (const auto& [name, x] : params) {
      if (x.expression)
        add_expression(*x.expression);
      if (!x.literal)
        continue;
      if (const auto* text = x.literal->as<std::string>())
        add_text(*text);
      if (const auto* texts = x.literal->as<std::vector<std::string>>())
        for (const auto& item : *texts)
          add_text(item);
      if (const auto* texts = x.literal->as<model::string_map>())
        for (const auto& item : *texts)
          add_text(item.second);
      if (const auto* entries = x.literal->as<model::param_map>())
        add_params(*entries);
    }
  }

  void add_text(std::string_view text) {
    for (auto at = text.find('$'); at != std::string_view::npos; at = text.find('$')) {
      text.remove_prefix(at + 1);
      if (text.starts_with('$'))
        text.remove_prefix(1);
      else if (!text.starts_with('{'))
        add_name(text.substr(0, text.find_first_not_of(reference_letters)));
      else if (const auto end = text.find_first_of("}$");
               end != std::string_view::npos && text[end] == '}')
        add_name(text.substr(1, end - 1));
    }
  }

  /// An expression with a branch may never evaluate its references, and so can work without order.
  void add_expression(std::string_view text) {
    std::vector<std::string_view> names;
    std::set<std::string> called;
    for (std::size_t at = 0; at < text.size();) {
      const auto rest = text.substr(at);
      const auto token = rest.substr(0, expression_token_end(text, at) - at);
      if (token == "?" || token == "if" || token == "for" || token == "while")
        return;
      if (const auto name = model::without_default(token);
          name == "getFromStep" || name == "getFromForeach" || name == "getFromSubworkflow"
          || name == "getFromWhile")
        called.insert(first_of_several_arguments(rest.substr(token.size())));
      else if (reference_letters.find(token.front()) != std::string_view::npos)
        names.push_back(token);
      at += token.size();
    }
    job_ids_.merge(called);
    for (const auto name : names)
      add_name(name);
  }

  /// `a` of `('a', ...`; empty unless it is a string literal.
  static std::string first_of_several_arguments(std::string_view call) {
    call = trimmed(call, " \t\r\n(");
    if (!call.starts_with('\'') && !call.starts_with('"'))
      return {};
    const auto end = expression_token_end(call, 0);
    return trimmed(call.substr(end)).starts_with(',') ? std::string{call.substr(1, end - 2)}
                                                      : std::string{};
  }

  /// `job__name` can also be the name of a param.
  void add_name(std::string_view name) {
    if (own_.contains(name) || (in_.workflow_params && in_.workflow_params->contains(name)))
      return;
    if (const auto at = name.find('@'); at != std::string_view::npos)
      job_ids_.emplace(name.substr(at + 1));
    else if (const auto split = name.find("__"); split != std::string_view::npos)
      job_ids_.emplace(name.substr(0, split));
  }

  const model::param_map& own_;
  const reading& in_;
  std::set<std::string> job_ids_;
};

} // namespace

void add_implied_order(std::vector<job>& jobs, const reading& in) {
  const auto has_order = [](const job& x) {
    return x.own_transition || !x.step.transition.predecessors.empty();
  };
  if (std::ranges::any_of(jobs, has_order))
    return;
  std::unordered_map<std::string_view, model::step*> earlier;
  for (auto& x : jobs) {
    auto& step = x.step;
    if (step.runs_on)
      continue;
    if (step.params) {
      const auto params = model::step_types::params_with_references(step);
      const output_references read{step, params, in};
      for (const auto& id : read.job_ids())
        if (const auto source = earlier.find(id);
            source != earlier.end() && !in.trigger_signals.contains(id))
          source->second->transition.successors.set(step.id, "true");
    }
    earlier.emplace(step.id, &step);
  }
}

} // namespace tutti::dsl
