#include "tools/ctl/actions/usages.hpp"

#include "runtime/base/shell_word.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/api/paging.hpp"

// Shows who uses a secret, connection, template or other object, for the `usages` subcommands and
// for the warning after a deletion. The page says what it may lack, such as dependents that the
// user cannot view, so that "no workflow uses it" is printed only when the server knows that.
namespace tutti::ctl {

namespace {

std::string usages_target(const std::string& kind, const std::string& name) {
  return "/api/v3/usages?first=200&kind=" + client::percent_encode(kind)
         + "&name=" + client::percent_encode(name);
}

std::string use_description(const json_value& usage, const json_value& use) {
  const auto role = text_of(use, "role");
  auto words = (role == "triggers"  ? "starts on"
                : role == "awaited" ? "waits for"
                                    : role)
               + " " + text_of(use, "name");
  if (const auto version = text_of(use, "version"); !version.empty())
    words += ", version " + version;
  if (const auto instance = text_of(use, "workflow_instance_id"); !instance.empty())
    words += (member(use, "computed") == true ? ", computed in run " : " in run ") + instance;
  return member(usage, "inactive") == true ? words + " (inactive)" : words;
}

} // namespace

result<json_value> get_usages(const invocation& call, const std::string& kind,
                              const std::string& name, const std::string& version) {
  auto usages
    = TUTTI_TRY(sum_pages(call.link(), with_filters(call, usages_target(kind, name))
                                         + "&version=" + client::percent_encode(version)));
  usages.as_object().insert(
    {{"others", boost::json::array{}}, {"restricted_count", 0}, {"visible_only", false}});
  usages.as_object().erase("page_info");
  return usages;
}

std::string usages_text(const invocation& call, const json_value& usages, const std::string& name) {
  table shown{{"USED BY", "OWNER", "STEP", "USE"}, {}};
  for (const auto& other : elements_of(usages, "others"))
    shown.rows.push_back({text_of(other, "kind") + " " + text_of(other, "name"),
                          text_of(other, "owner"), "", "uses " + name});
  for (const auto& usage : elements_of(usages, "elements")) {
    const auto id = text_of(usage, "workflow_id");
    const auto owner = text_of(usage, "owner");
    if (member(usage, "restricted") == true)
      shown.rows.push_back({id, owner, "", "(restricted)"});
    for (const auto& use : elements_of(usage, "uses"))
      shown.rows.push_back({id, owner, text_of(use, "step_id"), use_description(usage, use)});
  }
  for (auto& row : shown.rows)
    for (auto& cell : row)
      cell = one_line(cell);
  return usages_page(call, shown, usages, name);
}

std::string usages_page(const invocation& call, const table& shown, const json_value& usages,
                        const std::string& name) {
  auto page = shown.rows.empty() ? std::string{} : render(shown, call.how);
  if (const auto count = number_of(usages, "restricted_count"); count > 0)
    page += "Not listed: " + counted(count, "dependent") + " that you cannot view.\n";
  if (member(usages, "incomplete") == true)
    page += "The list may be incomplete: a run has computed more names than the server keeps.\n";
  if (member(usages, "visible_only") == true)
    page += "You have no role on " + one_line(name)
            + ", so only workflows that you can view are listed.\n";
  if (!page.empty())
    return page;
  return call.given.has("event") ? "The event has unblocked no step.\n"
                                 : "No workflow uses " + one_line(name) + ".\n";
}

command usages_subcommand(std::string_view summary, std::vector<flag> flags) {
  const auto run = [](const invocation& call) {
    const auto& name = call.given.words.front();
    const auto usages = get_usages(call, call.command_name.substr(0, call.command_name.find(' ')),
                                   name);
    if (!usages)
      return report(call, usages.error(), "tutti help " + call.command_name);
    print(call, *usages, usages_text(call, *usages, name));
    return exit_code::ok;
  };
  return {.name = "usages",
          .summary = summary,
          .arguments = {"NAME", 1, 1},
          .flags = with_filter_flags(std::move(flags)),
          .run = run};
}

void note_remaining_followers(const invocation& call, const std::string& workflow_id) {
  for (const auto is_failure : {false, true}) {
    const auto signal = model::run_end_signal{workflow_id, is_failure}.name();
    const auto page = call.link().get(usages_target("signal", signal));
    if (page && !elements_of(*page, "elements").empty())
      call.err() << "tutti: note: the workflow "
                 << one_line(text_of(elements_of(*page, "elements").front(), "workflow_id"))
                 << " follows " << one_line(signal)
                 << ", which gets no more events; list all followers with: tutti signal usages "
                 << one_line(shell_operand(signal)) << "\n";
  }
}

void warn_about_remaining_users(const invocation& call, const std::string& kind,
                                const std::string& name) {
  const auto page = call.link().get(usages_target(kind, name));
  if (!page)
    return;
  const auto& workflows = elements_of(*page, "elements");
  const auto& others = elements_of(*page, "others");
  if (workflows.empty() && others.empty())
    return;
  const auto user = workflows.empty()
                      ? text_of(others.front(), "kind") + " " + text_of(others.front(), "name")
                      : "workflow " + text_of(workflows.front(), "workflow_id");
  call.err() << "tutti: warning: the " << one_line(user) << " still uses this " << kind
             << "; list all dependents with: tutti " << kind << " usages "
             << one_line(shell_operand(name)) << "\n";
}

} // namespace tutti::ctl
