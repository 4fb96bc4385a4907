#include "actors/executors/files/bundle_exclusions.hpp"

#include "runtime/base/embedded_file.hpp"
#include "runtime/base/text.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value_to.hpp>

#include <algorithm>
#include <span>

// Classifies the files that a bundle should not contain: generated files, installed environments,
// and files that may hold credentials. A bundle is uploaded and readable by others, so packing a
// stray key would leak it. The main patterns come from one JSON file that all packers share, so
// they agree.
namespace tutti {

std::span<const embedded_file> bundle_exclusion_files();

} // namespace tutti

namespace tutti::files {

bundle_exclusions::bundle_exclusions() {
  namespace json = boost::json;
  const auto lists = json::parse(bundle_exclusion_files().front().bytes);
  for (const auto& pattern : lists.at("generated").as_array())
    generated_.add(pattern.as_string(), "/");
  for (const auto& pattern : lists.at("credentials").as_array())
    credentials_.add(pattern.as_string(), "/");
  sensitive_ = credentials_;
  for (const auto& pattern : lists.at("sensitive").as_array())
    sensitive_.add(pattern.as_string(), "/");
  settings_ = json::value_to<std::vector<std::string>>(lists.at("settings"));
  for (const auto& names : lists.at("installation_markers").as_array())
    installation_markers_.push_back(json::value_to<std::vector<std::string>>(names));
}

bool bundle_exclusions::is_generated(const std::filesystem::path& path, bool is_directory) const {
  return generated_.ignores(path.native(), is_directory) == true;
}

bool bundle_exclusions::is_installation(const std::filesystem::path& directory) const {
  const auto has_all = [&](const std::vector<std::string>& names) {
    return std::ranges::all_of(names, [&](const std::string& name) {
      std::error_code unreadable;
      return std::filesystem::exists(directory / name, unreadable);
    });
  };
  return std::ranges::any_of(installation_markers_, has_all);
}

bool bundle_exclusions::may_hold_credentials(const std::filesystem::path& path,
                                             bool is_directory) const {
  return credentials_.ignores(path.native(), is_directory) == true;
}

bool bundle_exclusions::resembles_credentials(const std::filesystem::path& path,
                                              bool is_directory) const {
  return sensitive_.ignores(lower(path.native()), is_directory) == true;
}

bool bundle_exclusions::is_setting(const std::filesystem::path& file) const {
  return std::ranges::count(settings_, file.filename().native()) > 0;
}

} // namespace tutti::files
