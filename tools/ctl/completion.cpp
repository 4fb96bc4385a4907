#include "tools/ctl/completion.hpp"

#include "runtime/base/list_text.hpp"
#include "tools/ctl/help.hpp"

namespace tutti::ctl {

namespace {

constexpr std::string_view completion_head
  = R"bash(# Completion of tutti for bash. Use it in this shell: source <(tutti completion bash)

_tutti_ids() {
  # The server is asked, but not for long; compgen would run what is no plain id.
  timeout 1 "$1" ps --all -n 200 -o text 2>/dev/null |
    awk 'NR > 1 && $1 != "Showing" && $1 != "More" && $1 ~ /^[A-Za-z0-9_.-]+$/ { print $1 }'
}

)bash";

constexpr std::string_view completion_tail = R"bash(
_tutti() {
  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local name= count=0 helping= i word
  local subcommands= flags= valued= paths= operands=()
  COMPREPLY=()
  _tutti_describe ''
  for ((i = 1; i < COMP_CWORD; ++i)); do
    word=${COMP_WORDS[i]}
    if [[ $word == -* ]]; then
      [[ " $valued " != *" $word "* ]] || i=$((i + 1))
    elif [[ -z $name && $word == help ]]; then
      helping=1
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
    [[ $helping ]] || kinds=${operands[count]-}
    [[ $helping || ${operands[*]-} != *... ]] || kinds=${operands[-1]}
  fi
  for word in ${kinds//[|.]/ }; do
    case $word in
      FILE) compopt -o filenames; mapfile -t COMPREPLY < <(compgen -f -- "$current") ;;
      ID) words+=" $(_tutti_ids "$1")" ;;
      INSTANCE) words+=' latest' ;;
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
  std::string flags{};
  std::string valued{}; ///< flags whose value is the next word
  std::string paths{};  ///< flags whose value is a file or directory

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

/// `[ID [INSTANCE]]` becomes the elements of an array: `'ID' 'INSTANCE'`.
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
  return "    '" + name + "') subcommands='" + words.subcommands + "' flags+='" + words.flags
         + "' valued+='" + words.valued + "' paths+='" + words.paths + "' operands=("
         + operand_words(usage) + ") ;;\n";
}

std::string completion_case(const command& top, const command* subcommand) {
  const auto& described = subcommand ? *subcommand : top;
  completion_words words;
  words.add(described.subcommands);
  words.add(described.flags);
  return completion_case(qualified_name(top, subcommand), words, described.arguments.usage);
}

} // namespace

std::string bash_completion() {
  completion_words program{.subcommands = "help version"};
  program.add(all_commands());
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
  return script + "    *) subcommands= ;;\n  esac\n}\n" + std::string{completion_tail};
}

} // namespace tutti::ctl
