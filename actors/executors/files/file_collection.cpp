#include "actors/executors/files/file_collection.hpp"

#include "actors/executors/files/file_system.hpp"
#include "actors/executors/process/attachments.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/state/blob.hpp"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>

// Stores what a finished job has left in its run directory: pending blobs (large values that its
// outputs refer to), the output files that match its patterns, and attachments. The job controls
// these paths and the server may have more privileges, so no link is followed out of the directory,
// and only regular files are read.
//
// Whatever is missing or cannot be stored fails the attempt. An outage of the store is reported
// separately, so that the caller can try again without running the job again.
namespace tutti::files {

namespace {

using model::file_kind;

/// Finds the files that `output_files` selects, and enters only directories that can have some.
class output_search {
public:
  output_search(int root, const std::vector<std::string>& patterns)
    : root_(root),
      patterns_(patterns) {}

  /// Searches `directory`. `selected` is true if the directory or one of its parents has matched a
  /// pattern, in which case all files below it are outputs.
  status visit(const std::string& directory, bool selected) {
    const auto opened = open_beneath(root_, directory.empty() ? "." : directory,
                                     O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (!opened)
      return worker::io_error(fmt::format("cannot open [{}]", directory), errno);
    auto names = TUTTI_TRY(worker::names_in(opened.get(), entries_left_ + 1));
    if (names.size() > entries_left_)
      return error{ec::too_large, "the patterns search too many files; use a subdirectory"};
    entries_left_ -= names.size();
    std::sort(names.begin(), names.end());
    for (const auto& name : names) {
      struct stat info = {};
      ::fstatat(opened.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW);
      const auto path = directory.empty() ? name : fmt::format("{}/{}", directory, name);
      TUTTI_TRY(add(path, S_ISDIR(info.st_mode), selected));
    }
    return unit{};
  }

  const std::vector<std::string>& paths() const { return paths_; }

  bool has_matched(const std::string& pattern) const { return matched_.contains(pattern); }

private:
  status add(const std::string& path, bool is_directory, bool selected) {
    auto may_enter = false;
    for (const auto& pattern : patterns_) {
      may_enter = may_enter || is_at_or_below(pattern, path) || may_match_below(pattern, path);
      if (pattern == path || matches_path(pattern, path)) {
        matched_.insert(pattern);
        selected = true;
      }
    }
    if (!selected && !(is_directory && may_enter))
      return unit{};
    if (!normalize_relative_path(path))
      return bad_request(fmt::format("the path {:?} is too long or has a control character", path));
    if (is_directory)
      return visit(path, selected);
    if (paths_.size() == output_files_max)
      return error{ec::too_large,
                   fmt::format("there are more than {}; put them in an archive", output_files_max)};
    paths_.push_back(path);
    return unit{};
  }

  int root_;
  const std::vector<std::string>& patterns_;
  std::size_t entries_left_ = 200'000;
  std::vector<std::string> paths_;
  std::set<std::string> matched_;
};

struct job_file {
  worker::unique_fd fd;
  bool executable = false;
  std::int64_t size = 0;
};

/// Opens a regular file below `root`. An output may be a link within the directory. An attachment
/// may not: secrets in attachments are masked in place, and a link would bypass that.
result<job_file> open_job_file(int root, const std::string& path, file_kind kind) {
  auto fd = open_beneath(root, path,
                         O_RDONLY | O_NONBLOCK | (kind == file_kind::output ? 0 : O_NOFOLLOW));
  if (!fd && (errno == EXDEV || errno == ELOOP || errno == ENOENT))
    return bad_request("it is a link that Tutti does not follow; copy the file instead");
  if (!fd && errno == EACCES)
    return bad_request("the server may not read it");
  // ENXIO comes from a socket. It falls through to "not a regular file", since `info` stays empty.
  struct stat info = {};
  if ((!fd && errno != ENXIO) || (fd && ::fstat(fd.get(), &info) != 0))
    return worker::io_error("cannot open it", errno);
  if (!S_ISREG(info.st_mode))
    return bad_request("it is not a regular file");
  return job_file{std::move(fd), (info.st_mode & S_IXUSR) != 0, info.st_size};
}

file_kind attachment_kind(const std::string& name) {
  const auto extension = lower(std::filesystem::path{name}.extension().native());
  if (extension == ".md" || extension == ".markdown")
    return file_kind::markdown;
  if (extension == ".url")
    return file_kind::link;
  if (extension == ".ipynb")
    return file_kind::notebook;
  const auto images = {".png", ".jpg", ".jpeg", ".gif", ".webp", ".svg"};
  return std::find(images.begin(), images.end(), extension) != images.end() ? file_kind::image
                                                                            : file_kind::file;
}

/// Reads a `.url` attachment. Only http and https are accepted, because other schemes could run a
/// script when the link is clicked.
result<model::step_file> read_link(const std::string& name, int fd) {
  constexpr std::size_t link_max_bytes = 2000;
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  std::string content(link_max_bytes + 1, '\0');
  const auto size = std::max<ssize_t>(0, ::read(fd, content.data(), content.size()));
  content.resize(static_cast<std::size_t>(size));
  const auto url = trimmed(std::string_view{content}.substr(
    content.starts_with(byte_order_mark) ? byte_order_mark.size() : 0));
  const auto start = lower(url);
  if (content.size() > link_max_bytes
      || (!start.starts_with("https://") && !start.starts_with("http://"))
      || std::any_of(url.begin(), url.end(), [](unsigned char byte) { return byte <= ' '; }))
    return bad_request(
      fmt::format("a link must be one http or https URL of at most {} bytes", link_max_bytes));
  return model::step_file{.name = name.substr(0, name.rfind('.')),
                          .kind = file_kind::link,
                          .link = std::string{url}};
}

class file_collector {
public:
  file_collector(const file_plan& plan, const file_transfer& transfer)
    : plan_(plan),
      transfer_(transfer) {}

