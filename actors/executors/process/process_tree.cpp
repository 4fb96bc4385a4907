#include "actors/executors/process/process_tree.hpp"

#include "actors/executors/process/unique_fd.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>

namespace tutti::worker {

namespace {

// Not every kernel offers /proc/<pid>/task/<tid>/children, so the whole of /proc is read.
// That is rare: only when a job leaves something behind, or a driver is parked.
void each_process(const std::function<void(pid_t)>& visit) {
  const std::unique_ptr<DIR, int (*)(DIR*)> listing{::opendir("/proc"), ::closedir};
  if (!listing)
    return;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the listing is our own
  while (const auto* entry = ::readdir(listing.get())) {
    const std::string_view name{entry->d_name};
    pid_t pid = 0;
    const auto [end, failure] = std::from_chars(name.data(), name.data() + name.size(), pid);
    if (failure == std::errc{} && end == name.data() + name.size())
      visit(pid);
  }
}

std::string read_proc(pid_t pid, const char* name, std::size_t max_bytes) {
  const auto path = "/proc/" + std::to_string(pid) + "/" + name;
  const unique_fd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  std::string text;
  char piece[4096];
  while (file && text.size() < max_bytes) {
    const auto n = ::read(file.get(), piece, sizeof piece);
    if (n < 0 && errno == EINTR)
      continue;
    if (n <= 0)
      break;
    text.append(piece, static_cast<std::size_t>(n));
  }
  return text;
}

struct process_place {
  /// -1 if there is no such process, or only its zombie.
  pid_t parent = -1;
  pid_t group = -1;
  /// A thread of the kernel, which has no program.
  bool of_kernel = false;
};

process_place place_of(pid_t pid) {
  const auto text = read_proc(pid, "stat", 1024);
  // The second field is the name in parentheses, and may hold any character.
  const auto name_end = text.rfind(") ");
  if (name_end == std::string::npos || name_end + 4 >= text.size() || text[name_end + 2] == 'Z')
    return {};
  // Parent, group, session, terminal, its group, flags: proc(5).
  std::int64_t fields[6] = {-1, -1, 0, 0, 0, 0};
  const auto* at = text.data() + name_end + 4;
  const auto* end = text.data() + text.size();
  for (auto& field : fields) {
    const auto [next, failure] = std::from_chars(at, end, field);
    if (failure != std::errc{} || next == end)
      break;
    at = next + 1;
  }
  constexpr std::int64_t kernel_thread = 0x0020'0000;
  return {static_cast<pid_t>(fields[0]), static_cast<pid_t>(fields[1]),
          (fields[5] & kernel_thread) != 0};
}

enum class mark_of : std::uint8_t {
  present,
  absent,
  /// The process is about to run another program: for a moment it has neither an environment nor
  /// arguments.
  unknown,
};

mark_of look_for_mark(pid_t pid, const std::string& mark) {
  constexpr std::size_t environment_max_bytes = 4 << 20;
  // Arguments without an environment: the new program may have begun in between, and go on to the
  // next one at once. Who has none says so each time.
  for (auto looks = 0; looks < 30; ++looks) {
    const auto environment = read_proc(pid, "environ", environment_max_bytes);
    if (!environment.empty()) {
      const auto found = ('\0' + environment + '\0').find('\0' + mark + '\0');
      return found == std::string::npos ? mark_of::absent : mark_of::present;
    }
    if (read_proc(pid, "cmdline", 1).empty()) {
      const auto place = place_of(pid);
      return place.parent >= 0 && !place.of_kernel ? mark_of::unknown : mark_of::absent;
    }
  }
  return mark_of::absent;
}

/// Signals the process if it is still the one that was meant once it is pinned down.
bool signal_if(pid_t pid, int number, const std::function<bool()>& still_meant) {
  // By number, since the C library's declarations of 2.36 do not link from C++.
  const unique_fd pinned{static_cast<int>(::syscall(SYS_pidfd_open, pid, 0))};
  // Before Linux 5.3, or without a free descriptor, the number has to do.
  if (!pinned)
    return errno != ESRCH && still_meant() && ::kill(pid, number) == 0;
  return still_meant() && ::syscall(SYS_pidfd_send_signal, pinned.get(), number, nullptr, 0) == 0;
}

struct child_process {
  pid_t pid;
  pid_t group;
};

std::unordered_map<pid_t, std::vector<child_process>> children_by_parent() {
  std::unordered_map<pid_t, std::vector<child_process>> children;
  each_process([&](pid_t pid) {
    if (const auto place = place_of(pid); place.parent > 0)
      children[place.parent].push_back({pid, place.group});
  });
  return children;
}

/// The value of a line such as `RssAnon: 12 kB`, or 0.
std::int64_t proc_field_bytes(pid_t pid, const char* file, std::string_view label) {
  const auto text = read_proc(pid, file, 16'384);
  const auto digits = text.find_first_of("0123456789", text.find(label));
  std::int64_t kilobytes = 0;
  if (digits != std::string::npos)
    std::from_chars(text.data() + digits, text.data() + text.size(), kilobytes);
  return kilobytes * 1024;
}

} // namespace

std::vector<pid_t> list_descendants() {
  auto children = children_by_parent();
  std::vector<pid_t> found{::getpid()};
  for (std::size_t next = 0; next < found.size(); ++next)
    if (const auto entry = children.extract(found[next]))
      for (const auto& child : entry.mapped())
        found.push_back(child.pid);
  found.erase(found.begin());
  return found;
}

std::vector<std::string> programs_in_session(pid_t session) {
  std::vector<std::string> names;
  for (const auto pid : list_descendants())
    if (const auto name = read_proc(pid, "comm", 64); !name.empty() && ::getsid(pid) == session)
      names.push_back(name.substr(0, name.find('\n')));
  return names;
}

std::int64_t anonymous_bytes_of(pid_t pid) {
  const auto share = proc_field_bytes(pid, "smaps_rollup", "\nPss_Anon:");
  if (share != 0)
    return share;
  const auto anonymous = proc_field_bytes(pid, "status", "\nRssAnon:");
  return anonymous != 0 ? anonymous : proc_field_bytes(pid, "status", "\nVmRSS:");
}

void signal_descendants(int signal, pid_t except_group) {
  // All are found before the first is signalled: one that dies leaves its children elsewhere.
  auto children = children_by_parent();
  const auto self = ::getpid();
  std::vector<pid_t> parents{self};
  while (!parents.empty()) {
    const auto parent = parents.back();
    parents.pop_back();
    for (const auto& one : children[parent]) {
      parents.push_back(one.pid);
      // One whose parent died in between is ours by now.
      const auto still_ours = [&] {
        const auto now = place_of(one.pid).parent;
        return now == parent || now == self;
      };
      if (one.group != except_group)
        signal_if(one.pid, signal, still_ours);
    }
  }
}

bool kill_marked(const std::string& mark, int rounds) {
  bool found = false;
  for (int round = 0; round < rounds; ++round) {
    found = false;
    bool unsure = false;
    each_process([&](pid_t pid) {
      if (pid == ::getpid())
        return;
      const auto seen = look_for_mark(pid, mark);
      if (seen == mark_of::present && place_of(pid).parent >= 0) {
        found = true;
        signal_if(pid, SIGKILL, [&] { return look_for_mark(pid, mark) == mark_of::present; });
      }
      unsure = unsure || seen == mark_of::unknown;
    });
    if (!found && !unsure)
      return true;
    // The killed ones need a moment to go, the others to begin their new program.
    const timespec moment{0, 2'000'000};
    ::nanosleep(&moment, nullptr);
  }
  return !found;
}

} // namespace tutti::worker
