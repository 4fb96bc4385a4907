#pragma once

#include "runtime/cluster/placement.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/jobs/absence.hpp"
#include "runtime/jobs/order.hpp"
#include "runtime/jobs/room.hpp"
#include "storage/journal/shard_snapshot.hpp"
#include "storage/journal/shard_write.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/replies_to.hpp>
#include <caf/typed_actor.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace tutti::actors {

class executor_pool;

} // namespace tutti::actors

namespace tutti::actors {

struct keeper_query;
struct keeper_report;
struct log_report;

} // namespace tutti::actors

/// What crosses a mailbox inside a node. These messages never leave the process: they hold shared,
/// immutable content by pointer. What travels between shards also exists as stored bytes
/// (`engine::envelope`), which is the form for other nodes.
namespace tutti::wire {

// -- keeper and entity ----------------------------------------------------------------------------

/// The keeper hands an entity a message.
struct deliver {
  std::uint64_t number = 0; ///< names the delivery in the entity's `commit`
  std::uint64_t client = 0; ///< who waits for an answer (0 = nobody)
  engine::message_ptr what;
  /// How many commits of this entity with rows are applied: its own overlay may forget those.
  std::uint64_t commits_applied = 0;
};

/// An entity's answer to a `deliver`: what it decided. Always sent, even if nothing happened.
struct commit {
  std::uint64_t epoch = 0;
  std::uint64_t slot = 0;   ///< which entity, as the keeper numbers them
  std::uint64_t number = 0; ///< of the delivery
  std::uint64_t client = 0; ///< of the delivery
  engine::outcome todo;
  /// The stored forms of `todo.sends`, where entries of the log have a limit; else empty.
  std::vector<std::string> stored_sends;
  std::size_t bytes = 0; ///< of both in a batch, at most
  /// Rows that are still on their way are needed: deliver again after the next commit.
  bool again = false;
  /// With `again`: the entity holds all later messages back until this one has come again.
  bool keeps_order = false;
  /// Nothing was decided. Without `again` the entity goes on with its other messages.
  std::optional<error> failure;
  engine::time_ms decide_ms = 0; ///< for loading and deciding
  std::size_t largest_row = 0;   ///< in bytes, of those that the entity has read or writes now
};

/// An entity has taken a message to the slow lane: nothing will come of it soon.
struct deciding_slowly {
  std::uint64_t epoch = 0;
  std::uint64_t slot = 0;
  std::uint64_t number = 0; ///< of the delivery
};

/// INTERNAL to a keeper: the pause of a message that could not be handled is over.
struct retry_due {
  std::uint64_t epoch = 0;
  std::uint64_t number = 0; ///< of the delivery
};

/// INTERNAL to an entity: what it decides in the slow lane is decided.
struct thought_over {
  std::uint64_t number = 0; ///< of the delivery
};

// -- keeper and log -------------------------------------------------------------------------------

/// All keepers are there: join in.
struct begin {
  std::uint64_t unused = 0;
};

/// The keeper of a shard is ready to lead it; the log answers `lead` or `step_down`.
struct campaign {
  storage::shard_id shard = 0;
  /// If not 0: it was told to lead this term and could not read its rows. Another node is to lead,
  /// or this one again after a pause.
  std::uint64_t failed_term = 0;
  ec failure = ec::ok;
};

/// Asks the log to commit changes of a shard, in the order of asking. The epoch is the term of
/// `lead`.
struct proposal {
  std::uint64_t epoch = 0;
  std::uint64_t batch = 0;
  storage::shard_id shard = 0;
  std::vector<storage::row_op> rows;
};

/// The proposals of the shard up to `batch` are committed and applied.
struct committed {
  std::uint64_t epoch = 0;
  std::uint64_t batch = 0;
};

/// A proposal is not known to have committed, and no later one of its epoch will.
struct not_committed {
  std::uint64_t epoch = 0;
  std::uint64_t batch = 0;
  error why;
};

/// This node leads the shard from now on, in a term of its own that is durable. What was committed
/// before is applied.
struct lead {
  std::uint64_t term = 0;
};

/// This node does not lead the shard any more: what has not committed is forgotten.
struct step_down {
  error why;
};

// -- between replicas ---------------------------------------------------------------------------

/// A message of consensus from one node to another; may get lost, or come twice.
struct raft_mail {
  storage::shard_id shard = 0;
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::uint32_t type = 0; ///< as the consensus library numbers them
  std::string bytes;
  /// With a snapshot: the rows. Whoever carries them says in the end what became of them.
  std::shared_ptr<storage::shard_snapshot> picture;
  /// It may wait for the next message to the same node. Not part of the frame.
  bool deferrable = false;
};

/// A group whose members all have the same needs no heartbeats: its leader proposes a rest to the
/// members, and rests itself when all have agreed. A member that hears of time again asks for a
/// sign of life. May get lost, or come twice.
struct rest_word {
  enum class kind : std::uint8_t {
    propose,
    agree,
    wake
  }; // Sent: append only.

