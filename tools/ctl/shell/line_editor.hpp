#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace tutti::ctl {

/// Reads lines from the terminal, with libedit. The prompt goes to standard error.
class line_editor {
public:
  /// Gets the line in front of the word at the cursor, and that word. The editor drops the
  /// candidates that do not begin with the word.
  using completer
    = std::function<std::vector<std::string>(const std::string& before, const std::string& word)>;

  /// With an empty `history_file` the history ends with the program.
  line_editor(const std::string& history_file, const completer& complete);
  line_editor(const line_editor&) = delete;
  line_editor& operator=(const line_editor&) = delete;
  ~line_editor();

  /// Nothing at the end of the input; an empty line after Ctrl-C.
  std::optional<std::string> read(const std::string& prompt);

  /// Whether Ctrl-C ended the last line.
  bool cancelled() const;

  /// Adds to the history, and keeps what other shells have added to its file meanwhile.
  void remember(const std::string& line);

private:
  struct state;

  std::unique_ptr<state> state_;
};

} // namespace tutti::ctl
