#include "runtime/engine/rules/job/strict_shell.hpp"

#include "runtime/model/step_types/shell/fail_fast.hpp"

// Only the job's own process can tell whether its image or sandbox has Bash. So `/bin/sh` starts,
// and replaces itself with the best shell. The code for that is in variables, which keeps it out of
// the user's script, whose line numbers stay right, and out of the process list. Executors need to
// know nothing of it.
namespace tutti::engine {

namespace {

/// `$0` is the script's file. A command is in `$1` instead. Tutti's variables that only some
/// attempts have are empty in the others, and are not exported.
constexpr std::string_view shell_start_code = R"sh(tutti_run='. "$0"'
[ $# = 0 ] || tutti_run='eval "$tutti_code"'
for tutti_shell in /bin/bash bash /bin/sh; do command -v $tutti_shell > /dev/null && break; done
export TUTTI_SHELL_START='tutti_code=${1-}
set --
: "${TUTTI_EXTERNAL_ID=}${TUTTI_CANCEL=}${TUTTI_CALL=}${TUTTI_CALL_STATE=}${TUTTI_ENV=}${TUTTI_TOKEN=}"
: "${TUTTI_TRIAL=}${TUTTI_CPUS=}${TUTTI_GPUS=}${TUTTI_NO_NETWORK=}${TUTTI_CACHE_KEY=}"
if [ -n "${BASH_VERSION-}" ]; then eval "$TUTTI_SHELL_BASH"
elif (set -o pipefail) 2> /dev/null; then set -o pipefail; fi
unset TUTTI_SHELL_START TUTTI_SHELL_BASH
set -eu'
exec $tutti_shell -c 'eval "$TUTTI_SHELL_START"; '"$tutti_run" "$0" "$@")sh";

/// A helper that the script kills is no failure and no unfinished work. If the helper is a shell,
/// as in `cd app && server &`, its children get the signal too, because they would outlive it.
constexpr std::string_view bash_kill_code = R"sh(tutti_killed=' '
tutti_find_children() {
  local name= file stat
  read -r name < "/proc/$1/comm" && [[ $name == bash || $name == sh ]] || return 0
  for file in /proc/[0-9]*/stat; do
    read -r stat < "$file" && [[ ${stat##*) } == ?" $1 "* ]] || continue
    tutti_children+=" ${stat%% *}"
    tutti_find_children "${stat%% *}"
  done
}
kill() {
  local IFS=$' \n' tutti_children= signal=-TERM target status=0
  [[ ${1-} != -* ]] || signal=$1
  [[ $signal != -s ]] || signal=-${2-}
  case $signal in -9 | -15 | -TERM | -KILL | -SIGTERM | -SIGKILL)
    for target; do
      [[ $target != %* ]] || target=$(jobs -p "$target") || continue
      [[ $target != *[!0-9]* && $target != "$$" ]] || continue
      tutti_killed+="$target "
      tutti_find_children "$target"
    done 2> /dev/null
  esac
  builtin kill "$@" || status=$?
  [[ -z $tutti_children ]] || builtin kill "$signal" $tutti_children 2> /dev/null || :
  return $status
}
)sh";

/// Bash's own `wait` without arguments succeeds whatever the jobs did. This one fails with a job,
/// unless Bash has already forgotten that job because it finished earlier.
constexpr std::string_view bash_wait_code = R"sh(wait() {
  local IFS=$' \n' job status=0
  if [[ $- != *e* ]] || (($#)); then
    builtin wait "$@" || status=$?
    [[ $- != *e* || $tutti_killed != *" ${!#} "* ]] || status=0
    return $status
  fi
  for job in $(jobs -p); do
    builtin wait "$job" 2> /dev/null || case $? in
      130 | 141 | 143) ;;
      127) ((BASH_SUBSHELL)) || status=127 ;;
      *) [[ $tutti_killed == *" $job "* ]] || status=1 ;;
    esac
  done
  builtin wait
  return $status
}
)sh";

