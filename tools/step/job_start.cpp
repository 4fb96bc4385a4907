#include "tools/step/job_start.hpp"

#include "actors/executors/process/run_folder.hpp"
#include "runtime/base/failure_reasons.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>

namespace tutti::step {

using worker::io_error;
using worker::unique_fd;

namespace {

constexpr int passed_max = 8;
/// In the child only, which has its own descriptors. It is above all that the child is to keep.
constexpr int failure_fd = 31;

struct pipe_ends {
  unique_fd read;
  unique_fd write;
};

result<pipe_ends> make_pipe() {
  int fds[2];
  if (::pipe2(fds, O_CLOEXEC) != 0)
    return io_error("cannot make a pipe", errno);
  return pipe_ends{unique_fd{fds[0]}, unique_fd{fds[1]}};
}

std::vector<char*> pointers(const std::vector<std::string>& texts) {
  std::vector<char*> all;
  all.reserve(texts.size() + 1);
  for (const auto& text : texts)
    all.push_back(const_cast<char*>(text.c_str()));
  all.push_back(nullptr);
  return all;
}

/// Whether the job's program or working directory is wrong, so that a retry would fail too.
bool is_path_error(int code) {
  return code == ENOENT || code == ENOTDIR || code == EISDIR || code == EACCES
         || code == ENAMETOOLONG || code == E2BIG || code == ENOEXEC || code == ELOOP;
}

/// Reports why the program cannot be run, and is gone. The first byte tells whether that is the
/// fault of the job's definition.
[[noreturn]] void fail(const char* what, bool is_permanent = false) {
  const auto* why = ::strerrordesc_np(errno);
  char text[256];
  std::size_t size = 0;
  text[size++] = static_cast<char>(is_permanent);
  for (const char* part : {what, ": ", why ? why : "unknown error"})
    while (*part && size < sizeof text)
      text[size++] = *part++;
  [[maybe_unused]] const auto n = ::write(failure_fd, text, size);
  ::_exit(127);
}

void limit(__rlimit_resource which, std::int64_t bound) {
  if (bound <= 0)
    return;
  const auto value = static_cast<rlim_t>(bound);
  const rlimit both{value, value};
  if (::setrlimit(which, &both) != 0)
    fail("cannot limit the job's resources");
}

/// Programs that use `select` break under a limit as high as that of the daemon.
void limit_open_files_softly(std::int64_t bound) {
  rlimit files{};
  if (bound <= 0 || ::getrlimit(RLIMIT_NOFILE, &files) != 0)
    return;
  files.rlim_cur = std::min(files.rlim_max, static_cast<rlim_t>(bound));
  if (::setrlimit(RLIMIT_NOFILE, &files) != 0)
    fail("cannot limit the job's descriptors");
}

/// Out of memory, the kernel should kill a job rather than the daemon or a supervisor. Where the
/// score cannot be set, the job runs all the same.
void raise_oom_score() {
  const unique_fd file{::open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC)};
  char text[16]{};
  const auto size = file ? ::pread(file.get(), text, sizeof text, 0) : -1;
  if (size <= 0)
    return;
  int inherited = 0;
  std::from_chars(text, text + size, inherited);
  const auto score = std::to_string(std::clamp(inherited + 500, 500, 1000));
  [[maybe_unused]] const auto n = ::write(file.get(), score.data(), score.size());
}

void unblock_signals() {
  sigset_t none;
  ::sigemptyset(&none);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

[[noreturn]] void become_job(const worker::step_order& order, char* const* argv,
                             char* const* fallback_argv, char** env, pid_t parent,
                             const start_hook& prepare) {
  ::setsid();
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    fail("cannot bind the job to its supervisor");
  // The supervisor may have died before it could be bound.
  if (::getppid() != parent)
    ::_exit(127);
  ::umask(static_cast<mode_t>(order.limits.umask));
  raise_oom_score();
  if (const auto* failed = prepare())
    fail(failed);
  if (::chdir(order.working_dir.c_str()) != 0)
    fail("cannot enter the working directory", is_path_error(errno));
  const rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  limit(RLIMIT_CPU, order.limits.cpu_max_seconds);
  limit(RLIMIT_FSIZE, order.limits.file_max_bytes);
  limit_open_files_softly(order.limits.open_file_soft_max);
  limit(RLIMIT_NOFILE, order.limits.open_file_max);
  limit(RLIMIT_AS, order.limits.memory_max_bytes);
  unblock_signals();
  // The program is looked up with the job's PATH.
  ::environ = env;
  ::execvp(argv[0], argv);
  if (const auto failure = errno; fallback_argv[0] && ::access(argv[0], F_OK) != 0)
    ::execvp(fallback_argv[0], fallback_argv);
  else
    errno = failure;
  fail("cannot run the program", is_path_error(errno));
}

/// The child borrows the memory of this process until it runs the program, which spares copying the
/// page tables. It allocates nothing, and changes nothing but `errno` and `environ`.
template <class Child>
[[gnu::noinline]] pid_t spawn(const Child& child) {
  const auto pid = ::vfork(); // NOLINT(clang-analyzer-security.insecureAPI.vfork)
  if (pid == 0)
    child(); // NOLINT(clang-analyzer-unix.Vfork)
  return pid;
}

/// Text of the child's failure; empty once the program runs.
std::string await_exec(int fd) {
  std::string text;
  char piece[256];
  for (;;) {
    const auto n = ::read(fd, piece, sizeof piece);
    if (n < 0 && errno == EINTR)
      continue;
    if (n <= 0)
      return text;
    text.append(piece, static_cast<std::size_t>(n));
  }
}

} // namespace

result<running_job> start_job(const worker::step_order& order) {
  return start_with_pipes([&](int out, int err) {
    return start_program(order, [&] {
      return ::dup2(out, STDOUT_FILENO) < 0 || ::dup2(err, STDERR_FILENO) < 0
               ? "cannot connect the job's pipes"
               : nullptr;
    });
  });
}

bool pass_descriptors(const std::vector<int>& fds) {
  // By way of higher numbers, so that none is overwritten before its turn.
  std::array<int, passed_max> moved{};
  for (std::size_t i = 0; i < fds.size(); ++i)
    moved.at(i) = ::fcntl(fds[i], F_DUPFD_CLOEXEC, passed_max + 1);
  for (std::size_t i = 0; i < fds.size(); ++i)
    if (::dup2(moved.at(i), static_cast<int>(i) + 1) < 0)
      return false;
  return true;
}

result<pid_t> start_program(const worker::step_order& order, const start_hook& prepare) {
  auto failure = make_pipe();
  if (!failure)
    return failure.error();
  const auto argv = pointers(order.argv);
  const auto fallback_argv = pointers(order.fallback_argv);
  auto env = pointers(order.env);
  const auto self = ::getpid();
  auto* const own_env = ::environ;
  const auto pid = spawn([&] {
    if (::dup3(failure->write.get(), failure_fd, O_CLOEXEC) < 0)
      ::_exit(127);
    become_job(order, argv.data(), fallback_argv.data(), env.data(), self, prepare);
  });
  ::environ = own_env;
  if (pid < 0)
    return io_error("cannot fork", errno);
  failure->write.reset();
  if (auto text = await_exec(failure->read.get()); !text.empty()) {
    ::waitpid(pid, nullptr, 0);
    return error{.code = ec::unprocessable,
                 .message = text.substr(1) + " (program " + order.argv.front()
                            + ", working directory " + order.working_dir + ")",
                 .reason = text.front() != 0 ? failure_reason::invalid_command
                                             : failure_reason::start_failed};
  }
  return pid;
}

result<running_job> start_with_pipes(const std::function<result<pid_t>(int out, int err)>& start) {
  auto out = make_pipe();
  auto err = make_pipe();
  for (const auto* made : {&out, &err})
    if (!*made)
      return made->error();
  const auto pid = start(out->write.get(), err->write.get());
  if (!pid)
    return pid.error();
  ::fcntl(out->read.get(), F_SETFL, O_NONBLOCK);
  ::fcntl(err->read.get(), F_SETFL, O_NONBLOCK);
  return running_job{*pid, std::move(out->read), std::move(err->read)};
}

} // namespace tutti::step
