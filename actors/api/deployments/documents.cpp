#include "actors/api/deployments/documents.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/deployments/source_link.hpp"
#include "actors/api/deployments/unchanged_documents.hpp"
#include "actors/api/projects/alerts.hpp"
#include "actors/api/projects/deployed_names.hpp"
#include "actors/api/templates/checks.hpp"
#include "actors/api/version.hpp"
#include "actors/api/workflows/definition_advice.hpp"
#include "actors/api/workflows/editor.hpp"
#include "actors/api/workflows/template_body.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/dsl/connection_reader.hpp"
#include "runtime/dsl/signals/declaration_reader.hpp"
#include "runtime/dsl/sources/reader.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/engine/definition/environment.hpp"
#include "runtime/engine/entities/workflow/bundles.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/names/worker_type.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/model/template_calls.hpp"
#include "runtime/model/trial_ids.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

// Turns the files of a deployment into the objects that the server would store: workflows, job
// templates, connections, signals and sources. The client sends each definition as a *document* of
// the *manifest*, and `draft.objects[i]` belongs to `documents[i]`. The *target* is production or
// one environment of the project. Each object gets the project as its owner, and the values and
// *stored names* of the target: in an environment, these have a prefix. An object is *written* if
// the deployment creates or updates it.
//
// Templates are read first, because workflows are linked against them. A file that is unchanged
// since the previous deployment is usually not parsed again. An object whose file is gone becomes a
// *leftover*: it is kept, or retired if the deployment prunes. Nothing is pruned after an error, so
// an unreadable file is not mistaken for a deleted one. Errors are collected in the draft by file.
// `check_manifest` runs the same code without a server.
//
// In a rollback or promotion, a document that another release has read gets its stored definition
// (earlier_definitions.cpp). That definition has passed the checks of its own release.
namespace tutti::http {

namespace {

result<engine::object_kind> kind_of_document(const manifest_document& document) {
  using enum engine::object_kind;
  // Most documents are workflows, and are not worth a second pass of the YAML parser.
  if (document.is_json) {
    const auto value = TUTTI_TRY(model::parse_text(document.text));
    if (value.is_object() && value.get_object().contains("workflow"))
      return workflow;
  } else if (document.text.starts_with("workflow:")
             || document.text.find("\nworkflow:") != std::string::npos) {
    return workflow;
  }
  const auto key = TUTTI_TRY(dsl::document_kind_in(document.text));
  for (const auto kind : {workflow, job_template, connection, signal, source})
    if (key == to_string(kind))
      return kind;
  if (key == "sink")
    return bad_request("a sink belongs to the cluster; exclude the file, and push it separately");
  return bad_request("the file defines no workflow, job template, connection, signal or source");
}

/// Whether the workflow or one of its triggers declares the param, so that an environment's value
/// for it would replace something.
bool declares_environment_param(const model::workflow& definition, const std::string& name) {
  const auto declares = [&](const auto& part) {
    return part.params && part.params->contains(name);
  };
  const auto any_declares = [&](const auto& triggers) {
    return triggers && std::ranges::any_of(*triggers, declares);
  };
  return declares(definition) || any_declares(definition.time_triggers)
         || any_declares(definition.signal_triggers);
}

class manifest_reader {
public:
  explicit manifest_reader(deployment_draft& draft)
    : draft_(draft),
      documents_(draft.manifest.documents),
      owner_(model::project_owner(draft.target.full_name())),
      undeclared_params_(draft.project_file.required_params) {}

  /// Reads all documents, and adds the leftovers of `previous`. There are two rounds: first the
  /// templates, including those that are left over, and then everything else.
  void read(const deployment_manifest& previous, bool prunes) {
    const auto count = documents_.size();
    draft_.objects.resize(count);
    for (std::size_t index = 0; index < count; ++index) {
      const auto kind = kind_of_document(documents_[index]);
      if (kind)
        documents_[index].kind = draft_.objects[index].kind = *kind;
      else
        draft_.reject(index, kind.error());
    }
    const unchanged_documents unchanged{draft_, previous};
    for (const auto takes_templates : {true, false}) {
      const auto is_due = [&](const manifest_document& document) {
        return (document.kind == engine::object_kind::job_template) == takes_templates;
      };
      if (!read_all(count, is_due, unchanged))
        return;
      for (const auto& document : previous.documents)
        if (is_due(document))
          add_leftover(document, previous, prunes);
      if (takes_templates)
        check_templates();
    }
    read_callers_of_later_names();
    reject_undeclared_params();
    for (const auto& entry : draft_.templates)
      if (auto* own = std::get_if<model::job_template>(&draft_.objects[entry.second].definition))
        model::place_in_environment(draft_.environment.name, *own->definition, own_templates());
  }

private:
  /// Reads those of the first `count` documents that `is_due` selects. Returns false if the draft
  /// was abandoned because it needs too much memory.
  template <class Filter>
  bool read_all(std::size_t count, Filter is_due, const unchanged_documents& unchanged) {
    for (std::size_t index = 0; index < count; ++index)
      if (is_due(documents_[index]) && draft_.objects[index].is_written()) {
        read_at(index, unchanged);
        if (!charge_memory(index))
          return false;
      }
    return true;
  }

