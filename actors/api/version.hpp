#pragma once

namespace tutti::actors {

/// Of the programs, for people. The build generates the definition from version.txt.
extern const char* const program_version;

} // namespace tutti::actors
