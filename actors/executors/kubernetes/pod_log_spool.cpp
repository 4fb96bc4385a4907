#include "actors/executors/kubernetes/pod_log_spool.hpp"

#include "actors/executors/files/log_archive.hpp"
#include "actors/executors/process/tree_removal.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <thread>

namespace tutti::remote {

std::shared_ptr<pod_log_spool> pod_log_spool::open(const pod_log_store& store) {
  if (!store.is_enabled())
    return nullptr;
  ::mkdir(store.directory.c_str(), 0700);
  auto path = store.directory + "/pod-log-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr)
    return nullptr;
  auto folder = worker::run_folder::open(path);
  return folder ? std::make_shared<pod_log_spool>(store, std::move(*folder)) : nullptr;
}

pod_log_spool::pod_log_spool(pod_log_store store, worker::run_folder folder)
  : store_(std::move(store)),
    folder_(std::move(folder)),
    writer_(folder_.fd(), "stdout",
            std::min(worker::job_limits{}.segment_bytes, store_.max_bytes / 4), store_.max_bytes) {}

pod_log_spool::~pod_log_spool() {
  // The next start of the node removes what is left.
  (void)worker::remove_tree(folder_.path());
}

result<model::log_archive> pod_log_spool::store(const std::string& uuid,
                                                const model::blob_scope& scope) const {
  if (writer_.unwritten() > 0)
    return error{ec::unavailable, "the disk of the node is failing"};
  const auto segments = TUTTI_TRY(worker::attempt_files::open(folder_.path()));
  const auto read = [&](bool of_stderr, std::int64_t offset, std::int64_t limit) {
    return actors::to_log_piece(
      worker::read_segments(segments, of_stderr ? "stderr" : "stdout", offset, limit));
  };
  const auto pause = [](std::chrono::milliseconds backoff) {
    std::this_thread::sleep_for(backoff);
    return true;
  };
  if (!store_.is_failing())
    if (auto stored
        = actors::store_log_archive(read, uuid, folder_.path() + "/archive", scope,
                                    {*store_.blobs, pause, files::first_upload_timeout}))
      return stored;
  return store_.deferred->add(read, uuid, scope);
}

} // namespace tutti::remote
