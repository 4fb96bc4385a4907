#include "tools/ctl/dev/loose_files.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/md5.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/push_template.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/python_export.hpp"

#include <fmt/core.h>

// One push of `tutti dev` in a directory without a project file. Each file is pushed on its own, so
// an error in the file being edited does not hold back the others. The state of the previous push
// tells which workflows have lost their file, and those are disabled. A workflow whose file merely
// fails to load stays active. A workflow that the user has disabled stays disabled.
namespace tutti::ctl {

namespace {

class loose_push {
public:
  loose_push(const invocation& call, const dev_directory& directory, const push_state& before,
             push_state& state)
    : call_(call),
      directory_(directory),
      before_(before),
      state_(state) {}

  void run(directory_contents found) {
    auto definitions = found.python_files;
    definitions.insert(definitions.end(), found.dag_files.begin(), found.dag_files.end());
    bundle_cache bundles;
    for (auto& file : found.documents) {
      definitions.push_back(file.name = dev_file_name(file.name));
      complete_definition(call_, file, bundles);
    }
    if (definitions.empty())
      call_.err() << "no workflows yet; save a Python or YAML file in this directory that "
                     ".gitignore does not list, or run: tutti init\n";
    // Workflows come after what they use, and before the sources whose first events start them.
    push_documents(found.documents, false);
    for (const auto& file : found.documents)
      if (!file.kind())
        push_workflow(file);
    push_python(sdk_package, found.python_files, definitions);
    push_python(airflow_package, found.dag_files, found.python_files);
    push_documents(found.documents, true);
  }

  void disable_removed_workflows() {
    for (const auto& entry : before_.workflows)
      if (const std::string id{entry.key()};
          !state_.workflows.contains(id)
          && call_.link().send("PUT", workflow_path(id) + "/actions/deactivate"))
        call_.out() << "disabled " << id << ", which no file defines\n";
  }

private:
  void fail(const definition_file& file, const error& why) {
    state_.fail(call_, file.name, mistakes_of(file, why));
  }

  /// Pushes either the sources, or all other documents that are no workflows, such as connections.
  /// A file whose digest is the same as in the previous push is skipped.
  void push_documents(const std::vector<definition_file>& files, bool are_sources) {
    for (const auto& file : files) {
      const auto* kind = file.kind();
      if (!kind || (kind->key == "source") != are_sources)
        continue;
      const auto digest = md5_hex(file.text);
      if (const auto* known = before_.documents.if_contains(file.name);
          !known || *known != digest.c_str()) {
        const auto response = kind->key == "template"
                                ? send_template(call_, file)
                                : call_.link().send("POST", std::string{kind->route}, file.text,
                                                    file.content_type());
        if (!response) {
          fail(file, response.error());
          continue;
        }
        call_.out() << "pushed the " << kind->key << " in " << one_line(file.name) << "\n";
      }
      state_.documents[file.name] = digest;
    }
  }

  void push_python(const python_package& package, const std::vector<std::string>& files,
                   const std::vector<std::string>& definitions) {
    if (files.empty())
      return;
    auto exported = export_python_directory(call_, package, {".", files, definitions});
    if (!exported) {
      // The package has printed an error in the user's code.
      const auto is_printed = exported.error().reason == error_reason::invalid_definition;
      for (const auto& file : files)
        state_.fail(call_, file,
                    is_printed ? std::vector<diagnostic>{}
                               : diagnostics_of({exported.error().message}));
      return;
    }
    for (const auto& file : strings_of(read_dev_file(directory_.failures_file()), "files"))
      state_.fail(call_, file, {});
    for (auto& file : exported->files) {
      file.name = dev_file_name(file.name);
      pin_subworkflows(file);
      push_workflow(file);
    }
  }

  /// Makes a workflow call those versions of its subworkflows that this push has left.
  void pin_subworkflows(definition_file& file) const {
    auto definition = file.pins.empty() ? error{} : read_json(file.text);
    if (!definition)
      return;
    for (const auto& pin : std::exchange(file.pins, {})) {
      boost::json::error_code missing;
      const auto* stored = state_.versions.if_contains(pin.workflow_id);
      if (auto* version = definition->find_pointer(pin.pointer, missing); version && stored)
        *version = member(*stored, "version");
    }
    file.text = compact(*definition);
  }

  void push_workflow(const definition_file& file) {
    const auto id = text_of(workflow_of(file), "id");
    if (!id.empty() && !state_.workflows.emplace(id, file.name).second)
      return fail(file, bad_request(fmt::format("{} also has the workflow ID \"{}\"",
                                                state_.workflows.at(id).as_string().c_str(), id)));
    if (const auto ok = store_version(file, id); !ok)
      return fail(file, ok.error());
    print_definition_warnings(call_, file);
  }

  status store_version(const definition_file& file, const std::string& id) {
    const auto digest = md5_hex(file.text + file.written);
    const auto* last = before_.versions.if_contains(id);
    const auto overview = last ? call_.link().get(workflow_path(id) + "/overview") : error{};
    // The server would store the same definition again, unless it is the active version.
    if (overview && text_of(*last, "digest") == digest && !file.incomplete) {
      state_.versions[id] = *last;
      return unit{};
    }
    const auto stays_disabled = overview && number_of(*overview, "active_version_id") == 0
                                && member(*last, "is_inactive_in_file") != true;
    const auto [responses, failure]
      = push_definitions(call_, call_.link(), {.files = {file}}, true,
                         {stays_disabled ? plan_options{{"activate", "false"}} : plan_options{}});
    if (failure)
      return *failure;
    const auto& response = responses.front();
    const auto pushed = pushed_version(response);
    const auto is_active = member(member(response, "workflow_definition"), "is_active") == true;
    state_.versions[id] = {{"digest", digest},
                           {"version", pushed.version},
                           {"is_inactive_in_file", !is_active && !stays_disabled}};
    if (member(response, "unchanged") != true)
      call_.out() << "pushed " << pushed.workflow_id << " version " << pushed.version
                  << (stays_disabled ? ", which stays disabled\n" : "\n");
    return unit{};
  }

  const invocation& call_;
  const dev_directory& directory_;
  const push_state& before_;
  push_state& state_;
};

} // namespace

push_state push_loose_files(const invocation& call, const dev_directory& directory,
                            const push_state& before) {
  push_state state;
  loose_push push{call, directory, before, state};
  if (auto found = scan_directory(".", {}))
    push.run(*std::move(found));
  else
    state.fail_all(call, found.error().message);
  state.keep_unpushed(before);
  push.disable_removed_workflows();
  return state;
}

} // namespace tutti::ctl
