#pragma once

#include "actors/shard/entity/activity_meter.hpp"
#include "actors/shard/entity/duration_histogram.hpp"

#include <prometheus/metric_family.h>

#include <list>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::actors::metrics {

using labels = std::vector<prometheus::ClientMetric::Label>;

/// The series of one name. Valid as long as its exposition.
class family {
public:
  explicit family(prometheus::MetricFamily& of) : of_(&of) {}

  template <class Number>
  void add(Number value, const labels& with = {}) const {
    add_value(static_cast<double>(value), with);
  }

  void add_buckets(const duration_histogram& times, const labels& with = {}) const;
  void add_buckets(const delay_counts& delays, const labels& with) const;

private:
  void add_value(double value, const labels& with) const;
  prometheus::ClientMetric& new_series(const labels& with) const;

  prometheus::MetricFamily* of_;
};

/// The answer to one scrape. The parts of a node keep their own counts, so there is no registry.
class exposition {
public:
  family counter(std::string_view name, std::string_view help);
  family gauge(std::string_view name, std::string_view help);
  family histogram(std::string_view name, std::string_view help);

  std::string text() const;

private:
  family declare(std::string_view name, std::string_view help, prometheus::MetricType type);

  std::list<prometheus::MetricFamily> families_;
};

inline double to_seconds(std::int64_t ms) {
  return static_cast<double>(ms) / 1e3;
}

} // namespace tutti::actors::metrics
