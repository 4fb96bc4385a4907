#include "actors/executors/files/bundle_packing.hpp"

#include "actors/executors/blobs/sha256.hpp"
#include "actors/executors/files/bundle_archive.hpp"
#include "actors/executors/files/bundle_exclusions.hpp"
#include "actors/executors/files/file_system.hpp"
#include "actors/executors/files/git_index.hpp"
#include "actors/executors/files/ignore_rules.hpp"
#include "actors/executors/files/project_directory.hpp"
#include "runtime/base/relative_path.hpp"
#include "runtime/model/blob.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

// Selects the files of a project directory, and packs them as a code bundle. `.tuttiignore` has the
// last word. Without a rule there, a file is left out if Git ignores it, or if it is generated,
// looks like a credential, or belongs to an installed environment.
//
// Everyone who can view the workflow can download its bundle, and no name tells whether a file is
// a key. So a remaining file must also be tracked by Git, or named by `.tuttiignore` or the
// definition. Where Git tracks nothing, the other files are packed but *undecided*, and the push
// keeps them from a shared server. test/fixtures/packing.json has the cases for all packers.
//
// Omissions that no ignore file explains are returned, so that the user is told. Files are visited
// in sorted order, which keeps the digest stable.
namespace tutti::files {

namespace {

namespace fs = std::filesystem;

/// Lists the files of a bundle in a fixed order. Rules see absolute paths.
class bundle_selection {
public:
  bundle_selection(fs::path root, bundle_target target, std::set<std::string> named)
    : root_(std::move(root)),
      target_(target),
      named_(std::move(named)) {}

  /// Reads the index and the rules of the repository around the root.
  status read_repository() {
    std::error_code failure;
    std::vector<fs::path> parents;
    auto top = root_;
    while (!fs::exists(top / ".git", failure)) {
      if (top == top.parent_path())
        return unit{};
      top = parents.emplace_back(top.parent_path());
    }
    if (target_ == bundle_target::any_server)
      tracked_ = tracked_files(top);
    const std::string prefix = root_ / "";
    std::erase_if(tracked_, [&](const std::string& path) { return !path.starts_with(prefix); });
    TUTTI_TRY(read_rules(git_, top, ".git/info/exclude"));
    for (auto parent = parents.rbegin(); parent != parents.rend(); ++parent) {
      TUTTI_TRY(read_rules(git_, *parent, ".gitignore"));
      TUTTI_TRY(read_rules(naming_, *parent, ".tuttiignore"));
    }
    return unit{};
  }

  status visit(const fs::path& directory) {
    for (const auto& read :
         {read_rules(git_, directory, ".gitignore"), read_rules(own_, directory, ".tuttiignore"),
          read_rules(naming_, directory, ".tuttiignore")})
      TUTTI_TRY(read);
    std::error_code failure;
    std::vector<fs::path> children;
    for (fs::directory_iterator entry{directory, failure};
         !failure && entry != fs::directory_iterator{}; entry.increment(failure))
      children.push_back(entry->path());
    if (failure)
      return error{ec::io,
                   fmt::format("cannot read {}: {}", directory.native(), failure.message())};
    std::sort(children.begin(), children.end());
    for (const auto& child : children)
      TUTTI_TRY(add(child));
    return unit{};
  }

  result<packed_bundle> pack() {
    if (target_ == bundle_target::in_place) {
      entries_.push_back({in_place_bundle_file, root_.native() + '\0' + root_.native() + '\0'});
      entries_.push_back({".tutti/file-states", file_states_.finish()});
      left_out_.clear();
    }
    if (entries_.empty())
      return bad_request(
        fmt::format("{} has no files to pack, or all are ignored", root_.native()));
    auto bytes = TUTTI_TRY(write_archive(entries_));
    if (std::ssize(bytes) > model::bundle_max_bytes)
      return too_large(fmt::format("{} MiB compressed", model::bundle_max_bytes >> 20U), {});
    auto digest = blobs::sha256_hex(bytes);
    return packed_bundle{std::move(bytes),     std::move(digest),     entries_.size(),
                         std::move(left_out_), std::move(untracked_), std::move(undecided_)};
  }

private:
  static status read_rules(ignore_rules& rules, const fs::path& directory, const char* name) {
    constexpr std::size_t rules_max_bytes = 1 << 20;
    const auto text = read_small_file(directory / name, rules_max_bytes);
    // PowerShell writes UTF-16. No rule would match, so the files that it lists would be uploaded.
    if (text && std::string_view{name} == ".tuttiignore" && text->find('\0') != std::string::npos)
      return bad_request("cannot read " + (directory / name).string()
                         + ": it is not UTF-8 text; save it as UTF-8");
    if (text)
      rules.add(*text, directory / "");
    return text || text.error().code == ec::not_found ? status{unit{}} : text.error();
  }

