#include "runtime/engine/views/partitions/partitions.hpp"

#include "runtime/engine/signal/members.hpp"
#include "runtime/engine/views/partitions/declared_signals.hpp"
#include "runtime/engine/views/partitions/producer_keys.hpp"
#include "runtime/engine/views/partitions/signal_links.hpp"
#include "runtime/engine/views/partitions/value_calendar.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace tutti::engine::views::survey {

namespace {

/// A page of a declared signal ends early after this many reads.
constexpr std::size_t declared_page_reads_max = 4000;
/// The same for a grid, where a partition also counts as a read.
constexpr std::size_t grid_page_reads_max = 20'000;
constexpr std::size_t listed_parts_max = 20;
/// The values from which a calendar is inferred.
constexpr std::size_t calendar_sample_count = 20;

/// A value has the highest state among its parts.
enum class part_state : std::uint8_t {
  present,
  running,
  stale,
  missing,
};

constexpr std::array<std::string_view, 4> part_state_names{"present", "running", "stale",
                                                           "missing"};

/// One partition of a listed value, such as one region of a day.
struct partition_part {
  partition_params params{};
  std::optional<partition_event> event{};
  const key_state* producer = nullptr;
  std::size_t row = 0; ///< the position of its declared partition among those of the value

  part_state state() const {
    if (!event)
      return part_state::missing;
    if (!producer || !producer->is_stale())
      return part_state::present;
    return producer->is_running() ? part_state::running : part_state::stale;
  }

  cell_state grid_state() const {
    if (state() == part_state::present)
      return cell_state::present;
    if (producer && producer->is_running())
      return cell_state::running;
    if (producer && producer->has_failed())
      return cell_state::failed;
    return event ? cell_state::stale : cell_state::missing;
  }

  void put_partial_input(json::object& out) const {
    if (!event || !producer)
      return;
    if (!producer->partial_input.empty())
      out.emplace("partial_input", text(producer->partial_input));
    else if (!producer->unlisted_signal.empty())
      out.emplace("partial_input", text("the run lacks events of " + producer->unlisted_signal
                                        + ", because the trigger is off"));
  }

  /// Adds `failed_run` or `active_run`, unless another part has.
  void put_runs(json::object& out) const {
    if (!producer)
      return;
    const auto& record = producer->record;
    if (!record.active.empty())
      out.emplace("active_run", reasons::run_json(producer->name_of(record.active.back())));
    else if (record.last && producer->has_failed())
      out.emplace("failed_run", reasons::run_json(producer->name_of(*record.last)));
  }
};

bool has_partition_params(const partition_event& event, const partition_params& params) {
  return std::ranges::all_of(params, [&](const auto& required) {
    const auto* value = event.params.find(required.first);
    return value && model::key_text(*value) == required.second;
  });
}

/// `parts`: their number, and the first of those that need a run.
json::object parts_json(const std::vector<partition_part>& parts) {
  json::object out{{"total", parts.size()}};
  for (std::size_t i = 0; i < part_state_names.size(); ++i)
    out[part_state_names.at(i)] = std::ranges::count(parts, static_cast<part_state>(i),
                                                     &partition_part::state);
  json::array items;
  for (const auto& part : parts) {
    if (part.state() == part_state::present || items.size() == listed_parts_max)
      continue;
    json::object params;
    for (const auto& [name, value] : part.params)
      params[name] = text(value);
    json::object item{{"params", std::move(params)},
                      {"state", text(part_state_names.at(static_cast<std::size_t>(part.state())))}};
    part.put_runs(item);
    items.push_back(std::move(item));
  }
  out["items"] = std::move(items);
  return out;
}

class partition_page {
public:
  partition_page(const shard_reader& from, const partition_query& query)
    : read_(from),
      query_(query),
      scheme_(events_.scheme(query.signal)),
      producer_ids_(links_.workflows(query.signal, true)),
      producers_(read_, events_, query.signal, producer_ids_) {}

