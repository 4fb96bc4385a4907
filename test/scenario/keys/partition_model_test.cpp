#include "runtime/model/signals/signal_keys.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <fmt/format.h>

#include <random>
#include <set>

/// Generated graphs of workflows, compared with a recomputation from their final inputs. A job
/// reads its inputs when it starts, and writes a digest of them when it succeeds.
namespace tutti::scenario {

using namespace engine;

namespace {

/// Monday, 2026-03-23. The Sunday of that week has 23 hours in Berlin.
constexpr std::int64_t monday = 20'535;
constexpr std::int64_t sunday = monday + 6;
const std::vector<std::string> regions{"eu", "us"};

/// From fine to coarse.
enum class grain : std::uint8_t {
  hour,
  day_and_region,
  day,
  week,
};

struct cell {
  std::int64_t day = 0; ///< of a week: its Monday
  int hour = 0;
  std::string region{};

  auto operator<=>(const cell&) const = default;
};

/// How a key reads an input.
enum class mapping : std::uint8_t {
  own_period,
  three_days, ///< a week reads all its days
  three_days_with_gaps,
  week_so_far, ///< with gaps
  whole,
};

/// A signal, with the workflow of the same name unless it has no inputs.
struct dataset {
  std::string name{};
  grain unit = grain::day;
  std::vector<std::size_t> inputs{};
  std::map<std::size_t, mapping> mappings{}; ///< by input
  bool waits = false;                        ///< it uses `wait_for`, and is started manually
  std::string strategy{};
  int version = 0;
  std::map<cell, std::uint64_t> values{};
  std::set<cell> withdrawn{};
};

std::vector<cell> cells_of(grain unit) {
  if (unit == grain::week)
    return {{.day = monday}};
  std::vector<cell> all;
  for (auto day = monday; day <= sunday; ++day) {
    if (unit == grain::day)
      all.push_back({.day = day});
    for (const auto& region : unit == grain::day_and_region ? regions : std::vector<std::string>{})
      all.push_back({.day = day, .region = region});
    // Only the weekend has hours, which keeps the test short.
    for (auto hour = 0; unit == grain::hour && day >= sunday - 1 && hour < 24; ++hour)
      if (day != sunday || hour != 2)
        all.push_back({.day = day, .hour = hour});
  }
  return all;
}

std::string value_of(grain unit, const cell& at) {
  if (unit == grain::hour)
    return fmt::format("{}T{:02}", model::iso_date_of(at.day), at.hour);
  return unit == grain::week ? "2026-W13" : model::compact_date_of(at.day);
}

std::string utc_hour_of(const cell& at) {
  const auto hour = at.day * 24 + at.hour - (at.day == sunday && at.hour > 2 ? 2 : 1);
  return fmt::format("{}T{:02}:00:00Z", model::iso_date_of(hour / 24), hour % 24);
}

std::string key_params(grain unit) {
  return unit == grain::week  ? "{week: $week}"
         : unit == grain::day ? "{day: $day}"
                              : "{day: $day, region: $region}";
}

std::string input_params(grain input, grain consumer, mapping how) {
  if (how == mapping::whole)
    return "{}";
  if (how != mapping::own_period) {
    const auto is_so_far = how == mapping::week_so_far;
    const auto* week = is_so_far ? "within: $week, so_far: true" : "within: $week";
    const auto* days = is_so_far ? "from: week, to: $day" : "from: $day-2, to: $day";
    return fmt::format("{{day: {{{}, {}}}{}}}", consumer == grain::week ? week : days,
                       how == mapping::three_days ? "since: 2026-03-23" : "gaps: true",
                       input == grain::day_and_region && consumer == input ? ", region: $region"
                                                                           : "");
  }
  if (input == grain::hour)
    return "{hour: {within: $day}}";
  if (consumer == grain::week)
    return input == grain::week ? "{week: $week}" : "{day: {within: $week}}";
  return key_params(input == grain::day ? input : consumer);
}

bool shares_region(const cell& a, const cell& b) {
  return a.region.empty() || b.region.empty() || a.region == b.region;
}

/// The cells of an input that one cell of its consumer reads.
std::vector<cell> cells_read(grain input, grain consumer, mapping how, const cell& at) {
  auto all = cells_of(input);
  const auto first = how == mapping::week_so_far ? monday
                                                 : at.day - (how == mapping::own_period ? 0 : 2);
  if (how != mapping::whole)
    std::erase_if(all, [&](const cell& other) {
      return (consumer != grain::week && (other.day < first || other.day > at.day))
             || !shares_region(at, other);
    });
  return all;
}

/// Whether the cells that exist of an input let a cell of its consumer run.
bool is_input_ready(grain input, grain consumer, mapping how, const cell& at,
                    const std::function<bool(const cell&)>& exists) {
  const auto read = cells_read(input, consumer, how, at);
  if (how == mapping::whole)
    return std::ranges::any_of(read, exists);
  if (how <= mapping::three_days)
    return !read.empty() && std::ranges::all_of(read, exists);
  const auto last = read.back().day;
  return (how == mapping::week_so_far && consumer == grain::week)
         || std::ranges::all_of(read,
                                [&](const cell& one) { return one.day < last || exists(one); })
         || std::ranges::any_of(cells_of(input), [&](const cell& one) {
              return one.day > last && shares_region(at, one) && exists(one);
            });
}

struct running_job {
  entity_id step;
  std::size_t dataset = 0;
  cell at{};
  std::uint64_t digest = 0;
};

struct model_counts {
  int right = 0;
  int stale = 0;
  int missing = 0;
  int failed = 0;
  int rerun = 0;
  int refreshed = 0;
  int right_with_gaps = 0;
};

class partition_model : public world {
public:
  explicit partition_model(std::uint64_t seed) : world(seed % 2 == 0), random_(seed) {
    options().retention = {.max_age_ms = 3'600'000};
  }

