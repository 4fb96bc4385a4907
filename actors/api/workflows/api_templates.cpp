#include "actors/api/api_parts.hpp"
#include "actors/api/environments/bodies.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/templates/changes.hpp"
#include "actors/api/templates/checks.hpp"
#include "actors/api/workflows/template_body.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "actors/http/errors.hpp"
#include "actors/security/audit/request_notes.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/template_calls.hpp"

/// Job templates (spec 05 §8).
namespace tutti::http {

namespace views = engine::views;
using model::job_template_create_request;

namespace {

const std::string templates_path = "/api/v3/job-templates";
const std::string template_path = templates_path + "/{jobType}";

using template_source = result<job_template_create_request> (*)(const request&);

result<job_template_create_request> from_json(const request& asked) {
  return read_body<job_template_create_request>(asked, "JobTemplateCreateRequest");
}

result<job_template_create_request> from_yaml(const request& asked) {
  auto value = dsl::yaml_to_json(asked.body);
  if (!value)
    return value.error();
  if (value->is_null())
    return error{ec::bad_request, "Required request body is missing: JobTemplateCreateRequest"};
  auto out = model::from_json<job_template_create_request>(*value);
  if (!out)
    return body_error(out.error());
  return out;
}

void put_template(const api_deps& deps, template_source read, const request& asked,
                  const responder& to) {
  const auto find = templates_in_environment(deps, asked.environment);
  const auto has_jobs = read == template_source{from_yaml} && dsl::is_template_document(asked.body);
  std::vector<dsl::mistake> hints;
  auto body = has_jobs ? read_yaml_template(asked.body, find, hints) : read(asked);
  if (body && has_jobs)
    body->owner = model::user{asked.user, {}, false};
  auto checked = body ? template_from_body(std::move(*body), deps.limits()) : body.error();
  if (!checked)
    return to(to_response(checked.error()));
  auto& made = *checked;
  if (asked.notes) {
    const std::string job_type = made.definition->job_type;
    asked.notes->side_effects.emplace_back("job_type", model::json_text(model::value{job_type}));
  }
  engine::add_defaults_beside_templates(*made.definition, find);
  auto warnings = check_template(*made.definition, has_jobs ? asked.body : std::string_view{},
                                 deps.limits(), *deps.language, find);
  if (!warnings)
    return to(to_response(warnings.error()));
  std::ranges::move(dsl::to_strings(hints), std::back_inserter(*warnings));
  if (auto ok = place_pushed(deps, asked, *made.definition); !ok)
    return to(to_response(ok.error()));
  if (made.definition->steps)
    made.bundle_project = model::shared_template_project;
  store_template(deps, asked, std::move(made), std::move(*warnings), to);
}

/// Answers a sentence, not JSON.
void remove_template(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto job_type = read.required_text("jobType");
  engine::remove_job_template order;
  // An empty text names no version; it does not mean all.
  if (auto* version = read.text("version"))
    order.version = *version;
  const auto expected = read_expected_version(asked);
  if (!expected)
    return to(to_response(expected.error()));
  if (*expected && !order.version)
    return to(to_response(bad_request("expected_version requires the parameter version")));
  order.expected_version = *expected;
  auto name = "[" + job_type + "][" + order.version.value_or("null") + "]";
  deps.ask(engine::template_entity(job_type), engine::make_message(std::move(order)),
           [to, name, accept = asked.accept](result<engine::answer> got) {
             auto* removed = got ? std::get_if<engine::templates_removed>(&*got) : nullptr;
             if (!removed)
               return to(got ? answer_of(*got) : to_response(got.error()));
             response out;
             out.body = "Removed [" + std::to_string(removed->count)
                        + "] job template versions for job type: " + name;
             // Maestro labels this bare text as JSON.
             if (!accepts(accept, out.content_type))
               out.content_type = "text/plain; charset=utf-8";
             to(std::move(out));
           });
}

std::string version_asked(const param_reader& read) {
  auto* version = read.text("version");
  return version && !version->empty() ? *version : "default";
}

} // namespace

void add_template_routes(route_table& to, const deps_ptr& deps) {
  auto add = [&](std::string path, body_kind kind, template_source read) {
    to.add(needs::admin_cluster, {"POST", std::move(path),
                                  [deps, read](request asked, responder answer) {
                                    put_template(*deps, read, asked, answer);
                                  },
                                  kind, true});
  };
  add(templates_path, body_kind::json, from_json);
  add(templates_path + "/yaml", body_kind::yaml, from_yaml);
  add_template_history_routes(to, deps, template_path);
  add_read(to, needs::login, templates_path, [deps](param_reader& read) -> views::json_result {
    auto* cursor = read.text("cursor");
    const auto only_usable = read.flag("usable", false);
    if (!cursor && !read.text("first") && !only_usable)
      return views::job_templates(deps->rows, version_asked(read));
    auto first = list_size(read, 50);
    if (!first)
      return first.error();
    return views::job_templates_page(deps->rows, version_asked(read), *first,
                                     cursor ? *cursor : std::string{},
                                     only_usable ? &read.asked().environment : nullptr);
  });
  add_read(to, needs::login, template_path, [deps](param_reader& read) {
    return views::job_template(deps->rows, read.required_text("jobType"), version_asked(read));
  });
  to.add(needs::admin_cluster,
         {"DELETE", template_path,
          [deps](request asked, responder answer) { remove_template(*deps, asked, answer); },
          body_kind::any, false, ""});
}

} // namespace tutti::http