  bool is_left_out(const fs::path& path, const std::string& name, bool is_directory) {
    // `chosen` is what `.tuttiignore` says: true to ignore, false to include with `!`, or nothing.
    const auto chosen = own_.ignores(path.native(), is_directory);
    // That rule decides, with one exception. To include a directory, the rule must name it, because
    // a general rule such as `!*/` does not ask for an environment or for `.ssh`.
    if (chosen && (*chosen || !is_directory || own_.includes_by_name(path.native(), true)))
      return *chosen;
    const auto is_generated = exclusions_.is_generated(path, is_directory);
    // What Git ignores, and what is generated, is left out silently. Later omissions are reported.
    if (!chosen && (is_generated || git_.ignores(path.native(), is_directory) == true))
      return true;
    if (!is_generated && !exclusions_.may_hold_credentials(path, is_directory)
        && !(is_directory && exclusions_.is_installation(path)))
      return false;
    left_out_.push_back(name);
    return true;
  }

  bool is_named(const fs::path& file, const std::string& name) const {
    if (named_.contains(name) || exclusions_.is_setting(file)
        || naming_.ignores(file.native(), false) == false)
      return true;
    for (auto above = file.parent_path(); above.has_relative_path(); above = above.parent_path())
      if (naming_.includes_by_name(above.native(), true))
        return true;
    return false;
  }

  status add(const fs::path& path) {
    std::error_code failure;
    const auto info = fs::symlink_status(path, failure);
    const std::string name = path.lexically_relative(root_);
    if (fs::is_other(info) || is_left_out(path, name, fs::is_directory(info)))
      return unit{};
    if (target_ == bundle_target::any_server && !fs::is_directory(info)
        && !tracked_.contains(path.native()) && !is_named(path, name)) {
      if (!tracked_.empty()) {
        untracked_.push_back(name);
        return unit{};
      }
      undecided_.push_back(name);
    }
    if (!normalize_relative_path(name))
      return bad_request(fmt::format("the path {:?} is too long or has a control character; rename "
                                     "it or add it to .tuttiignore",
                                     name));
    if (fs::is_directory(info))
      return visit(path);
    if (target_ == bundle_target::in_place && (!name.ends_with(".py") || fs::is_symlink(info))) {
      file_states_.add(fmt::format("{:?} {} {}", name, fs::file_size(path, failure),
                                   fs::last_write_time(path, failure).time_since_epoch().count()));
      return unit{};
    }
    if (entries_.size() == bundle_entries_max)
      return too_large(fmt::format("{} files", bundle_entries_max), {});
    if (fs::is_symlink(info))
      return add_link(name, fs::read_symlink(path, failure));
    auto content = read_small_file(path, static_cast<std::size_t>(bytes_left_));
    if (!content && content.error().code == ec::too_large)
      return too_large(fmt::format("{} MiB", bundle_unpacked_max_bytes >> 20U), name);
    TUTTI_TRY(content);
    bytes_left_ -= std::ssize(*content);
    const auto executable = (info.permissions() & fs::perms::owner_exec) != fs::perms::none;
    entries_.push_back({name, std::move(*content), executable});
    return unit{};
  }

  status add_link(const std::string& name, const std::string& target) {
    if (!link_stays_inside(name, target))
      return bad_request(fmt::format("the link {:?} leads outside the bundle, to {:?}; replace it "
                                     "with a copy or add it to .tuttiignore",
                                     name, target));
    entries_.push_back({.path = name, .content = target, .link = true});
    return unit{};
  }

  /// `largest` is the file that did not fit, or empty.
  error too_large(const std::string& limit, std::string largest) {
    constexpr std::size_t named_max = 3;
    std::stable_sort(entries_.begin(), entries_.end(), [](const auto& left, const auto& right) {
      return left.content.size() > right.content.size();
    });
    for (std::size_t i = 0; i < std::min(named_max, entries_.size()); ++i)
      largest.append(largest.empty() ? "" : ", ").append(entries_[i].path);
    return {ec::too_large,
            fmt::format("the bundle of {} exceeds the limit of {}. Its largest files are {}; list "
                        "what the steps do not need in .tuttiignore",
                        root_.native(), limit, largest)};
  }

  fs::path root_;
  bundle_target target_;
  std::set<std::string> named_;
  /// The absolute paths of the tracked files below the root.
  std::set<std::string> tracked_;
  blobs::sha256_hasher file_states_;
  /// The rules of `.gitignore` files, and in `own_` those of `.tuttiignore` files.
  ignore_rules git_;
  ignore_rules own_;
  /// `own_` and the `.tuttiignore` files above the root, which can name files but exclude none.
  ignore_rules naming_;
  bundle_exclusions exclusions_;
  std::vector<archive_entry> entries_;
  std::vector<std::string> left_out_;
  std::vector<std::string> untracked_;
  std::vector<std::string> undecided_;
  std::int64_t bytes_left_ = bundle_unpacked_max_bytes;
};

} // namespace

result<packed_bundle> pack_bundle(const std::filesystem::path& directory, bundle_target target,
                                  const std::set<std::string>& named) {
  std::error_code failure;
  const auto root = fs::canonical(directory, failure);
  if (failure || !fs::is_directory(root, failure))
    return error{ec::not_found, fmt::format("there is no directory {}", directory.native())};
  bundle_selection selection{root, target, named};
  TUTTI_TRY(selection.read_repository());
  TUTTI_TRY(selection.visit(root));
  return selection.pack();
}

} // namespace tutti::files
