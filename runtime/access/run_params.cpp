#include "runtime/access/run_params.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace tutti::access {

namespace {

/// Params and variables whose value says which program runs, or where.
constexpr std::string_view program_keys
  = " container image interpreter working_dir node_labels run_as input_path git_repo git_branch "
    "git_commit subworkflow_id subworkflow_version template_version job_template_version "
    "state_expr papermill_arguments PATH HOME ENV BASH_ENV PYTHONPATH PYTHONHOME NODE_OPTIONS "
    "CLASSPATH JAVA_TOOL_OPTIONS PERL5LIB RUBYLIB LD_PRELOAD LD_LIBRARY_PATH ";
/// Of these only the first word of each command does.
constexpr std::string_view script_keys = " script command args entrypoint init_command ";
/// A job template takes a workflow's param of one of these names for its own.
constexpr std::string_view job_keys = " env http kubernetes notebook ";

bool is_key_of(std::string_view keys, const std::string& name) {
  return keys.find(" " + name + " ") != std::string_view::npos;
}

bool is_word_char(char c) {
  return c == '_' || is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z');
}

/// No shell, SQL, URL or option parser finds syntax in it.
bool is_plain_word(std::string_view text) {
  constexpr std::string_view marks = ".,:/@+-";
  const auto is_option = text.starts_with('-') && digits_at(text, 1) == 0;
  return !is_option && !text.starts_with('@') && !text.starts_with('/')
         && text.find("..") == std::string_view::npos && std::ranges::all_of(text, [&](char c) {
              return is_word_char(c) || static_cast<unsigned char>(c) >= 0x80
                     || marks.find(c) != std::string_view::npos;
            });
}

bool is_plain_param(const model::param& x) {
  if (x.expression || !x.literal || x.evaluated_result)
    return false;
  if (const auto* text = x.literal->as<std::string>())
    return is_plain_word(*text);
  if (const auto* texts = x.literal->as<std::vector<std::string>>())
    return std::ranges::all_of(*texts, is_plain_word);
  return x.type != model::param_type::map && x.type != model::param_type::string_map;
}

/// The words of a script that are run: the first of each command, and what a shell is given.
std::string command_words(std::string_view script) {
  constexpr std::string_view launchers
    = " eval exec source . sh bash python python3 env sudo xargs time -c then do else ";
  std::string out;
  for (auto first = true; !script.empty();) {
    const auto end = std::min(script.find_first_of(" \t\n;|&(`"), script.size());
    const std::string word{script.substr(0, end)};
    const auto assigns = word.find('=') != std::string::npos;
    if (first && !assigns)
      out.append(word).append(" ");
    const auto name = word.substr(word.rfind('/') + 1);
    // `print(` is no subshell.
    const auto calls = !word.empty() && is_word_char(word.back()) && script.substr(end, 1) == "(";
    first = (first && (word.empty() || assigns || is_key_of(launchers, name)))
            || (end < script.size() && script[end] != ' ' && script[end] != '\t' && !calls);
    script.remove_prefix(std::min(end + 1, script.size()));
  }
  return out;
}

/// Finds the params from which a definition takes its programs, directly or through other params.
class program_sources {
public:
  explicit program_sources(const model::workflow& definition) {
    if (definition.params)
      read_params(*definition.params, {});
    read_steps(definition.steps);
    for (std::vector<std::string> open{""}; !open.empty();) {
      const auto name = std::move(open.back());
      open.pop_back();
      for (const auto& source : sources_[name])
        if (found_.insert(source).second)
          open.push_back(source);
    }
  }

  bool has(const std::string& name) const {
    return found_.contains(name) || is_key_of(program_keys, name) || is_key_of(script_keys, name)
           || is_key_of(job_keys, name);
  }

private:
  void read_steps(const std::vector<model::step>& steps) {
    for (const auto& step : steps) {
      if (step.params)
        read_params(*step.params, {});
      if (step.steps)
        read_steps(*step.steps);
    }
  }