  /// Counts an object that was read. Over the budget, abandons the draft and returns false.
  bool charge_memory(std::size_t index) {
    if (draft_.charge_memory(index, memory_of_object(draft_.objects[index])))
      return true;
    draft_.templates.clear();
    draft_.objects.clear();
    return false;
  }

  bool is_environment() const { return !draft_.target.environment.empty(); }

  bool runs_sources() const { return !is_environment() || draft_.environment.triggers; }

  /// A test for whether the deployment has a template of a job type, in any version. The keys of
  /// `templates` are `TYPE:VERSION`.
  model::own_template_test own_templates() const {
    return [this](const std::string& job_type) {
      const auto prefix = draft_.stored_name(job_type) + ":";
      const auto next = draft_.templates.lower_bound(prefix);
      return next != draft_.templates.end() && next->first.starts_with(prefix);
    };
  }

  /// Reads a workflow again if a later file has changed what an ID that it calls refers to, as a
  /// rename does.
  void read_callers_of_later_names() {
    for (std::size_t index = 0; index < draft_.objects.size(); ++index)
      if (auto& object = draft_.objects[index]; object.kind == engine::object_kind::workflow
                                                && object.is_written()
                                                && names_.has_outdated_calls(object.name))
        if (const auto ok = read_workflow(documents_[index], object); !ok)
          draft_.reject(index, ok.error());
  }

  /// Rejects a param of the classes that no workflow or template declares. With a misspelled or
  /// renamed param, environments would run with production's default.
  void reject_undeclared_params() {
    for (const auto& entry : draft_.templates)
      if (const auto* own
          = std::get_if<model::job_template>(&draft_.objects[entry.second].definition);
          own && own->definition->params)
        std::erase_if(undeclared_params_,
                      [&](const auto& name) { return own->definition->params->contains(name); });
    // A file with errors may declare them.
    if (!draft_.failure && !undeclared_params_.empty())
      draft_.reject(dsl::project_file_name,
                    bad_request(fmt::format("environments need a value for [{}], which no workflow "
                                            "or template of the project declares as a param; "
                                            "correct the name, or declare it in a workflow",
                                            fmt::join(undeclared_params_, ", "))));
  }

  bool mentions_undeclared_param(const manifest_document& document) const {
    return std::ranges::any_of(undeclared_params_, [&](const auto& name) {
      return document.text.find(name) != std::string::npos;
    });
  }

  void read_at(std::size_t index, const unchanged_documents& unchanged) {
    auto& document = documents_[index];
    auto& object = draft_.objects[index];
    object.action = document.action;
    document.deployed_digest.clear();
    // Reuse the previous result for an unchanged file. A file that mentions a param for which no
    // declaration was found yet is parsed anyway, to see whether it declares that param.
    if (const auto* before = unchanged.find(document);
        before && !mentions_undeclared_param(document)) {
      document.name = before->name;
      document.bundles = before->bundles;
      document.deployed_digest = before->deployed_digest;
      object.action = engine::object_action::unchanged;
    }
    if (auto ok = object.is_written() ? read_object(document, object) : unit{}; !ok)
      return draft_.reject(index, ok.error());
    if (object.name.empty())
      object.name = draft_.stored_name(document.name);
    if (const auto ok = claim_names(document, object); !ok)
      draft_.reject(index, ok.error());
    else if (object.kind == engine::object_kind::job_template)
      draft_.templates[object.name] = index;
  }

