#pragma once

#include <caf/error.hpp>
#include <caf/replies_to.hpp>
#include <caf/typed_actor.hpp>

#include <tutti/client/messages.hpp>

// The messages with which a service follows changes of runs and signals. The subscriber gets one
// batch at a time, each with a cursor. A service that stores the cursor after handling a batch can
// resume there after a restart, without missing a change.
namespace tutti::client {

struct run_change {
  run_name run;
  std::string status; ///< `CREATED` if it has to queue, `IN_PROGRESS`, or how it has ended
};

struct signal_event {
  std::string name;
  std::int64_t number = 0;
  values params;
  values payload;
  bool withdrawn = false; ///< it has been withdrawn since, or records a withdrawal
};

/// The next batch comes when this one has been handled.
struct run_changes {
  std::uint64_t id = 0; ///< of the subscription
  std::vector<run_change> changes;
  std::string cursor; ///< lets a later subscription go on behind this batch
  /// Always false: dropped changes end the subscription with `errc::expired`.
  bool missed = false;
  std::vector<signal_event> signals{};
};

/// A subscription or registration has ended by itself, for example because a right was withdrawn.
struct ended {
  std::uint64_t id = 0;
  caf::error why;
};

using subscriber = caf::typed_actor<caf::reacts_to<run_changes>, caf::reacts_to<ended>>;

/// Lasts until `cancel` or the end of the subscriber. An empty filter matches all.
struct subscribe {
  subscriber to;
  std::string workflow{};
  std::string tag{}; ///< of the workflow
  std::vector<std::string> statuses{};
  std::string cursor{};  ///< empty: from now on
  std::string project{}; ///< or `PROJECT@ENVIRONMENT`
  bool signals = false;  ///< adds signal events, to which only the filter `project` applies
};

struct subscribed {
  std::uint64_t id = 0;
  std::string cursor;
};

/// Ends a subscription or registration. A worker's is answered when its jobs have ended.
struct cancel {
  std::uint64_t id = 0;
};

TUTTI_CLIENT_FIELDS(run_change, x.run, x.status);
TUTTI_CLIENT_FIELDS(signal_event, x.name, x.number, x.params, x.payload, x.withdrawn);
TUTTI_CLIENT_FIELDS(run_changes, x.id, x.changes, x.cursor, x.missed, x.signals);
TUTTI_CLIENT_FIELDS(ended, x.id, x.why);
TUTTI_CLIENT_FIELDS(subscribe, x.to, x.workflow, x.tag, x.statuses, x.cursor, x.project, x.signals);
TUTTI_CLIENT_FIELDS(subscribed, x.id, x.cursor);
TUTTI_CLIENT_FIELDS(cancel, x.id);

} // namespace tutti::client
