#include "runtime/dsl/strict/variable_checks.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/strict/shell_quoting.hpp"
#include "runtime/dsl/strict/shell_variables.hpp"
#include "runtime/params/defaults.hpp"

#include <algorithm>

// In the strict format, code is passed as written, and params arrive as environment variables. This
// file reports the places where the author probably expected something else: a reference in
// Maestro's style such as `${rows@load}`, a `$name` where no shell expands it, and a misspelled
// name, which a shell would silently read as empty. What is certainly wrong is an error, and the
// rest is a warning.
namespace tutti::dsl::strict {

namespace {

/// Whether a line may pass text with variables to a program that expands them.
bool passes_code_on(std::string_view line) {
  constexpr std::string_view signs[] = {"sh ", ".sh", "trap ", "eval ", "envsubst", "--arg"};
  return std::ranges::any_of(signs, [&](auto sign) { return line.find(sign) != line.npos; });
}

class variable_checker {
public:
  variable_checker(const code_string& code, const param_owner& job, const job_variables& jobs,
                   std::size_t& searches_left, report& out)
    : code_(code),
      job_(job),
      jobs_(jobs),
      searches_left_(searches_left),
      out_(out),
      text_(without_comments(code)),
      quoting_(quoting_of(code.is_shell_code() ? std::string_view{text_} : std::string_view{})),
      seen_(explicit_variables(job)) {}

  void check() {
    for (const auto& use : words_of(text_)) {
      if (use.by_shell && reject_reference(use))
        continue;
      if (!code_.is_shell_code())
        check_without_shell(use);
      else if (use.by_shell)
        check_in_shell(use);
    }
  }

private:
  bool has_value(std::string_view name) const {
    return is_known_param(name, job_) || jobs_.find_output(name);
  }

  /// Spends one search through the whole script. The budget bounds the time for a large document,
  /// and only warnings are lost when it is used up.
  bool may_search() { return searches_left_ > 0 && --searches_left_ > 0; }

  void reject(std::string message) { out_.add(code_.value->at, job_.where, std::move(message)); }

  void warn(std::string message) { out_.hint(code_.value->at, job_.where, std::move(message)); }

  /// Rejects a reference in Maestro's style that is no variable, and returns whether it did:
  /// `${rows@load}`, or `${my-name}` for a param, which a shell would read as `my` with a default.
  bool reject_reference(const variable_use& use) {
    const auto split = use.braced.find('@');
    const std::string name{use.braced.substr(0, split)};
    const auto is_output = split != std::string_view::npos
                           && jobs_.has_job(use.braced.substr(split + 1));
    if (!is_output && (use.braced == use.name || job_.find_param(use.braced) == nullptr))
      return false;
    reject(
      "code is passed as written, so ${" + std::string{use.braced} + "} is not replaced; "
      + (is_output && name == use.name
           ? "read the environment variable " + output_variable(use.braced.substr(split + 1), name)
           : "its name is no variable name, so pass it with env: {NAME: \"${"
               + std::string{use.braced} + "}\"}"));
    return true;
  }

  /// Checks a word in a list of arguments, or in a script of another language, where nothing
  /// replaces `$name`. Only in the arguments of a pod does Kubernetes replace `$(name)`.
  void check_without_shell(const variable_use& use) {
    const std::string name{use.name};
    const auto by_kubelet
      = std::string_view{text_}.substr(0, use.at).ends_with("$(")
        && std::string_view{text_}.substr(use.at + name.size()).starts_with(')');
    if (!(use.by_shell || (by_kubelet && code_.is_list_item && !code_.is_pod_argument))
        || !has_value(name))
      return;
    if (code_.is_list_item)
      reject("a list is passed as written, and no shell replaces "
             + (by_kubelet ? "$(" + name + ")" : "$" + name) + " in it; write "
             + (code_.is_pod_argument ? "$(" + name + "), which Kubernetes replaces"
                                      : std::string{"the command as one string"}));
    // This is only a warning, because in Perl, PHP and PowerShell `$name` is the script's variable.
    else if (may_search())
      warn("code is passed as written, so $" + name + " is not replaced; to get the parameter, "
           + "read the environment variable " + name);
  }

  void check_in_shell(const variable_use& use) {
    const auto state = quoting_[text_.rfind('$', use.at)];
    if (state == quoting::single_quotes || state == quoting::quoted_here_document) {
      if (has_value(use.name))
        warn_if_not_passed_on(use, state);
    } else if (state != quoting::escaped && !has_value(use.name) && seen_.insert(use.name).second
               && may_search() && !assigns_variable(text_, use.name)) {
      warn_about_unset(use.name);
    }
  }

  /// Warns about a `$name` in quotes that prevent its expansion, unless the quoted text seems to go
  /// to a program that expands it, as in `sh -c '...'`.
  void warn_if_not_passed_on(const variable_use& use, quoting state) {
    if (!unexpanded_.insert(use.name).second || !may_search())
      return;
    auto opening = use.at;
    while (opening > 0 && quoting_[opening - 1] == state)
      --opening;
    // The line that opens the quotes or the here-document.
    const auto line = std::string_view{text_}.substr(0, opening > 0 ? opening - 1 : 0);
    if (!passes_code_on(std::string{line.substr(line.rfind('\n') + 1)} + " "))
      warn("the shell does not expand $" + std::string{use.name}
           + (state == quoting::single_quotes
                ? " in single quotes; use double quotes"
                : " in a here-document with a quoted delimiter; remove the quotes"));
  }

  /// A shell reads a misspelled variable as an empty string.
  void warn_about_unset(std::string_view name) {
    constexpr std::size_t names_max = 1000;
    std::vector<std::string_view> names;
    for (const auto& built_in : params::system_defaults())
      names.push_back(built_in.name);
    for (const auto* owner = &job_; owner != nullptr; owner = owner->parent)
      for (auto i = owner->params.begin(); i != owner->params.end() && names.size() < names_max;
           ++i)
        names.emplace_back(i->first);
    const auto in_lower_case = lower(name);
    const auto is_other_case = job_.find_param(in_lower_case) != nullptr
                               || jobs_.find_output(in_lower_case).has_value();
    const auto advice = is_other_case ? "; did you mean " + quoted(in_lower_case) + "?"
                                      : hint_for(name, names);
    // A name in upper case usually comes from the system or a program. It gets a warning only if a
    // param has it in lower case, or if it has an underscore and is close to a known name.
    if (is_other_case ? !is_set_by_system(name)
                      : upper(name) != name || (!advice.empty() && name.find('_') != name.npos))
      warn("no parameter or output is named " + quoted(name)
           + ", so this variable is empty unless the start of the run sets it" + advice);
  }

  const code_string& code_;
  const param_owner& job_;
  const job_variables& jobs_;
  std::size_t& searches_left_;
  report& out_;
  std::string text_;
  std::vector<quoting> quoting_;
  std::set<std::string_view> seen_;       ///< variables that are set explicitly, or were checked
  std::set<std::string_view> unexpanded_; ///< quoted variables that were checked
};

} // namespace

void check_variables(const code_string& code, const param_owner& job, const job_variables& jobs,
                     std::size_t& searches_left, report& out) {
  variable_checker{code, job, jobs, searches_left, out}.check();
}

} // namespace tutti::dsl::strict
