#include "tools/ctl/untracked_files.hpp"

#include "actors/executors/process/step_files.hpp"
#include "runtime/dsl/yaml_tree.hpp"
#include "tools/ctl/dev/dev_directory.hpp"
#include "tools/ctl/dev/in_place.hpp"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>

// A server is *shared* unless it says that it is private to this account on this machine. Its
// address does not tell, because a tunnel to another machine also ends on loopback.
namespace tutti::ctl {

namespace {

// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
void collect_file_settings(const dsl::node& tree, std::string_view key,
                           std::vector<std::string>& values) {
  constexpr std::array<std::string_view, 6> file_keys{"file",      "path", "input_path",
                                                      "classpath", "jars", "py_files"};
  if (!tree.text.empty() && std::ranges::count(file_keys, key) > 0)
    values.push_back(tree.text);
  for (const auto& item : tree.items)
    collect_file_settings(item, key, values);
  for (const auto& item : tree.entries)
    collect_file_settings(item.value, item.key.text, values);
}

/// Many files in one top-level directory are shown as a count.
std::string summarized_files(const std::vector<std::string>& names) {
  constexpr std::size_t named_max = 100;
  constexpr std::size_t named_per_directory_max = 5;
  std::map<std::string, std::vector<std::string>> groups;
  for (const auto& name : names)
    groups[name.substr(0, name.find('/'))].push_back(name);
  std::string text;
  std::size_t count = 0;
  for (auto& [top, group] : groups) {
    if (group.size() > named_per_directory_max)
      group = {fmt::format("{} files in {}/", group.size(), top)};
    for (const auto& name : group) {
      if (++count > named_max)
        return text + " and more";
      text.append(text.empty() ? "" : ", ").append(name);
    }
  }
  return text;
}

} // namespace

result<bool> is_shared_server(const server_link& link) {
  const auto node = link.get("/api/v3/node");
  if (!node && node.error().code != ec::forbidden)
    return node.error();
  return !node
         || text_of(*node, "private_to")
              != std::to_string(::geteuid()) + "@" + worker::read_boot_id();
}

files::bundle_target bundle_target_of(const invocation& call) {
  if (!call.is_dev_server && !call.has_own_node && !call.around.variables(dev_push_variable))
    return files::bundle_target::any_server;
  return in_place_directory(call).empty() ? files::bundle_target::local_server
                                          : files::bundle_target::in_place;
}

std::set<std::string> named_files(std::string_view yaml, const std::filesystem::path& definition,
                                  const std::filesystem::path& root) {
  std::vector<std::string> values;
  dsl::report unreported;
  if (const auto tree = dsl::load_tree(yaml, unreported))
    collect_file_settings(*tree, {}, values);
  std::error_code unknown;
  const auto directory = std::filesystem::canonical(definition.parent_path(), unknown);
  values.push_back((directory / definition.filename()).native());
  std::set<std::string> names;
  // Scripts are beside the definition, and the files of a step are in the bundle.
  for (const auto& value : values)
    for (const auto& base : {directory, root})
      names.insert((base / value).lexically_normal().lexically_relative(root).native());
  return names;
}

std::string untracked_notice(const std::vector<std::string>& names) {
  return "Git does not track " + summarized_files(names)
         + ", so the bundle lacks them. To include one, run `git add NAME`, or add the line !NAME "
           "to .tuttiignore";
}

status check_undecided_files(const server_link& link,
                             std::span<const definition_file> definitions) {
  namespace fs = std::filesystem;
  std::set<fs::path> named;
  std::map<fs::path, std::set<std::string>> undecided;
  for (const auto& file : definitions) {
    std::error_code missing;
    named.insert(fs::canonical(file.name, missing));
    for (const auto& bundle : file.bundles) {
      for (const auto& name : bundle.named)
        named.insert(fs::path{bundle.root} / name);
      undecided[bundle.root].insert(bundle.undecided.begin(), bundle.undecided.end());
    }
  }
  for (const auto& [root, all] : undecided) {
    std::vector<std::string> names;
    for (const auto& name : all)
      if (!named.contains(root / name))
        names.push_back(name);
    if (names.empty())
      continue;
    if (const auto is_shared = TUTTI_TRY(is_shared_server(link)); !is_shared)
      return unit{};
    return error{ec::unprocessable,
                 fmt::format("the server is shared, so others could download these files of {}, "
                             "which Git does not track: {}. Run `git add` in a checkout for those "
                             "that steps need. Or list each in a .tuttiignore file beside it: "
                             "!NAME uploads a file or directory, and NAME leaves it out",
                             root.native(), summarized_files(names))};
  }
  return unit{};
}

} // namespace tutti::ctl