  /// Fails if another file defines an object of this kind under the same name or a former name. A
  /// skipped object is for other targets, so it may share its name with one for this target.
  status claim_names(const manifest_document& document, const engine::project_object& object) {
    auto names = object.aliases;
    names.push_back(object.name);
    for (const auto& name : names)
      if (const auto [first, is_new] = paths_.emplace(
            std::tuple{object.kind, name, object.action == engine::object_action::skip},
            document.path);
          !is_new)
        return bad_request(fmt::format("{} also defines the {} [{}]{}", first->second,
                                       to_string(object.kind), model::plain_name(name),
                                       name != draft_.stored_name(document.name)
                                         ? "; a renamed workflow keeps all its IDs"
                                         : ""));
    return unit{};
  }

  /// Carries over a document of the previous deployment, unless a file still defines its object or
  /// the object is already gone.
  void add_leftover(const manifest_document& document, const deployment_manifest& previous,
                    bool prunes) {
    using enum engine::object_action;
    auto name = draft_.stored_name(document.name);
    if (document.kind == engine::object_kind::workflow
        && !paths_.contains({document.kind, name, false})) {
      const auto stored = names_.stored_id(draft_.environment.name, name);
      if (!stored)
        return draft_.reject(document.path, stored.error());
      name = *stored;
    }
    if (document.action == retire || document.action == skip
        || paths_.contains({document.kind, name, false}))
      return;
    // Do not prune after an error, because a file with errors is not a removed one. A source is
    // retired in any case if the environment's triggers are off.
    const auto retires = (prunes && !draft_.failure)
                         || (document.kind == engine::object_kind::source && !runs_sources());
    if (document.kind == engine::object_kind::job_template)
      draft_.templates[name] = documents_.size();
    if (const auto* source = previous.sources.find(document.source_digest))
      draft_.manifest.sources.set(document.source_digest, *source);
    documents_.emplace_back(document).is_leftover = true;
    draft_.objects.push_back(
      {.kind = document.kind, .name = name, .action = retires ? retire : keep});
    if (!retires && document.kind == engine::object_kind::workflow && is_environment()
        && draft_.manifest.environment_settings != previous.environment_settings)
      draft_.objects.back().warnings.emplace_back(
        "the workflow has no file, so it keeps the environment's earlier param values and "
        "triggers; restore the file, or deploy with --prune");
  }

  status read_object(manifest_document& document, engine::project_object& object) {
    switch (document.kind) {
      case engine::object_kind::job_template:
        return read_template(document, object);
      case engine::object_kind::connection:
        return read_connection(document, object);
      case engine::object_kind::signal:
        return read_signal(document, object);
      case engine::object_kind::source:
        return read_source(document, object);
      case engine::object_kind::workflow:
        break;
    }
    return read_workflow(document, object);
  }

  /// The commit of the deployment, with the path of this document in the repository. A leftover is
  /// not part of that commit, and gets only the path.
  model::git_info git_of(const manifest_document& document) const {
    auto git = document.is_leftover ? model::git_info{}
                                    : draft_.manifest.git.value_or(model::git_info{});
    git.path
      = normalize_relative_path(fmt::format("./{}/{}", git.path.value_or(""), document.path));
    return git;
  }

  void warn_about_owner(const std::string& named, engine::project_object& object) const {
    if (!named.empty() && named != owner_)
      object.warnings.push_back(
        fmt::format("it runs as [{}], not as its owner [{}]; remove [owner]", owner_, named));
  }

  /// Templates use each other, so the types of their jobs are known only after all were read.
  void check_templates() {
    for (const auto& entry : draft_.templates)
      if (auto& object = draft_.objects[entry.second];
          object.is_written() && documents_[entry.second].is_of_this_release())
        if (const auto ok = check_own_template(documents_[entry.second], object); !ok)
          draft_.reject(entry.second, ok.error());
  }

  status check_own_template(const manifest_document& document,
                            engine::project_object& object) const {
    auto& definition = std::get<model::job_template>(object.definition).definition;
    std::vector<dsl::mistake> hints;
    if (draft_.stored_templates && dsl::is_template_document(document.text))
      definition
        = TUTTI_TRY(read_yaml_template(document.text, draft_.template_reader(), hints)).definition;
    engine::add_defaults_beside_templates(*definition, draft_.template_reader());
    object.warnings = TUTTI_TRY(check_template(*definition, document.text, draft_.limits,
                                               *draft_.language, draft_.template_reader()));
    std::ranges::move(dsl::to_strings(hints), std::back_inserter(object.warnings));
    return unit{};
  }

