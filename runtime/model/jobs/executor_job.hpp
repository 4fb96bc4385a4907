#pragma once

#include "runtime/model/blob.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>

/// What an attempt records about a job on an executor node. Stored: append members only.
namespace tutti::model {

struct executor_ref {
  std::uint64_t id = 0; ///< belongs to its data directory
  /// Differs with each start. Only this process may start the job; later ones only look for it.
  std::uint64_t session = 0;
  std::string name{};

  bool operator==(const executor_ref&) const = default;

  template <class Self = executor_ref>
  static constexpr auto fields() {
    return field_list(field(1, "id", &Self::id), field(2, "session", &Self::session),
                      field(3, "name", &Self::name));
  }
};

/// Both log streams of a finished job: in `bytes` if they are short, otherwise in `blob`. Empty
/// logs have neither.
struct log_archive {
  std::string bytes{};
  blob_ref blob{};
  std::int64_t index_position = 0;
  /// The member that ran the job has the logs too, and all of them if `bytes` is only their end.
  bool has_member_copy = false;
  /// Of `bytes` beside a `blob` whose upload was deferred. They are the end of the logs.
  std::int64_t tail_index_position = 0;
  /// When a member archived the logs, which expire by `step-log-retention`. 0: with their run.
  std::int64_t member_time = 0;

  bool operator==(const log_archive&) const = default;

  template <class Self = log_archive>
  static constexpr auto fields() {
    return field_list(field(1, "bytes", &Self::bytes), field(2, "blob", &Self::blob),
                      field(3, "index_position", &Self::index_position),
                      field(1035, "has_member_copy", &Self::has_member_copy),
                      field(1140, "tail_index_position", &Self::tail_index_position),
                      field(1141, "member_time", &Self::member_time));
  }
};

} // namespace tutti::model
