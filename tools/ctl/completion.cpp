#include "tools/ctl/completion.hpp"

#include "runtime/base/list_text.hpp"
#include "tools/ctl/command_groups.hpp"
#include "tools/ctl/help.hpp"

namespace tutti::ctl {

namespace {

constexpr std::string_view completion_head
  = R"bash(# Completion of tutti for bash. Use it in this shell: source <(tutti completion bash)

_tutti_ids() {
  # The server is asked, but not for long; compgen would run what is no plain id.
  timeout 1 "$1" workflow list -n 200 -o text 2>/dev/null |
    awk 'NR > 1 && $1 != "Showing" && $1 != "More" && $1 ~ /^[A-Za-z0-9_.-]+$/ { print $1 }'
}

)bash";

constexpr std::string_view completion_tail = R"bash(
_tutti() {
  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local name= count=0 helping= i word
  local subcommands= related= flags= valued= paths= operands=()
  COMPREPLY=()
  _tutti_describe ''
  for ((i = 1; i < COMP_CWORD; ++i)); do
    word=${COMP_WORDS[i]}
    if [[ $word == -* ]]; then
      [[ " $valued " != *" $word "* ]] || i=$((i + 1))
    elif [[ -z $name && $word == help ]]; then
      helping=1
    elif ((count == 0)) && [[ " $related " == *" $word "* ]]; then
      name=$word
      _tutti_describe "$name"
    elif ((count == 0)) && [[ " $subcommands " == *" $word "* ]]; then
      name=${name:+$name }$word
      _tutti_describe "$name"
    else
      count=$((count + 1))
    fi
  done
  local words= kinds=
  if [[ $previous == -o || $previous == --output ]]; then
    words='text json'
  elif [[ " $paths " == *" $previous "* ]]; then
    kinds=FILE
  elif [[ " $valued " == *" $previous "* ]]; then
    return
  elif [[ $current == -* ]]; then
    words=$flags
  else
    ((count > 0)) || words=$subcommands
    # Rare commands appear when no common command matches.
    ((count > 0)) || [[ -z $name && " $words" == *" $current"* ]] || words+=$related
    [[ $helping ]] || kinds=${operands[count]-}
    [[ $helping || ${operands[*]-} != *... ]] || kinds=${operands[-1]}
  fi
  for word in ${kinds//[|.]/ }; do
    case $word in
      FILE) compopt -o filenames; mapfile -t COMPREPLY < <(compgen -f -- "$current") ;;
      ID) words+=" $(_tutti_ids "$1")" ;;
      RUN) words+=' latest' ;;
      *[[:lower:]]*) words+=" $word" ;;
    esac
  done
  COMPREPLY+=($(compgen -W "$words" -- "$current"))
}

complete -F _tutti tutti
)bash";

/// The shell variables that describe one command.
struct completion_words {
  std::string subcommands{};
  std::string related{}; ///< commands that replace this one
  std::string flags{};
  std::string valued{}; ///< flags whose value is the next word
  std::string paths{};  ///< flags whose value is a file or directory
  bool inherits = true; ///< has the flags of its parent

  void add(const std::vector<flag>& more) {
    for (const auto& added : more) {
      const auto forms = " --" + std::string{added.name}
                         + (added.letter ? std::string{' ', '-', added.letter} : "");
      flags += forms;
      if (!added.value.empty())
        valued += forms;
      if (added.value == "FILE" || added.value == "DIR")
        paths += forms;
    }
  }

  void add(const std::vector<command>& commands) {
    for (const auto& added : commands)
      subcommands.append(" ").append(added.name);
  }
};

/// `[ID [RUN]]` becomes the elements of an array: `'ID' 'RUN'`.
std::string operand_words(std::string_view usage) {
  std::string plain{usage};
  std::erase_if(plain, [](char c) { return c == '[' || c == ']' || c == '\''; });
  std::string words;
  for (const auto& word : split_list(plain, ' '))
    words.append(" '").append(word == "DIR" ? "FILE" : word).append("'");
  return words;
}

std::string completion_case(const std::string& name, const completion_words& words,
                            std::string_view usage) {
  return "    '" + name + "') "
         + (words.inherits ? "" : "flags= valued= paths=; _tutti_describe ''; ") + "subcommands='"
         + words.subcommands + "' related='" + words.related + "' flags+='" + words.flags
         + "' valued+='" + words.valued + "' paths+='" + words.paths + "' operands=("
         + operand_words(usage) + ") ;;\n";
}

std::string completion_case(const command& top, const command* subcommand) {
  const auto& described = subcommand ? *subcommand : top;
  completion_words words;
  words.add(described.subcommands);
  words.add(described.flags);
  words.inherits = !subcommand || top.arguments.max == 0;
  if (!described.subcommands.empty())
    for (const auto* related : related_commands(top.name))
      words.related.append(" ").append(related->name);
  return completion_case(qualified_name(top, subcommand), words, described.arguments.usage);
}

} // namespace

std::string bash_completion() {
  completion_words program{.subcommands = "help version"};
  for (const auto& section : help_sections())
    for (const auto* listed : section.commands())
      program.subcommands.append(" ").append(listed->name);
  for (const auto& top : all_commands())
    program.related.append(" ").append(top.name);
  program.add(common_flags());
  std::string script{completion_head};
  script
    += "# A subcommand adds its flags to those of its command.\n_tutti_describe() {\n  case $1 in\n"
       + completion_case("", program, "");
  for (const auto& top : all_commands()) {
    script += completion_case(top, nullptr);
    for (const auto& subcommand : top.subcommands)
      script += completion_case(top, &subcommand);
  }
  return script + "    *) subcommands= related= ;;\n  esac\n}\n" + std::string{completion_tail};
}

} // namespace tutti::ctl
