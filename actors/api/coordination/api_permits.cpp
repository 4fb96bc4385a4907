#include "actors/api/api_parts.hpp"
#include "actors/http/errors.hpp"
#include "runtime/engine/share/project_limits.hpp"
#include "runtime/model/environments/names.hpp"

/// Tag permits (spec 05 §7).
namespace tutti::http {

namespace views = engine::views;

namespace {

const std::string permits_path = "/api/v3/tag-permits";
constexpr std::size_t tag_bytes_max = 1024;

/// The answer has no body, whatever the engine says about the tag.
void change(const api_deps& deps, engine::change_tag_permit order, const responder& to) {
  if (order.request.tag.value_or("").starts_with(engine::project_tag_prefix))
    return to(to_response(bad_request(
      "this tag counts the slots of a project; use 'tutti project set NAME --max-slots N'")));
  deps.ask(engine::permits_entity(), engine::make_message(std::move(order)),
           [to](const result<engine::answer>& got) {
             to(got ? response{} : to_response(got.error()));
           });
}

/// Why a tag cannot have a limit; empty if it can.
std::string flaw_of(const std::string& tag) {
  if (tag.find('\0') != std::string::npos)
    return "tag contains a NUL byte";
  if (tag.size() > tag_bytes_max)
    return "tag has " + std::to_string(tag.size()) + " bytes, more than "
           + std::to_string(tag_bytes_max);
  return {};
}

void put_limit(const api_deps& deps, const request& asked, const responder& to) {
  auto body = read_body<model::tag_permit_request>(asked, "TagPermitRequest");
  if (!body)
    return to(to_response(body.error()));
  if (body->tag)
    body->tag = model::tag_in_environment(asked.environment, *body->tag);
  std::vector<std::string> found;
  if (!body->tag)
    found.emplace_back("tag may not be null");
  else if (auto flaw = flaw_of(*body->tag); !flaw.empty())
    found.push_back(std::move(flaw));
  if (body->max_allowed < 0)
    found.emplace_back("maxAllowed maxAllowed value must be greater or equals thant zero.");
  if (!found.empty())
    return to(to_response(argument_failure(std::move(found))));
  change(deps, {std::move(*body), false, {asked.user, {}, false}}, to);
}

void remove_limit(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  engine::change_tag_permit order;
  order.request.tag = read.required_text("tag");
  order.remove = true;
  order.author = {asked.user, {}, false};
  if (read.refusal())
    return to(*read.refusal());
  change(deps, std::move(order), to);
}

} // namespace

void add_permit_routes(route_table& to, const deps_ptr& deps) {
  const auto tag_path = permits_path + "/{tag}";
  to.add(needs::edit_cluster,
         {"POST", permits_path,
          [deps](request asked, responder answer) { put_limit(*deps, asked, answer); },
          body_kind::json, true});
  // A tag may have slashes, which a path cannot carry.
  for (const auto& path : {tag_path, permits_path})
    to.add(needs::edit_cluster, {"DELETE", path, [deps](request asked, responder answer) {
                                   remove_limit(*deps, asked, answer);
                                 }});
  add_read(to, needs::view_cluster, tag_path, [deps](param_reader& read) {
    return views::tag_permit(deps->rows, read.required_text("tag"));
  });
  add_read(to, needs::view_cluster, permits_path, [deps](param_reader& read) -> views::json_result {
    if (auto* tag = read.text("tag"))
      return views::tag_permit(deps->rows, *tag);
    auto first = list_size(read, 50);
    if (!first)
      return first.error();
    auto* cursor = read.text("cursor");
    return views::tags_in_use(deps->rows, *first, cursor ? *cursor : std::string{});
  });
}

} // namespace tutti::http