  void run(model_counts& counts) {
    generate();
    for (auto round = 0; round < 3; ++round) {
      for (auto step = 0; step < 25; ++step)
        disturb();
      come_to_rest();
      compare(counts, false);
    }
    send_remaining_inputs();
    come_to_rest();
    compare(counts, false);
    repair(counts);
    compare(counts, true);
    correct_inputs(counts);
    for (std::size_t index = 1; index < 3; ++index)
      withdraw_input(index, any_written(index));
    come_to_rest();
    compare(counts, false);
  }

protected:
  void on_effect(const entity_id& by, const effect& what) override {
    const auto* launch = std::get_if<launch_job>(&what);
    const auto is_new = launch && !jobs.contains(to_string(by));
    world::on_effect(by, what);
    if (!is_new)
      return;
    const auto index = static_cast<std::size_t>(
      std::ranges::find(datasets_, by.workflow_id, &dataset::name) - datasets_.begin());
    const auto& output = datasets_.at(index);
    const auto params = boost::json::parse(launch->params_json);
    cell at{.day = monday};
    if (output.unit != grain::week)
      at.day = model::day_of_key(string_at(params, "day")).value();
    if (output.unit == grain::day_and_region)
      at.region = string_at(params, "region");
    for (const auto& other : running_)
      CHECK_MESSAGE((output.waits || other.dataset != index || other.at != at),
                    "two runs of a key overlap: " << to_string(by));
    CHECK_MESSAGE(is_ready(datasets_, output, at),
                  "a run has started before its inputs: " << to_string(by));
    ++launches_[{index, at}];
    running_.push_back(
      {.step = by, .dataset = index, .at = at, .digest = digest_of(datasets_, output, at)});
  }

private:
  std::size_t below(std::size_t count) { return random_() % count; }

  // -- the reference ------------------------------------------------------------------------------

  using graph = std::vector<dataset>;

  static std::uint64_t digest_of(const graph& all, const dataset& output, const cell& at) {
    auto digest = stable_hash(output.name);
    for (const auto& [input, how] : output.mappings)
      for (const auto& one : cells_read(all[input].unit, output.unit, how, at))
        if (all[input].values.contains(one))
          digest = stable_hash(std::to_string(all[input].values.at(one)), digest);
    return digest;
  }

  /// A withdrawn cell counts, because the start may have been queued before its withdrawal.
  static bool is_ready(const graph& all, const dataset& output, const cell& at) {
    auto has_data = false;
    for (const auto& [index, how] : output.mappings) {
      const auto& input = all[index];
      const auto exists = [&](const cell& one) {
        return input.values.contains(one) || input.withdrawn.contains(one);
      };
      if (!is_input_ready(input.unit, output.unit, how, at, exists))
        return false;
      if (how != mapping::whole && (at.region.empty() || input.unit == output.unit))
        has_data = has_data
                   || std::ranges::any_of(cells_read(input.unit, output.unit, how, at), exists);
    }
    return has_data;
  }

  /// Computes each cell that exists again, and with `adds_ready` each that could.
  graph recompute(bool adds_ready) const {
    auto all = datasets_;
    for (auto& output : all)
      for (const auto& at : output.inputs.empty() ? std::vector<cell>{} : cells_of(output.unit))
        if (output.values.contains(at) || (adds_ready && is_ready(all, output, at)))
          output.values[at] = digest_of(all, output, at);
    return all;
  }

