#include "runtime/dsl/write.hpp"

#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/write_params.hpp"
#include "runtime/model/definition_fields/table.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/loop_rows.hpp"
#include "runtime/model/push_defaults.hpp"
#include "runtime/model/step_types/shell/fail_fast.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <charconv>
#include <exception>

namespace tutti::dsl {

namespace {

namespace json = boost::json;
using model::step;
using model::step_kind;

/// Whether a key of the workflow or a job has a meaning of its own.
key_test taken_in(std::optional<step_kind> kind) {
  return
    [kind](std::string_view key) { return is_fixed_key(key, kind) || find_shaped_key(key, kind); };
}

/// The value of a param that is a text and nothing more.
const std::string* text_of(const model::param* x) {
  return x && x->literal && *x == model::make_param(*x->literal) ? x->literal->as<std::string>()
                                                                 : nullptr;
}

/// The bounds of `Util.intsBetween(1, 10, 3);`, if it is that.
struct range {
  std::int64_t from = 0;
  std::int64_t to = 0;
  std::int64_t increment = 1;
};

std::optional<range> range_of(const model::param& x) {
  constexpr std::string_view head = "Util.intsBetween(";
  if (!x.expression || x.type != model::param_type::long_array || x.mode
      || !x.expression->starts_with(head))
    return std::nullopt;
  auto rest = std::string_view{*x.expression}.substr(head.size());
  const auto take = [&](std::int64_t& to, std::string_view behind) {
    const auto end = std::from_chars(rest.data(), rest.data() + rest.size(), to);
    rest.remove_prefix(static_cast<std::size_t>(end.ptr - rest.data()));
    const auto good = end.ec == std::errc{} && rest.starts_with(behind);
    rest.remove_prefix(good ? behind.size() : 0);
    return good;
  };
  range out;
  if (!take(out.from, ", ") || !take(out.to, ", ") || !take(out.increment, ");") || !rest.empty())
    return std::nullopt;
  return out;
}

class workflow_writer {
public:
  /// @param exact with the root key `properties`, so that the reader adds no defaults
  explicit workflow_writer(bool exact) : exact_(exact) {}

  std::string write(const model::workflow_create_request& x, const json::object& whole) {
    const auto& workflow = whole.at("workflow").get_object();
    out_.open(root_words[0]);
    out_.text("id", x.workflow.id);
    for (const auto* name : {"name", "description"})
      if (const auto* text = workflow.if_contains(name))
        out_.value(name, *text);
    if (!exact_ && x.properties)
      properties(*x.properties, whole.at("properties").get_object());
    members(workflow, " id name description params steps ");
    if (x.workflow.params && x.workflow.params->empty() && exact_)
      out_.scalar("workflow_params", "{}");
    write_all_params(out_, x.workflow.params.value_or(model::param_map{}), taken_in(std::nullopt));
    jobs(x.workflow.steps);
    out_.close();
    beside(x, whole);
    return std::move(out_).take();
  }

private:
  void beside(const model::workflow_create_request& x, const json::object& whole) {
    if (exact_)
      out_.value("properties", x.properties ? whole.at("properties") : json::value{});
    if (!x.is_active)
      out_.scalar("is_active", "false");
    if (x.git_info)
      out_.value("git_info", whole.at("git_info"));
    json::object extras;
    for (const auto& member : whole)
      if (x.extras.contains(std::string_view{member.key()}))
        extras[member.key()] = member.value();
    if (!extras.empty())
      out_.value("extra_info", extras);
  }

  /// Writes members of the JSON form under their own names. @param skipped each between blanks
  void members(const json::object& all, std::string_view skipped) {
    for (const auto& x : all) {
      if (skipped.find(" " + std::string{x.key()} + " ") != std::string_view::npos)
        continue;
      auto value = x.value();
      if (x.key() == "tags")
        for (auto& tag : value.as_array())
          if (tag.as_object().size() == 1)
            tag = json::value(tag.get_object().begin()->value());
      out_.value(x.key(), value);
    }
  }

  void properties(const model::properties& x, const json::object& all) {
    if (x.owner)
      out_.value("owner", all.at("owner"));
    if (x.run_strategy) {
      out_.scalar("run_strategy", to_string(x.run_strategy->rule));
      if (x.run_strategy->rule == model::run_rule::parallel)
        out_.scalar("workflow_concurrency", std::to_string(x.run_strategy->workflow_concurrency));
    }
    members(all, " owner run_strategy ");
  }

  void jobs(const std::vector<step>& steps) {
    if (steps.empty())
      return out_.scalar("jobs", "[]");
    out_.open("jobs");
    for (const auto& x : steps)
      job(x);
    out_.close();
  }

