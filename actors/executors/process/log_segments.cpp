#include "actors/executors/process/log_segments.hpp"

#include "actors/executors/process/run_folder.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <limits>
#include <vector>

namespace tutti::worker {

namespace {

constexpr std::int64_t time_mark_bytes = 32;
constexpr std::int64_t time_mark_half = time_mark_bytes / 2;

std::string segment_name(const std::string& stream, std::int64_t index) {
  return stream + "." + std::to_string(index);
}

std::vector<std::int64_t> segment_indices(const attempt_files& files, const std::string& stream) {
  std::vector<std::int64_t> indices;
  const auto prefix = stream + ".";
  for (const auto& name : files.names()) {
    if (!name.starts_with(prefix))
      continue;
    std::int64_t index = 0;
    const auto* last = name.data() + name.size();
    const auto [end, failure] = std::from_chars(name.data() + prefix.size(), last, index);
    if (failure == std::errc{} && end == last && index >= 0)
      indices.push_back(index);
  }
  std::sort(indices.begin(), indices.end());
  return indices;
}

/// Offsets and times of `count` marks from the one with this index on.
std::vector<std::int64_t> read_time_marks(const attempt_files& files, const std::string& name,
                                          std::int64_t index, std::int64_t count) {
  const auto text = files.read(name, index * time_mark_bytes, count * time_mark_bytes);
  const auto bytes = text ? std::ssize(*text) / time_mark_bytes * time_mark_bytes : 0;
  std::vector<std::int64_t> numbers;
  for (std::int64_t at = 0; at < bytes; at += time_mark_half)
    std::from_chars(text->data() + at, text->data() + at + time_mark_half, numbers.emplace_back());
  return numbers;
}

/// The marks that tell the time of each byte of the chunk.
std::vector<std::int64_t> time_marks_of(const attempt_files& files, const std::string& stream,
                                        const log_chunk& chunk) {
  const auto name = stream + ".times";
  const auto count_up_to = [&](std::int64_t offset) {
    std::int64_t low = 0;
    for (auto high = files.size(name) / time_mark_bytes; low < high;) {
      const auto middle = (low + high) / 2;
      const auto mark = read_time_marks(files, name, middle, 1);
      if (!mark.empty() && mark.front() <= offset)
        low = middle + 1;
      else
        high = middle;
    }
    return low;
  };
  const auto first = std::max<std::int64_t>(0, count_up_to(chunk.offset) - 1);
  return read_time_marks(files, name, first, count_up_to(chunk.next_offset - 1) - first);
}

} // namespace

segment_writer::segment_writer(int folder, std::string stream, std::int64_t segment_bytes,
                               std::int64_t max_bytes)
  : folder_(folder),
    stream_(std::move(stream)),
    segment_bytes_(std::max<std::int64_t>(1, segment_bytes)),
    newest_kept_(std::max<std::int64_t>(1, max_bytes / segment_bytes_ - 1)) {}

void segment_writer::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto room = static_cast<std::size_t>(segment_bytes_ - size_ % segment_bytes_);
    const auto piece = bytes.substr(0, std::min(room, bytes.size()));
    if (!file_ && !open_segment())
      break;
    const auto n = ::write(file_.get(), piece.data(), piece.size());
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0)
      break;
    size_ += n;
    bytes.remove_prefix(static_cast<std::size_t>(n));
    if (size_ % segment_bytes_ == 0)
      file_.reset();
  }
  dropped_ += static_cast<std::int64_t>(bytes.size());
  unwritten_ += std::ssize(bytes);
}

void segment_writer::mark_time(std::int64_t time_ms) {
  if (std::abs(time_ms - marked_ms_) < (std::int64_t{10} << (mark_count_ / 8192)))
    return;
  marked_ms_ = time_ms;
  if (!times_)
    times_.reset(::openat(folder_, (stream_ + ".times").c_str(),
                          O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  std::array<char, time_mark_bytes> line{};
  line.fill(' ');
  std::to_chars(line.data(), &line[time_mark_half - 1], size_);
  std::to_chars(&line[time_mark_half], &line.back(), time_ms);
  line.back() = '\n';
  if (::pwrite(times_.get(), line.data(), line.size(), mark_count_ * time_mark_bytes)
      == time_mark_bytes)
    ++mark_count_;
}

bool segment_writer::open_segment() {
  const auto index = size_ / segment_bytes_;
  const auto name = segment_name(stream_, index);
  file_.reset(
    ::openat(folder_, name.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file_)
    return false;
  const auto victim = index - newest_kept_;
  if (victim >= 1 && ::unlinkat(folder_, segment_name(stream_, victim).c_str(), 0) == 0)
    dropped_ += segment_bytes_;
  return true;
}

result<log_chunk> read_segments(const attempt_files& files, const std::string& stream,
                                std::int64_t offset, std::int64_t limit) {
  if (offset < 0 || limit < 1)
    return error{ec::bad_request,
                 "log offset " + std::to_string(offset) + " and limit " + std::to_string(limit)
                   + " must not be negative, and the limit not 0",
                 {}};
  limit = std::min(limit, log_chunk_max_bytes);
  const auto indices = segment_indices(files, stream);
  if (!indices.empty() && indices.front() != 0)
    return error{ec::corrupt, "log " + stream + " has lost its first segment", {}};
  log_chunk chunk;
  chunk.offset = chunk.next_offset = offset;
  // Only full segments have a successor, so the first one tells the size of all.
  const auto segment_bytes = indices.size() > 1
                               ? std::max<std::int64_t>(1, files.size(stream + ".0"))
                               : std::numeric_limits<std::int64_t>::max();
  for (const auto index : indices) {
    const auto begin = index == 0 ? 0 : index * segment_bytes;
    const auto behind = chunk.next_offset - begin;
    if (behind >= segment_bytes)
      continue;
    if (behind < 0 && !chunk.data.empty())
      break;
    if (behind < 0) {
      chunk.offset = chunk.next_offset = begin;
      chunk.skipped = begin - offset;
    }
    const auto want = std::min(limit - static_cast<std::int64_t>(chunk.data.size()),
                               segment_bytes - std::max<std::int64_t>(0, behind));
    if (want == 0)
      break;
    const auto piece = files.read(segment_name(stream, index), std::max<std::int64_t>(0, behind),
                                  want);
    if (!piece)
      return piece.error();
    chunk.data += *piece;
    chunk.next_offset = chunk.offset + static_cast<std::int64_t>(chunk.data.size());
  }
  if (!indices.empty()) {
    const auto last = indices.back();
    chunk.size = (last == 0 ? 0 : last * segment_bytes) + files.size(segment_name(stream, last));
    chunk.at_end = chunk.next_offset >= chunk.size;
  }
  if (!chunk.data.empty())
    chunk.time_marks = time_marks_of(files, stream, chunk);
  return chunk;
}

} // namespace tutti::worker
