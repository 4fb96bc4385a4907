#include "tools/ctl/project/enclosing_project.hpp"

#include "runtime/base/shell_word.hpp"
#include "tools/ctl/definition_file.hpp"

#include <fmt/core.h>

namespace tutti::ctl {

namespace {

/// Files of the same name that are older than projects have other contents.
bool is_meant_as_project_file(const std::string& text) {
  const auto kind = dsl::document_kind_in(text);
  return kind ? *kind == "project"
              : text.starts_with("project:") || text.find("\nproject:") != std::string::npos;
}

} // namespace

result<std::optional<enclosing_project>> project_around(const std::string& name) {
  std::error_code unknown;
  const auto path = std::filesystem::absolute(name, unknown).lexically_normal();
  for (auto above = path; name != "-" && above.has_relative_path();) {
    above = above.parent_path();
    if (!std::filesystem::is_regular_file(above / dsl::project_file_name, unknown))
      continue;
    const auto file = read_definition_text(above / dsl::project_file_name);
    if (!file || !is_meant_as_project_file(file->text))
      continue;
    auto settings = dsl::read_project_file(file->text);
    if (!settings)
      return bad_request(
        fmt::format("the project file '{}' has errors; list them with: tutti validate {}",
                    file->name, shell_operand(above.string())));
    return std::optional{
      enclosing_project{above, *std::move(settings), path.lexically_relative(above).string()}};
  }
  return std::optional<enclosing_project>{};
}

} // namespace tutti::ctl
