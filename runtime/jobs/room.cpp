#include "runtime/jobs/room.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/model/job_needs.hpp"

#include <algorithm>

namespace tutti::jobs {

namespace {

bool has_labels(const needs& what, const node_room& where) {
  return std::all_of(what.labels.begin(), what.labels.end(), [&](auto& x) {
    return std::find(where.labels.begin(), where.labels.end(), x) != where.labels.end();
  });
}

/// The free share of `a` is larger than that of `b`.
bool is_freer(const node_room& a, const node_room& b) {
  return a.slots_used * b.slots < b.slots_used * a.slots;
}

std::string joined(const std::vector<std::string>& words) {
  std::string out;
  for (auto& x : words)
    out += (out.empty() ? "" : ", ") + x;
  return out;
}

/// Empty unless the job needs a feature that no node has.
std::string lacking_feature(const needs& what, const node_room& self,
                            const std::vector<node_room>& others) {
  for (const auto& label : what.labels) {
    const auto has_it = [&](const node_room& x) { return has_labels({{label}}, x); };
    if (label.starts_with(model::node_feature::prefix) && !has_it(self)
        && std::none_of(others.begin(), others.end(), has_it))
      return label.substr(model::node_feature::prefix.size());
  }
  return {};
}

/// `largest` has the most of each kind that any node with the labels has.
std::string lacking_resources(const model::resources& request, const model::resources& largest,
                              const std::string& with_labels) {
  const auto start = "the step needs " + describe_resources(request, request) + ", and no node"
                     + with_labels;
  if (request.fits_in(largest))
    return start + " offers all of that together";
  if (request.gpus > largest.gpus)
    return start + " offers jobs "
           + (largest.gpus == 0 ? "a GPU" : "more than " + describe_resources(largest, {.gpus = 1}))
           + " (option `gpu-devices`)";
  if (request.cpu_millis > largest.cpu_millis)
    return start + " offers jobs more than " + describe_resources(largest, {.cpu_millis = 1})
           + " (option `process-cpus`)";
  return start + " offers jobs more than " + std::to_string(largest.memory_mb) + " MB";
}

} // namespace

model::resources node_room::available() const {
  model::resources left;
  for (const auto kind : model::resource_kinds)
    left.*kind = std::max<std::int64_t>(0, capacity.*kind - used.*kind);
  return left;
}

void node_room::take(const needs& what) {
  ++slots_used;
  used += what.amounts();
}

void node_room::set_aside(std::int64_t slot_count, const model::resources& amounts) {
  slots_used += static_cast<std::uint64_t>(slot_count);
  const auto left = available();
  for (const auto kind : model::resource_kinds)
    used.*kind += std::min(amounts.*kind, left.*kind);
}

bool could_run(const needs& what, const node_room& where) {
  return where.slots > 0 && what.amounts().fits_in(where.capacity) && has_labels(what, where);
}

bool can_run(const needs& what, const node_room& where) {
  return could_run(what, where) && where.slots_used < where.slots + (what.is_hook ? hook_slots : 0)
         && what.amounts().fits_in(where.available());
}

node_no choose_node(const needs& what, const node_room& self,
                    const std::vector<node_room>& others) {
  const auto here = can_run(what, self);
  if (here && self.open)
    return self.node;
  const node_room* best = nullptr;
  for (auto& x : others)
    if (x.open && can_run(what, x) && (!best || is_freer(x, *best)))
      best = &x;
  if (best)
    return best->node;
  return here ? self.node : 0;
}

std::string why_nowhere(const needs& what, const node_room& self,
                        const std::vector<node_room>& others, std::string_view* reason) {
  auto labels = self.slots > 0 && has_labels(what, self);
  auto largest = labels ? self.capacity : model::resources{};
  auto fits = could_run(what, self);
  for (auto& x : others) {
    fits = fits || could_run(what, x);
    if (x.slots == 0 || !has_labels(what, x))
      continue;
    labels = true;
    for (const auto kind : model::resource_kinds)
      largest.*kind = std::max(largest.*kind, x.capacity.*kind);
  }
  if (fits)
    return {};
  if (const auto feature = lacking_feature(what, self, others); !feature.empty()) {
    if (reason)
      *reason = failure_reason::isolation_unavailable;
    return model::isolation_refusal + ("no node supports " + feature)
           + "; each node logs why as isolation-unavailable when it starts";
  }
  const auto runs_steps = [](const node_room& node) { return node.slots > 0; };
  if (!runs_steps(self) && std::none_of(others.begin(), others.end(), runs_steps))
    return "no node runs steps: `process-slots` is 0, and `executor-listen` is not set";
  const auto wanted = what.labels.empty() ? std::string{} : " with [" + joined(what.labels) + "]";
  if (!labels && others.empty())
    return "this node does not have all of the labels [" + joined(what.labels)
           + "]; set them with the option `labels`";
  if (!labels)
    return "no node has all of the labels [" + joined(what.labels)
           + "]; `tutti cluster status` lists those of each node";
  return lacking_resources(what.amounts(), largest, wanted);
}

} // namespace tutti::jobs
