#include "runtime/dsl/project_alerts.hpp"

#include "runtime/dsl/hooks.hpp"
#include "runtime/dsl/short_forms.hpp"
#include "runtime/model/hooks/conditions.hpp"
#include "runtime/model/hooks/message_hook.hpp"

namespace tutti::dsl {

namespace {

/// A job or an attachment would depend on the files and steps of each workflow.
bool is_plain_message(const node& hook) {
  const auto* mail = hook.find("mail");
  return hook.kind == node_kind::map && !hook.find("job") && !hook.find("type")
         && !hook.find("attach") && (!mail || !mail->value.find("attach"));
}

void append_run_link(model::step& hook, std::string_view map, const std::string& key) {
  if (const auto* text = model::literal_entry(hook, map, key);
      text && text->find(model::run_url_param) == std::string::npos)
    model::replace_literal_entry(hook, map, key, *text + "\n${run_url}");
}

} // namespace

std::vector<model::step> read_project_alerts(const entry& item, const path& where, report& out) {
  constexpr std::string_view events[] = {"on_failure", "on_late"};
  if (item.value.entries.empty())
    out.add(item.at(), where, "expected a map, such as {on_failure: {mail: team@example.com}}");
  const template_lookup no_templates;
  const model::param_map no_params;
  reading in{.out = out, .find_template = no_templates, .workflow_params = &no_params};
  in.strict = true;
  std::vector<model::step> hooks;
  for (const auto& event : item.value.entries) {
    const path here{where, event.key.text};
    const auto messages = one_or_many(event.value);
    if (std::ranges::count(events, event.key.text) == 0)
      out.add_unknown(event.key.at, here, "unknown key", event.key.text, events);
    else if (messages.empty() || !std::ranges::all_of(messages, is_plain_message))
      out.add(event.at(), here,
              "expected a mail, chat or webhook, such as {mail: team@example.com}; a job or an "
              "attachment belongs in the hook of a workflow");
    else
      read_hooks(event, here, in, hooks, "project");
  }
  for (auto& hook : hooks) {
    hook.hook_for.reset();
    hook.generated = true;
    append_run_link(hook, "env", model::mail_key::text);
    append_run_link(hook, "hook_body", "text");
  }
  if (auto violation = model::secrets_flaw(hooks); !violation.empty())
    out.add(item.at(), where, std::move(violation));
  return hooks;
}

} // namespace tutti::dsl
