#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/definition.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// Breakpoints, and the attempts that they hold (spec 04d §6; see breakpoint_core.hpp). Part of
/// `message` (message.hpp), whose rules hold here.
namespace tutti::engine {

/// Holds each new attempt of a step of this workflow, inside loops too.
struct breakpoint {
  std::string step_id;
  std::int64_t create_time = 0;
  model::user created_by;

  bool operator==(const breakpoint&) const = default;

  template <class self = breakpoint>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &self::step_id),
                      field(2, "create_time", &self::create_time),
                      field(3, "created_by", &self::created_by));
  }
};

/// A client's order to add or remove a breakpoint: to the workflow, which passes it on to the
/// breakpoints of its own shard.
struct change_breakpoint {
  static constexpr message_traits traits{.name = "change_breakpoint", .protocol = 2};

  std::string step_id; ///< empty: the workflow is deleted, and all its breakpoints with it
  model::user author;
  bool remove = false;
  bool resume = true;       ///< with `remove`: attempts that it holds go on
  std::uint64_t client = 0; ///< from the workflow: who waits for the answer

  template <class self = change_breakpoint>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &self::step_id), field(2, "author", &self::author),
                      field(3, "remove", &self::remove), field(4, "resume", &self::resume),
                      field(5, "client", &self::client));
  }
};

/// The breakpoints of a workflow as they are now, to their copy in another shard.
struct copy_breakpoints {
  static constexpr message_traits traits{.name = "copy_breakpoints", .protocol = 2};

  std::int64_t change = 0; ///< names the change for the answer
  std::vector<breakpoint> all;
  std::string resumed_step; ///< what is held there goes on; may be empty

  template <class self = copy_breakpoints>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "change", &self::change), field(2, "all", &self::all),
                      field(3, "resumed_step", &self::resumed_step));
  }
};

/// To itself: more attempts that are held at a step go on.
struct resume_held {
  static constexpr message_traits traits{.name = "resume_held", .protocol = 2};

  std::int64_t change = 0;
  std::string step_id;
  std::int64_t resumed = 0; ///< so far

  template <class self = resume_held>
  static constexpr auto fields() {
    return field_list(model::field(1, "change", &self::change),
                      model::field(2, "step_id", &self::step_id),
                      model::field(3, "resumed", &self::resumed));
  }
};

/// The copy is on disk: steps that begin from now on see it.
struct breakpoints_copied {
  static constexpr message_traits traits{.name = "breakpoints_copied", .protocol = 2};

  std::int64_t change = 0;
  std::int64_t resumed = 0; ///< attempts that go on

  template <class self = breakpoints_copied>
  static constexpr auto fields() {
    return field_list(model::field(1, "change", &self::change),
                      model::field(2, "resumed", &self::resumed));
  }
};

/// An attempt has met a breakpoint and asks whether it is held; or it is held no more, since it
/// went on or has ended.
struct attempt_at_breakpoint {
  static constexpr message_traits traits{.name = "attempt_at_breakpoint", .protocol = 2};

  entity_id step;
  std::int64_t attempt = 0;
  std::int64_t version_id = 0;
  bool left = false;

  template <class self = attempt_at_breakpoint>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step", &self::step), field(2, "attempt", &self::attempt),
                      field(3, "version_id", &self::version_id), field(4, "left", &self::left));
  }
};

/// The answer to the attempt: it is held, or goes on. A client may send the latter as well.
struct hold_attempt {
  static constexpr message_traits traits{.name = "hold_attempt", .protocol = 2};

  std::int64_t attempt = 0;
  bool held = false;
  std::string caller; ///< of a client

  template <class self = hold_attempt>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "attempt", &self::attempt), field(2, "held", &self::held),
                      field(3, "caller", &self::caller));
  }
};

} // namespace tutti::engine