  // -- the graph ----------------------------------------------------------------------------------

  void generate() {
    for (const auto unit : {grain::hour, grain::day_and_region, grain::day})
      add({.unit = unit});
    for (auto count = 4 + below(4); count > 0; --count) {
      dataset next{.inputs = {below(datasets_.size())}};
      const auto first = datasets_[next.inputs[0]].unit;
      next.unit = first == grain::hour
                    ? grain::day
                    : std::min(grain::week,
                               static_cast<grain>(static_cast<std::size_t>(first) + below(5) / 3));
      for (auto tries = below(4); tries > 0; --tries)
        if (const auto other = below(datasets_.size());
            can_read(next.unit, datasets_[other].unit)
            && std::ranges::count(next.inputs, other) == 0)
          next.inputs.push_back(other);
      next.waits = below(3) == 0 && next.unit == grain::day
                   && std::ranges::all_of(next.inputs, [&](std::size_t input) {
                        return datasets_[input].unit == grain::day;
                      });
      next.strategy = below(2) == 0 || next.waits ? "parallel\nworkflow_concurrency: 8"
                                                  : "sequential";
      add(std::move(next));
    }
    for (std::size_t index = 0; index < datasets_.size(); ++index)
      for (const auto& at : cells_of(datasets_[index].unit))
        if (datasets_[index].inputs.empty()
            && below(datasets_[index].unit == grain::hour ? 40 : 6) != 0)
          write_input(index, at);
  }

  mapping choose_mapping(const dataset& output, std::size_t input) {
    const auto unit = datasets_[input].unit;
    if (input != output.inputs.front() && below(4) == 0)
      return mapping::whole;
    if (output.waits || unit == grain::hour || unit == grain::week || below(3) == 0)
      return mapping::own_period;
    return static_cast<mapping>(below(4));
  }

  static bool can_read(grain consumer, grain input) {
    if (consumer == grain::week)
      return input != grain::hour;
    return input != grain::week;
  }

  void add(dataset next) {
    static const std::map<grain, std::string> dimensions{{grain::hour, "hour: hourly"},
                                                         {grain::day_and_region,
                                                          "day: daily, region: [eu, us]"},
                                                         {grain::day, "day: daily"},
                                                         {grain::week, "week: weekly"}};
    for (const auto input : next.inputs)
      next.mappings[input] = choose_mapping(next, input);
    next.name = "d" + std::to_string(datasets_.size());
    declare(*this, fmt::format("name: {}, timezone: Europe/Berlin, partitions: {{{}}}", next.name,
                               dimensions.at(next.unit)));
    datasets_.push_back(std::move(next));
    if (!datasets_.back().inputs.empty())
      push_version(datasets_.back());
  }

  /// Every other version changes the trigger, by a condition that all events meet.
  void push_version(dataset& output) {
    std::vector<std::string> inputs;
    for (const auto input : output.inputs) {
      auto params = input_params(datasets_[input].unit, output.unit, output.mappings.at(input));
      if (output.version % 4 >= 2 && !output.waits)
        params.insert(1, "ok: 1, ");
      inputs.push_back(datasets_[input].name + ": " + params);
    }
    const auto signals = fmt::format("{{{}}}", fmt::join(inputs, ", "));
    push(fmt::format("description: version {}\nrun_strategy: {}\n{}\njobs:\n"
                     "  - job: {{id: a, type: shell, script: work, retry: {{errors: 0}}, {}"
                     "announce: {{{}: {}}}}}",
                     ++output.version, output.strategy,
                     output.waits ? "params: {day: '0'}" : "start_on: " + signals,
                     output.waits ? "wait_for: " + signals + ", " : "", output.name,
                     key_params(output.unit).insert(1, "ok: 1, ")),
         {.workflow = output.name});
  }

  // -- what happens to it -------------------------------------------------------------------------

  void write_input(std::size_t index, const cell& at, bool is_changed = true) {
    auto& input = datasets_[index];
    if (is_changed || !input.values.contains(at))
      input.values[at] = random_();
    input.withdrawn.erase(at);
    boost::json::object params{{"ok", 1}};
    if (input.unit == grain::hour)
      params["hour"] = below(2) == 0 ? value_of(input.unit, at) : utc_hour_of(at);
    else if (const auto spelling = below(3); spelling == 0)
      params["day"] = std::stoll(model::compact_date_of(at.day));
    else
      params["day"] = spelling == 1 ? model::compact_date_of(at.day) : model::iso_date_of(at.day);
    if (!at.region.empty())
      params["region"] = at.region;
    send_event(*this, input.name, boost::json::serialize(params));
  }

