#include "runtime/dsl/conversion/to_strict.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/conversion/code_edits.hpp"
#include "runtime/dsl/conversion/comparison.hpp"
#include "runtime/dsl/conversion/kept_meanings.hpp"
#include "runtime/dsl/conversion/pasted_values.hpp"
#include "runtime/dsl/conversion/root_properties.hpp"
#include "runtime/dsl/json_members.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/script_files.hpp"
#include "runtime/dsl/strict/lowering.hpp"
#include "runtime/model/blob.hpp"

#include <algorithm>
#include <map>

// Converts a workflow file from Maestro's YAML format to the strict format (decision 60). In
// Maestro's format every unknown key is a param, so the converter first reads the document to learn
// which keys are settings. It then edits the text: params move under `params`, keys get their one
// strict spelling, and references in scripts become environment variables (`code_edits.hpp`).
//
// The edits rely on heuristics about the layout, so the result is not trusted. It is read again and
// compared with the original definition, and any difference or lost comment fails the conversion.
namespace tutti::dsl {

result<std::string> with_placeholder_files(std::string_view yaml) {
  const auto inlined = inline_script_files(yaml, [](const std::string&) {
    return result<std::string>{std::string{"placeholder"}};
  });
  TUTTI_TRY(inlined);
  return resolve_bundles(*inlined, [](const std::string&) {
    return result<std::string>{std::string(64, '0')};
  });
}

namespace conversion {

namespace {

result<model::workflow_create_request> read_without_files(std::string_view yaml,
                                                          const template_lookup& find_template) {
  const auto whole = TUTTI_TRY(with_placeholder_files(yaml));
  return read_workflow(whole, find_template);
}

class document_converter {
public:
  document_converter(std::string_view yaml, node document, const template_lookup& find_template,
                     report& out)
    : editor_(yaml),
      document_(std::move(document)),
      in_{.out = out, .find_template = find_template} {
    // This first reading only fills `settings_` and finds the names that the document refers to.
    // Its errors about files do not matter: the caller has validated the document with
    // placeholders.
    report ignored;
    reading first{.out = ignored, .find_template = find_template, .setting_keys = &settings_};
    read_document(document_, first);
    in_.mentioned = std::move(first.mentioned);
  }

  /// The converted text. Returns nothing if the document has JSON steps, or if two edits overlap.
  std::optional<std::string> convert() {
    const auto root = std::ranges::find_if(document_.entries, [](const entry& item) {
      return lower(item.key.text) == root_words[0];
    });
    if (has_json_steps(root->value)) {
      in_.out.add(root->key.at, "cannot convert a document in the JSON form; write its steps as "
                                "jobs, and its properties as keys of the workflow");
      return std::nullopt;
    }
    rename(*root, root_words[0]);
    const strict::job_variables jobs{root->value, in_};
    strict::for_each_owner(
      root->value, in_,
      {.visit = [&](strict::param_owner& owner) { convert_owner(owner, jobs); },
       .is_hook = [&](const entry& item) { return settings_.contains(item.key.at); }});
    group_params(document_);
    move_root_properties(document_, root->value, editor_, in_.out);
    editor_.prepend_entry(document_, std::string{strict::version_key} + ": 2");
    return editor_.result();
  }

  std::vector<mistake> warnings() const { return warnings_.hints(); }

private:
  void rename(const entry& item, std::string_view name) {
    if (item.key.text != name)
      editor_.rename_key(item, name);
  }

  /// Converts one *owner* of params: the workflow, a loop or a job. Its params are declared first,
  /// so that the references in its code can be resolved.
  void convert_owner(strict::param_owner& owner, const strict::job_variables& jobs) {
    const auto settings = strict::settings_of(owner.kind, owner.type);
    for (const auto& item : owner.map.entries)
      classify(item, owner, settings);
    for (const auto* key : {"loop_params", "params", "loop_rows", "ranges"})
      if (const auto* item = owner.map.find(key);
          item != nullptr && is_fixed_key(key, owner.kind) && !settings_.contains(item->key.at))
        for (const auto& param : item->value.entries)
          values_.declare_loop_param(param, item->key.text == "ranges", owner);
    if (!owner.kind)
      values_.declare_triggers(owner);
    if (owner.kind != model::step_kind::step)
      return;
    check_pod_variables(owner);
    warn_of_notebook_params(owner);
    if (const auto* script = strict::child_of(&owner.map, "script");
        script != nullptr && script->find("references") != nullptr)
      in_.out.add(script->at, path{owner.where, "script"},
                  "cannot convert references in a file; let it read environment variables");
    for (const auto& code : strict::code_of(owner)) {
      const auto edits = strict_code_edits(code, owner, jobs, warnings_);
      if (!edits)
        in_.out.add(code.value->at, owner.where, edits.error().message);
      else if (!editor_.edit_scalar(*code.value, *edits))
        in_.out.add(code.value->at, owner.where, "cannot convert code with these escapes");
    }
  }

