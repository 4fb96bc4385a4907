#pragma once

#include <optional>
#include <string>
#include <vector>

namespace tutti::worker {

struct job_spec;

} // namespace tutti::worker

/// The Python packages that data steps need; see `drivers.json` in sdk/python/src/tutti/_data.
namespace tutti::files {

struct driver_group {
  std::string name{};
  std::vector<std::string> kinds{};        ///< of the connections that need it
  std::vector<std::string> requirements{}; ///< `name[extra]>=version`
  std::vector<std::string> pins{};         ///< `name==version ; marker`, with all dependencies
  std::vector<std::string> modules{};      ///< to import in a warm parent
};

const std::vector<driver_group>& driver_groups();

/// The lists of all groups that a job needs; nothing if it needs none.
std::optional<driver_group> drivers_of(const worker::job_spec& spec);

/// The text of a `pylock.toml` with only the packages of these drivers.
std::string lock_of(const driver_group& drivers);

/// Whether a `pylock.toml` or `uv.lock` has a package for each requirement.
bool lock_has_drivers(const std::string& lock, const driver_group& drivers);

} // namespace tutti::files