  /// Resolves the job templates that a workflow uses, and returns the warnings.
  result<std::vector<std::string>> link_workflow(const manifest_document& document,
                                                 model::workflow& definition,
                                                 const engine::template_reader& templates) const {
    const auto is_deployed_along = [&](const std::string& name, const std::string& version) {
      const auto own = draft_.templates.find(draft_.stored_name(name) + ":" + version);
      return own != draft_.templates.end()
             && std::holds_alternative<model::job_template>(draft_.objects[own->second].definition);
    };
    return link_pushed(definition, document.is_json ? std::string_view{} : document.text,
                       {.find = templates,
                        .language = draft_.language,
                        .is_deployed_along = is_deployed_along,
                        .allows_missing = !draft_.stored_templates});
  }

  static result<model::job_template_create_request>
  read_template_request(const manifest_document& document) {
    if (dsl::is_template_document(document.text))
      return dsl::read_template(document.text, assume_template);
    const auto value = TUTTI_TRY(document.is_json ? model::parse_text(document.text)
                                                  : dsl::yaml_to_json(document.text));
    return model::from_json<model::job_template_create_request>(value);
  }

  bool is_restored(const manifest_document& document) const {
    return draft_.earlier && !document.is_of_this_release();
  }

  result<model::job_template> template_of_document(manifest_document& document) const {
    if (is_restored(document)) {
      auto stored = TUTTI_TRY(draft_.earlier->find_template(document.name));
      if (stored)
        return std::move(*stored);
    }
    document.release = actors::program_version;
    auto body = TUTTI_TRY(read_template_request(document));
    body.owner = model::user{owner_, {}, false};
    return template_from_body(std::move(body), draft_.limits);
  }

  status read_template(manifest_document& document, engine::project_object& object) const {
    auto made = TUTTI_TRY(template_of_document(document));
    made.metadata->owner = model::user{owner_, {}, false};
    if (draft_.manifest.git)
      made.metadata->git_info = git_of(document);
    const std::string job_type = made.definition->job_type;
    document.name = job_type + ":" + made.definition->version;
    document.bundles = model::bundles_of_template(*made.definition);
    made.bundle_project = made.definition->steps ? draft_.target.project : "";
    object.definition = std::move(made);
    return check_project_prefix(draft_.target.project, job_type);
  }

  /// Files in the directory `environment_connections` apply only to environments, and all other
  /// connections only to production. The URL of a connection decides which data a step changes, so
  /// each target skips the connections of the other.
  status read_connection(manifest_document& document, engine::project_object& object) const {
    auto connection = TUTTI_TRY(dsl::read_connection(document.text));
    document.name = connection.name;
    const auto& directory = draft_.project_file.environment_connections;
    const auto is_for_environments = document.is_leftover
                                       ? is_environment()
                                       : !directory.empty() && document.path.starts_with(directory);
    TUTTI_TRY(is_for_environments ? unit{}
                                  : check_project_prefix(draft_.target.project, document.name));
    if (is_for_environments != is_environment()) {
      object.action = engine::object_action::skip;
      return unit{};
    }
    return model::place_in_environment(
      draft_.environment.name, object.definition.emplace<model::connection>(std::move(connection)));
  }

  status read_signal(manifest_document& document, engine::project_object& object) const {
    auto declaration = TUTTI_TRY(dsl::read_signal_declaration(document.text));
    document.name = declaration.name;
    declaration.name = draft_.stored_name(document.name);
    TUTTI_TRY(
      model::resolve_calendar(declaration.partitions.calendar, draft_.project_file.calendars));
    object.definition = std::move(declaration);
    return check_project_prefix(draft_.target.project, document.name);
  }

  status read_source(manifest_document& document, engine::project_object& object) const {
    auto source = TUTTI_TRY(dsl::read_source(document.text));
    document.name = source.signal;
    warn_about_owner(source.owner, object);
    source.owner = owner_;
    if (!runs_sources() || (is_environment() && source.type == "sqs")) {
      object.action = engine::object_action::skip;
      if (runs_sources())
        object.warnings.emplace_back(
          "an SQS source does not run in an environment, because it could delete production's "
          "messages; send its signal with tutti signal send --env");
      return unit{};
    }
    return model::place_in_environment(draft_.environment.name,
                                       object.definition.emplace<model::source>(std::move(source)));
  }

  static result<model::workflow_create_request>
  read_json_request(const manifest_document& document, const engine::template_reader& templates,
                    std::vector<dsl::mistake>& hints) {
    auto body = TUTTI_TRY(model::parse_text(document.text));
    return read_json_definition(std::move(body), templates, hints);
  }

