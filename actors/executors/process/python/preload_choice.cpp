#include "actors/executors/process/python/preload_choice.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>

namespace tutti::worker {

namespace {

constexpr std::string_view inert_standard_modules
  = " abc argparse array ast asyncio atexit base64 binascii bisect builtins bz2 calendar cmath cmd "
    "codecs collections colorsys concurrent configparser contextlib contextvars copy csv ctypes "
    "dataclasses datetime dbm decimal difflib dis email enum errno fcntl filecmp fileinput fnmatch "
    "fractions ftplib functools gc getopt getpass gettext glob graphlib gzip hashlib heapq hmac "
    "html http imaplib importlib inspect io ipaddress itertools json keyword linecache locale "
    "logging lzma mailbox math mimetypes mmap multiprocessing netrc numbers operator optparse os "
    "pathlib pickle pkgutil platform plistlib poplib pprint pwd queue quopri random re reprlib "
    "resource sched secrets select selectors shelve shlex shutil signal smtplib socket "
    "socketserver sqlite3 ssl stat statistics string struct subprocess sys sysconfig tarfile "
    "tempfile textwrap threading time timeit tokenize tomllib traceback types typing unicodedata "
    "unittest urllib uuid warnings wave weakref xml xmlrpc zipfile zlib zoneinfo ";

std::string top_level_package(const std::string& module) {
  return module.substr(0, module.find('.'));
}

bool is_library_module(const std::string& module) {
  return inert_standard_modules.find(" " + top_level_package(module) + " ")
         == std::string_view::npos;
}

} // namespace

module_list libraries_in(const module_list& modules) {
  module_list libraries;
  std::ranges::copy_if(modules, std::back_inserter(libraries), is_library_module);
  return libraries;
}

bool allows_branches(const std::optional<sandbox_plan>& sandbox) {
  return !sandbox || std::ranges::all_of(sandbox->limits, [](const auto& limit) {
    return limit.controller == "cpu";
  });
}

module_list root_modules(const module_list& job, const std::optional<sandbox_plan>& sandbox) {
  auto libraries = libraries_in(job);
  if (libraries.size() > 1 && allows_branches(sandbox))
    libraries.resize(1);
  return libraries;
}

std::vector<module_list> branches_for(const module_list& job, const module_list& root) {
  // Each costs a few megabytes, and few jobs share a longer prefix.
  constexpr std::size_t depth_max = 3;
  const auto libraries = libraries_in(job);
  auto [rest_of_root, next] = std::ranges::mismatch(root, libraries);
  std::vector<module_list> branches;
  while (rest_of_root == root.end() && next != libraries.end()) {
    const auto package = top_level_package(*next);
    const auto is_last = branches.size() + 1 == depth_max;
    while (next != libraries.end() && (is_last || top_level_package(*next) == package))
      ++next;
    branches.emplace_back(libraries.begin(), next);
  }
  return branches;
}

module_list missing_modules(module_list job, const module_list& parent) {
  std::erase_if(job, [&](const auto& module) { return std::ranges::count(parent, module) != 0; });
  return job;
}

std::vector<module_list> split_module_lists(const module_list& joined) {
  std::vector<module_list> lists(1);
  for (const auto& module : joined)
    if (module.empty())
      lists.emplace_back();
    else
      lists.back().push_back(module);
  lists.pop_back();
  return lists;
}

module_list with_module_list(const module_list& joined, const module_list& libraries) {
  auto lists = split_module_lists(joined);
  std::erase(lists, libraries);
  if (lists.size() >= warm_branches_max)
    lists.erase(lists.begin());
  lists.push_back(libraries);
  module_list all;
  for (const auto& list : lists) {
    all.insert(all.end(), list.begin(), list.end());
    all.emplace_back();
  }
  return all;
}

} // namespace tutti::worker