  collected_files take() { return {std::move(report_), std::move(outage_)}; }

  /// Stores the values that the job has left in files named by their SHA-256. The job's outputs
  /// refer to them, so the attempt fails unless all are stored.
  void store_pending_blobs(int out) {
    constexpr std::size_t pending_blobs_max = 100'000;
    const auto directory = open_beneath(out, pending_blobs_directory,
                                        O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    const auto names = directory ? worker::names_in(directory.get(), pending_blobs_max + 1)
                                 : worker::io_error("cannot open their directory", errno);
    if (!names || names->size() > pending_blobs_max)
      return set_failure("the values of the step",
                         names ? error{ec::too_large, "there are too many"} : names.error());
    for (const auto& name : *names) {
      const auto file = store(directory.get(), name, file_kind::file);
      if (!file || file->sha256 != name)
        return set_failure("a value of the step",
                           file ? bad_request("its file does not match its digest") : file.error());
    }
  }

  bool has_failed() const { return !report_.message.empty(); }

  /// A job that has failed keeps its own failure, and the attachments that can be stored.
  void store_attachments(int root, bool succeeded) {
    auto listed = worker::attachment_names(root);
    if (!listed)
      return report_loss(fmt::format("Cannot store the attachments in $TUTTI_ATTACHMENTS: {}",
                                     listed.error().message));
    auto& names = *listed;
    if (names.size() > attachments_max)
      report_loss(fmt::format("The step has {} attachments, and at most {} are stored; put them in "
                              "an archive",
                              names.size(), attachments_max));
    names.resize(std::min(names.size(), attachments_max));
    for (const auto& name : names) {
      auto file = normalize_relative_path(name) ? store(root, name, attachment_kind(name))
                                                : bad_request("its name has a control character");
      if (file) {
        report_.files.push_back(std::move(*file));
        continue;
      }
      const auto what = fmt::format("the attachment {:?}", name);
      if (!is_permanent(file.error()) && succeeded && !has_failed())
        return set_failure(what, file.error());
      report_loss(fmt::format("Cannot store {}: {}", what, file.error().message));
      if (!is_permanent(file.error()))
        return;
    }
  }

  void store_outputs(const std::string& work_dir) {
    const auto root = open_directory(work_dir);
    if (!root)
      return fail("the output files", root.error());
    output_search search{root->get(), plan_.outputs};
    if (const auto searched = search.visit({}, false); !searched)
      return fail("the output files", searched.error());
    const auto& paths = search.paths();
    for (const auto& required : plan_.required_outputs)
      if (std::none_of(paths.begin(), paths.end(),
                       [&](const auto& path) { return is_at_or_below(path, required); }))
        return report_missing(required, ", and another step reads it");
    for (const auto& pattern : plan_.outputs) {
      if (search.has_matched(pattern))
        continue;
      if (pattern.find_first_of("*?") == std::string::npos)
        return report_missing(pattern, "; for an optional file, write a pattern with *");
      warn(fmt::format("No file in the working directory matches the output file [{}]", pattern));
    }
    std::vector<model::step_file> files;
    for (const auto& path : paths) {
      auto file = store(root->get(), path, file_kind::output);
      if (file)
        files.push_back(std::move(*file));
      else if (!has_failed())
        fail(fmt::format("the output file [{}]", path), file.error());
      if (has_failed())
        return;
    }
    report_.files.insert(report_.files.begin(), files.begin(), files.end());
  }

private:
  result<model::step_file> store(int root, const std::string& path, file_kind kind) {
    const auto file = TUTTI_TRY(open_job_file(root, path, kind));
    if (kind == file_kind::link)
      return read_link(path, file.fd.get());
    const auto blob = transfer_.upload(plan_.scope, file.fd.get());
    if (!blob && is_outage(blob.error()))
      outage_ = blob.error().message;
    // A small file that is rejected as too large means that other runs have filled the shard. That
    // fails the attempt, even if no step reads the file.
    if (!blob && kind == file_kind::output && blob.error().code == ec::too_large
        && file.size <= engine::row_blob_max_bytes)
      set_failure(fmt::format("the output file [{}]", path), blob.error());
    TUTTI_TRY(blob);
    return model::step_file{.name = path,
                            .kind = kind,
                            .sha256 = blob->sha256,
                            .size = blob->size,
                            .executable = file.executable};
  }

  void report_missing(const std::string& path, std::string_view ending) {
    report_.failure = model::file_failure::missing_output;
    report_.message = fmt::format("The step did not write the output file [{}] in its working "
                                  "directory ($TUTTI_WORK_DIR){}",
                                  path, ending);
  }

  void warn(std::string message) {
    constexpr std::size_t warnings_max = 10;
    if (report_.warnings.size() < warnings_max)
      report_.warnings.push_back(std::move(message));
  }

  /// The first loss fails an attempt that has otherwise succeeded.
  void report_loss(std::string message) {
    if (report_.lost_output.empty())
      report_.lost_output = message;
    warn(std::move(message));
  }

  /// Reports that output files could not be stored. If no other step reads them, a permanent error
  /// is only a loss, which a step that skips itself can bear.
  void fail(const std::string& what, const error& cause) {
    if (is_permanent(cause) && plan_.required_outputs.empty())
      return report_loss(fmt::format("Cannot store {}: {}", what, cause.message));
    set_failure(what, cause);
  }

  void set_failure(const std::string& what, const error& cause) {
    report_.failure = is_permanent(cause) ? model::file_failure::invalid_files
                                          : model::file_failure::store_unavailable;
    report_.message = fmt::format("Cannot store {}: {}", what, cause.message);
  }

  const file_plan& plan_;
  const file_transfer& transfer_;
  std::string outage_;
  model::job_file_report report_;
};

} // namespace

bool has_attachments(const std::string& run_folder) {
  const auto directory = open_directory(run_folder + "/" + worker::file_name::out);
  if (!directory)
    return false;
  // A directory that cannot be listed fails the step.
  const auto names = worker::attachment_names(directory->get());
  return !names || !names->empty();
}

bool has_pending_blobs(const std::string& run_folder) {
  struct stat info = {};
  const auto path = fmt::format("{}/{}/{}", run_folder, worker::file_name::out,
                                pending_blobs_directory);
  return ::lstat(path.c_str(), &info) == 0 || errno != ENOENT;
}

collected_files collect_files(const std::string& run_folder, const file_plan& plan, bool succeeded,
                              const file_transfer& transfer) {
  file_collector collector{plan, transfer};
  const auto out = open_directory(run_folder + "/" + worker::file_name::out);
  if (succeeded && plan.may_leave_blobs && has_pending_blobs(run_folder))
    collector.store_pending_blobs(out ? out->get() : -1);
  if (succeeded && !plan.outputs.empty() && !collector.has_failed())
    collector.store_outputs(plan.output_directory.empty()
                              ? run_folder + "/" + worker::file_name::work
                              : plan.output_directory);
  if (out)
    collector.store_attachments(out->get(), succeeded);
  return collector.take();
}

} // namespace tutti::files
