#include "runtime/dsl/conversion/code_edits.hpp"

#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/strict/shell_quoting.hpp"
#include "runtime/params/interpolate.hpp"

#include <algorithm>

namespace tutti::dsl::conversion {

namespace {

using strict::quoting;

/// `$name`, `${name}` or `${name@step}` in code.
struct pasted_reference {
  std::size_t begin = 0;
  std::string_view written;
  std::string name; ///< `step__name` for an output
};

std::optional<pasted_reference> reference_at(std::string_view code, std::size_t at) {
  const auto rest = code.substr(at, code.find('$', at + 1) - at);
  auto names = params::references_in(rest);
  if (names.empty())
    return std::nullopt;
  const auto size = rest.starts_with("${") ? rest.find('}') + 1 : names.front().size() + 1;
  return pasted_reference{at, rest.substr(0, size), std::move(names.front())};
}

/// Whether a shell reads a part of the value as syntax when it is pasted.
bool has_shell_syntax(const node& value, quoting state) {
  // Lists and maps are pasted as JSON.
  const auto has_quotes = value.kind == node_kind::map
                          || (!value.items.empty() && value.items[0].kind == node_kind::scalar
                              && resolve(value.items[0]).kind == scalar_kind::text);
  const auto text = has_quotes ? std::string_view{"\""} : value.text;
  const auto has_any = [&](std::string_view characters) {
    return text.find_first_of(characters) != std::string_view::npos;
  };
  if (state == quoting::single_quotes)
    return has_any("'");
  if (text.find("$$") != std::string_view::npos || has_any("`\\"))
    return true;
  if (state == quoting::double_quotes)
    return has_any("\"");
  return state == quoting::none && (has_any("\"';|&<>()\n") || text.starts_with('~'));
}

class code_converter {
public:
  code_converter(const strict::code_string& code, const strict::param_owner& job,
                 const strict::job_variables& jobs)
    : code_(code),
      text_(code.value->text),
      job_(job),
      jobs_(jobs),
      quoting_(strict::quoting_of(text_)) {}

  result<std::vector<text_edit>> edits() && {
    for (auto at = text_.find('$'); at != std::string_view::npos; at = text_.find('$', at + 1)) {
      if (text_.substr(at).starts_with("$$")) {
        edits_.push_back({at, at + 2, "$"});
        ++at;
      } else if (const auto reference = reference_at(text_, at)) {
        if (const auto obstacle = convert(*reference); !obstacle.empty())
          return bad_request("cannot convert " + std::string{reference->written} + ": " + obstacle);
      }
    }
    return std::move(edits_);
  }

private:
  /// @returns why it is not possible; empty if it is done
  std::string convert(const pasted_reference& reference) {
    const auto state = code_.is_shell_code ? quoting_[reference.begin] : quoting::none;
    if (state == quoting::comment)
      return {};
    const auto variable = strict::output_variable(reference.name, "");
    const auto name = std::string_view{variable}.substr(0, reference.name.size());
    if (auto obstacle = obstacle_of_name(reference, name); !obstacle.empty())
      return obstacle;
    const auto end = reference.begin + reference.written.size();
    if (!code_.is_shell_code) {
      if (!code_.is_list_item || !strict::may_run_in_pod(job_))
        return code_.is_list_item
                 ? "no shell expands variables in a list; write the command as one string"
                 : "this is not a shell script; read the environment variable " + std::string{name};
      edits_.push_back({reference.begin, end, "$(" + std::string{name} + ")"});
      return {};
    }
    if (auto obstacle = obstacle_in_shell(reference, name, state); !obstacle.empty())
      return obstacle;
    const auto read = reference.written.starts_with("${") ? "${" + std::string{name} + "}"
                                                          : "$" + std::string{name};
    if (state == quoting::single_quotes)
      leave_single_quotes(reference.begin, end, read);
    else if (read != reference.written)
      edits_.push_back({reference.begin, end, read});
    return {};
  }

  std::string obstacle_of_name(const pasted_reference& reference, std::string_view name) const {
    const auto is_output = jobs_.find_output(name).has_value();
    const auto is_param = strict::is_known_param(reference.name, job_);
    const auto output = reference.name.substr(std::min(reference.name.find("__"), name.size()));
    if (is_output ? !name.ends_with(output) || name.find('/') != std::string_view::npos
                  : name != reference.name || !output.empty())
      return "it has no environment variable; give its value to a parameter with a plain name";
    if (!is_output && !is_param && strict::may_run_in_pod(job_))
      return "a pod gets only declared parameters; declare it";
    for (const auto* map : {strict::child_of(&job_.map, "env"),
                            strict::child_of(strict::child_of(&job_.map, "kubernetes"), "env"),
                            strict::child_of(&job_.map, "secrets")})
      if (const auto* own = map == nullptr ? nullptr : map->find(name);
          own != nullptr && own->value.text != "$" + reference.name
          && own->value.text != "${" + reference.name + "}")
        return "the job sets a variable of this name to another value; rename one of them";
    return {};
  }

  std::string obstacle_in_shell(const pasted_reference& reference, std::string_view name,
                                quoting state) const {
    const auto before = text_.substr(0, reference.begin);
    if (state == quoting::quoted_here_document)
      return "a here-document with a quoted delimiter expands no variables";
    if (state == quoting::escaped || before.ends_with('$') || before.ends_with("${"))
      return "its value is a part of the shell's syntax";
    if (strict::assigns_variable(text_, name))
      return "the script has a variable of the same name; rename one of them";
    const auto* value = job_.find_param(reference.name);
    if (value != nullptr && has_shell_syntax(*value, state))
      return "its value has quotes or other shell syntax, which a variable keeps as text";
    return {};
  }

  void leave_single_quotes(std::size_t begin, std::size_t end, const std::string& read) {
    // The quotes around the whole reference are replaced, so that no empty pair remains.
    const auto opens = text_[begin - 1] == '\'';
    const auto closes = text_.substr(end).starts_with('\'');
    edits_.push_back({begin - (opens ? 1 : 0), end + (closes ? 1 : 0),
                      (opens ? "\"" : "'\"") + read + (closes ? "\"" : "\"'")});
  }

  const strict::code_string& code_;
  std::string_view text_;
  const strict::param_owner& job_;
  const strict::job_variables& jobs_;
  std::vector<quoting> quoting_;
  std::vector<text_edit> edits_;
};

} // namespace

result<std::vector<text_edit>> strict_code_edits(const strict::code_string& code,
                                                 const strict::param_owner& job,
                                                 const strict::job_variables& jobs) {
  return code_converter{code, job, jobs}.edits();
}

} // namespace tutti::dsl::conversion
