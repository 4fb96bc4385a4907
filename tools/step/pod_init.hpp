#pragma once

#include <span>

namespace tutti::step {

/// Process 1 of the container of an executor pod. It starts `tuttid` with the libraries that were
/// installed beside it, forwards SIGTERM, and reaps orphans. Returns the executor's exit code.
int run_pod_init(std::span<char* const> options);

} // namespace tutti::step
