#include "runtime/model/access/access_control.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/projects/project.hpp"

#include <algorithm>

namespace tutti::model {

std::optional<std::string> canonical_subject(std::string_view text) {
  text = trimmed(text);
  if (lower(text) == "everyone")
    return "everyone";
  const auto colon = text.find(':');
  const auto bare = colon == std::string_view::npos || project_of_account(text);
  const auto kind = bare ? "user" : lower(text.substr(0, colon));
  const auto name = bare ? text : trimmed(text.substr(colon + 1));
  if (kind == "project"
      && (name.ends_with("@*") ? is_project_name_part(name.substr(0, name.size() - 2))
                               : is_full_project_name(name)))
    return project_owner(name);
  if ((kind != "user" && kind != "group") || name.empty() || name == "*"
      || name.size() > name_length_max
      || std::ranges::any_of(name, [](unsigned char c) { return c < ' ' || c == 0x7F; }))
    return std::nullopt;
  return kind + ":" + std::string{name};
}

std::string subject_flaw(std::string_view text) {
  return "found [" + std::string{text.substr(0, name_length_max)}
         + "], expected user:NAME, group:NAME or everyone";
}

std::vector<std::string> access_control_flaws(const access_control& x) {
  constexpr std::size_t entries_max = 100;
  std::vector<std::string> out;
  const auto check = [&](const std::string& list, const std::vector<std::string>& entries,
                         const auto& flaw_of) {
    if (entries.size() > entries_max)
      return out.push_back(list + ": more than " + std::to_string(entries_max) + " entries");
    for (const auto& entry : entries)
      if (const auto wrong = flaw_of(entry))
        out.push_back(list + ": " + *wrong);
  };
  const auto as_subject = [](const std::string& entry) {
    return canonical_subject(entry) ? std::nullopt : std::optional{subject_flaw(entry)};
  };
  const auto as_param = [](const std::string& entry) { return reference_id_flaw(entry); };
  check("view", x.view, as_subject);
  check("run", x.run, as_subject);
  check("edit", x.edit, as_subject);
  check("admin", x.admin, as_subject);
  check("open_params", x.open_params, as_param);
  if (x.allowed_params)
    check("allowed_params", *x.allowed_params, as_param);
  return out;
}

} // namespace tutti::model
