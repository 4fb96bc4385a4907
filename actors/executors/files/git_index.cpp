#include "actors/executors/files/git_index.hpp"

#include "actors/executors/files/file_system.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

// Reads the names in a checkout's index, whose format gitformat-index(5) describes. CI jobs often
// run in an image without Git, or as another user than the owner of the checkout, which Git
// rejects. A push from there must still pack the tracked files.
namespace tutti::files {

namespace {

struct index_entry {
  std::string name;
  bool is_submodule = false;
};

class index_parser {
public:
  index_parser(std::string_view bytes, std::size_t hash_bytes)
    : rest_(bytes),
      hash_bytes_(hash_bytes) {}

  /// Empty if the index is damaged or has an unknown form.
  std::vector<index_entry> entries() {
    const auto signature = take(4);
    const auto version = number(4);
    if (signature != "DIRC" || version < 2 || version > 4)
      return {};
    std::vector<index_entry> all;
    for (auto count = number(4); count > 0 && !is_damaged_; --count)
      all.push_back(next_entry(version == 4, all.empty() ? std::string{} : all.back().name));
    while (!is_damaged_ && rest_.size() > hash_bytes_) {
      // With this extension, most names are in another file.
      if (take(4) == "link")
        return {};
      take(number(4));
    }
    return is_damaged_ || rest_.size() < hash_bytes_ ? std::vector<index_entry>{} : all;
  }

private:
  /// With `has_prefixes`, a name continues the previous one, without its last bytes. Otherwise null
  /// bytes pad the entry to a multiple of eight.
  index_entry next_entry(bool has_prefixes, std::string name) {
    constexpr std::size_t bytes_before_mode = 24;
    constexpr std::size_t bytes_after_mode = 12;
    constexpr std::size_t submodule_mode = 0160000;
    constexpr std::size_t has_extended_flags = 0x4000;
    const auto start = rest_.size();
    take(bytes_before_mode);
    const auto mode = number(4);
    take(bytes_after_mode + hash_bytes_);
    if ((number(2) & has_extended_flags) != 0)
      take(2);
    const auto removed = has_prefixes ? varint() : name.size();
    is_damaged_ = is_damaged_ || removed > name.size();
    name.resize(name.size() - std::min(removed, name.size()));
    name += take(rest_.find('\0'));
    take(has_prefixes ? 1 : 8 - ((start - rest_.size()) % 8));
    return {std::move(name), mode == submodule_mode};
  }

  std::string_view take(std::size_t count) {
    is_damaged_ = is_damaged_ || count > rest_.size();
    const auto taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::size_t number(std::size_t bytes) {
    std::size_t value = 0;
    for (const auto byte : take(bytes))
      value = (value << 8U) | static_cast<unsigned char>(byte);
    return value;
  }

  std::size_t varint() {
    auto byte = number(1);
    auto value = byte & 0x7FU;
    while ((byte & 0x80U) != 0) {
      byte = number(1);
      value = ((value + 1) << 7U) | (byte & 0x7FU);
    }
    return value;
  }

  std::string_view rest_;
  std::size_t hash_bytes_;
  bool is_damaged_ = false;
};

/// Empty if the file cannot be read.
std::string git_file(const std::filesystem::path& path) {
  constexpr std::size_t max_bytes = std::size_t{1} << 30U;
  auto content = read_small_file(path, max_bytes);
  return content ? *std::move(content) : std::string{};
}

/// The directory that the file `pointer` names after `prefix`, or else `fallback`.
std::filesystem::path linked_git_directory(const std::filesystem::path& pointer,
                                           std::string_view prefix,
                                           const std::filesystem::path& fallback) {
  const auto text = git_file(pointer);
  const auto line = text.substr(0, text.find_first_of("\r\n"));
  return line.size() > prefix.size() && line.starts_with(prefix)
           ? pointer.parent_path() / line.substr(prefix.size())
           : fallback;
}

std::vector<index_entry> read_git_index(const std::filesystem::path& top) {
  // In a worktree or a submodule, `.git` is a file.
  const auto directory = linked_git_directory(top / ".git", "gitdir: ", top / ".git");
  const auto common = linked_git_directory(directory / "commondir", "", directory);
  auto config = lower(git_file(common / "config"));
  std::erase_if(config, [](char byte) { return byte == ' ' || byte == '\t'; });
  const auto has_sha256 = config.find("\nobjectformat=sha256") != std::string::npos;
  const auto index = git_file(directory / "index");
  return index_parser{index, has_sha256 ? 32U : 20U}.entries();
}

} // namespace

std::set<std::string> tracked_files(const std::filesystem::path& top) {
  std::set<std::string> paths;
  for (std::vector<std::filesystem::path> checkouts{top}; !checkouts.empty();) {
    const auto checkout = std::move(checkouts.back());
    checkouts.pop_back();
    for (const auto& [name, is_submodule] : read_git_index(checkout)) {
      const auto path = checkout / name;
      std::error_code missing;
      if (!is_submodule)
        paths.insert(path.native());
      // A link in the place of a submodule could lead in a circle.
      else if (normalize_relative_path(name) && std::filesystem::canonical(path, missing) == path)
        checkouts.push_back(path);
    }
  }
  return paths;
}

} // namespace tutti::files