/// In `sort | head`, the reader succeeds, and the writer may die of SIGPIPE (141). That is no
/// failure. A trap cannot change a status, so `-e` is suspended until the next command starts. The
/// status may also reach the end of a function, of a subshell or of the script.
constexpr std::string_view bash_broken_pipe_code = R"sh(tutti_pipeline= tutti_resume=
tutti_ignores_sigpipe() {
  [[ -z $is_end || -z $tutti_pipeline ]] || exit 0
  [[ $command == "$tutti_pipeline" || " $* " =~ ^(.(0|141))+.0.$ ]] || return
  tutti_pipeline=$command
  if ((BASH_SUBSHELL)) && trap - VTALRM && [[ -z $(trap -p EXIT) ]]; then
    trap 'exit $(($? == 141 ? 0 : $?))' EXIT
  fi
  [[ $- != *e* ]] || { set +e -T; tutti_resume='set -e +T; tutti_resume=; trap - DEBUG; eval "$tutti_watch"'; }
}
)sh";

/// No trap sees a condition, so `if log | grep -q x` would be false whenever `log` gets SIGPIPE.
/// A tested pipeline into a reader that stops early therefore runs without `pipefail`. Only a
/// script that has such a line pays for the trap. Its last argument preserves `$_`. Extended
/// patterns, `${text//x/}` and a `${text%x}` without a match take quadratic time on a long line.
constexpr std::string_view bash_tested_pipe_code = R"sh(tutti_watch= tutti_is_plain= tutti_tested=()
tutti_quiet='?([efz])grep?( *) @(-*([a-zA-Z])q|--quiet|--silent)*'
tutti_early='@(head|read|sed *q|awk *exit|?([efz])grep?( *) -*([a-zA-Z])[ml])*'
tutti_find_tested() {
  local lines=() words text= first=0 at reader='\|[[:space:]\]*(head|read|sed|awk|[efz]?grep)'
  local condition='(^|[^[:alnum:]_])(if|elif|while|until|!) |\|\||&&'
  if [[ $tutti_code ]]; then mapfile -t lines <<< "$tutti_code"; else mapfile -t lines < "$0"; fi
  [[ ${lines[*]} =~ $reader ]] || return 0
  tutti_watch='set -T; trap "{ tutti_on_command \$LINENO \"\$_\"; } 2> /dev/null" DEBUG'
  for at in "${!lines[@]}"; do
    text+=" ${lines[at]}"
    case ${lines[at]: -1} in \\) text=${text%?}; continue ;; \|) continue ;; esac
    if [[ $text == *\|* && $text =~ $reader && $text =~ $condition ]]; then
      read -ra words <<< "$text"
      printf -v text %s "${words[@]}"
      for ((; first <= at; first++)); do tutti_tested[first + 1]=$text; done
    fi
    text= first=$((at + 1))
  done
}
tutti_on_command() {
  local tutti_reader=
  case $BASH_COMMAND in grep* | [efz]grep* | head* | read* | sed* | awk*) tutti_reader=$BASH_COMMAND; esac
  if [[ $tutti_reader == $tutti_quiet ]] || [[ ${tutti_tested[$1]-} &&
    ( $tutti_is_plain || $tutti_reader == $tutti_early ) &&
    ${tutti_tested[$1]} == *[!\|]\|"${BASH_COMMAND//[[:space:]]/}"* ]]; then
    [[ ! -o pipefail ]] || { tutti_is_plain=1; set +o pipefail; }
  elif [[ $tutti_is_plain ]]; then
    tutti_is_plain=
    set -o pipefail
  fi
}
tutti_find_tested 2> /dev/null
)sh";

/// Many scripts read `$USER`, which only a login sets. Bash knows the name without a process.
constexpr std::string_view bash_user_code
  = R"sh([[ ${USER+set} ]] || ((BASH_VERSINFO < 5)) || { USER='\u'; USER=${USER@P}; }
)sh";

