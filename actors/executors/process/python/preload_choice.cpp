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

bool is_library_module(const std::string& module) {
  return inert_standard_modules.find(" " + module.substr(0, module.find('.')) + " ")
         == std::string_view::npos;
}

std::pair<std::size_t, std::size_t> size_of_parent(const module_list& parent) {
  return {libraries_in(parent).size(), parent.size()};
}

const module_list* largest_fitting_parent(const module_list& job,
                                          const std::vector<module_list>& parents) {
  const auto libraries = libraries_in(job);
  const auto is_imported = [&](const auto& module) { return std::ranges::count(job, module) != 0; };
  const module_list* best = nullptr;
  for (const auto& parent : parents) {
    if (!std::ranges::all_of(parent, is_imported))
      continue;
    const auto own = libraries_in(parent);
    if (own.empty() == libraries.empty() && std::ranges::mismatch(own, libraries).in1 == own.end()
        && (best == nullptr || size_of_parent(parent) > size_of_parent(*best)))
      best = &parent;
  }
  return best;
}

/// The longest common prefix with a parent if it has more than `count` libraries, or else all.
module_list shared_libraries(module_list libraries, const std::vector<module_list>& parents,
                             std::size_t count) {
  std::size_t longest = 0;
  for (const auto& parent : parents) {
    const auto own = libraries_in(parent);
    const auto end = std::ranges::mismatch(own, libraries).in1;
    longest = std::max(longest, static_cast<std::size_t>(end - own.begin()));
  }
  if (longest > count)
    libraries.resize(longest);
  return libraries;
}

} // namespace

module_list libraries_in(const module_list& modules) {
  module_list libraries;
  std::ranges::copy_if(modules, std::back_inserter(libraries), is_library_module);
  return libraries;
}

module_list choose_parent_modules(const module_list& job, const std::vector<module_list>& idle,
                                  const std::vector<module_list>& known) {
  for (const auto* parents : {&idle, &known})
    if (const auto* parent = largest_fitting_parent(job, *parents))
      return *parent;
  return shared_libraries(libraries_in(job), known, 0);
}

module_list larger_parent_modules(const module_list& job, const module_list& parent,
                                  const std::vector<module_list>& known) {
  const auto libraries = libraries_in(job);
  const auto count = libraries_in(parent).size();
  return libraries.size() == count ? job : shared_libraries(libraries, known, count);
}

bool import_costs::add(const std::string& parent_key, std::int64_t import_us, std::int64_t now_ms) {
  constexpr std::int64_t slow_import_us = 300'000;
  constexpr std::int64_t sum_max_us = 1'000'000;
  constexpr std::int64_t decay_us_per_ms = 2;
  constexpr std::size_t sums_max = 1024;
  if (zero_at_ms_.size() >= sums_max && !zero_at_ms_.contains(parent_key))
    zero_at_ms_.erase(
      std::ranges::min_element(zero_at_ms_, {}, [](const auto& sum) { return sum.second; }));
  auto& zero_at = zero_at_ms_[parent_key];
  zero_at = std::max(zero_at, now_ms) + import_us / decay_us_per_ms;
  if (import_us < slow_import_us && (zero_at - now_ms) * decay_us_per_ms < sum_max_us)
    return false;
  zero_at_ms_.erase(parent_key);
  return true;
}

} // namespace tutti::worker