  /// Without a server, the templates of other projects are assumed to exist.
  result<model::workflow_create_request> read_yaml_request(const manifest_document& document,
                                                           const engine::template_reader& templates,
                                                           std::vector<dsl::mistake>& hints) const {
    if (draft_.stored_templates || !is_strict_yaml(document.text))
      return read_yaml_with_templates(document.text, templates, hints);
    const auto type_of = [&](std::string_view name, std::string_view version) {
      if (const auto own = templates(name, version); own && *own && (*own)->definition)
        return (*own)->definition->step_type;
      return model::reads_as_worker_type(name) ? assume_template(name, version) : std::nullopt;
    };
    return read_yaml_definition(document.text, type_of, &hints);
  }

  /// The file of a restored workflow still has its properties, and what an environment leaves out.
  result<model::workflow_create_request>
  read_accepted_request(const manifest_document& document) const {
    const auto templates = draft_.template_reader();
    const auto type_of = [&](std::string_view name, std::string_view version) {
      const auto found = templates(name, version);
      return found && *found && (*found)->definition ? (*found)->definition->step_type
                                                     : std::nullopt;
    };
    std::vector<dsl::mistake> hints;
    auto body = TUTTI_TRY(document.is_json ? read_json_request(document, templates, hints)
                                           : dsl::read_accepted_workflow(document.text, type_of));
    body.workflow.id = document.name;
    // A call that cannot be linked only lacks the notifications inside its template.
    (void)engine::link_templates(body.workflow, {.find = templates, .language = draft_.language});
    return body;
  }

  result<model::workflow_create_request> read_linked_request(manifest_document& document,
                                                             engine::project_object& object) const {
    std::vector<dsl::mistake> hints;
    // Note whether the workflow uses any template. The lookup also gets built-in step types, which
    // do not count unless a template has that name.
    const auto templates = [&](std::string_view job_type, std::string_view version) {
      auto found = draft_.template_reader()(job_type, version);
      if (!found || *found || !model::parse_step_type(job_type))
        document.uses_templates = true;
      return found;
    };
    auto body = TUTTI_TRY(document.is_json ? read_json_request(document, templates, hints)
                                           : read_yaml_request(document, templates, hints));
    document.release = actors::program_version;
    document.name = body.workflow.id;
    if (document.name.empty())
      return bad_request("workflow.id is required");
    object.warnings = TUTTI_TRY(link_workflow(document, body.workflow, templates));
    std::ranges::move(dsl::to_strings(hints), std::back_inserter(object.warnings));
    return body;
  }

  status read_workflow(manifest_document& document, engine::project_object& object) {
    std::optional<model::workflow> stored;
    if (is_restored(document))
      stored = TUTTI_TRY(draft_.earlier->find_workflow(document.name));
    auto body = TUTTI_TRY(stored ? read_accepted_request(document)
                                 : read_linked_request(document, object));
    auto source = TUTTI_TRY(take_version_source(
      document.is_json ? std::string_view{} : document.text, std::nullopt, body));
    if (const auto* written = draft_.manifest.sources.find(document.source_digest))
      source = engine::version_source{.language = document.is_json ? "python" : "yaml",
                                      .text = *written};
    if (source)
      source->name = last_component(document.path);
    auto& properties = body.properties ? *body.properties : body.properties.emplace();
    if (properties.tags && !properties.tags->empty())
      return bad_request("a deployment cannot set properties.tags; use the tags of the workflow");
    if (model::trial_base_id(document.name))
      return bad_request(fmt::format("the ID [{}] is reserved for trials", document.name));
    warn_about_owner(properties.owner.value_or(model::user{}).name, object);
    properties.owner = model::user{owner_, {}, false};
    // Environments get no extra editors or administrators. Appointing them takes an administrator,
    // which would block each new environment.
    if (is_environment() && properties.access_control) {
      properties.access_control->edit.clear();
      properties.access_control->admin.clear();
    }
    TUTTI_TRY(model::resolve_calendar(body.workflow, draft_.project_file.calendars));
    apply_alert_policy(draft_.project_file.alerts, body);
    if (stored) {
      TUTTI_TRY(draft_.earlier->detach(*stored, body.workflow));
      body.workflow = std::move(*stored);
    }
    const auto bundles = engine::bundles_of(body.workflow);
    document.bundles.assign(bundles.begin(), bundles.end());
    const auto git = git_of(document);
    if (draft_.manifest.git)
      body.git_info = git;
    engine::push_definition push;
    push.request = std::move(body);
    push.source = std::move(source);
    push.deployed.emplace().mark = {.project = draft_.target.project,
                                    .path = document.path,
                                    .source_url = source_link(draft_.project_file.source_url, git)};
    push.deployed->mark.pins_runs = true;
    TUTTI_TRY(engine::adapt_to_environment(draft_.environment, push.request, own_templates()));
    TUTTI_TRY(name_deployed_workflow(draft_, names_, push.request.workflow, object));
    std::erase_if(undeclared_params_, [&](const auto& name) {
      return declares_environment_param(push.request.workflow, name);
    });
    object.definition.emplace<engine::packed_push>(push);
    return unit{};
  }