  void read_params(const model::param_map& params, const std::string& map_name) {
    for (const auto& [name, x] : params) {
      if (!map_name.empty())
        sources_[map_name].insert(name);
      if (x.expression)
        read_expression(name, *x.expression);
      if (x.literal)
        read_literal(name, *x.literal);
    }
  }

  void read_literal(const std::string& name, const model::value& x) {
    if (const auto* text = x.as<std::string>()) {
      read_text(name, *text);
    } else if (const auto* texts = x.as<std::vector<std::string>>()) {
      std::string line;
      for (const auto& item : *texts)
        line.append(item).append(" ");
      read_text(name, line);
    } else if (const auto* pairs = x.as<model::string_map>()) {
      for (const auto& [key, item] : *pairs) {
        sources_[name].insert(key);
        read_text(key, item);
      }
    } else if (const auto* entries = x.as<model::param_map>()) {
      read_params(*entries, name);
    }
  }

  void read_expression(const std::string& name, std::string_view text) {
    add_names(name, text, true);
    if (has(name) || name == "url")
      add_names({}, text, true);
  }

  void read_text(const std::string& name, std::string_view text) {
    add_names(name, text, false);
    if (is_key_of(program_keys, name))
      add_names({}, text, false);
    else if (is_key_of(script_keys, name))
      add_names({}, command_words(text), false);
    else if (const auto slashes = text.find("//"); name == "url")
      add_names({}, text.substr(0, text.find('/', slashes < text.size() ? slashes + 2 : 0)), false);
  }

  /// In an expression each word may be a param; in a text, those behind `$` or `${`.
  void add_names(const std::string& user, std::string_view text, bool expression) {
    for (std::size_t at = 0; at < text.size(); ++at) {
      const auto before = text.substr(0, at);
      const auto braced = before.ends_with("${");
      while (at < text.size() && (is_word_char(text[at]) || (braced && text[at] != '}')))
        ++at;
      const auto word = text.substr(before.size(), at - before.size());
      if (word.empty() || !(expression || braced || before.ends_with('$')))
        continue;
      sources_[user].emplace(word);
      // `step__name` and `name@step` are the param `name` of another step.
      sources_[user].emplace(word.substr(0, word.find_first_of("@:")));
      if (const auto mark = word.rfind("__"); mark != std::string_view::npos)
        sources_[user].emplace(word.substr(mark + 2));
    }
  }

  /// The names that each param reads. The empty name stands for the programs.
  std::map<std::string, std::set<std::string>> sources_;
  std::set<std::string> found_;
};

} // namespace

bool takes_param(const model::workflow& definition, const model::access_control& control,
                 const std::string& name) {
  return (definition.params && definition.params->contains(name))
         || std::ranges::count(control.open_params, name) > 0 || name == "RUN_TS"
         || name.starts_with("RUN_DATE") || name.starts_with("TARGET_RUN_");
}

std::optional<std::string> params_beyond_run(const model::workflow& definition,
                                             const model::access_control& control,
                                             const model::param_map& given) {
  if (given.empty())
    return std::nullopt;
  const program_sources programs{definition};
  for (const auto& [name, x] : given) {
    const auto* declared = definition.params ? definition.params->find(name) : nullptr;
    const auto set = "set the param [" + name + "]";
    if (x.validator && declared && declared->validator && x.validator != declared->validator)
      return set + " with another validator";
    if (std::ranges::count(control.open_params, name) > 0
        || (declared && x.literal && !x.expression && !x.evaluated_result
            && x.literal == declared->literal))
      continue;
    if (!takes_param(definition, control, name))
      return set + ", as the workflow does not declare it";
    if (programs.has(name))
      return set + ", as it chooses what a step runs and is not in access_control.open_params";
    if (!is_plain_param(x))
      return set
             + " to more than a number or a plain word, as it is not in access_control.open_params";
  }
  return std::nullopt;
}

} // namespace tutti::access
