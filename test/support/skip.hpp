#pragma once

#include <string>

/// Reports that the current test case cannot run. The caller returns afterwards.
///
/// The program then lists its skips and exits with 77, which CTest reports as skipped. With
/// TUTTI_STRICT_SKIPS set, as in CI, a skip that the machine does not force fails the case.
namespace tutti::test {

/// The machine lacks something that our scripts cannot install, such as a kernel feature.
/// On GitHub Actions, our workflows set up the machine, so the skip counts as avoidable.
void skip_unsupported(const std::string& reason);

/// Something is missing that `tools/dev/setup --tests` installs.
void skip_not_installed(const std::string& reason);

/// A recording is missing. The machine forces this skip only if it has no recordings at all.
void skip_without_recording(const std::string& name);

/// Prints the skips so far, and appends them to the file TUTTI_SKIP_REPORT. False if there are
/// none.
bool report_skips();

} // namespace tutti::test