  cell any_written(std::size_t index) {
    const auto& values = datasets_[index].values;
    return std::next(values.begin(), static_cast<std::ptrdiff_t>(below(values.size())))->first;
  }

  void withdraw_input(std::size_t index, const cell& at) {
    auto& input = datasets_[index];
    if (input.unit == grain::hour || input.values.erase(at) == 0)
      return;
    input.withdrawn.insert(at);
    model::signal_values params{{"day", {value_of(input.unit, at)}}};
    if (!at.region.empty())
      params.set("region", {at.region});
    withdraw_events(*this, input.name, std::move(params));
  }

  void start_manually(const dataset& output, const cell& at) {
    if (!started_.emplace(output.name, at).second)
      return;
    auto request = start_order();
    request.request.run_params
      = model::param_map{{"day", model::make_param(model::value{value_of(output.unit, at)})}};
    REQUIRE(start_with(std::move(request), output.name));
  }

  void finish_job(bool succeeds) {
    const auto position = running_.begin() + static_cast<std::ptrdiff_t>(below(running_.size()));
    const auto ended = std::move(*position);
    running_.erase(position);
    engine_world::pass(1);
    if (succeeds)
      datasets_[ended.dataset].values[ended.at] = ended.digest;
    job(ended.step, job_update::phase_type::started);
    job(ended.step, job_update::phase_type::ended, succeeds ? 0 : 1);
    engine_world::pass(1);
  }

  void disturb() {
    const auto index = below(3);
    const auto cells = cells_of(datasets_[index].unit);
    auto& output = datasets_[3 + below(datasets_.size() - 3)];
    const auto workflow = workflow_entity(output.name);
    const auto choice = below(22);
    if (choice >= 20)
      withdraw_input(index, cells[below(cells.size())]);
    else if (choice < 7)
      write_input(index, cells[below(cells.size())], choice != 0);
    else if (choice < 14)
      for (auto count = 1 + below(4); count > 0 && !running_.empty(); --count)
        finish_job(below(4) != 0);
    else if (choice == 14)
      CHECK(ask(workflow, pause_workflow{.paused = below(3) != 0, .caller = "ana"}));
    else if (choice == 15)
      static_cast<void>(ask(workflow, change_activation{"", "ana"}));
    else if (choice == 16)
      push_version(output);
    else if (choice == 17)
      pass(below(2) == 0 ? 1 : 30);
    else if (output.waits)
      start_manually(output, {.day = monday + static_cast<std::int64_t>(below(7))});
  }

  void finish_all_jobs() {
    for (auto idle = 0; idle < 3;) {
      idle = running_.empty() ? idle + 1 : 0;
      if (running_.empty())
        pass(2);
      else
        finish_job(true);
    }
  }

  /// Retention then removes the runs, in some of the cases.
  void come_to_rest() {
    for (const auto& output : datasets_)
      if (!output.inputs.empty())
        CHECK(ask(workflow_entity(output.name), pause_workflow{.paused = false, .caller = "ana"}));
    finish_all_jobs();
    pass(below(2) == 0 ? 10 : 7200);
  }

  /// Some that have never arrived stay absent.
  void send_remaining_inputs() {
    for (std::size_t index = 0; index < datasets_.size(); ++index)
      for (const auto& at : cells_of(datasets_[index].unit))
        if (datasets_[index].inputs.empty() && !datasets_[index].values.contains(at)
            && (datasets_[index].withdrawn.contains(at) || below(3) != 0))
          write_input(index, at);
  }

  void drive_action(std::int64_t id) {
    std::optional<bulk_driver> driver;
    for (auto round = 0; round < 2000 && !is_action_finished(*this, id); ++round) {
      if (!driver || below(20) == 0)
        driver.emplace(driver_ports(*this));
      if (driver->poll(now))
        continue;
      for (auto count = below(8); count > 0 && !running_.empty(); --count)
        finish_job(true);
      pass(1);
    }
  }

  /// One rerun for each input, by a driver that is sometimes replaced. A manual start is the only
  /// way to run a key of `wait_for` for the first time.
  void repair(model_counts& counts) {
    for (auto& output : datasets_)
      if (!output.inputs.empty())
        push_version(output);
    const auto expected = recompute(true);
    for (std::size_t index = 0; index < datasets_.size(); ++index)
      for (const auto& at : cells_of(grain::day))
        if (datasets_[index].waits && expected[index].values.contains(at))
          start_manually(datasets_[index], at);
    finish_all_jobs();
    for (std::size_t index = 0; index < 3; ++index) {
      auto plan = plan_rerun_of(*this, R"("history": true, "focus": "signal:)"
                                         + datasets_[index].name + "\"");
      if (plan.items.empty())
        continue;
      const auto id = store_rerun(*this, std::move(plan));
      drive_action(id);
      const auto& rows = reader().of(bulk_entity());
      INFO(boost::json::serialize(read_bulk_action_json(rows, id).value()));
      CHECK(is_action_finished(*this, id));
      const auto items = read_bulk_items(rows, id);
      for (const auto& item : items.value())
        counts.rerun += static_cast<int>(item.status.started_count);
      finish_all_jobs();
    }
  }

