#include "actors/executors/process/supervisor_process.hpp"

#include "actors/executors/process/kernel_files.hpp"

#include <boost/json/serialize.hpp>

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>

namespace tutti::worker {

namespace {

constexpr int supervisor_link_fd = 3;

/// Actions and attributes of a spawn; the C interface fails with numbers.
class spawn_plan {
public:
  spawn_plan() {
    keep(::posix_spawn_file_actions_init(&actions_));
    keep(::posix_spawnattr_init(&attributes_));
  }

  spawn_plan(const spawn_plan&) = delete;
  spawn_plan& operator=(const spawn_plan&) = delete;

  ~spawn_plan() {
    ::posix_spawn_file_actions_destroy(&actions_);
    ::posix_spawnattr_destroy(&attributes_);
  }

  void descriptors(const std::string& log_path, int link) {
    keep(::posix_spawn_file_actions_addopen(&actions_, 0, "/dev/null", O_RDONLY, 0));
    keep(::posix_spawn_file_actions_addopen(&actions_, 1, log_path.c_str(),
                                            O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, 0600));
    keep(::posix_spawn_file_actions_adddup2(&actions_, 1, 2));
    keep(::posix_spawn_file_actions_adddup2(&actions_, link, supervisor_link_fd));
    keep(::posix_spawn_file_actions_addclosefrom_np(&actions_, supervisor_link_fd + 1));
  }

  void own_session_and_signals() {
    sigset_t set;
    ::sigemptyset(&set);
    keep(::posix_spawnattr_setsigmask(&attributes_, &set));
    ::sigfillset(&set);
    keep(::posix_spawnattr_setsigdefault(&attributes_, &set));
    keep(::posix_spawnattr_setflags(&attributes_, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK
                                                    | POSIX_SPAWN_SETSIGDEF));
  }

  int run(pid_t& pid, const char* program, char* const* argv, char* const* env) {
    return failure_ != 0 ? failure_
                         : ::posix_spawn(&pid, program, &actions_, &attributes_, argv, env);
  }

private:
  void keep(int failure) { failure_ = failure_ != 0 ? failure_ : failure; }

  posix_spawn_file_actions_t actions_{};
  posix_spawnattr_t attributes_{};
  int failure_ = 0;
};

/// Runs `step_binary WORD DESCRIPTOR`, with its complaints in `log_path`.
result<pid_t> spawn_step_binary(std::string program, std::string word, const std::string& log_path,
                                int link) {
  // Above all numbers that the plan fills, so that none is overwritten before its use.
  const unique_fd moved{::fcntl(link, F_DUPFD_CLOEXEC, supervisor_link_fd + 1)};
  if (!moved)
    return io_error("cannot move a descriptor", errno);
  spawn_plan plan;
  plan.descriptors(log_path, moved.get());
  plan.own_session_and_signals();
  std::string number = std::to_string(supervisor_link_fd);
  char* const argv[] = {program.data(), word.data(), number.data(), nullptr};
  char* const no_env[] = {nullptr};
  pid_t pid = -1;
  if (const auto failure = plan.run(pid, program.c_str(), argv, no_env); failure != 0)
    return io_error("cannot start " + program + " for " + word, failure);
  return pid;
}

} // namespace

result<supervisor_process> start_supervisor(const std::string& step_binary,
                                            const std::string& folder) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return io_error("cannot make a socket pair", errno);
  unique_fd ours{ends[0]};
  const unique_fd theirs{ends[1]};
  ::fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  const auto pid = spawn_step_binary(step_binary, folder, folder + "/" + file_name::supervisor_log,
                                     theirs.get());
  if (!pid)
    return pid.error();
  return supervisor_process{*pid, std::move(ours)};
}

bool send_line(const unique_fd& link, const boost::json::object& message) {
  const auto line = boost::json::serialize(message) + "\n";
  return ::send(link.get(), line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL)
         == std::ssize(line);
}

status send_secrets(const unique_fd& link, const job_secrets& secrets) {
  const auto file = make_memory_file(encode(secrets));
  if (!file)
    return file.error();
  std::string line = "{\"op\":\"secrets\"}\n";
  iovec bytes{line.data(), line.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{nullptr, 0, &bytes, 1, control.data(), control.size(), 0};
  auto* header = CMSG_FIRSTHDR(&message);
  header->cmsg_len = CMSG_LEN(sizeof(int));
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  const auto fd = file->get();
  std::memcpy(CMSG_DATA(header), &fd, sizeof fd);
  if (::sendmsg(link.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL) != std::ssize(line))
    return io_error("cannot hand the secrets to the supervisor", errno);
  return unit{};
}

status probe_order(const std::string& step_binary, const step_order& order) {
  const auto question = encode(order);
  const auto file = make_memory_file(question);
  if (!file)
    return file.error();
  const auto pid = spawn_step_binary(step_binary, probe_flag, "/dev/null", file->get());
  if (!pid)
    return pid.error();
  while (::waitpid(*pid, nullptr, 0) < 0 && errno == EINTR) {
  }
  const auto answer = read_open_file(file->get()).erase(0, question.size());
  if (answer == probe_passed)
    return unit{};
  return error{ec::io, answer.empty() ? step_binary + " has given no answer" : answer};
}

std::optional<unique_fd> connect_supervisor(const run_folder& folder) {
  // Through the open folder, since a socket's path must be short.
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", folder.fd(),
                file_name::ctl);
  unique_fd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (!fd || ::connect(fd.get(), generic, sizeof address) != 0)
    return std::nullopt;
  return fd;
}

} // namespace tutti::worker