  deployment_draft& draft_;
  std::vector<manifest_document>& documents_;
  std::string owner_;
  engine::workflow_names names_{draft_.rows};
  std::vector<std::string> undeclared_params_; ///< those of the classes that are not yet found
  /// The file that defines each object. The key is the kind, the stored name, and whether the
  /// object is skipped because it is for other targets.
  std::map<std::tuple<engine::object_kind, std::string, bool>, std::string> paths_;
};

} // namespace

void read_documents(deployment_draft& draft, const deployment_manifest& previous, bool prunes) {
  auto file = dsl::read_project_file(draft.manifest.project_file, draft.is_stored);
  if (!file)
    return draft.reject(dsl::project_file_name, file.error());
  if (draft.target.project.empty())
    draft.target.project = file->name;
  if (file->name != draft.target.project)
    return draft.reject(dsl::project_file_name,
                        bad_request(fmt::format("the file is of project [{}], not of [{}]",
                                                file->name, draft.target.project)));
  // With a misspelled directory, its connections would go to production.
  const auto& directory = file->environment_connections;
  const auto is_inside = [&](const auto& document) { return document.path.starts_with(directory); };
  if (!directory.empty() && std::ranges::none_of(draft.manifest.documents, is_inside))
    return draft.reject(
      dsl::project_file_name,
      bad_request(fmt::format(
        "environment_connections names [{}], which has no definitions; correct or remove the key",
        directory)));
  draft.project_file = std::move(*file);
  // Remember the environment's settings, so that the next deployment can tell whether they have
  // changed. Equal files can then give different definitions.
  draft.manifest.environment_settings = model::encode(
    model::project{.params = draft.environment.params, .triggers = draft.environment.triggers});
  if (const auto values = engine::values_for_versions(draft.environment))
    draft.manifest.environment_settings += model::encode(*values);
  manifest_reader{draft}.read(previous, prunes);
}

void judge_deployed_workflow(deployment_draft& draft, std::size_t index,
                             const params::expression_evaluator& language, engine::time_ms now,
                             const params::operator_defaults* default_params) {
  const auto& document = draft.manifest.documents[index];
  if (!document.is_of_this_release())
    return;
  const auto push = std::get<engine::packed_push>(draft.objects[index].definition).unpack();
  if (!push)
    return draft.reject(index, push.error());
  const auto& body = push->request;
  auto verdict = judge_push(body, draft.limits, language, now, draft.template_reader(),
                            body.properties->owner->name, default_params);
  auto& failure = verdict.invalid ? verdict.invalid : verdict.unfit;
  if (!failure)
    return;
  if (auto size = size_mistake(body, draft.limits.definition_max_bytes))
    failure = bad_request(std::move(*size));
  else if (failure->code == ec::bad_request)
    failure->fields = dsl::location_fields(
      located_errors(&body, *failure, document.is_json ? std::string_view{} : document.text));
  draft.reject(index, *failure);
}

status check_project_prefix(const std::string& project, const std::string& name) {
  if (model::project_of_name(name) == project)
    return unit{};
  return bad_request(
    fmt::format("[{0}] is outside project [{1}]; start the name with [{1}.]", name, project));
}

status check_manifest(std::string_view manifest_json, const params::expression_evaluator& language,
                      engine::time_ms now) {
  const auto body = TUTTI_TRY(model::parse_text(manifest_json));
  auto manifest = TUTTI_TRY(read_manifest(body));
  deployment_draft draft{.manifest = std::move(manifest)};
  draft.language = &language;
  read_documents(draft, {}, false);
  for (std::size_t index = 0; index < draft.objects.size(); ++index)
    if (draft.objects[index].kind == engine::object_kind::workflow
        && draft.objects[index].is_written())
      judge_deployed_workflow(draft, index, language, now, nullptr);
  return draft.failure ? status{*draft.failure} : unit{};
}

} // namespace tutti::http
