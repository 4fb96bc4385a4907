#include "runtime/engine/bookkeeping/index/datasets.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/bookkeeping/index/name_grams.hpp"
#include "runtime/engine/bookkeeping/index/report_extent.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/engine/state/workflow.hpp"
#include "runtime/model/environments/names.hpp"

#include <algorithm>
#include <map>
#include <set>

// Maintains the links between a workflow's steps and the tables and files that they have reported
// reading or writing. Lineage and the catalog read these links, and find the workflows of a dataset
// through empty index rows.
//
// One report is not the whole truth: a failed attempt, an iteration or a run with other params
// touches only some datasets. A report therefore adds its links first. Only a successful one
// removes links, and only those that it can show to be obsolete: files of other instances, tables
// that a complete report lacks, and tables of other versions. Without the removal, dated file names
// would accumulate permanently. The number and size of the links are bounded, and a report that
// changes nothing writes nothing.
//
// A report's `selector` says how much it covers: `complete` for all tables of the step, `partial`
// for only some, and any higher value is a digest of the params that have selected its tables.
namespace tutti::engine {

namespace {

/// The limit on the links of a workflow. This limit and the next grow by an *allowance*, the sum of
/// the largest report of each step, so that a large dbt project fits.
constexpr std::size_t dataset_links_max = 500;
/// Beyond this many links, those of a step's earlier instances are removed.
constexpr std::size_t links_with_earlier_max = 100;
constexpr std::size_t dataset_links_bytes_max = 2 * model::data_report::bytes_max;
/// The time of a link is updated at most this often, so that a loop does not write the row in each
/// iteration.
constexpr time_ms dataset_time_precision_ms = 10'000;

std::string dataset_links_key(const std::string& workflow_id) {
  return rows::facet_of(facet::dataset_links, {}, workflow_id);
}

std::string step_links_prefix(const std::string& workflow_id) {
  return rows::key_builder{rows::table_named("dataset_links")}.text(workflow_id).key;
}

searched_names searched_datasets(const dataset_links& all) {
  searched_names names;
  for (const auto& link : all.links)
    (is_file_dataset(link.dataset) ? names.changing : names.lasting)
      .insert(lower(link.dataset.name));
  return names;
}

/// The rows that hold the links, and the empty ones by which readers find them. Only production
/// workflows are found by a dataset's full name. `is_by_step` selects the form of protocol 6, with
/// one row for each step instead of one for the workflow.
std::map<std::string, std::string> rows_of_links(const std::string& workflow_id,
                                                 const dataset_links& all, bool is_by_step) {
  std::map<std::string, std::string> stored;
  std::map<std::string, dataset_links> groups;
  const auto is_production = model::environment_of(workflow_id).empty();
  for (const auto& link : all.links) {
    if (is_production)
      stored.try_emplace(rows::facet_of(facet::dataset, link.dataset.name, workflow_id));
    if (link.writes && !link.dataset.table.empty())
      stored.try_emplace(rows::facet_of(facet::table, link.dataset.table, workflow_id));
    const auto add_bare = [&](const std::string& name) {
      stored.try_emplace(rows::facet_of(facet::bare_table, bare_table_name(name), workflow_id));
    };
    if (is_by_step && link.dataset.name.find('/') == std::string::npos)
      add_bare(link.dataset.name);
    if (is_by_step && !link.dataset.table.empty())
      add_bare(link.dataset.table);
    groups[is_by_step ? step_links_prefix(workflow_id) + link.defining_step() + '\0'
                      : dataset_links_key(workflow_id)]
      .links.push_back(link);
  }
  if (is_production && is_by_step)
    for (const auto& key : name_gram_keys(name_kind::dataset, searched_datasets(all), workflow_id))
      stored.try_emplace(key);
  for (const auto& [key, group] : groups)
    stored[key] = model::encode(group);
  return stored;
}

/// Writes the difference between the rows of `before` and of `after`. Links in the old single row
/// move to rows by step.
status write_dataset_links(const std::string& workflow_id, const dataset_links& before,
                           const dataset_links& after, const row_reader& reader,
                           std::vector<row_change>& out) {
  const auto single_row = TUTTI_TRY(reader.get(dataset_links_key(workflow_id)));
  auto obsolete = rows_of_links(workflow_id, before, !single_row);
  for (auto& [key, value] : rows_of_links(workflow_id, after, true))
    if (const auto known = obsolete.extract(key); !known || known.mapped() != value)
      out.push_back({key, std::move(value)});
  for (const auto& row : obsolete)
    out.push_back({row.first, std::nullopt});
  return unit{};
}

std::size_t sum_of_largest_reports(const dataset_links& all, const dataset_link& reported) {
  std::map<std::string, std::int64_t> sizes{{reported.defining_step(), reported.report_size}};
  for (const auto& link : all.links)
    sizes[link.defining_step()] = std::max(sizes[link.defining_step()], link.report_size);
  std::size_t sum = 0;
  for (const auto& step : sizes)
    sum += static_cast<std::size_t>(step.second);
  return sum;
}

/// Updates a link from a new report. A failed attempt only adds details, and does not replace it.
void update_dataset_link(dataset_link& known, dataset_link next, const datasets_used& report) {
  const auto has_failed = report.has_failed;
  const auto is_same_instance = known.instance_id == next.instance_id;
  // Another iteration or selection may have run the checks.
  if (has_failed || is_same_instance || (report.selector == report_extent::partial && !next.writes))
    known.dataset.is_checked = next.dataset.is_checked |= known.dataset.is_checked;
  next.report_size = std::max(next.report_size, known.report_size);
  const auto is_recent = is_same_instance && next.time < known.time + dataset_time_precision_ms
                         && next.version_id == known.version_id && next.dataset == known.dataset;
  if (has_failed && !next.dataset.table.empty())
    known.dataset.table = next.dataset.table;
  if (!has_failed && !is_recent)
    known = std::move(next);
}

/// @param link has the fields that all links of the report share
void add_dataset_links(dataset_links& all, const datasets_used& report, dataset_link link) {
  std::map<std::pair<bool, model::dataset>, std::size_t> positions;
  for (std::size_t i = 0; i < all.links.size(); ++i)
    if (const auto& own = all.links[i];
        own.step_id == link.step_id && own.driver_step_id == link.driver_step_id)
      positions[{own.writes, own.dataset.id()}] = i;
  auto bytes = model::encode(all).size();
  for (const auto writes : {true, false})
    for (const auto& dataset : writes ? report.outputs : report.inputs) {
      link.dataset = dataset;
      link.dataset.partition.reset();
      link.writes = writes;
      const auto known = positions.find({writes, dataset.id()});
      const auto next_bytes
        = bytes + model::encode(link).size()
          - (known == positions.end() ? 0 : model::encode(all.links[known->second]).size());
      if (next_bytes > std::max(bytes, dataset_links_bytes_max))
        continue;
      bytes = next_bytes;
      if (known != positions.end()) {
        update_dataset_link(all.links[known->second], link, report);
      } else {
        positions[{writes, dataset.id()}] = all.links.size();
        all.links.push_back(link);
      }
    }
}

/// The calls of a dynamic workflow count as one step, because no definition lists them.
bool is_link_of_step(const dataset_link& link, const datasets_used& report) {
  return link.driver_step_id == report.driver_step_id
         && (link.step_id == report.step_id || !link.driver_step_id.empty());
}

/// Removes the files of other instances, which tend to have a new name in each run, the tables
/// that a complete report lacks, and the oldest links beyond the limit. @pre the links are sorted
/// by time
void remove_earlier_links(dataset_links& all, const datasets_used& report, std::size_t allowance) {
  const auto is_earlier = [&](const dataset_link& link) {
    return is_link_of_step(link, report) && link.instance_id != report.instance_id;
  };
  std::erase_if(all.links, [&](const dataset_link& link) {
    return is_earlier(link) && link.step_id == report.step_id
           && (is_file_dataset(link.dataset)
               || (report.selector == report_extent::complete && link.selector == 0));
  });
  auto count = all.links.size();
  std::erase_if(all.links, [&](const dataset_link& link) {
    const auto limit = link.step_id == report.step_id ? links_with_earlier_max : dataset_links_max;
    const auto is_removed = is_earlier(link) && count > limit + allowance;
    count -= is_removed ? 1 : 0;
    return is_removed;
  });
}

/// For a dynamic workflow: whether the previous reporting instance has succeeded with the same
/// version. Only then have all calls of that version reported their datasets.
result<bool> has_made_all_calls(const dataset_links& all, const std::string& workflow_id,
                                const datasets_used& report, std::int64_t version_id,
                                const row_reader& reader) {
  const auto newest = std::find_if(all.links.rbegin(), all.links.rend(), [&](const auto& link) {
    return is_link_of_step(link, report) && link.instance_id != report.instance_id;
  });
  if (newest == all.links.rend() || newest->version_id != version_id)
    return false;
  const auto [from, to]
    = rows::range_of_prefix(rows::runs_prefix('S', workflow_id, newest->instance_id));
  const auto run = TUTTI_TRY(read_last_row<run_summary>(reader, from, to));
  return !run || run->status == model::run_status::succeeded;
}

/// Removes the step's tables that only other versions have reported. A table that params have
/// selected is an exception: the new version may still use it when it gets those params. It stays
/// until this version has run with the same values, or no longer selects tables by params.
void remove_links_of_other_versions(dataset_links& all, const datasets_used& report,
                                    std::int64_t version_id) {
  std::map<std::string, std::set<std::uint64_t>> selectors;
  for (const auto& link : all.links)
    if (is_link_of_step(link, report) && link.version_id == version_id && link.selector != 0)
      selectors[link.step_id].insert(link.selector);
  const auto is_replaced = [&](const dataset_link& link) {
    if (!is_link_of_step(link, report) || link.instance_id == report.instance_id
        || (link.version_id == version_id && version_id != 0))
      return false;
    const auto current = selectors.find(link.step_id);
    return link.selector == 0 || current == selectors.end()
           || current->second.contains(link.selector);
  };
  std::erase_if(all.links, is_replaced);
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void collect_step_ids(const std::vector<model::step>& steps, std::set<std::string>& ids) {
  for (const auto& step : steps) {
    ids.insert(step.id);
    if (step.steps)
      collect_step_ids(*step.steps, ids);
  }
}

} // namespace

std::string bare_table_name(const std::string& name) {
  return lower(name.substr(name.find_last_of("./:") + 1));
}

bool is_file_dataset(const model::reported_dataset& dataset) {
  return dataset.name_space == "file" || dataset.name.find('/') != std::string::npos
         || dataset.name_space.starts_with("s3://");
}

result<dataset_links> read_dataset_links(const std::string& workflow_id, const row_reader& reader) {
  auto row = TUTTI_TRY(read_row<dataset_links>(reader, dataset_links_key(workflow_id)));
  if (row)
    return std::move(*row);
  dataset_links all;
  const auto [from, to] = rows::range_of_prefix(step_links_prefix(workflow_id));
  const auto append = [&](std::string_view, dataset_links&& step) {
    std::ranges::move(step.links, std::back_inserter(all.links));
    return true;
  };
  TUTTI_TRY(scan_rows<dataset_links>(reader, from, to, append));
  return all;
}

status index_datasets(const std::string& workflow_id, const datasets_used& report,
                      const surroundings& ctx, std::vector<row_change>& out) {
  const auto& reader = *ctx.rows;
  const auto before = TUTTI_TRY(read_dataset_links(workflow_id, reader));
  const auto run = TUTTI_TRY(
    read_row<run_summary>(reader, rows::summary(workflow_id, report.instance_id, report.run_id)));
  const auto version_id = run ? run->version_id : 0;
  // Only a whole run shows which calls a version no longer makes.
  const auto knows_tables
    = TUTTI_TRY(report.driver_step_id.empty()
                  ? result<bool>{true}
                  : has_made_all_calls(before, workflow_id, report, version_id, reader));
  auto after = before;
  const dataset_link common{.step_id = report.step_id,
                            .instance_id = report.instance_id,
                            .time = report.has_failed ? 0 : ctx.now,
                            .version_id = version_id,
                            .selector = report.selector > report_extent::partial ? report.selector
                                                                                 : 0,
                            .driver_step_id = report.driver_step_id,
                            .report_size = std::ssize(report.inputs) + std::ssize(report.outputs)};
  const auto allowance = sum_of_largest_reports(before, common);
  add_dataset_links(after, report, common);
  if (!report.has_failed) {
    std::ranges::stable_sort(after.links, {}, &dataset_link::time);
    remove_earlier_links(after, report, allowance);
    if (knows_tables && report.selector != report_extent::partial)
      remove_links_of_other_versions(after, report, version_id);
  }
  after.links.resize(std::min(after.links.size(), dataset_links_max + allowance));
  if (before.links == after.links)
    return unit{};
  return write_dataset_links(workflow_id, before, after, reader, out);
}

status prune_datasets(const std::string& workflow_id, const model::workflow* definition,
                      bool migrates, const row_reader& reader, std::vector<row_change>& out) {
  const auto before = TUTTI_TRY(read_dataset_links(workflow_id, reader));
  std::set<std::string> step_ids;
  if (definition && !before.links.empty())
    collect_step_ids(definition->steps, step_ids);
  auto after = before;
  const auto is_removed = [&](const dataset_link& link) {
    return !step_ids.contains(link.defining_step());
  };
  std::erase_if(after.links, is_removed);
  if (before.links.empty() || (!migrates && before.links == after.links))
    return unit{};
  return write_dataset_links(workflow_id, before, after, reader, out);
}

} // namespace tutti::engine
