#pragma once

#include "runtime/engine/state/keys.hpp"
#include "runtime/views/backfills/backfill.hpp"
#include "runtime/views/backfills/responses.hpp"
#include "runtime/views/survey/survey.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

namespace tutti::scenario {

/// A world whose runs are for days of January 2023. The clock starts on 2023-11-14 at 22:13 UTC.
class keyed_world : public world {
public:
  static constexpr std::int64_t first_day = 19'358;

  /// A workflow with the job `a`, which announces the signal that has the workflow's name.
  void push_consumer(const std::string& id, const std::vector<std::string>& inputs,
                     const std::string& more = "run_strategy: parallel") {
    push(fmt::format("start_on: {{{}: {{day: $day}}}}\n{}\n{}",
                     fmt::join(inputs, ": {day: $day}, "), more,
                     one_job("retry: {errors: 0}, announce: {" + id + ": {day: $day}}")),
         {.workflow = id});
  }

  /// A new event, also if the day has had one.
  void send_day(const std::string& name, int day) {
    REQUIRE(announce(name, fmt::format(R"({{"day": {}, "n": {}}})", 20'230'100 + day, ++events_))
            > 0);
  }

  /// @param params further members of the JSON object, after a comma
  std::int64_t start_day(int day, const std::string& params = {}) {
    auto request = start_order();
    request.request.run_params
      = model::parse_json<model::param_map>(
          fmt::format(R"({{"RUN_DATE": {{"type": "STRING", "value": "{}"}}{}}})", 20'230'100 + day,
                      params))
          .value();
    pass(1);
    return start_with(std::move(request)).value().instance_id;
  }

  engine::views::backfill_plan plan(int from, int to, const std::string& name = {}) const {
    return engine::views::plan_backfill(reader(),
                                        {.workflow_id = "wf",
                                         .from = std::to_string(20'230'100 + from),
                                         .to = std::to_string(20'230'100 + to),
                                         .name = name},
                                        now)
      .value();
  }

  void start_plan(const engine::views::backfill_plan& planned) {
    REQUIRE(ask(engine::workflow_entity("wf"),
                engine::views::backfill_start(planned, "ana", make_uuid())));
    pass(1);
  }

  void backfill(int from, int to) { start_plan(plan(from, to)); }

  /// `done failed missing`
  std::string planned(int from, int to) const {
    return joined(response_json(engine::views::backfill_runs(plan(from, to).slots, true)), "state");
  }

  std::string calendar(int from, int to) const {
    const auto days = engine::views::survey::calendar(reader(), "wf", first_day + from - 1,
                                                      first_day + to - 1, now);
    return joined(days.value().at("days"), "state");
  }

  engine::views::survey::query all() const {
    engine::views::survey::query request;
    request.now = now;
    return request;
  }

  /// The kinds of its items.
  std::string attention() const {
    return joined(engine::views::survey::attention(reader(), all()).value().at("elements"), "kind");
  }

  bool is_stalled_by(std::string_view part) const {
    const auto list = engine::views::survey::attention(reader(), all()).value();
    return std::ranges::any_of(list.at("elements").as_array(), [&](const auto& one) {
      return one.at("kind") == "stalled"
             && std::string{one.at("message").as_string()}.find(part) != std::string::npos;
    });
  }

  bool explains(const std::string& id, std::string_view part) const {
    return joined(engine::views::why_workflow(reader(), id).value().at("reasons"), "message")
             .find(part)
           != std::string::npos;
  }

  std::int64_t instances(const std::string& id = "wf") const {
    return state(id).latest_instance_id;
  }

  engine::workflow_state state(const std::string& id = "wf") const {
    return engine::views::backfilled_workflow(reader(), id).value();
  }

  void activate(const std::string& id, std::string version) {
    REQUIRE(ask(engine::workflow_entity(id),
                engine::change_activation{.version = std::move(version), .caller = "ana"}));
  }

  /// All jobs succeed as soon as they start.
  void finish_jobs() {
    exit_code_of = [](const engine::entity_id&) { return 0; };
  }

  std::size_t key_rows() const {
    std::size_t count = 0;
    for (const auto& shard : shards())
      for (const auto& row : shard.items)
        count += row.first.starts_with("#kr") ? 1U : 0U;
    return count;
  }

private:
  static std::string joined(const boost::json::value& list, std::string_view field) {
    std::string out;
    for (const auto& one : list.as_array())
      out.append(out.empty() ? "" : " ").append(one.at(field).as_string());
    return out;
  }

  int events_ = 0;
};

} // namespace tutti::scenario