  /// The strict format passes empty strings to a notebook. Every notebook gets this warning,
  /// because any run can pass an empty string, whatever the file declares.
  void warn_of_notebook_params(const strict::param_owner& job) {
    if (job.type != nullptr ? job.type->id == model::step_type::notebook
                            : job.map.find("notebook") != nullptr)
      warnings_.hint(job.map.at, job.where,
                     "the notebook now gets every parameter as it is; an empty string was omitted, "
                     "so that the notebook's own default applied");
  }

  /// Rejects variables of a pod that rely on Kubernetes expanding `$(NAME)` or `$$`. In the strict
  /// format, a value reaches the container unchanged.
  void check_pod_variables(const strict::param_owner& job) const {
    if (const auto* env = strict::child_of(strict::child_of(&job.map, "kubernetes"), "env"))
      for (const auto& variable : env->entries)
        if (const auto& text = variable.value.text;
            text.find("$(") != std::string::npos || text.find("$$$") != std::string::npos)
          in_.out.add(variable.value.at, job.where,
                      "cannot convert a variable that Kubernetes expands; write a reference");
  }

  /// Decides what becomes of one key. A fixed key or a setting gets its strict spelling and stays.
  /// A param is noted in `moved_`, for `group_params`. A setting that the document also reads as a
  /// param stays, and is copied to `params`.
  void classify(const entry& item, strict::param_owner& owner,
                const strict::setting_list& settings) {
    const auto& key = item.key.text;
    const auto is_setting = settings_.contains(item.key.at);
    if (key == (owner.kind ? "job_params" : "workflow_params") || (is_setting && key == "params"))
      return open_params(item, owner, settings);
    if (is_fixed_key(key, owner.kind))
      return convert_fixed_key(item, owner);
    if (is_stored_setting(item, owner, settings)) {
      if (!key.starts_with('!'))
        rename(item, strict::name_in_key(key));
      if (const auto name = strict::name_in_key(key); name == "priority" || name == "run_as")
        values_.declare_param(item, owner);
      return;
    }
    if (key == "schedule" && is_setting)
      rename_time_zones(item.value);
    if (is_setting && !in_.mentioned.contains(key))
      return;
    values_.declare_param(item, owner);
    moved_[item.key.at] = {.stays = is_setting};
  }

  /// Whether the key is a setting that is stored as a param, such as `script` or `env`. Only a
  /// server knows the settings of a job template, so for such a job this is a guess, and a scalar
  /// `env` is taken for a param.
  static bool is_stored_setting(const entry& item, const strict::param_owner& owner,
                                const strict::setting_list& settings) {
    const auto name = strict::name_in_key(item.key.text);
    if (strict::find_setting(settings, name) == nullptr)
      return false;
    if (name == model::bundle_param && !owner.kind)
      return item.value.find("dir") != nullptr || item.value.text.starts_with('.');
    return owner.kind != model::step_kind::step || owner.type != nullptr
           || item.value.kind != node_kind::scalar || name != "env";
  }

  /// Handles a map that already holds params, such as `job_params`: its entries move to `params`.
  void open_params(const entry& item, strict::param_owner& owner,
                   const strict::setting_list& settings) {
    for (const auto& param : item.value.entries)
      if (is_stored_setting(param, owner, settings))
        in_.out.add(param.key.at, path{owner.where, item.key.text},
                    "cannot convert the setting " + quoted(param.key.text)
                      + " among params; write it as a key beside " + item.key.text);
    for (const auto& param : item.value.entries)
      values_.declare_param(param, owner);
    moved_[item.key.at] = {.is_open = true};
  }

  void convert_fixed_key(const entry& item, strict::param_owner& owner) {
    const auto& key = item.key.text;
    for (const auto& known : owner.kind ? keys_of(*owner.kind) : workflow_keys())
      if (known.name == key && !known.same_as.empty())
        rename(item, known.same_as);
    if (key == "jobs")
      for (const auto& job : item.value.items)
        for (const auto& kind : job.entries)
          convert_kind(kind, owner);
  }

