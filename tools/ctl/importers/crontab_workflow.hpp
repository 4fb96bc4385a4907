#pragma once

#include "runtime/base/error.hpp"
#include "tools/ctl/importers/crontab_reader.hpp"

#include <string>
#include <vector>

namespace tutti::ctl {

/// What cron takes from the machine, and not from the crontab.
struct crontab_context {
  std::string owner{};
  std::string timezone{};
  std::string account{}; ///< that runs the command
  std::string home{};    ///< of that account; empty if it is unknown
};

/// A name for the entry, taken from the program that it runs: `export` for `/opt/export.sh -v`.
std::string crontab_entry_name(const crontab_entry& entry);

/// The strict YAML of a workflow that behaves like the entry. Adds to `warnings` where it does not.
result<std::string> crontab_workflow(const std::string& id, const crontab_entry& entry,
                                     const crontab_context& context,
                                     std::vector<std::string>& warnings);

} // namespace tutti::ctl