  json_result make() {
    const auto values = choose_param() ? listed_values() : no_events();
    if (query_.params.contains(param_))
      return bad_request(
        fmt::format("[{}] is the key of the list; limit it with from and to", param_));
    if (!values || read_.failed())
      return read_.failed() ? read_.finish(json::object{}) : values.error();
    json::array listed;
    for (const auto& value : *values) {
      if (listed.size() == query_.first
          || (is_declared_ && !listed.empty() && events_.reads() > declared_page_reads_max))
        break;
      auto row = value_json(value);
      // What could not be read would look missing or up to date.
      if (events_.is_exhausted() && !listed.empty())
        break;
      listed.push_back(std::move(row));
    }
    const auto has_more = values->size() > listed.size();
    json::object page{{"signal", text(query_.signal)},
                      {"key", text(param_)},
                      {"partitions", std::move(listed)},
                      {"has_more", has_more},
                      {"incomplete", is_incomplete()}};
    if (auto declaration = signal_declaration_json(read_, query_.signal, query_.now))
      page["declaration"] = std::move(*declaration);
    return read_.finish(std::move(page));
  }

  json_result make_grid() {
    json::array columns;
    const auto cursor = visit_values([&](const std::string& value, const auto& parts) {
      constexpr std::string_view letters = "prsmf";
      std::string states(parts.empty() ? 0 : parts.back().row + 1, letters.front());
      for (const auto& part : parts)
        states[part.row] = letters[std::max(letters.find(states[part.row]),
                                            static_cast<std::size_t>(part.grid_state()))];
      json::object column{{"value", text(value)}, {"states", text(states)}};
      put_partition_date(column, value);
      columns.push_back(std::move(column));
    });
    if (!cursor)
      return cursor.error();
    json::object page{{"signal", text(query_.signal)},
                      {"key", text(param_)},
                      {"rows", grid_rows()},
                      {"columns", std::move(columns)},
                      {"incomplete", is_incomplete()}};
    if (!cursor->empty())
      page["next_cursor"] = text(*cursor);
    return read_.finish(std::move(page));
  }

  result<std::string> visit_cells(const std::function<void(const partition_cell&)>& visit) {
    auto cursor = visit_values([&](const std::string& value, const auto& parts) {
      for (const auto& part : parts) {
        partition_cell cell{.state = part.grid_state(), .producer = part.producer};
        cell.params.append(param_, value);
        for (const auto& [name, own] : part.params)
          cell.params.set(name, own);
        visit(cell);
      }
    });
    if (cursor && is_cut_)
      return bad_request(fmt::format(
        "one value of signal [{}] has too many inputs to check; rerun it with [from] and [to]",
        query_.signal));
    return cursor;
  }

private:
  /// Returns the first value of the next page, if there is one.
  result<std::string> visit_values(
    const std::function<void(const std::string&, const std::vector<partition_part>&)>& visit) {
    const auto values = choose_param() ? listed_values() : no_events();
    if (!values || read_.failed())
      return read_.failed() ? read_.finish(std::string{}) : values.error();
    // Both occurrences of an hour that repeats are in a range that ends with either.
    const auto cursor = std::ranges::find(*values, query_.cursor);
    std::size_t count = 0;
    std::size_t part_count = 0;
    for (auto value = cursor == values->end() ? values->begin() : cursor; value != values->end();
         ++value, ++count) {
      if (count == query_.first
          || (count > 0 && events_.reads() + part_count > grid_page_reads_max))
        return read_.finish(*value);
      const auto parts = parts_of(*value);
      if (events_.is_exhausted() && count > 0)
        return read_.finish(*value);
      is_cut_ = events_.is_exhausted();
      part_count += parts.size();
      visit(*value, parts);
    }
    return read_.finish(std::string{});
  }

  json::array grid_rows() {
    json::array rows;
    const engine::rollup members{scheme_, {param_}, {}};
    if (!is_declared_) {
      rows.emplace_back(json::object{});
      return rows;
    }
    for (const auto& member :
         read_.take(members.members({})).value_or(std::vector<rollup_member>{})) {
      auto& row = rows.emplace_back(json::object{}).as_object();
      for (const auto& [name, value] : members.params_of(member))
        row[name] = text(value);
    }
    return rows;
  }

  error no_events() const {
    return {ec::not_found, fmt::format("signal [{}] has no events", query_.signal)};
  }

  bool is_incomplete() {
    return events_.incomplete() || links_.incomplete() || keys_.incomplete()
           || std::ranges::any_of(producer_ids_, [&](const std::string& id) {
                return lacks_records(read_.workflow(id).value_or(workflow_state{}));
              });
  }

