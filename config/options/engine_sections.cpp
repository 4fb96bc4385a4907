#include "config/options/sections.hpp"

// This directory defines and validates the options of `tuttid`. Each option is declared once, in a
// `*_sections.cpp` file.
//
// This file declares the options of `tuttid` for the engine and for retention. Each row has the
// option's scope, its name, its field in `node_options`, its bounds and its help. The scope says
// whether the value belongs to one node or to the whole cluster, and when it can change. Parsing,
// validation and help all come from these rows.
namespace tutti::config::sections {

lines engine_lines() {
  return {
    {scope::initial, integer("shards", &self::shards, {1, 1024},
                             "Number of shards that runs are distributed over. Cannot be changed "
                             "after the data directory is created.")},
    {scope::machine, integer("workers", &self::workers, {0, 1024},
                             "Number of scheduler threads. 0: one per CPU core.")},
    {scope::live,
     integer<self>(
       "steps-max", &self::steps_max, {1, 100'000},
       "Maximum number of steps in a definition, including nested steps but not hooks.")},
    {scope::live, bytes<self>("definition-max-bytes", &self::definition_max_bytes, {kb, 64 * mb},
                              "Maximum size of a definition as compact JSON. With over 100 steps, "
                              "it may have a hundredth of that for each step, up to 2.56KB each "
                              "and 3.75MB in all. 'request-body-max' also applies.")},
    {scope::live,
     boolean<self>("strict-push", &self::strict_push,
                   "Reject a definition that has a cycle inside a loop or a syntax error in an "
                   "expression when it is pushed, instead of failing its runs.")},
    {scope::live,
     integer<self>("params-max-chars", &self::params_max_chars, {1000, 100'000'000},
                   "Maximum total length of the evaluated parameters of a run, in characters.")},
    {scope::node, path("default-params", &self::default_params,
                       "YAML file with default parameters for all workflows or steps, which extend "
                       "or override the built-in ones. Members without it use the cluster's. See "
                       "docs/operate/node.md.")},
    {scope::live,
     integer<self>("foreach-iterations-max", &self::foreach_iterations_max, {1, 100'000'000},
                   "Maximum number of iterations of a foreach step.")},
    {scope::live,
     integer<self>("foreach-concurrency-max", &self::foreach_concurrency_max, {1, 100'000},
                   "Maximum number of concurrent iterations of a foreach step.")},
    {scope::live, integer<self>("step-concurrency", &self::default_step_concurrency, {0, 1000},
                                "Maximum number of concurrent steps of a workflow that does not "
                                "set 'step_concurrency'. 0: unlimited.")},
    {scope::live, text("owner-weights", &self::owner_weights, 100'000,
                       "Shares of owners whose steps wait with the same priority, such as "
                       "'ana=3,bo=2'. Other owners have weight 1.")},
    {scope::live,
     duration("priority-aging", &self::priority_aging_ms, {1000, 86'400'000},
              "After this wait, steps that higher priorities hold back get one start in ten.")},
    {scope::live,
     integer<self>("queued-starts-max", &self::queued_starts_max, {1, 100'000'000},
                   "Maximum number of queued runs. Further start requests are rejected.")},
    {scope::live, integer<self>("leaf-steps-max", &self::leaf_steps_max, {1, 1'000'000'000},
                                "Maximum number of leaf steps in a run, including its loops "
                                "and subworkflows. A run that exceeds it is stopped.")},
    {scope::live, integer<self>("nesting-depth-max", &self::depth_max, {2, 100},
                                "Maximum nesting depth of loops.")},
    {scope::live, integer<self>("run-params-max", &self::run_params_max, {0, 10'000},
                                "Maximum number of run parameters in a start or restart request.")},
    {scope::cluster, text("environment", &self::environment, 100,
                          "Value that 'params.getExecutionEnvironment()' returns in expressions.")},
    {scope::machine, integer("timers-in-memory", &self::timers_in_memory, {16, 1'000'000},
                             "Number of timers per shard to keep in memory. Later timers stay on "
                             "disk. The default is one per 2 MB of memory, at most 512.")},
    {scope::machine,
     integer("entities-in-memory", &self::entities_in_memory, {1000, 10'000'000},
             "Number of workflows, runs and steps to keep in memory across all shards. Above it, "
             "idle ones are evicted. Due work is delayed while a third as many messages are in "
             "flight. The default is 16 per MB of memory, at most 24000.")},
    {scope::node,
     duration("passivate-after", &self::passivate_after_ms, {second, day},
              "Idle time after which a run is evicted from memory until its next event.")},
  };
}

lines retention_lines() {
  return {
    {scope::retention,
     duration(
       "run-retention", &self::run_retention_ms, {0, 3650 * day},
       "Retention period of finished runs, unless the workflow sets its own. 0s: unlimited.")},
    {scope::minimum,
     duration("failed-run-retention", &self::failed_run_retention_ms, {0, 3650 * day},
              "Minimum retention period of failed and timed-out runs. Takes precedence over "
              "'run-retention' and 'runs-kept-max'.")},
    {scope::minimum, duration("retention-grace", &self::retention_grace_ms, {0, 365 * day},
                              "Delay before a workflow's shortened retention takes effect. The "
                              "change can be undone during this time.")},
    {scope::retention, integer("runs-kept-max", &self::runs_kept_max, {0, 1'000'000'000},
                               "Maximum number of finished runs to keep per workflow. The oldest "
                               "are deleted first. 0: unlimited.")},
    {scope::minimum,
     integer("runs-kept-min", &self::runs_kept_min, {0, 1'000'000'000},
             "Number of most recent finished runs to keep per workflow, regardless of age.")},
    {scope::retention,
     duration<self>("signal-retention", &self::signal_retention_ms, {0, 3650 * day},
                    "Retention period of signal events. The ten most recent events of each signal "
                    "are always kept. 0s: unlimited.")},
    {scope::retention,
     duration<self>("partition-retention", &self::partition_retention_ms, {0, 3650 * day},
                    "Retention period of what a workflow has done for a date or key, from its last "
                    "change. It is also kept while its latest run exists. 0s: unlimited.")},
  };
}

} // namespace tutti::config::sections
