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

  bool operator==(const log_archive&) const = default;

  template <class Self = log_archive>
  static constexpr auto fields() {
    return field_list(field(1, "bytes", &Self::bytes), field(2, "blob", &Self::blob),
                      field(3, "index_position", &Self::index_position),
                      field(1035, "has_member_copy", &Self::has_member_copy));
  }
};

} // namespace tutti::model