  void job(const step& x) {
    const auto kind = std::find_if(job_kinds.begin(), job_kinds.end(),
                                   [&](const job_kind& known) { return known.kind == x.kind; });
    const auto whole = model::to_json(x);
    if (kind == job_kinds.end()
        || std::ranges::any_of(model::fields_set_in(x), &model::definition_field::needs_json_form))
      return out_.item(whole);
    out_.open_item(kind->name);
    members(whole.get_object().begin()->value().get_object(), " params steps transition ");
    auto params = x.params.value_or(model::param_map{});
    if (x.params && params.empty() && exact_)
      out_.scalar("job_params", "{}");
    const auto loops = x.kind == step_kind::foreach || x.kind == step_kind::while_;
    if (x.kind == step_kind::subworkflow) {
      // The reader sets this mark itself.
      for (auto& item : params)
        item.second.meta.erase("interpolate_once");
      take_target(x, params);
    }
    // A push sets this mark again.
    for (auto& item : params)
      if (x.type == model::step_type::shell && item.second.meta.size() == 1)
        item.second.meta.erase(model::step_types::fail_fast_field);
    if (model::has_loop_rows(x))
      take_loop_rows(params);
    if (const auto* found = params.find("loop_params"); loops && found && fits_loop_keys(*found)) {
      loop_params(x, *found->literal->as<model::param_map>());
      params.erase("loop_params");
    }
    write_all_params(out_, params, taken_in(x.kind));
    if (!x.transition.predecessors.empty())
      out_.value("transition", model::to_json(x.transition));
    else if (!x.transition.successors.empty())
      transition(x.transition.successors);
    if (loops)
      jobs(x.steps.value_or(std::vector<step>{}));
    out_.close();
  }

  /// Writes and removes the params that keys of a subworkflow stand for.
  void take_target(const step& x, model::param_map& params) {
    if (const auto* target = text_of(params.find("subworkflow_id"))) {
      if (*target != x.id)
        out_.text("workflow_id", *target);
      params.erase("subworkflow_id");
    }
    if (const auto* version = text_of(params.find("subworkflow_version"))) {
      out_.text("version", *version);
      params.erase("subworkflow_version");
    }
  }

  static bool fits_loop_keys(const model::param& x) {
    return x.literal && x.literal->as<model::param_map>() && !x.mode && has_short_form("x", x);
  }

  /// Writes and removes `loop_params`, if the key `loop_rows` can stand for it.
  void take_loop_rows(model::param_map& params) {
    auto values = *params.find("loop_params");
    values.meta.erase(model::loop_rows_field);
    if (params.size() != 1 || !fits_loop_keys(values)
        || values.literal->as<model::param_map>()->empty())
      return;
    out_.open("loop_rows");
    write_params(out_, *values.literal->as<model::param_map>(),
                 [](std::string_view) { return false; });
    out_.close();
    params.erase("loop_params");
  }

  void loop_params(const step& x, model::param_map plain) {
    // The reader puts ranges behind the other loop params.
    std::vector<std::pair<std::string, range>> ranges;
    while (x.kind == step_kind::foreach && !plain.empty()) {
      const auto& [name, last] = *(plain.end() - 1);
      const auto bounds = range_of(last);
      if (!bounds)
        break;
      ranges.emplace(ranges.begin(), name, *bounds);
      plain.erase(std::string{name});
    }
    if (plain.empty() && x.kind == step_kind::while_)
      out_.scalar("loop_params", "{}");
    if (!plain.empty()) {
      out_.open("loop_params");
      write_params(out_, plain, [](std::string_view) { return false; });
      out_.close();
    }
    if (ranges.empty())
      return;
    out_.open("ranges");
    for (const auto& [name, bounds] : ranges)
      out_.scalar(name, range_scalar(bounds));
    out_.close();
  }

  static std::string range_scalar(const range& x) {
    return "{from: " + std::to_string(x.from) + ", to: " + std::to_string(x.to)
           + (x.increment == 1 ? "" : ", increment: " + std::to_string(x.increment)) + "}";
  }

  void transition(const ordered_map<std::string>& successors) {
    std::vector<std::string> entries;
    std::string conditions;
    std::size_t left = successors.size();
    for (const auto& [to, condition] : successors) {
      const auto last = --left == 0;
      if (condition == "true")
        entries.push_back(text_scalar(to));
      else if (last && !conditions.empty() && condition == "!(" + conditions + ")")
        entries.push_back(text_scalar("OTHERWISE " + to));
      else {
        conditions += (conditions.empty() ? "(" : " || (") + condition + ")";
        entries.push_back(text_scalar("IF " + condition + " THEN " + to));
      }
    }
    if (std::all_of(successors.begin(), successors.end(),
                    [](const auto& x) { return x.second == "true"; })) {
      for (auto& x : entries)
        x = x.find_first_of(",[]{}:") == std::string::npos ? x : text_scalar(x, true);
      return out_.list("transition", entries);
    }
    out_.block_list("transition", entries);
  }

  yaml_writer out_;
  bool exact_;
};

std::string json_form_text(const json::object& whole) {
  yaml_writer out;
  for (const auto& x : whole)
    out.value(x.key(), x.value());
  return std::move(out).take();
}

result<std::string> write_checked(const model::workflow_create_request& x) {
  const auto whole = model::to_json(x);
  // A stored version may lack a default that a push adds today.
  auto pushed = x;
  model::add_push_defaults(pushed.workflow, false);
  const auto expected = model::to_json(pushed);
  error why{ec::bad_request, "the definition cannot be written as YAML"};
  const auto reads_back = [&](const std::string& yaml) {
    const auto back = read_workflow(yaml);
    if (!back && why.details.empty())
      why.details = back.error().details;
    return back && model::to_json(*back) == expected;
  };
  for (const auto exact : {false, true})
    if (auto yaml = workflow_writer{exact}.write(x, whole.get_object()); reads_back(yaml))
      return yaml;
  if (auto yaml = json_form_text(whole.get_object()); reads_back(yaml))
    return yaml;
  return why;
}

} // namespace

result<std::string> write_workflow(const model::workflow_create_request& x) {
  try {
    return write_checked(x);
  } catch (const std::exception& why) {
    return error{ec::internal, std::string{"the definition could not be written: "} + why.what()};
  }
}

} // namespace tutti::dsl
