/// Handles the *data report* of a finished attempt, in which its job lists the datasets that it has
/// read and written, and the results of its data checks. The report has three uses:
/// - *Links* go to the workflow's index, for lineage.
/// - Check results go to the signal of each dataset.
/// - Each written *table* is a signal, and gets an event (is *announced*), which starts or outdates
///   the workflows that read it. A table that the workflow announces explicitly is left out.
///   A write that states its partitions gets an event for each (`stated_partitions`). The partition
///   of any other write is guessed from its run (`partition_of_run`).
///
/// `report_datasets`, at the end, calls the parts of `dataset_reporter` in order.

#include "runtime/access/step_rights.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/warning_reasons.hpp"
#include "runtime/engine/bookkeeping/index/datasets.hpp"
#include "runtime/engine/bookkeeping/keys/run_partition.hpp"
#include "runtime/engine/entities/signal/checks.hpp"
#include "runtime/engine/entities/signal/unchanged_writes.hpp"
#include "runtime/engine/entities/step/announcements.hpp"
#include "runtime/engine/entities/step/dbt_extent.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/later_loads.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/stated_partitions.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/signal_flaws.hpp"
#include "runtime/model/signals/table_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <span>

namespace tutti::engine {

namespace {

/// Of an array param, the elements that are looked for in the names of datasets.
constexpr std::size_t selector_elements_max = 1000;
/// Each response rewrites the attempt, so a step with many tables awaits only the last ones.
constexpr std::size_t awaited_writes_max = 16;
/// The record of a key lists 100 outputs of a run, and must keep capacity for its events.
constexpr std::size_t stated_tables_max = 64;

/// `_shop_orders_eu_` for `shop.Orders_eu`, so that a search finds only whole words.
std::string delimited_words(const std::string& name) {
  auto words = '_' + lower(name) + '_';
  std::ranges::replace_if(
    words, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0; }, '_');
  return words;
}

/// Whether the value of this param can tell the tables of one instance from those of another. The
/// values of a loop cannot, because each instance has all of them.
bool may_select_table(const run_context& run, const std::string& param) {
  return param != "workflow_id" && param != "owner" && param != "loop_index"
         && !param.starts_with("tutti_call_input_")
         && !(run.loop && run.loop->spec.loop_values.contains(param));
}

/// A digest of the param values that occur in the names of the reported tables; 0 if none do. For
/// example, a run with `region=eu` that writes `orders_eu` has another selector than one with
/// `region=us`, so the index can keep the links of both.
std::uint64_t table_selector(const run_context& run, const datasets_used& report) {
  std::string names;
  for (const auto* datasets : {&report.inputs, &report.outputs})
    for (const auto& dataset : *datasets)
      if (!is_file_dataset(dataset))
        names += delimited_words(dataset.name_space + '/' + dataset.name) + ' ';
  std::set<std::string> found;
  const auto add = [&](const std::string& value) {
    if (value.empty() || value.size() > names.size())
      return;
    if (auto words = delimited_words(value); names.find(words) != std::string::npos)
      found.insert(std::move(words));
  };
  for (const auto& [name, param] : run.params()) {
    if (!param.evaluated_result || !may_select_table(run, name))
      continue;
    if (const auto* string = param.evaluated_result->as<std::string>())
      add(*string);
    else if (const auto* number = param.evaluated_result->as<std::int64_t>())
      add(std::to_string(*number));
    else if (const auto* strings = param.evaluated_result->as<std::vector<std::string>>())
      std::for_each_n(strings->begin(), std::min(strings->size(), selector_elements_max), add);
  }
  std::uint64_t selector = 0;
  for (const auto& words : found)
    selector ^= stable_hash(words);
  return selector;
}

/// The name of a table's signal for this workflow. A step in an environment reports its connection
/// with the environment's prefix, which is removed before the name is resolved.
std::string stored_table_name(std::string_view workflow_id, std::string table) {
  const auto prefix = model::environment_prefix(model::environment_of(workflow_id));
  if (table.starts_with(std::string{model::table_signal_prefix} + prefix))
    table.erase(model::table_signal_prefix.size(), prefix.size());
  return model::name_used_by(workflow_id, table);
}

/// The signals that the step has announced, and those that steps downstream of it will announce.
std::set<std::string> explicit_signals(const step_memory& mem,
                                       const std::vector<model::signal_output>& outputs) {
  std::set<std::string> names;
  for (const auto& output : outputs)
    names.insert(output.name);
  const auto& steps = mem.run->workflow->workflow.steps;
  const auto announces_table = [](const model::step& step) {
    return step.signal_outputs
           && std::ranges::any_of(*step.signal_outputs, model::is_table_signal,
                                  &model::signal_output_definition::name);
  };
  if (std::ranges::any_of(steps, announces_table))
    for (const auto* step : access::steps_reached_from(steps, mem.id.step_id))
      if (step->signal_outputs && !step->runs_on)
        for (const auto& output : *step->signal_outputs)
          names.insert(model::name_used_by(mem.run->defining_workflow(), output.name));
  return names;
}

status check_table_event(const std::string& table, const model::signal_values& partition) {
  model::signal_instance event;
  event.name = table;
  event.params = partition;
  auto violation = model::instance_flaw(event);
  return violation ? status{bad_request(std::move(*violation))} : status{unit{}};
}

class dataset_reporter {
public:
  dataset_reporter(const step_memory& mem, model::data_report report, bool has_failed,
                   const surroundings& ctx, outcome& out)
    : mem_(mem),
      report_(std::move(report)),
      has_failed_(has_failed),
      ctx_(ctx),
      out_(out) {}

