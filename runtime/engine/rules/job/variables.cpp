#include "runtime/engine/rules/job/variables.hpp"

#include "runtime/base/command_words.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace tutti::engine {

namespace {

/// Linux refuses to start a program with a longer `name=value`, its final zero included.
constexpr std::size_t variable_bytes_max = 131'072;
/// Longer values share a budget, since environment and arguments together have a limit too.
constexpr std::size_t short_variable_bytes_max = 32'768;
constexpr std::size_t long_variables_bytes_max = 786'432;

/// What stands before the name of a variable in shells and common script languages.
constexpr std::array<std::string_view, 11> variable_prefixes{
  "$",       "${",   "${#",  "printenv ", "environ[",    "environ.get(",
  "getenv(", "ENV[", "ENV{", "ENVIRON[",  "process.env."};

bool text_reads_variable(std::string_view text, std::string_view name) {
  constexpr auto none = std::string_view::npos;
  const auto reads_file = text.find("TUTTI_PARAMS") != none;
  for (auto at = text.find(name); at != none; at = text.find(name, at + 1)) {
    auto before = text.substr(0, at);
    const auto after = text.substr(at + name.size());
    if (!after.empty()
        && (after[0] == '_' || std::isalnum(static_cast<unsigned char>(after[0])) != 0))
      continue;
    // The script assigns a variable of that name itself, presumably from the file of params.
    if (reads_file
        && (after.starts_with("=$(") || after.starts_with("=\"$(") || after.starts_with("=`")))
      return false;
    if (before.ends_with('"') || before.ends_with('\''))
      before.remove_suffix(1);
    if (std::any_of(variable_prefixes.begin(), variable_prefixes.end(),
                    [&](auto x) { return before.ends_with(x); }))
      return true;
  }
  return false;
}

/// Whether the first program of a simple command runs no other code, and reads no unnamed variable.
bool starts_standard_tool(std::string_view command) {
  constexpr std::string_view keywords = " ! { } do done elif else fi if then until while ";
  constexpr std::string_view tools
    = " : [ [[ basename cat cd cp cut date dirname echo exit false for grep gzip head ls mkdir mv "
      "printf pwd rm seq set sleep sort tail tee test touch tr true uniq wc ";
  for (const auto& word : command_words(command)) {
    const auto is_assignment = word.find('=') != std::string::npos;
    if (!is_assignment && keywords.find(" " + word + " ") == std::string_view::npos)
      return word.starts_with('#') || tools.find(" " + word + " ") != std::string_view::npos;
  }
  return true;
}

/// Splits inside quotes too, which can only turn up more words that are no standard tools.
bool starts_only_standard_tools(std::string_view script) {
  if (script.find("${!") != std::string_view::npos)
    return false;
  for (std::size_t start = 0; start < script.size();) {
    const auto end = std::min(script.find_first_of("\n;|&(`", start), script.size());
    const auto is_redirection = start >= 2 && script.substr(start - 2, 2) == ">&";
    if (!is_redirection && !starts_standard_tool(script.substr(start, end - start)))
      return false;
    start = end + 1;
  }
  return true;
}

} // namespace

bool environment_budget::take(std::string_view name, std::string_view value) {
  if (value.size() <= short_variable_bytes_max)
    return true;
  const auto bytes = name.size() + value.size() + 2;
  if (bytes > variable_bytes_max || long_bytes_ + bytes > long_variables_bytes_max)
    return false;
  long_bytes_ += bytes;
  return true;
}

void add_default_variables(launch_job& job, const model::string_map& variables) {
  for (const auto& [name, value] : variables) {
    if (job.env.contains(name))
      continue;
    job.env.set(name, value);
    if (job.python)
      job.python->job_variables.push_back(name);
  }
}

bool reads_variable(const launch_job& job, std::string_view name) {
  return text_reads_variable(job.script, name)
         || std::any_of(job.argv.begin(), job.argv.end(),
                        [&](const auto& x) { return text_reads_variable(x, name); });
}

bool can_omit_variable(const launch_job& job, std::string_view name) {
  auto code = job.script;
  for (const auto& argument : job.argv)
    code.append(" ").append(argument);
  if (reads_variable(job, name))
    return false;
  if (code.find("TUTTI_PARAMS") != std::string::npos)
    return true;
  if (!job.env.contains("TUTTI_SHELL_START"))
    return false;
  return starts_only_standard_tools(job.script.empty() ? job.argv.back() : job.script);
}

std::string unset_variable_note(const std::string& name) {
  return "Param [" + name
         + "] is too long for an environment variable (128 KiB each, 768 KiB together); read it "
           "from the file $TUTTI_PARAMS. If the step's programs do not read that variable, set "
           "env: {"
         + name + ": \"\"}";
}

} // namespace tutti::engine