  /// The declared period, or else the first param of the newest event that is a date, or else its
  /// first param. False if nothing is known of the signal.
  bool choose_param() {
    const auto latest = events_.latest(query_.signal);
    const auto& dimensions = scheme_.dimensions;
    if (!latest && dimensions.empty())
      return false;
    param_ = query_.key;
    if (param_.empty() && !dimensions.empty())
      param_ = (scheme_.time_dimension() ? *scheme_.time_dimension() : dimensions.front()).param;
    if (param_.empty() && !latest->params.empty()) {
      const auto date = std::ranges::find_if(latest->params, [](const auto& param) {
        return model::day_of_key(model::key_text(param.second)).has_value();
      });
      param_ = (date == latest->params.end() ? latest->params.begin() : date)->first;
    }
    calendar_ = value_calendar::declared(scheme_, param_);
    is_declared_ = calendar_ || (!scheme_.time_dimension() && list_dimension());
    return true;
  }

  const model::partition_dimension* list_dimension() const {
    const auto found = std::ranges::find(scheme_.dimensions, param_,
                                         &model::partition_dimension::param);
    return found != scheme_.dimensions.end() && !found->period ? &*found : nullptr;
  }

  // -- values -------------------------------------------------------------------------------------

  /// Those of the events, of the producers' keys, and of the producers' inputs.
  std::set<std::string> known_values(const key_range& range, std::size_t count, bool with_inputs) {
    const auto form = [this](const std::string& value) {
      return is_declared_ && calendar_ ? calendar_->form_of(value) : std::optional{value};
    };
    std::set<std::string> values;
    events_.add_values(query_.signal, param_, range, count, form, values);
    if (!with_inputs)
      return values;
    producers_.add_values(param_, range, count, values);
    std::set<std::string> inputs;
    for (const auto& producer : producer_ids_)
      for (auto& input : links_.signals(producer, false))
        inputs.insert(std::move(input));
    if (!calendar_ || !calendar_->skips_days())
      for (const auto& input : inputs)
        events_.add_values(input, param_, range, count, form, values);
    return values;
  }

  /// Newest first, with more than the page can have.
  result<std::vector<std::string>> listed_values() {
    const auto count = query_.first + (query_.cursor.empty() ? 1 : 2);
    std::set<std::string> known;
    if (const auto* dimension = list_dimension()) {
      known.insert(dimension->values.begin(), dimension->values.end());
    } else if (calendar_) {
      known = known_values(query_.range, count, true);
      if (const auto due = due_period(read_, query_.signal, query_.now))
        known.insert(calendar_->periods().key(*due));
    } else {
      const auto sample = known_values({}, calendar_sample_count, false);
      if (sample.empty())
        return bad_request(
          fmt::format("signal [{}] has no partitions, because its events have no {}", query_.signal,
                      param_.empty() ? "params" : "param [" + param_ + "]"));
      calendar_ = value_calendar::inferred(sample, producers_.schedules());
      known = known_values(query_.range, count, true);
      if (calendar_ && !std::ranges::all_of(known, [this](const std::string& value) {
            return calendar_->form_of(value) == value;
          }))
        calendar_.reset();
      // Values after the range show that its last days are missing.
      if (calendar_)
        known.insert(sample.begin(), sample.end());
    }
    if (calendar_)
      return calendar_->list(known, query_.range, count);
    std::erase_if(known,
                  [this](const std::string& value) { return !query_.range.contains(value); });
    std::vector<std::string> values{known.begin(), known.end()};
    std::sort(values.rbegin(), values.rend(), is_key_before);
    return values;
  }

  // -- parts --------------------------------------------------------------------------------------

  std::vector<partition_part> declared_parts(const partition_params& params,
                                             std::vector<partition_event> events) {
    std::vector<std::string> bound;
    for (const auto& param : params)
      bound.push_back(param.first);
    const engine::rollup members{scheme_, bound, {}};
    std::map<rollup_member, std::vector<partition_event>> by_member;
    for (auto& event : events)
      if (auto member = members.member_of(event.params))
        by_member[std::move(*member)].push_back(std::move(event));
    const auto is_subdivided = producers_.subdivide(scheme_);
    std::vector<partition_part> parts;
    for (const auto& member :
         read_.take(members.members({})).value_or(std::vector<rollup_member>{})) {
      const auto row = parts.empty() ? 0 : parts.back().row + 1;
      auto own = members.params_of(member);
      auto& found = by_member[member];
      keys_.drop_replaced(query_.signal, found);
      if (found.size() == 1 && !is_subdivided) {
        const auto* producer = keys_.producer_of(found.front());
        parts.push_back({.params = std::move(own),
                         .event = std::move(found.front()),
                         .producer = producer,
                         .row = row});
        continue;
      }
      auto whole = params;
      for (const auto& [name, value] : own)
        whole.set(name, value);
      for (auto& part : observed_parts(whole, std::move(found))) {
        for (const auto& [name, value] : std::exchange(part.params, own))
          part.params.set(name, value);
        part.row = row;
        parts.push_back(std::move(part));
      }
    }
    return parts;
  }

