#include "actors/executors/process/isolation/system_users.hpp"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace tutti::actors {

result<worker::sandbox_plan> look_up_user(const engine::account& account,
                                          const std::string& owner) {
  // By convention, lower user IDs belong to system users.
  constexpr uid_t first_person = 1000;
  constexpr int groups_max = 4096;
  if (account.uid >= 0)
    return worker::sandbox_plan{.uid = account.uid, .gid = account.gid, .user = account.name};
  const auto is_owner = account.name == engine::owner_placeholder;
  const auto& name = is_owner ? owner : account.name;
  passwd entry{};
  passwd* found = nullptr;
  std::vector<char> texts(std::size_t{64} << 10U);
  if (::getpwnam_r(name.c_str(), &entry, texts.data(), texts.size(), &found) != 0)
    return error{ec::io, "the user [" + name + "] cannot be looked up"};
  if (!found || name != entry.pw_name)
    return error{ec::forbidden, "this machine has no user [" + name + "]"};
  if (is_owner && (entry.pw_uid < first_person || entry.pw_gid == 0))
    return error{ec::forbidden, "[" + name + "] is a system user, which {owner} never stands for"};
  if (entry.pw_uid == 0 && name != "root")
    return error{ec::forbidden, "[" + name + "] is another name of root"};
  std::vector<gid_t> groups(groups_max);
  int count = groups_max;
  if (::getgrouplist(name.c_str(), entry.pw_gid, groups.data(), &count) < 0)
    return error{ec::forbidden, "the user [" + name + "] is in more than "
                                  + std::to_string(groups_max) + " groups"};
  struct stat home = {};
  const auto has_home = entry.pw_uid != 0 && ::stat(entry.pw_dir, &home) == 0
                        && home.st_uid == entry.pw_uid;
  return worker::sandbox_plan{.uid = entry.pw_uid,
                              .gid = entry.pw_gid,
                              .groups = {groups.begin(), groups.begin() + count},
                              .user = name,
                              .home = has_home ? entry.pw_dir : ""};
}

bool can_switch_users() {
  return ::geteuid() == 0;
}

std::vector<std::string> own_account_names() {
  passwd entry{};
  passwd* found = nullptr;
  std::vector<char> buffer(std::size_t{64} << 10U);
  std::vector<std::string> names;
  if (::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &found) == 0 && found)
    names.emplace_back(entry.pw_name);
  names.push_back(std::to_string(::geteuid()));
  return names;
}

} // namespace tutti::actors
