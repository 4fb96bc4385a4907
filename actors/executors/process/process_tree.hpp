#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::worker {

/// Signals all that descends from this process, except members of a process group (0: none).
/// Safe against reused process ids.
/// @pre the caller is a child subreaper and single-threaded, so that nothing can leave the tree
void signal_descendants(int signal, pid_t except_group = 0);

std::vector<pid_t> list_descendants();

/// The program names of the living descendants of this process that belong to a session.
std::vector<std::string> programs_in_session(pid_t session);

/// The resident memory of a process that no file backs. Pages that it shares with forks count in
/// proportion, if the kernel shows that. 0 if the process is gone.
std::int64_t anonymous_bytes_of(pid_t pid);

/// Kills all processes that were started with `mark` ("NAME=value") in their environment,
/// except this one, until none is left or `rounds` are over.
/// @returns whether none is left
bool kill_marked(const std::string& mark, int rounds);

} // namespace tutti::worker