  /// Those that have an event, and those that a key of a producer has yet to announce.
  std::vector<partition_part> observed_parts(const partition_params& params,
                                             std::vector<partition_event> events) {
    keys_.drop_replaced(query_.signal, events);
    std::vector<partition_part> parts;
    for (const auto& event : events) {
      auto& part = parts.emplace_back();
      part.event = event;
      part.producer = keys_.producer_of(event);
      for (const auto& [name, value] : event.params)
        if (!params.contains(name))
          part.params.append(name, model::key_text(value));
    }
    for (auto& key : producers_.find(params)) {
      if (std::ranges::any_of(events, [&](const auto& event) {
            return has_partition_params(event, key.params);
          }))
        continue;
      for (const auto& param : params)
        key.params.erase(param.first);
      parts.push_back({.params = std::move(key.params),
                       .producer = &keys_.of(key.workflow_id, std::move(key.record))});
    }
    if (parts.empty())
      parts.emplace_back();
    return parts;
  }

  std::vector<partition_part> parts_of(const std::string& value) {
    auto params = query_.params;
    params.set(param_, value);
    auto events = events_.find(query_.signal, params);
    return is_declared_ ? declared_parts(params, std::move(events))
                        : observed_parts(params, std::move(events));
  }

  json::object value_json(const std::string& value) {
    const auto parts = parts_of(value);
    auto state = part_state::present;
    const partition_event* newest = nullptr;
    json::array causes;
    json::object out{{"value", text(value)}, {"state", nullptr}};
    put_partition_date(out, value);
    for (const auto& part : parts) {
      state = std::max(state, part.state());
      if (part.event && (!newest || part.event->time > newest->time))
        newest = &*part.event;
      if (part.event && part.producer && causes.size() < listed_parts_max)
        causes.insert(causes.end(), part.producer->causes.begin(), part.producer->causes.end());
      part.put_partial_input(out);
      part.put_runs(out);
    }
    out["state"] = text(part_state_names.at(static_cast<std::size_t>(state)));
    if (newest) {
      out["time"] = newest->time;
      out["seq_id"] = newest->seq_id;
      if (const auto& run = newest->producer; run && read_.from.shows_workflow(run->workflow_id))
        out["producer"] = reasons::run_json({run->workflow_id, run->instance_id, run->run_id});
    }
    if (!causes.empty())
      out["causes"] = std::move(causes);
    if (parts.size() > 1)
      out["parts"] = parts_json(parts);
    return out;
  }

  reader read_;
  const partition_query& query_;
  event_finder events_{read_};
  link_walker links_{read_};
  key_states keys_{read_, events_, query_.now};
  const model::partition_scheme& scheme_;
  std::vector<std::string> producer_ids_;
  producer_keys producers_;
  std::string param_;
  std::optional<value_calendar> calendar_;
  bool is_declared_ = false; ///< the declaration says which parts each value has
  bool is_cut_ = false;      ///< the budget has ended within a value that was visited
};

partition_query from_cursor(partition_query query) {
  if (!query.cursor.empty())
    query.range.to = query.cursor;
  return query;
}

} // namespace

json_result partitions(const shard_reader& from, const partition_query& query) {
  return partition_page{from, query}.make();
}

json_result partition_grid(const shard_reader& from, const partition_query& query) {
  return partition_page{from, from_cursor(query)}.make_grid();
}

result<std::string> visit_partitions(const shard_reader& from, const partition_query& query,
                                     const std::function<void(const partition_cell&)>& visit) {
  return partition_page{from, from_cursor(query)}.visit_cells(visit);
}

} // namespace tutti::engine::views::survey