  void take_day_of(const model::value_map& replaced) { take_replaced_day(partition_, replaced); }

  /// Gives the tables their stored names, and removes those that the owner cannot announce.
  /// Returns a warning, or an empty string.
  result<std::string> admit_tables() {
    std::string warning;
    if (report_.is_truncated)
      warning = "The step has reported more than 10,000 datasets or 4 MiB of links and checks. The "
                "rest is not recorded; split the step.";
    auto stated = stated_tables_of(mem_.state.artifacts);
    if (stated.is_truncated)
      warning = "The step has reported more than 10,000 partitions. The rest is not announced; "
                "split the step.";
    for (auto& [table, partitions] : stated.by_signal)
      stated_[stored_table_name(mem_.run->defining_workflow(), table)] = std::move(partitions);
    for (auto* list : {&report_.reads, &report_.writes})
      for (auto& dataset : *list) {
        dataset.table = stored_table_name(mem_.run->defining_workflow(), dataset.table);
        const auto admitted = admit(dataset);
        if (admitted)
          continue;
        if (admitted.error().code != ec::forbidden && admitted.error().code != ec::bad_request)
          return admitted.error();
        warning = fmt::format("[{}] is not announced: {}", std::exchange(dataset.table, {}),
                              admitted.error().message);
        dataset.partition.reset();
      }
    return warning;
  }

  // Keeps a table from being announced if this step only deletes rows and a later step may load it,
  // because readers must not run in between. The job lists such tables as its last `cleared_count`
  // writes. Returns a warning, or an empty string.
  std::string withhold_cleared_tables(const std::vector<model::signal_output>& outputs) {
    constexpr std::size_t cleared_max = 200;
    const auto count = static_cast<std::size_t>(
      model::data_count_of(mem_.state.artifacts, "cleared_count").value_or(0));
    std::string warning;
    for (auto& dataset :
         std::span{report_.writes}.last(std::min({count, report_.writes.size(), cleared_max}))) {
      if (dataset.table.empty() || explicit_signals(mem_, outputs).contains(dataset.table))
        continue;
      const auto name = model::plain_name(dataset.table);
      const auto load = later_load_of(mem_.run->workflow->workflow.steps, mem_.id.step_id, name);
      if (load == later_load::unreported)
        warning = fmt::format("[{}] is not announced, because this step only deletes rows and a "
                              "later step may load it. To update its readers, announce it in the "
                              "last step that changes it.",
                              name);
      if (load != later_load::none)
        dataset.table.clear();
    }
    return warning;
  }

  // Returns a warning if a table's events differ from what the step has written, or else an empty
  // string.
  std::string check_partitions(const std::vector<model::signal_output>& outputs) const {
    const auto announced = explicit_signals(mem_, outputs);
    for (const auto& [table, partitions] : stated_)
      if (announced.contains(table))
        return fmt::format("The partitions that the step states for [{}] are not announced, "
                           "because an announce of that table replaces them. Remove one of them.",
                           model::plain_name(table));
    if (report_.writes.size() != 1 || !stated_.empty())
      return {};
    const auto& write = report_.writes.front();
    if (write.table.empty() || write.partition || announced.contains(write.table))
      return {};
    return check_guessed_partition(write.table, partition_, mem_.state.artifacts);
  }

  // Sends the check results of each dataset to its signal. In a step that writes nothing, the
  // checks without a dataset belong to the signals that the step announces.
  void send_checks(const std::vector<model::signal_output>& outputs) {
    std::set<model::dataset> written;
    for (const auto& dataset : report_.writes) {
      written.insert(dataset.id());
      send_checks_of(dataset, outputs);
    }
    // A partial dbt build runs only some tests of the tables that it reads, so the stored results
    // of the others stay.
    keeps_other_checks_ = has_failed_ || extent_ == report_extent::partial;
    for (const auto& dataset : report_.reads)
      if (!written.contains(dataset.id()))
        send_checks_of(dataset, outputs);
    if (report_.writes.empty())
      for (const auto& output : outputs)
        if (std::ranges::count(report_.reads, output.name, &model::reported_dataset::table) == 0)
          send_results({.signal = output.name}, partition_, report_.checks[{}]);
  }