  void convert_kind(const entry& kind, const strict::param_owner& parent) {
    const auto name = lower(kind.key.text);
    if (std::ranges::count(job_kind_words, name) == 0 || has_json_steps(kind.value))
      in_.out.add(kind.key.at, path{parent.where, "jobs"},
                  "cannot convert a step in the JSON form; write it as a job");
    else
      rename(kind, name);
  }

  void rename_time_zones(const node& schedule) {
    for (const auto& trigger : one_or_many(schedule))
      if (const auto* zone = trigger.find("tz"))
        rename(*zone, "timezone");
  }

  /// Moves the entries in `moved_` under `params`, in every map of the tree. A param that comes
  /// from an anchor is grouped where the anchor is written.
  // NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
  void group_params(const node& tree) {
    std::vector<source_editor::moved_entry> entries;
    for (const auto& item : tree.entries) {
      if (const auto found = moved_.find(item.key.at);
          found != moved_.end() && source_editor::is_written_in(item, tree))
        entries.emplace_back(found->second).item = &item;
      group_params(item.value);
    }
    for (const auto& item : tree.items)
      group_params(item);
    if (entries.size() == 1 && entries.front().is_open)
      rename(*entries.front().item, "params");
    else if (!entries.empty())
      editor_.group_entries(tree, entries, "params");
  }

  source_editor editor_;
  node document_;
  reading in_;
  std::set<place> settings_; ///< the positions of the shaped keys that are settings, and not params
  std::map<place, source_editor::moved_entry> moved_; ///< by the place of the key
  value_declarations values_;
  report warnings_;
};

std::string with_line_ends(std::string_view text, std::string_view from, std::string_view to) {
  std::string out;
  for (auto at = text.find(from); at != std::string_view::npos; at = text.find(from)) {
    out.append(text.substr(0, at)).append(to);
    text.remove_prefix(at + from.size());
  }
  return out.append(text);
}

/// Reports what keeps the converted text from replacing the original.
void verify(std::string_view yaml, const model::workflow_create_request& original,
            const std::string& converted, const template_lookup& find_template, report& out) {
  constexpr place nowhere{0, 0};
  const auto request = read_without_files(converted, find_template);
  if (!request) {
    auto mistakes = mistakes_of(request.error());
    if (mistakes.empty())
      mistakes.push_back({.path = {}, .message = request.error().message});
    for (const auto& found : mistakes)
      out.add(nowhere, "cannot convert " + found.path + ": " + found.message);
  } else if (const auto where = first_difference(original, *request)) {
    out.add(nowhere, "cannot convert " + *where + ", which would get another value");
  } else if (std::ranges::count(converted, '#') < std::ranges::count(yaml, '#')) {
    out.add(
      nowhere,
      "cannot keep a comment at properties, workflow_params, job_params or inside braces; move "
      "it above the key that it describes");
  }
}

} // namespace

} // namespace conversion

result<std::string> convert_to_strict(std::string_view yaml, const template_lookup& find_template,
                                      std::vector<mistake>* warnings) {
  auto original = TUTTI_TRY(conversion::read_without_files(yaml, find_template));
  const auto lines = conversion::with_line_ends(conversion::with_line_ends(yaml, "\r\n", "\n"),
                                                "\r", "\n");
  report out;
  auto document = load_tree(lines, out);
  if (!document)
    return out.to_error();
  if (strict::is_strict(*document))
    return std::string{yaml};
  const auto* properties = document->find("properties");
  const auto defaults = properties ? conversion::add_yaml_defaults(original, properties->key.at)
                                   : std::vector<mistake>{};
  conversion::document_converter converter{lines, *std::move(document), find_template, out};
  auto converted = converter.convert();
  if (converted)
    converted = conversion::with_maestros_meanings(*converted, find_template);
  if (warnings != nullptr) {
    *warnings = converter.warnings();
    warnings->insert(warnings->end(), defaults.begin(), defaults.end());
  }
  if (!converted && out.empty())
    out.add({0, 0}, "cannot convert an anchor that its aliases use in different ways");
  if (out.empty())
    conversion::verify(lines, original, *converted, find_template, out);
  if (!out.empty())
    return out.to_error();
  const auto has_crlf = yaml.find("\r\n") != std::string_view::npos;
  return has_crlf ? conversion::with_line_ends(*converted, "\n", "\r\n") : *converted;
}

} // namespace tutti::dsl