/// Prints the failed command as it is written, without values. The supervisor reads this line; see
/// tools/step/failed_command.hpp.
constexpr std::string_view bash_error_code = R"sh(tutti_on_error() {
  local IFS=$' \t' status=$1 line=$2 command=${3%%$'\n'*} file=${BASH_SOURCE[1]-} is_end= lines
  local place="line $line" remedy='; if that is no error, append "|| true"'
  shift 3
  [[ $command != '. "$0"' && $command != 'eval "$tutti_code"' ]] || is_end=1
  if ((status == 141)) && { tutti_ignores_sigpipe "$@" || ((BASH_SUBSHELL)); }; then return; fi
  [[ $- == *e* ]] || return 0
  [[ $file == */* || -f $file ]] || file=
  if [[ $file ]]; then mapfile -t lines < "$file" || :; else mapfile -t lines <<< "$tutti_code" || :; fi
  [[ -z $file || $file == "$0" ]] || place+=" of $file"
  if [[ $is_end ]]; then
    place='the last command' command='a condition, as in "A && B", is false'
  elif (($# > 1)) || [[ $command == return* ]]; then
    command=${lines[line - 1]-$command}
    while ((--line > 0)) && [[ ${lines[line - 1]-} == *[\|\\] ]]; do
      command="${lines[line - 1]%\\} $command"
    done
  elif [[ ${lines[*]-} == "$command" ]]; then
    remedy=
  fi
  read -ra lines <<< "$command" || lines=("$command")
  echo "tutti: exit code $status in $place: ${lines[*]-}$remedy" >&3
}
trap '{ tutti_on_error $? $LINENO "$BASH_COMMAND" "${PIPESTATUS[@]}"; [[ -z $tutti_resume ]] || trap "$tutti_resume" DEBUG; } 3>&2 2> /dev/null' ERR
shopt -s inherit_errexit 2> /dev/null
set -Eo pipefail
eval "$tutti_watch")sh";

/// Kubernetes sends SIGTERM only to process 1, so that process passes it on within its container.
constexpr std::string_view pod_shell_code
  = R"sh([ $$ = 1 ] || { eval "${TUTTI_SHELL_START:?}"; exit; }
trap 'kill -s TERM -- -1; while kill -s 0 -- -1; do sleep 1; done 2> /dev/null; exit 143' TERM
eval "${TUTTI_SHELL_START:?}" &
wait $!)sh";

bool has_interpreter_line(std::string_view script) {
  return script.starts_with("#!") || script.starts_with("\xEF\xBB\xBF#!");
}

} // namespace

bool has_fail_fast_code(const step_memory& step) {
  const auto is_marked = [](const model::param_map& params) {
    using model::step_types::fails_fast;
    return fails_fast(params.find("script")) || fails_fast(params.find("command"))
           || fails_fast(params.find("kubernetes"));
  };
  // The attempt's params have the code of a template in Maestro's form.
  const auto& own = step.definition().params;
  return (own && is_marked(*own)) || (step.params && is_marked(*step.params));
}

void use_strict_shell(launch_job& job, bool is_command_string) {
  if (!job.env.contains("TUTTI_BACKGROUND_TIMEOUT"))
    job.env.set("TUTTI_BACKGROUND_TIMEOUT", "10");
  if (is_command_string)
    job.argv = {"/bin/sh", "-c", R"(eval "$TUTTI_SHELL_START")", "sh", job.argv.back()};
  else if (!job.script.empty() && job.interpreter.empty() && !has_interpreter_line(job.script))
    job.interpreter = R"(/bin/sh -c 'eval "$TUTTI_SHELL_START"')";
  else
    return;
  for (const auto& [name, value] : strict_shell_variables())
    job.env.set(name, value);
}

std::vector<std::string> strict_pod_shell() {
  return {"/bin/sh", "-c", std::string{pod_shell_code}, "sh"};
}

model::string_map strict_shell_variables() {
  model::string_map variables;
  variables.set("TUTTI_SHELL_START", std::string{shell_start_code});
  variables.set("TUTTI_SHELL_BASH", std::string{bash_kill_code}
                                      .append(bash_wait_code)
                                      .append(bash_user_code)
                                      .append(bash_broken_pipe_code)
                                      .append(bash_tested_pipe_code)
                                      .append(bash_error_code));
  return variables;
}

} // namespace tutti::engine