  // Sends an event for each written table that the workflow does not announce explicitly. Returns
  // the number of responses that the step must await.
  std::int64_t announce_tables(const std::vector<model::signal_output>& outputs) {
    const auto announced = explicit_signals(mem_, outputs);
    std::vector<model::signal_output> events;
    std::vector<std::string_view> kinds;
    std::vector<std::string> stated_names;
    const auto add = [&](const std::string& table, const model::signal_values& partition,
                         std::string_view kind) {
      events.emplace_back().name = table;
      events.back().params = partition;
      kinds.push_back(kind);
    };
    for (const auto& dataset : report_.writes) {
      if (dataset.table.empty() || announced.contains(dataset.table))
        continue;
      const auto stated = stated_.find(dataset.table);
      if (stated == stated_.end()) {
        add(dataset.table, dataset.partition.value_or(partition_), {});
        continue;
      }
      // A table that is listed twice is announced once.
      const auto partitions = std::exchange(stated->second, {});
      for (const auto& partition : partitions.unchanged)
        add(dataset.table, partition, trusts_unchanged() ? unchanged_write_request : "");
      for (const auto& partition : partitions.changed)
        add(dataset.table, partition, {});
      if (stated_names.size() < stated_tables_max)
        stated_names.push_back(dataset.table);
    }
    const auto awaited = std::min(events.size(), awaited_writes_max);
    for (std::size_t i = 0; i < events.size(); ++i)
      announce_output(mem_, events[i],
                      i + awaited < events.size() ? signal_listener::unawaited_write
                                                  : signal_listener::awaited_write,
                      out_, kinds[i]);
    report_stated_tables(mem_, stated_names, out_);
    // The record of the run's key lists only a limited number of events, and must keep capacity for
    // those of `announce`.
    events.resize(awaited);
    report_outputs(mem_, events, out_);
    return static_cast<std::int64_t>(awaited);
  }

  void send_links() {
    if (report_.reads.empty() && report_.writes.empty())
      return;
    const auto run = reporting_run(mem_);
    datasets_used links{.instance_id = run.instance_id,
                        .step_id = mem_.id.step_id,
                        .inputs = report_.reads,
                        .outputs = report_.writes,
                        .run_id = run.run_id,
                        .has_failed = has_failed_};
    links.selector = table_selector(*mem_.run, links);
    if (extent_ && (links.selector == 0 || extent_ == report_extent::partial))
      links.selector = *extent_;
    if (mem_.run->is_call())
      links.driver_step_id = defining_step(mem_.run->loop->spec).step_id;
    send(out_, workflow_entity(run.workflow_id), std::move(links));
  }

private:
  // The step of an earlier run may have committed a change and failed before it was announced. A
  // restart then finds the rows unchanged, although their readers have not got them.
  bool trusts_unchanged() const { return top_level_run(mem_).run_id == 1 && mem_.id.run_id == 1; }

  // Checks that the table's events would be valid, and that the workflow's owner may send them.
  status admit(model::reported_dataset& dataset) {
    if (dataset.table.empty())
      return unit{};
    if (const auto stated = stated_.find(dataset.table); stated == stated_.end()) {
      TUTTI_TRY(dataset.partition ? admit_partition(dataset.table, *dataset.partition)
                                  : check_table_event(dataset.table, partition_));
    } else if (!admitted_.contains(dataset.table)) {
      for (auto* list : {&stated->second.changed, &stated->second.unchanged})
        for (auto& partition : *list)
          TUTTI_TRY(admit_partition(dataset.table, partition));
      admitted_.insert(dataset.table);
    }
    return require_signal_right(*ctx_.options, mem_.run->properties().owner, dataset.table);
  }

  // Checks a partition that the job has reported, and notes where its values may come from.
  status admit_partition(const std::string& table, model::signal_values& partition) const {
    for (auto& [name, key] : partition) {
      const auto value = std::visit([](const auto& own) { return model::value{own}; }, key.v);
      if (value == model::value{std::string{}})
        return bad_request("[" + name + "] of its partition must be a string or an integer");
      key.origin = model::origin::passed_on(origin_of_reported(value, *mem_.run, mem_.params.get()),
                                            value);
    }
    return check_table_event(table, partition);
  }