  /// With all triggers on, one correction runs exactly the keys whose value it changes, once each.
  void correct_inputs(model_counts& counts) {
    for (std::size_t input = 0; input < 3; ++input) {
      const auto before = datasets_;
      launches_.clear();
      write_input(input, any_written(input));
      finish_all_jobs();
      const auto after = recompute(false);
      for (std::size_t index = 3; index < datasets_.size(); ++index)
        for (const auto& [at, value] : before[index].values) {
          if (!refreshes_itself(index))
            break;
          INFO(datasets_[index].name << " " << value_of(datasets_[index].unit, at));
          const auto expected = after[index].values.at(at);
          const auto launches = launches_[{index, at}];
          CHECK(expected == datasets_[index].values.at(at));
          CHECK((may_run_twice(index) ? std::min(launches, 1) : launches)
                == (expected == value ? 0 : 1));
          counts.refreshed += launches;
        }
    }
    compare(counts, false);
  }

  // NOLINTNEXTLINE(misc-no-recursion): the graph has no cycle
  bool refreshes_itself(std::size_t index) const {
    auto is_automatic = !datasets_[index].waits;
    for (const auto input : datasets_[index].inputs)
      is_automatic = is_automatic && refreshes_itself(input);
    return is_automatic;
  }

  /// A key does not wait for the producers of all partitions of a whole input.
  // NOLINTNEXTLINE(misc-no-recursion): the graph has no cycle
  bool may_run_twice(std::size_t index) const {
    auto may_repeat = false;
    for (const auto& [input, how] : datasets_[index].mappings)
      may_repeat = may_repeat || (how == mapping::whole && !datasets_[input].inputs.empty())
                   || may_run_twice(input);
    return may_repeat;
  }

  // -- the comparison -----------------------------------------------------------------------------

  void compare(model_counts& counts, bool is_repaired) const {
    const auto all = recompute(is_repaired);
    for (std::size_t index = 3; index < datasets_.size(); ++index) {
      const auto& output = datasets_[index];
      for (const auto& at : cells_of(output.unit)) {
        const auto value = value_of(output.unit, at);
        views::survey::partition_query query{.signal = output.name,
                                             .range = {.from = value, .to = value}};
        if (!at.region.empty())
          query.params.set("region", at.region);
        const auto listed = list_partitions(*this, std::move(query));
        INFO(output.name << " " << at.region << " " << boost::json::serialize(listed));
        REQUIRE(listed.size() == 1);
        const auto state = string_at(listed[0], "state");
        const auto& expected = all[index].values;
        CHECK((state == "missing") == !output.values.contains(at));
        CHECK(state != "running");
        if (state == "present")
          CHECK((output.values.contains(at) && expected.at(at) == output.values.at(at)));
        if (is_repaired && expected.contains(at))
          CHECK(state == "present");
        ++(state == "present" ? counts.right : state == "stale" ? counts.stale : counts.missing);
        counts.right_with_gaps += static_cast<int>(
          state == "present" && listed[0].as_object().contains("partial_input"));
        counts.failed += listed[0].as_object().contains("failed_run") ? 1 : 0;
      }
    }
  }

  std::mt19937_64 random_;
  std::vector<dataset> datasets_;
  std::vector<running_job> running_;
  std::map<std::pair<std::size_t, cell>, int> launches_;
  std::set<std::pair<std::string, cell>> started_;
};

} // namespace

TEST_CASE("at rest, each partition equals a recomputation, or is shown as missing or stale") {
  model_counts counts;
  if (!run_model_seeds("1..6", [&](std::uint64_t seed) { partition_model{seed}.run(counts); }))
    return;
  // The cases must reach each state.
  CHECK(counts.right > 0);
  CHECK(counts.right_with_gaps > 0);
  CHECK(counts.stale > 0);
  CHECK(counts.missing > 0);
  CHECK(counts.failed > 0);
  CHECK(counts.rerun > 0);
  CHECK(counts.refreshed > 0);
}

} // namespace tutti::scenario