  storage::shard_id shard = 0;
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::uint64_t term = 0;
  storage::log_index index = 0; ///< where the log ends
  kind what = kind::propose;
};

/// A node can be heard, or not any more.
struct peer_seen {
  std::uint64_t node = 0;
  bool up = false;
};

/// All shards that node `from` leads.
struct leads_told {
  struct lead {
    std::uint64_t term = 0;
    /// Who has a copy; empty while that changes.
    std::vector<std::uint64_t> members{};
    std::uint64_t applied = 0; ///< the log entry after which it is so
  };

  std::uint64_t from = 0;
  std::map<storage::shard_id, lead> leads;
};

/// What became of a picture for node `member`.
struct picture_sent {
  storage::shard_id shard = 0;
  std::uint64_t member = 0;
  bool delivered = false;
};

/// Wants to read rows that are at least as new as now. `done` is called once, on the log's thread:
/// true when the rows of this node are so new, false if it has no full copy.
struct read_barrier {
  storage::shard_id shard = 0;
  std::function<void(result<bool>)> done;
};

/// Another node wants to read a shard that this one leads: how far must its rows be? `answer` is
/// called once, on the log's thread.
struct index_asked {
  storage::shard_id shard = 0;
  std::function<void(result<storage::log_index>)> answer;
};

/// The leader's answer to a question named `context`.
struct index_told {
  storage::shard_id shard = 0;
  std::string context;
  storage::log_index index = 0;
};

/// What a node says of its shards.
struct shards_here {
  std::vector<cluster::shard_view> led;
  /// Those whose copy here cannot be used.
  std::vector<storage::shard_id> lost;
};

/// Wants to know the shards that this node leads, and those that it has lost.
struct survey {
  std::function<void(shards_here)> done;
};

/// A change of replicas or of the lead of a shard that this node leads; else it does nothing.
struct member_move {
  cluster::move what;
};

/// The link to a node is gone.
struct node_silent {
  std::uint64_t node = 0;
};

// -- between shards -------------------------------------------------------------------------------

struct numbered_envelope {
  std::uint64_t seq = 0;
  engine::envelope letter;
};

/// Rows of the sender's outbox for the receiving shard, in order.
struct letters {
  engine::shard_no from = 0;
  std::shared_ptr<const std::vector<numbered_envelope>> items;
  std::size_t bytes = 0; ///< of their stored forms, or a little more
};

/// Everything up to `seq` is committed at shard `by`: the sender may delete it.
struct letters_received {
  engine::shard_no by = 0;
  std::uint64_t seq = 0;
};

/// A shard serves (again): send what it has not confirmed.
struct letters_wanted {
  engine::shard_no by = 0;
};

// -- from outside ---------------------------------------------------------------------------------

/// A client's request, or an executor's news (client 0): not durable here, the sender repeats it.
struct request {
  engine::entity_id to;
  engine::message_ptr what;
  std::uint64_t client = 0;
};

/// The answer to a client, after everything it says is committed.
struct reply {
  std::uint64_t client = 0;
  std::shared_ptr<const engine::answer> good;
  std::shared_ptr<const error> bad;
  /// With `bad`: certainly nothing came of the request, since this shard is not led here.
  bool not_taken = false;
};

/// A question of a client of this process; `done` is called once, from the gateway's thread.
struct ask {
  engine::entity_id to;
  engine::message_ptr what;
  std::function<void(result<engine::answer>)> done;
  /// 0 = the gateway's own patience.
  std::int64_t patience_ms = 0;
  /// Another node sent it: it is not passed on, and `done_reply` is called instead.
  std::function<void(const reply&)> done_reply{};
};

/// An order to the executor, released by a commit.
struct work {
  engine::entity_id step;
  std::shared_ptr<const engine::effect> what;
  std::uint64_t term = 0; ///< in which it was decided
};

/// Another node looks for a job that it was told to start again.
struct job_asked {
  std::uint64_t node = 0;
  std::string step_uuid;
  engine::entity_id step;
  std::uint64_t term = 0;   ///< in which that node leads the step
  std::uint64_t number = 0; ///< of the question
};

/// The answer of a node: it has the job and tells about it from now on, or it does not and starts
/// it for no order of an older term.
struct job_answer {
  std::uint64_t node = 0;
  std::string step_uuid;
  bool found = false;
  std::uint64_t incarnation = 0;  ///< of the process that says so; 0: not known
  std::uint64_t number = 0;       ///< of the question; 0: not known
  jobs::absence_report absence{}; ///< with a denial
};

/// Another node wants a job of one of its steps to run here.
struct job_offered {
  std::uint64_t node = 0;
  std::uint64_t number = 0; ///< of the question; the answer is a `job_answer`
  std::shared_ptr<const jobs::launch_order> what;
};

/// What a node has room for.
struct room_told {
  jobs::node_room room;
};

/// The executor to itself: a slot is no longer held for the next step of a run.
struct hold_expired {};

/// Somebody has not heard yet what this node has room for.
struct room_wanted {
  std::uint64_t node = 0;
};

/// An order about a job that may be here, from the node that leads its step.
struct job_order {
  // Sent: append only.
  enum class kind_type : std::uint8_t {
    terminate = 0,
    forget = 1,
    erase = 2,
    confirm_external_id = 150,
  };