  void send_checks_of(const model::reported_dataset& dataset,
                      const std::vector<model::signal_output>& outputs) {
    if (!dataset.is_checked || (dataset.table.empty() && !is_production_))
      return;
    const auto& checks = report_.checks.at(dataset.id());
    for (auto& partition : checked_partitions(dataset, outputs)) {
      send_results(subject_of(dataset), std::move(partition), checks);
      if (std::ranges::all_of(checks, &model::data_check::is_whole) || !has_room_for_results())
        break;
    }
  }

  // Those that the step announces, or else that of its run.
  std::vector<model::signal_values>
  checked_partitions(const model::reported_dataset& dataset,
                     const std::vector<model::signal_output>& outputs) const {
    if (const auto own = std::ranges::find(outputs, dataset.table, &model::signal_output::name);
        own != outputs.end())
      return {own->params.value_or(model::signal_values{})};
    std::vector<model::signal_values> partitions;
    if (const auto stated = stated_.find(dataset.table); stated != stated_.end())
      for (const auto* list : {&stated->second.changed, &stated->second.unchanged})
        partitions.insert(partitions.end(), list->begin(), list->end());
    if (partitions.empty())
      partitions.push_back(dataset.partition.value_or(partition_));
    return partitions;
  }

  bool has_room_for_results() const { return result_bytes_ <= 2 * model::data_report::bytes_max; }

  void send_results(const check_subject& subject, model::signal_values partition,
                    std::vector<model::data_check> checks) {
    const auto run = reporting_run(mem_);
    checks.resize(std::min(checks.size(), partition_checks::results_max));
    record_checks results{.dataset = subject.dataset,
                          .partition = std::move(partition),
                          .origin
                          = {.step = mem_.id,
                             .run = instance_entity(run.workflow_id, run.instance_id, run.run_id),
                             .version_id = mem_.run->version_id(),
                             .time = ctx_.now},
                          .checks = std::move(checks),
                          .has_failed = keeps_other_checks_};
    // The total is limited, because many partitions of one table each get all its checks.
    result_bytes_ += model::encode(results).size();
    if (has_room_for_results())
      send(out_, signal_entity(subject.signal), std::move(results));
  }

  const step_memory& mem_;
  model::data_report report_;
  bool has_failed_;
  const surroundings& ctx_;
  outcome& out_;
  model::signal_values partition_ = partition_of_run(*mem_.run);
  std::map<std::string, stated_partitions> stated_; ///< by the stored name of the table
  std::set<std::string> admitted_;                  ///< the tables of `stated_` that are checked
  bool is_production_ = model::environment_of(mem_.run->defining_workflow()).empty();
  // For a dbt step: whether the report has all the step's tables, or only a part (`report_extent`).
  std::optional<std::uint64_t> extent_
    = !mem_.run->loop ? dbt_extent(mem_.definition(), mem_.state.artifacts) : std::nullopt;
  bool keeps_other_checks_ = has_failed_;
  std::size_t result_bytes_ = 0;
};

} // namespace

void step_processor::report_datasets(bool has_failed) {
  auto& state = mem_.state;
  auto report = model::data_report_of(state.artifacts);
  if (!report || mem_.run->properties().trial)
    return;
  const auto has_checks = !report->checks.empty();
  dataset_reporter reporter{mem_, std::move(*report), has_failed, ctx_, out_};
  // A step that replaces the rows of one day has written that day's partition.
  if (const auto entries = mem_.params ? replaced_values_of(*mem_.params) : model::param_map{};
      !entries.empty())
    if (const auto replaced = evaluate_entries("where", entries, scope(), mem_.params.get()))
      reporter.take_day_of(*replaced);
  const auto warning = reporter.admit_tables();
  if (!warning) {
    broken_ = warning.error();
    return;
  }
  if (!warning->empty())
    step_attempt{*this}.warn(warning_reason::data_report, *warning);
  auto outputs = state.outputs ? *state.outputs->outputs : std::vector<model::signal_output>{};
  // A failed step has announced nothing, but its checks belong to the partitions that it would have
  // announced.
  if (has_failed && has_checks)
    if (auto planned = all_outputs())
      outputs = std::move(*planned);
  if (const auto withheld = reporter.withhold_cleared_tables(outputs); !withheld.empty())
    step_attempt{*this}.warn(warning_reason::data_report, withheld);
  if (const auto doubt = has_failed ? "" : reporter.check_partitions(outputs); !doubt.empty())
    step_attempt{*this}.warn(warning_reason::data_report, doubt);
  reporter.send_links();
  reporter.send_checks(outputs);
  state.pending_writes = has_failed ? 0 : reporter.announce_tables(outputs);
  changed_ = true;
  // The work is done, so no timeout applies to the wait for its tables.
  clear_timer(timer_kind::step_timeout, state.timeout_due);
  clear_timer(timer_kind::sleep, state.wake_due);
}

} // namespace tutti::engine
