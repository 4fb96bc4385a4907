#include "tools/ctl/output/plain_message.hpp"

#include "tools/ctl/output/text.hpp"

#include <algorithm>
#include <cctype>
#include <optional>
#include <vector>

namespace tutti::ctl {

namespace {

/// In `pattern`, `#` stands for a name, and `*` for any text up to the last occurrence of what
/// follows it. In `replacement`, `$1` is the first of them.
struct rewording {
  std::string_view pattern;
  std::string_view replacement;
};

/// Applied in this order.
constexpr rewording rewordings[] = {
  {"BAD_REQUEST - ", ""},
  {"INTERNAL_ERROR - ", ""},
  {"NOT_FOUND - ", ""},
  {"UNPROCESSABLE_ENTITY - ", ""},
  {"MaestroBadRequestException: ", ""},
  {"MaestroInternalError: ", ""},
  {"MaestroInvalidExpressionException: ", ""},
  {"MaestroNotFoundException: ", ""},
  {"MaestroUnprocessableEntityException: ", ""},
  {"MaestroValidationException: ", ""},
  {"marked as #; ", ""},
  {"JSON parse error: ", ""},
  {"Exception during dry run validation for workflow # Error=[*]", "$2"},
  // Expressions
  {"an exception, ArithmeticException: / by zero",
   "an exception, ArithmeticException: division by zero"},
  {"NumberFormatException: For input string: * for expr=",
   "NumberFormatException: $1 is not a number for expr="},
  {"the expression [*] cannot be parsed: Expression evaluation throws an exception, #: * for "
   "expr=[*]",
   "syntax error in the expression [$1]: $3"},
  {"Expression evaluation throws an exception, #: * for expr=[*]",
   "cannot evaluate the expression [$3]: $2"},
  {"Expression evaluation throws an exception, # for expr=[*]",
   "cannot evaluate the expression [$2]"},
  {"Expression evaluation throws an exception, ", "cannot evaluate the expression: "},
  {" for expr=[*]", " in the expression [$1]"},
  // Params
  {"ParameterDefinition type mismatch name [#] from [#] != to [#]",
   "param \"$1\" must have the type $3, not $2"},
  {"Cannot modify param with mode [#] for parameter [#]",
   "param \"$2\" cannot be set: its mode is $1"},
  {"Param [#] referenced a non-existing param [#] in workflow [#]",
   "param \"$1\" refers to the undefined param \"$2\""},
  {"class java.lang.#", "$1"},
  {"class [Ljava.lang.#;", "$1 array"},
  {"class java.util.LinkedHashMap", "Map"},
  {"java.time.zone.ZoneRulesException: ", ""},
  {"java.time.DateTimeException: ", ""},
  // Validation
  {"[maestro id or name reference] ", ""},
  {"[maestro id] ", ""},
  {"[maestro name] ", ""},
  {"workflow.steps [workflow step transition] is invalid for step [*]'s successor step id [*], "
   "which does not exist in steps",
   "step \"$1\" has a transition to the unknown step \"$2\""},
  {"workflow.steps [workflow step definitions] cannot be null or empty",
   "the workflow has no steps"},
  {"[workflow step definitions] ", ""},
  {"[workflow step transition] ", "transition "},
  {"[workflow definition] ", ""},
  {"[workflow properties] ", ""},
  {"[step definition] ", ""},
  {"[tag list definition] ", ""},
  {"does not follow the regex rule: * - rejected value is [*]",
   "\"$2\" does not match the pattern $1"},
  {"Invalid workflow definition [#], where DAG contains cycle",
   "the steps of workflow \"$1\" form a cycle"},
  // Runs and steps
  {"Cannot manually # the step [#] as the workflow instance [#][#][#] is in a terminal state [#]",
   "cannot $1 step \"$2\": $3/$4 has already finished as $6"},
  {"Invalid: cannot find the step view of workflow step [#][#][#]",
   "$1/$2 has no step \"$3\", or the step has not started"},
  {"No paused attempt is resumed because step attempt with identifier [#][#][#][#][#][#] is not "
   "been created yet or already resumed",
   "step \"$5\" of $1/$3 is not paused at a breakpoint"},
  {"Breakpoint can't be set as stepId [#] is not present for the workflowId [#]",
   "cannot set a breakpoint: workflow \"$2\" has no step \"$1\""},
  {"StepBreakpoint has been removed by the user [*]. Total of [#] steps have been resumed",
   "Removed the breakpoint. Steps resumed: $2"},
  {"Manually run a new workflow instance by a user [*]", "started by $1"},
  {"Failed to execute subworkflow step runtime with an error; ", "cannot run the subworkflow: "},
  {"Workflow [#] has not been created yet or has been deleted.", "workflow \"$1\" does not exist"},
  {"No tag permit found for tag *", "tag \"$1\" has no concurrency limit"},
  {" (either not created or deleted)", ""},
  {"instance [#][#][0]", "instance $1/$2"},
  {"instance [#][#][#]", "instance $1/$2 run $3"},
  {"instance [#][#]", "instance $1/$2"},
};

bool is_name_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '.' || c == '-';
}

/// The length of the match of `pattern` at the start of `text`. Adds the captures.
std::optional<std::size_t> match_length(std::string_view pattern, std::string_view text,
                                        std::vector<std::string_view>& captures) {
  std::size_t at = 0;
  while (!pattern.empty()) {
    const auto wildcard = pattern.front();
    const auto captured = wildcard == '#' || wildcard == '*';
    pattern.remove_prefix(captured ? 1 : 0);
    const auto literal = pattern.substr(0, pattern.find_first_of("#*"));
    pattern.remove_prefix(literal.size());
    auto end = wildcard == '*' ? text.rfind(literal) : at;
    while (wildcard == '#' && end < text.size() && is_name_character(text[end]))
      ++end;
    if (end == std::string_view::npos || end < at || !text.substr(end).starts_with(literal))
      return std::nullopt;
    if (captured)
      captures.push_back(text.substr(at, end - at));
    at = end + literal.size();
  }
  return at;
}

std::string expand_captures(std::string_view replacement,
                            const std::vector<std::string_view>& captures) {
  std::string expanded;
  for (std::size_t i = 0; i < replacement.size(); ++i)
    if (replacement[i] == '$')
      expanded += captures.at(static_cast<std::size_t>(replacement[++i] - '1'));
    else
      expanded += replacement[i];
  return expanded;
}

void reword(std::string& text, const rewording& rule) {
  const auto start = rule.pattern.substr(0, rule.pattern.find_first_of("#*"));
  for (auto at = text.find(start); at != std::string::npos; at = text.find(start, at)) {
    std::vector<std::string_view> captures;
    const auto length = match_length(rule.pattern, std::string_view{text}.substr(at), captures);
    if (!length) {
      ++at;
      continue;
    }
    const auto replacement = expand_captures(rule.replacement, captures);
    text.replace(at, *length, replacement);
    at += replacement.size();
  }
}

} // namespace

std::string plain_message(std::string_view message) {
  auto text = one_line(message);
  for (const auto& rule : rewordings)
    reword(text, rule);
  return text;
}

std::string message_of(const json_value& object) {
  return plain_message(text_of(object, "message"));
}

bool is_exception_name(std::string_view detail) {
  return (detail.ends_with("Exception") || detail.ends_with("Error"))
         && std::ranges::all_of(detail, is_name_character);
}

} // namespace tutti::ctl
