#include "actors/audit/audit_hook.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/auth/jwt.hpp"
#include "actors/http/routes.hpp"
#include "actors/http/utf8.hpp"
#include "runtime/base/text.hpp"

#include <boost/json.hpp>

#include <utility>

namespace tutti::http {

namespace {

constexpr std::size_t audit_name_max = 300;
constexpr std::size_t audit_text_max = 1000;
constexpr std::size_t audit_body_max = std::size_t{64} << 10U;

/// Members of queries, bodies and answers that say what was changed.
constexpr std::string_view telling_members
  = " access_control admin dead_after_ms dry_run for groups id job_type key_id max_allowed name "
    "node owner purpose q replicas role run_as scope speaks_for_others subject tag user uses "
    "version word workflow ";

/// Valid UTF-8 of bounded size.
std::string audit_text(std::string_view text, std::size_t size_max) {
  if (text.size() <= size_max)
    return header_text(text);
  while (size_max > 0 && (static_cast<unsigned char>(text[size_max]) & 0xC0U) == 0x80U)
    --size_max;
  return header_text(text.substr(0, size_max)) + "...";
}

void add_audit_detail(std::string& to, std::string_view name, std::string_view value) {
  const auto pair = std::string{name} + "=" + audit_text(value, audit_name_max);
  const auto is_new = name == "word"
                      || (" " + to + " ").find(" " + pair + " ") == std::string::npos;
  if (is_new && to.size() < 2 * audit_text_max)
    to.append(to.empty() ? "" : " ").append(pair);
}

bool is_telling(std::string_view name) {
  return telling_members.find(" " + std::string{name} + " ") != std::string_view::npos;
}

void add_telling_members(std::string& to, const std::string& body) {
  const auto members = body.size() <= audit_body_max ? auth::read_object(body) : std::nullopt;
  if (!members)
    return;
  for (const auto& x : *members)
    if (const std::string_view name{x.key()}; is_telling(name) && !x.value().is_null())
      add_audit_detail(to, name,
                       x.value().is_string() ? auth::text_claim(*members, name)
                                             : boost::json::serialize(x.value()));
}

/// Which version or run was made. Starts are too frequent to parse their answers.
void add_run_numbers(std::string& to, std::string_view body) {
  constexpr std::pair<std::string_view, std::string_view> numbers[]
    = {{"version", R"("workflow_version_id":)"},
       {"instance", R"("workflow_instance_id":)"},
       {"run", R"("workflow_run_id":)"}};
  for (const auto& [name, key] : numbers)
    if (const auto at = body.find(key); at != std::string_view::npos)
      to.append(to.empty() ? "" : " ")
        .append(name)
        .append("=")
        .append(body.substr(at + key.size(), digits_at(body, at + key.size())));
}

engine::audit_entry audit_entry_of(const request& asked) {
  const auto& who = asked.caller;
  engine::audit_entry out;
  out.user = audit_text(who.method == access::login_method::none ? asked.user : who.user,
                        audit_name_max);
  out.login = to_string(who.method);
  out.via = audit_text(who.via, audit_name_max);
  if (const auto& step = who.step)
    out.via = step->workflow_id + "/" + std::to_string(step->instance_id) + "/" + step->step_id;
  out.credential = audit_text(who.credential, audit_name_max);
  out.from = asked.peer.address;
  out.method = audit_text(asked.method, 10);
  out.path = audit_text(asked.path, audit_text_max);
  for (const auto& [name, value] : asked.query)
    if (is_telling(name))
      add_audit_detail(out.detail, name, value);
  return out;
}

void complete_audit_entry(engine::audit_entry& x, const response& answer,
                          const std::vector<std::string>& rights, bool of_runs) {
  x.status = answer.status;
  for (const auto& right : rights)
    x.right.append(x.right.empty() ? "" : ", ").append(right);
  x.right = audit_text(answer.status == 403 && !rights.empty() ? rights.back() : x.right,
                       audit_text_max);
  if (answer.status == 401) {
    // Nothing that a stranger says is a fact, and it must take little room.
    x.user.clear();
    x.detail.clear();
    x.path = audit_text(x.path, audit_name_max / 2);
  } else if (answer.status < 300 && of_runs) {
    add_run_numbers(x.detail, answer.body);
  } else if (answer.status < 300) {
    add_telling_members(x.detail, answer.body);
  }
}

bool is_daily_work(const route* by) {
  return by
         && (by->needs.on == access::resource::workflow
             || by->needs.on == access::resource::signal);
}

} // namespace

decltype(access_deps::audit) audit_hook(std::shared_ptr<actors::audit_log> to,
                                        std::function<bool()> keeps_all) {
  return [to = std::move(to), keeps_all = std::move(keeps_all)](
           const request& asked, const route* by) -> access_deps::audit_end {
    if (!keeps_all() && asked.caller.method == access::login_method::none && is_daily_work(by))
      return nullptr;
    auto entry = audit_entry_of(asked);
    const auto of_runs = is_daily_work(by) && !by->pattern.ends_with("/properties");
    if (by && !of_runs && by->needs.on != access::resource::secret)
      add_telling_members(entry.detail, asked.body);
    return [to, of_runs, entry = std::move(entry)](const response& answer,
                                                   const std::vector<std::string>& rights) {
      auto whole = entry;
      complete_audit_entry(whole, answer, rights, of_runs);
      to->add(std::move(whole));
    };
  };
}

} // namespace tutti::http
