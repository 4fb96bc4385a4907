#pragma once

#include "runtime/model/fields.hpp"
#include "runtime/model/jobs/resources.hpp"

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::model {

/// What a job asks of the node that runs it. Sent between nodes: append members only.
struct job_needs {
  /// `key=value` or a word; the node must have them all. Sorted.
  std::vector<std::string> labels;
  std::int64_t memory_mb = 0; ///< kept free for it; 0: it does not say
  bool is_hook = false;       ///< it goes before other jobs, and may take a reserved slot
  std::int64_t cpu_millis = 0;
  std::int64_t gpus = 0;

  auto operator<=>(const job_needs&) const = default;

  resources amounts() const { return {cpu_millis, memory_mb, gpus}; }

  template <class self = job_needs>
  static constexpr auto fields() {
    return field_list(field(1, "labels", &self::labels), field(2, "memory_mb", &self::memory_mb),
                      field(120, "is_hook", &self::is_hook),
                      field(820, "cpu_millis", &self::cpu_millis), field(821, "gpus", &self::gpus));
  }
};

/// Whose a job is, and what its definition asks for. The node that runs it applies its own rules.
/// Sent between nodes: append members only.
struct job_isolation {
  std::string owner{};
  std::string run_as{}; ///< empty: the owner's first account
  std::string image{};
  bool sandbox = false;
  bool no_network = false;
  /// For all processes of the job together; 0: not asked for.
  std::int64_t memory_mb = 0;
  std::int64_t cpu_millis = 0;
  std::int64_t pids = 0;

  bool operator==(const job_isolation&) const = default;

  template <class self = job_isolation>
  static constexpr auto fields() {
    return field_list(field(1, "owner", &self::owner), field(2, "run_as", &self::run_as),
                      field(3, "image", &self::image), field(4, "sandbox", &self::sandbox),
                      field(5, "no_network", &self::no_network),
                      field(6, "memory_mb", &self::memory_mb),
                      field(7, "cpu_millis", &self::cpu_millis), field(8, "pids", &self::pids));
  }
};

/// Begins the reason why a job was not started, where another attempt would fare no better.
inline constexpr char isolation_refusal[] = "The step is refused: ";

/// Labels that a node gives itself for what it can do. An older node has none, and so refuses a job
/// whose isolation it would ignore. Sent between nodes: never rename one.
namespace node_feature {

inline constexpr std::string_view prefix = "tutti:";
inline constexpr char sandbox[] = "tutti:sandboxes";
inline constexpr char users[] = "tutti:user switching";
inline constexpr char network[] = "tutti:network isolation";
inline constexpr char memory[] = "tutti:memory limits";
inline constexpr char cpu[] = "tutti:cpu limits";
inline constexpr char pids[] = "tutti:process limits";
inline constexpr char images[] = "tutti:container images";
inline constexpr char packages[] = "tutti:step packages";
inline constexpr std::array<const char*, 8> all{sandbox, users, network, memory,
                                                cpu,     pids,  images,  packages};

} // namespace node_feature

} // namespace tutti::model