  kind_type kind = kind_type::terminate;
  std::string step_uuid;
  std::int64_t seq = 0; ///< of the external id that is confirmed
};

/// Asks a keeper about itself. `done` is called once, on its thread.
struct inspect_keeper {
  std::shared_ptr<const actors::keeper_query> query;
  std::function<void(actors::keeper_report&&)> done;
};

/// The same for the log writer.
struct inspect_log {
  std::function<void(actors::log_report&&)> done;
};

// -- to oneself -----------------------------------------------------------------------------------

/// INTERNAL: close the open batch. Queues behind what already waits, so batches grow under load.
struct flush {
  std::uint64_t epoch = 0;
  bool at_last = false; ///< it has waited long enough for what may still come
};

/// INTERNAL to the gateway: try again what found no leader.
struct again {
  std::uint64_t unused = 0;
};

/// INTERNAL to a keeper: see whether letters to other nodes got lost.
struct post_check {
  std::uint64_t epoch = 0;
};

/// INTERNAL to the gateway: some questions may have waited too long.
struct overdue {
  std::uint64_t unused = 0;
};

/// INTERNAL to the executor: news of a job, by the uuid of its attempt.
struct job_news {
  engine::job_update what;
};

/// For the `executor_pool` inside the executor.
struct pool_call {
  std::function<void(actors::executor_pool&)> task{}; ///< may be empty
  std::int64_t alarm_ms = 0; ///< of a message to itself: the time that it was set for
};

/// INTERNAL to the executor: others should hear what there is room for.
struct tell_room {
  std::uint64_t unused = 0;
};

/// INTERNAL to the executor: what became of a question to the log.
struct search_confirmed {
  std::string step_uuid;
  std::uint64_t question = 0;
  bool leads
    = false; ///< this node led the shard of the step in the term of the order, a majority says
};

/// INTERNAL to the executor: look whether nodes that are asked for jobs have answered, and whether
/// this node still hears of the others.
struct look_around {
  std::uint64_t unused = 0;
};

/// INTERNAL to the actor of pods: an answer, or the end of a pause.
struct pod_event {
  std::function<void()> what;
};

/// A timer may be due. INTERNAL with a generation, stale if it is an older one; 0: the wall clock
/// was set, so the keeper looks now, and plans anew.
struct tick {
  std::uint64_t generation = 0;
};

/// INTERNAL: look for entities that were idle for long.
struct sweep {
  std::uint64_t epoch = 0;
};

/// INTERNAL to the log: time passes for groups of several members.
struct raft_tick {
  std::uint64_t unused = 0;
};

/// INTERNAL to the log: the disk did what it was asked for, or failed.
struct disk_done {
  bool written = false; ///< there was something to write
  std::uint64_t took_us = 0;
  std::uint64_t row_bytes = 0;
  std::optional<error> failure;
  std::vector<storage::shard_id> refused; ///< shards of which nothing was written
  bool install = false;                   ///< it was the round of a snapshot
};

/// INTERNAL to the log: see whether the disk has room again.
struct recheck {
  std::uint64_t unused = 0;
};

// -- interfaces -----------------------------------------------------------------------------------

/// One workflow, run, step or loop part.
using entity_actor = caf::typed_actor<caf::reacts_to<deliver>,
                                      // INTERNAL
                                      caf::reacts_to<thought_over>>;

/// Runs jobs outside the shards.
using executor_actor = caf::typed_actor<
  caf::reacts_to<work>, caf::reacts_to<job_news>,
  // Other nodes.
  caf::reacts_to<job_asked>, caf::reacts_to<job_answer>, caf::reacts_to<job_order>,
  caf::reacts_to<job_offered>, caf::reacts_to<room_told>, caf::reacts_to<room_wanted>,
  caf::reacts_to<pool_call>, caf::reacts_to<hold_expired>,
  // INTERNAL
  caf::reacts_to<look_around>, caf::reacts_to<search_confirmed>, caf::reacts_to<tell_room>>;

/// Has pods run, and tells their steps.
using pods_actor = caf::typed_actor<caf::reacts_to<work>,
                                    // INTERNAL
                                    caf::reacts_to<pod_event>>;

/// Finds the keeper for a question and hands the reply back to whoever asked.
using gateway_actor = caf::typed_actor<caf::reacts_to<ask>, caf::reacts_to<reply>,
                                       // Who was asked there does not answer any more.
                                       caf::reacts_to<node_silent>,
                                       // INTERNAL
                                       caf::reacts_to<overdue>, caf::reacts_to<again>>;

using shard_keeper_actor = caf::typed_actor<
  // The node is complete.
  caf::reacts_to<begin>,
  // A client or executor wants something of an entity of this shard.
  caf::reacts_to<request>,
  // An operator looks.
  caf::reacts_to<inspect_keeper>,
  // An entity decided, or will need long for that.
  caf::reacts_to<commit>, caf::reacts_to<deciding_slowly>,
  // INTERNAL
  caf::reacts_to<retry_due>,
  // The log answers.
  caf::reacts_to<committed>, caf::reacts_to<not_committed>,
  // Consensus says who leads.
  caf::reacts_to<lead>, caf::reacts_to<step_down>,
  // Other shards.
  caf::reacts_to<letters>, caf::reacts_to<letters_received>, caf::reacts_to<letters_wanted>,
  // INTERNAL
  caf::reacts_to<flush>, caf::reacts_to<tick>, caf::reacts_to<sweep>, caf::reacts_to<post_check>>;

/// Gets proposals of all shards committed, and makes them durable together.
using log_actor = caf::typed_actor<
  // Answered by `lead` or `step_down` to the keeper, now and whenever that changes.
  caf::reacts_to<campaign, shard_keeper_actor>,
  // Answered by `committed` or `not_committed` to the keeper.
  caf::reacts_to<proposal, shard_keeper_actor>,
  // From other nodes, and from who carries pictures to them.
  caf::reacts_to<raft_mail>, caf::reacts_to<picture_sent>, caf::reacts_to<rest_word>,
  caf::reacts_to<peer_seen>, caf::reacts_to<leads_told>,
  // Reads, and the care for replicas.
  caf::reacts_to<read_barrier>, caf::reacts_to<index_asked>, caf::reacts_to<index_told>,
  caf::reacts_to<survey>, caf::reacts_to<member_move>, caf::reacts_to<inspect_log>,
  // INTERNAL: write what has gathered.
  caf::reacts_to<flush>,
  // INTERNAL: the disk answers.
  caf::reacts_to<disk_done>,
  // INTERNAL: a tick of consensus.
  caf::reacts_to<raft_tick>,
  // INTERNAL: the disk may have room again.
  caf::reacts_to<recheck>>;

} // namespace tutti::wire

// In-process only (see above).
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::deliver)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::commit)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::thought_over)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::deciding_slowly)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::retry_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::proposal)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::committed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::not_committed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::lead)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::step_down)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::letters)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::letters_received)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::ask)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::overdue)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::job_news)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::work)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::flush)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::sweep)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::recheck)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::raft_mail)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::picture_sent)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::rest_word)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::peer_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::leads_told)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::raft_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::disk_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::begin)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::campaign)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::letters_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::again)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::post_check)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::read_barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::survey)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::inspect_keeper)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::inspect_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::member_move)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::node_silent)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::job_asked)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::job_answer)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::job_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::job_offered)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::room_told)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::room_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::tell_room)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::hold_expired)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::pool_call)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::look_around)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::search_confirmed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::index_asked)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::index_told)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::wire::pod_event)
