#include "actors/isolation/cgroup_parents.hpp"

#include "actors/worker/kernel_files.hpp"
#include "runtime/base/list_text.hpp"

#include <unistd.h>

#include <algorithm>

namespace tutti::actors {

namespace {

constexpr char cgroup_top[] = "/sys/fs/cgroup";

bool lists_controller(std::string_view text, char separator, const std::string& controller) {
  const auto all = split_list(text, separator);
  return std::find(all.begin(), all.end(), controller) != all.end();
}

/// The group of this process that the controller governs.
worker::cgroup_limit own_cgroup(const std::string& controller) {
  worker::cgroup_limit own{.controller = controller};
  for (const auto& line : split_list(worker::read_kernel_file("/proc/self/cgroup"), '\n')) {
    const auto first = line.find(':') + 1;
    const auto second = line.find(':', first);
    const auto controllers = line.substr(first, second - first);
    if (lists_controller(controllers, ',', controller))
      return {controller, 0, cgroup_top + ("/" + controllers) + line.substr(second + 1), false};
    if (controllers.empty())
      own.parent = cgroup_top + line.substr(second + 1);
  }
  return own;
}

} // namespace

result<worker::cgroup_limit> find_cgroup_parent(const std::string& controller,
                                                const std::string& given) {
  auto found = given.empty() ? own_cgroup(controller) : worker::cgroup_limit{controller, 0, given};
  auto existing = found.parent;
  // In v2 a group with processes, such as the server's own, cannot limit groups below it.
  if (given.empty() && found.v2) {
    const auto delegated = found.parent.ends_with("/tuttid");
    existing = delegated ? found.parent.substr(0, found.parent.rfind('/')) : cgroup_top;
    found.parent = existing + "/tutti-steps";
  }
  if (found.v2
      && !lists_controller(worker::read_kernel_file(existing + "/cgroup.controllers"), ' ',
                           controller))
    return error{ec::io, "the cgroup " + existing + " has no controller " + controller};
  if (::access(existing.c_str(), W_OK) != 0)
    return error{ec::io, "the server may not make groups in the cgroup " + existing};
  return found;
}

} // namespace tutti::actors
