#pragma once

#include "runtime/base/ordered_map.hpp"
#include "tools/ctl/output/diagnostics.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

/// Reads a crontab as Vixie cron and cronie do.
namespace tutti::ctl {

struct crontab_entry {
  std::size_t line = 0;
  std::string comment{};  ///< the comment line directly above
  std::string schedule{}; ///< five fields or an `@` form, as they are written
  std::string user{};     ///< only in the system format
  std::string command{};
  std::string input{};                  ///< standard input: the text after the first `%`
  ordered_map<std::string> variables{}; ///< those that are set above the line
};

struct crontab {
  std::vector<crontab_entry> entries{};
  std::vector<diagnostic> errors{}; ///< one for each line that is left out
};

/// @param system each entry names a user before its command
crontab read_crontab(std::string_view text, bool system);

} // namespace tutti::ctl
