#include "runtime/dsl/near_keys.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/keys.hpp"
#include "runtime/dsl/report.hpp"
#include "runtime/dsl/shaped_keys.hpp"

#include <algorithm>
#include <array>

namespace tutti::dsl {

namespace {

using model::step_kind;
using word = std::string_view;

constexpr std::size_t key_max = 40;

/// Words of other tools, each between blanks, without separators and in lower case.
struct foreign_key {
  word keys;
  /// The key of the DSL, or else a sentence.
  word meant;
  word sentence{};
};

constexpr foreign_key foreign_everywhere[] = {
  {" retries maxretries retrylimit retrycount maxattempts attempts retrydelay retrydelayseconds "
   "retrystrategy backoff retrybackoff errorretrylimit ",
   "retry"},
  {" cron crontab cronschedule scheduleinterval schedules trigger triggers timetrigger on every ",
   "schedule"},
  {" notify notification notifications alert alerts email emailonfailure onerror "
   "onfailurecallback ",
   "on_failure"},
  {" onexit finally ", "on_exit"},
  {" onsuccesscallback ", "on_success"},
  {" priorityweight ", "", "to order waiting steps, write \"priority\""},
  {" signals sensor sensors waitforsignal wait ", "wait_for"},
  {" emit emits publish outlets ", "announce"},
  {" timeoutseconds timeoutminutes executiontimeout dagruntimeout activedeadlineseconds ",
   "timeout"},
  {" steps tasks ", "jobs"}};
constexpr foreign_key foreign_in_workflow[]
  = {{" params parameters inputs ", "workflow_params"},
     {" concurrency maxactiveruns maxconcurrentruns ", "workflow_concurrency"},
     {" parallelism maxactivetasks ", "step_concurrency"},
     {" concurrencypolicy dependsonpast runstrategies ", "run_strategy"},
     {" isactive gitinfo properties ", "",
      "as a field of the JSON form, it belongs next to \"workflow\", without indentation"},
     {" tz ", "timezone"},
     {" sla deadline ", "due"},
     {" slamisscallback ", "on_late"},
     {" backfill ", "", "for past dates, use tutti backfill; for runs missed in downtime, catchup"},
     {" defaultargs ", "defaults"}};
constexpr foreign_key foreign_in_job[]
  = {{" dependson depends dependencies needs after requires upstream downstream runafter "
      "successors next ",
      "", "set dependencies with \"transition\" on the upstream job, or with \"dag\""},
     {" when unless condition runif onlyif skipif triggerrule ", "",
      "the job runs regardless of its value; write the condition as if: EXPRESSION"},
     {" continueonerror continueon allowfailure ignoreerrors ignorefailure ", "",
      "write failure_mode: IGNORE_FAILURE"},
     {" withitems withparam withsequence foreach loop matrix parallel concurrency ", "",
      "for a loop, use a \"foreach\" job with loop_params and concurrency"},
     {" params parameters ", "job_params"},
     {" steptype ", "type"}};
constexpr foreign_key foreign_in_process[]
  = {{" image container docker ", "",
      "write container: {image: ...} and sandbox: {cpu: ...}; for a pod, kubernetes: {image: ...}"},
     {" envvars environment envs variables ", "env"},
     {" cwd workdir workingdirectory ", "working_dir"},
     {" cmd commandline commands bash bashcommand run args ", "command"},
     {" cpu cpus gpu gpus jobcpus jobgpus resources ", "",
      "to reserve resources, write job_resources: {cpus: 2, gpus: 1} in the strict format"},
     {" memory mem ", "job_memory_mb"},
     {" nodelabel nodeselector runson ", "node_labels"},
     {" outputs output ", "",
      "outputs need no declaration: write a JSON object to the file that TUTTI_OUTPUT names"},
     {" inputs ", "", "each input is a separate param, such as rows: ${rows@extract}"}};

std::string squeezed(word text) {
  std::string out;
  for (auto c : text)
    if (c != '_' && c != '-' && c != ' ')
      out += lower(c);
  return out;
}

word find_near(word key, std::span<const key_decl> known) {
  auto found = std::find_if(known.begin(), known.end(),
                            [&](const key_decl& x) { return is_near(key, x.name); });
  return found == known.end() ? word{} : found->name;
}

/// `a job takes retry: {errors: 2}`, or nothing for a key without a shape.
std::string usage_of(word name) {
  for (const auto& x : shaped_keys())
    if (x.name == name && !x.example.empty() && !x.is_strict_only)
      return std::string{to_string(x.scope)} + " takes " + std::string{name} + ": "
             + std::string{x.example};
  return {};
}

std::string suggestion(word name) {
  const auto usage = usage_of(name);
  return "did you mean " + quoted(name) + "?" + (usage.empty() ? "" : " (" + usage + ")");
}

std::string find_foreign(word key, std::span<const foreign_key> table) {
  const auto text = " " + squeezed(key) + " ";
  for (const auto& x : table)
    if (x.keys.find(text) != word::npos)
      return x.meant.empty() ? std::string{x.sentence} : suggestion(x.meant);
  return {};
}

std::string meaning_of(word key, std::optional<step_kind> kind) {
  if (key == "timezone")
    return "it sets the time zone only next to \"schedule\" or \"due\" of the workflow";
  if (auto usage = usage_of(key); !usage.empty())
    return usage;
  if (const auto near = misspelled_key(key, kind); !near.empty())
    return suggestion(near);
  auto text = find_foreign(key, foreign_everywhere);
  if (text.empty())
    text = kind ? find_foreign(key, foreign_in_job) + find_foreign(key, foreign_in_process)
                : find_foreign(key, foreign_in_workflow);
  for (const auto& x : shaped_keys())
    if (text.empty() && !x.example.empty() && !key.starts_with('!') && is_near(key, x.name)
        && key != "default" && key != "fi" && !x.is_strict_only)
      text = suggestion(x.name);
  return text;
}

/// `tpye` for `type`: likely a slip even in a short word.
bool neighbours_swapped(word text, word known) {
  if (text.size() != known.size() || text == known)
    return false;
  const auto at = static_cast<std::size_t>(
    std::mismatch(text.begin(), text.end(), known.begin()).first - text.begin());
  return at + 1 < text.size() && text[at] == known[at + 1] && text[at + 1] == known[at]
         && text.substr(at + 2) == known.substr(at + 2);
}

} // namespace

bool is_near(word text, word known) {
  constexpr std::size_t typo_length_min = 5;
  constexpr std::size_t two_typos_length_min = 8;
  if (text.size() > key_max)
    return false;
  if (squeezed(text) == squeezed(known) || neighbours_swapped(text, known))
    return true;
  if (known.size() < typo_length_min)
    return false;
  return letters_apart(text, known) <= (known.size() < two_typos_length_min ? 1U : 2U);
}

bool is_process_word(word key) {
  return key.size() <= key_max && !find_foreign(key, foreign_in_process).empty();
}

word misspelled_key(word key, std::optional<step_kind> kind) {
  if (key == "timezone" || !usage_of(key).empty())
    return {};
  const auto near = kind ? find_near(key, keys_of(*kind)) : find_near(key, workflow_keys());
  return near.empty() && kind ? find_near(key, job_keys()) : near;
}

std::string other_meaning(word key, std::optional<step_kind> kind) {
  return key.empty() || key.size() > key_max ? std::string{} : meaning_of(key, kind);
}

std::string near_key_text(word key, std::optional<step_kind> kind) {
  auto meaning = other_meaning(key, kind);
  if (meaning.empty())
    return {};
  return "unknown key is treated as a param; " + meaning;
}

} // namespace tutti::dsl
