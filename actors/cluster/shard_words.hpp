#pragma once

#include "actors/cluster/node_gauges.hpp"
#include "actors/shard/messages/shard_messages.hpp"
#include "actors/transport/peer/frame.hpp"
#include "runtime/cluster/clocks.hpp"
#include "runtime/cluster/placement.hpp"
#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// What nodes say to each other about shards, beside consensus: stored records in frames of a link
/// (docs/develop/protocol.md). Append members only.
namespace tutti::actors {

/// Kinds of frames. Sent: append only.
enum class shard_word : link::frame_kind {
  leads = 32,          ///< shards_led
  letters = 33,        ///< letters_carried
  confirmed = 34,      ///< letters_confirmed
  request = 35,        ///< request_carried
  answer = 36,         ///< answer_carried
  news = 37,           ///< request_carried that nobody waits for
  members = 38,        ///< engine::cluster_changed without secrets
  survey = 39,         ///< survey_wanted
  views = 40,          ///< shards_seen
  move = 41,           ///< move_ordered
  rows_wanted = 42,    ///< rows_asked
  rows_read = 43,      ///< rows_answered
  job_wanted = 44,     ///< job_wanted
  job_found = 45,      ///< job_found
  job_order = 46,      ///< job_ordered
  index_wanted = 47,   ///< index_wanted
  index_told = 48,     ///< index_carried
  silence = 49,        ///< silence_told
  rest = 50,           ///< rest_told
  job_offer = 51,      ///< job_offered
  room = 52,           ///< room_told
  log_wanted = 53,     ///< log_asked
  log_read = 54,       ///< log_answered
  relayed = 55,        ///< see `relay_transport`
  batch_request = 70,  ///< read_batch_request
  batch_response = 71, ///< read_batch_response
  watch_applied = 72,  ///< empty; see `applied_watch`
  applied_report = 73, ///< shards_led
  shell_call = 80,     ///< see actors/admin/shell/relay.cpp
  shell_answer = 81,
  backup_request = 90, ///< see actors/admin/backup/replica_access.cpp
  backup_response = 91,
  upload_request = 95, ///< see actors/node/blobs/upload_router.cpp
  upload_response = 96,
};

constexpr link::frame_kind kind_of(shard_word x) {
  return static_cast<link::frame_kind>(x);
}

/// The sender leads a shard in a term.
struct shard_led {
  engine::shard_no shard = 0;
  std::uint64_t term = 0;
  std::vector<std::uint64_t> members{}; ///< as in `wire::leads_told`
  std::uint64_t applied = 0;            ///< likewise

  template <class self = shard_led>
  static constexpr auto fields() {
    return field_list(model::field(1, "shard", &self::shard), model::field(2, "term", &self::term),
                      model::field(3, "members", &self::members),
                      model::field(4, "applied", &self::applied));
  }
};

struct shards_led {
  std::vector<shard_led> shards;
  bool whole = false; ///< the sender leads nothing else

  template <class self = shards_led>
  static constexpr auto fields() {
    return field_list(model::field(1, "shards", &self::shards),
                      model::field(2, "whole", &self::whole));
  }
};

/// See `wire::rest_word`.
struct rest_told {
  engine::shard_no shard = 0;
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  std::uint32_t what = 0; ///< `wire::rest_word::kind`

  template <class self = rest_told>
  static constexpr auto fields() {
    return field_list(model::field(1, "shard", &self::shard), model::field(2, "term", &self::term),
                      model::field(3, "index", &self::index), model::field(4, "what", &self::what));
  }
};

struct letter_carried {
  std::uint64_t seq = 0;
  engine::envelope letter;

  template <class self = letter_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "seq", &self::seq), model::field(2, "letter", &self::letter));
  }
};

/// Rows of an outbox for a shard that the receiver leads.
struct letters_carried {
  engine::shard_no from = 0;
  engine::shard_no to = 0;
  std::vector<letter_carried> items;

  template <class self = letters_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "from", &self::from), model::field(2, "to", &self::to),
                      model::field(3, "items", &self::items));
  }
};

struct letters_confirmed {
  engine::shard_no by = 0;
  engine::shard_no to = 0;
  std::uint64_t seq = 0;

  template <class self = letters_confirmed>
  static constexpr auto fields() {
    return field_list(model::field(1, "by", &self::by), model::field(2, "to", &self::to),
                      model::field(3, "seq", &self::seq));
  }
};

/// A question for an entity of a shard that the receiver leads, as far as the sender knows. It is
/// not passed on to a third node.
struct request_carried {
  std::uint64_t number = 0; ///< of the sender; 0 = nobody waits
  engine::envelope what;
  std::int64_t patience_ms = 0;

  template <class self = request_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "what", &self::what),
                      model::field(3, "patience_ms", &self::patience_ms));
  }
};

struct error_carried {
  ec code = ec::internal;
  std::string message;
  std::vector<std::string> details;
  std::string kind;
  std::string reason{};
  std::string reason_fields{};

  template <class self = error_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "code", &self::code),
                      model::field(2, "message", &self::message),
                      model::field(3, "details", &self::details),
                      model::field(4, "kind", &self::kind),
                      model::field(180, "reason", &self::reason),
                      model::field(181, "reason_fields", &self::reason_fields));
  }
};

error_carried carried(const error& why);
error error_of(error_carried what);

/// `good` or `bad`.
struct answer_carried {
  std::uint64_t number = 0;
  std::optional<engine::answer> good;
  std::optional<error_carried> bad;
  bool not_taken = false; ///< as in `wire::reply`

  template <class self = answer_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "good", &self::good), model::field(3, "bad", &self::bad),
                      model::field(4, "not_taken", &self::not_taken));
  }
};

/// A shard as its leader sees it; `cluster::shard_view`.
struct shard_seen {
  engine::shard_no shard = 0;
  std::vector<std::uint64_t> voters;
  std::vector<std::uint64_t> learners;
  std::vector<std::uint64_t> caught_up;
  bool changing = false;
  std::uint64_t load = 0;
  std::uint64_t term = 0;
  std::uint64_t applied = 0;
  std::vector<std::uint64_t> behind; ///< none from nodes that do not tell it yet

  template <class self = shard_seen>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "shard", &self::shard), model::field(2, "voters", &self::voters),
      model::field(3, "learners", &self::learners), model::field(4, "caught_up", &self::caught_up),
      model::field(5, "changing", &self::changing), model::field(6, "load", &self::load),
      model::field(7, "term", &self::term), model::field(8, "applied", &self::applied),
      model::field(9, "behind", &self::behind));
  }
};

/// Whoever leads shard 0 wants to know which shards the receiver leads.
struct survey_wanted {
  std::uint64_t number = 0;
  bool only_clock = false; ///< a poll of `clock_guard`

  template <class self = survey_wanted>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(1450, "only_clock", &self::only_clock));
  }
};

struct shards_seen {
  std::uint64_t number = 0; ///< of the survey
  std::vector<shard_seen> shards;
  /// Jobs that run on the node, and that it can run at a time.
  std::uint64_t jobs = 0;
  std::uint64_t job_slots = 0;
  bool read_only = false;               ///< the disk of the node takes nothing
  std::int64_t certificate_until_s = 0; ///< since the epoch; 0: links in the clear
  std::vector<engine::shard_no> lost{}; ///< whose copy on the node cannot be used
  node_gauges gauges{};
  /// The replicas on the node, with their voters; only while it cannot reach some member.
  std::vector<shard_led> replicas{};
  /// The members that the node reaches only through another one.
  std::vector<cluster::node_no> relayed_peers{};
  std::string checkup{}; ///< an encoded `doctor::member_report`; empty from 0.4.0
  cluster::clock_status clock{};
  std::optional<cluster::clock_sample> clock_sample{}; ///< the whole response to `only_clock`

  template <class self = shards_seen>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "number", &self::number), model::field(2, "shards", &self::shards),
      model::field(3, "jobs", &self::jobs), model::field(4, "job_slots", &self::job_slots),
      model::field(5, "read_only", &self::read_only),
      model::field(6, "certificate_until_s", &self::certificate_until_s),
      model::field(7, "lost", &self::lost), model::field(8, "gauges", &self::gauges),
      model::field(270, "replicas", &self::replicas),
      model::field(590, "relayed_peers", &self::relayed_peers),
      model::field(1020, "checkup", &self::checkup),
      model::field(1450, "clock", &self::clock),
      model::field(1451, "clock_sample", &self::clock_sample));
  }
};

/// A step of a plan, for the leader of its shard, or for the node that it names.
struct move_ordered {
  // Sent: append only.
  enum class kind_type : std::uint8_t {
    add_learner = 0,
    promote = 1,
    remove = 2,
    transfer = 3,
    forget = 4, ///< only to nodes that have said what they lost
  };

  kind_type kind = kind_type::add_learner;
  engine::shard_no shard = 0;
  std::uint64_t node = 0;
  std::uint64_t instead_of = 0; ///< promote: who goes (0: nobody)

  template <class self = move_ordered>
  static constexpr auto fields() {
    return field_list(model::field(1, "kind", &self::kind), model::field(2, "shard", &self::shard),
                      model::field(3, "node", &self::node),
                      model::field(4, "instead_of", &self::instead_of));
  }
};

/// Does the receiver have this job? If so, it tells the step from now on.
struct job_wanted {
  std::string step_uuid;
  engine::entity_id step;
  std::uint64_t term = 0;   ///< in which the sender leads the step
  std::uint64_t number = 0; ///< of the question

  template <class self = job_wanted>
  static constexpr auto fields() {
    return field_list(model::field(1, "step_uuid", &self::step_uuid),
                      model::field(2, "step", &self::step), model::field(3, "term", &self::term),
                      model::field(4, "number", &self::number));
  }
};

struct job_found {
  std::string step_uuid;
  bool found = false;
  std::uint64_t incarnation = 0;  ///< of the sender's process
  std::uint64_t number = 0;       ///< of the question
  jobs::absence_report absence{}; ///< empty from nodes of 0.2.0

  template <class self = job_found>
  static constexpr auto fields() {
    return field_list(model::field(1, "step_uuid", &self::step_uuid),
                      model::field(2, "found", &self::found),
                      model::field(3, "incarnation", &self::incarnation),
                      model::field(4, "number", &self::number),
                      model::field(115, "absence", &self::absence));
  }
};

/// The receiver may run this job, if it has room; it answers with `job_found`.
struct job_offered {
  std::uint64_t number = 0;
  jobs::launch_order what;

  template <class self = job_offered>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "what", &self::what));
  }
};

/// What the sender has room for.
struct room_told {
  bool open = true;
  std::uint64_t slots = 0;
  std::uint64_t slots_used = 0;
  std::int64_t memory_mb = 0;
  std::int64_t memory_used_mb = 0;
  std::vector<std::string> features{}; ///< see `model::node_feature`
  std::vector<jobs::overdue_job> overdue{};
  std::int64_t cpu_millis = 0;
  std::int64_t cpu_millis_used = 0;
  std::int64_t gpus = 0;
  std::int64_t gpus_used = 0;

  template <class self = room_told>
  static constexpr auto fields() {
    return field_list(model::field(1, "open", &self::open), model::field(2, "slots", &self::slots),
                      model::field(3, "slots_used", &self::slots_used),
                      model::field(4, "memory_mb", &self::memory_mb),
                      model::field(5, "memory_used_mb", &self::memory_used_mb),
                      model::field(6, "features", &self::features),
                      model::field(550, "overdue", &self::overdue),
                      model::field(820, "cpu_millis", &self::cpu_millis),
                      model::field(821, "cpu_millis_used", &self::cpu_millis_used),
                      model::field(822, "gpus", &self::gpus),
                      model::field(823, "gpus_used", &self::gpus_used));
  }
};

/// A piece of the log of an attempt, if it ran at the receiver.
struct log_asked {
  std::uint64_t number = 0;
  std::string step_uuid;
  bool of_stderr = false;
  std::int64_t offset = 0;
  std::int64_t limit = 0; ///< bytes

  template <class self = log_asked>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "step_uuid", &self::step_uuid),
                      model::field(3, "of_stderr", &self::of_stderr),
                      model::field(4, "offset", &self::offset),
                      model::field(5, "limit", &self::limit));
  }
};

struct log_answered {
  std::uint64_t number = 0;
  bool found = false;
  std::string text;
  std::int64_t from = 0;
  std::int64_t next = 0;
  std::int64_t dropped = 0;
  bool at_end = true;
  /// As in `worker::log_chunk`; older nodes send neither.
  std::int64_t size = 0;
  std::vector<std::int64_t> time_marks;

  template <class self = log_answered>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "found", &self::found), model::field(3, "text", &self::text),
                      model::field(4, "from", &self::from), model::field(5, "next", &self::next),
                      model::field(6, "dropped", &self::dropped),
                      model::field(7, "at_end", &self::at_end),
                      model::field(8, "size", &self::size),
                      model::field(9, "time_marks", &self::time_marks));
  }
};

struct job_ordered {
  wire::job_order::kind_type kind = wire::job_order::kind_type::terminate;
  std::string step_uuid;
  std::int64_t seq = 0;

  template <class self = job_ordered>
  static constexpr auto fields() {
    return field_list(model::field(1, "kind", &self::kind),
                      model::field(2, "step_uuid", &self::step_uuid),
                      model::field(150, "seq", &self::seq));
  }
};

/// How far have the rows of a shard to be that are read now? To its leader.
struct index_wanted {
  engine::shard_no shard = 0;
  std::string context; ///< names the question

  template <class self = index_wanted>
  static constexpr auto fields() {
    return field_list(model::field(1, "shard", &self::shard),
                      model::field(2, "context", &self::context));
  }
};

struct index_carried {
  engine::shard_no shard = 0;
  std::string context;
  std::uint64_t index = 0;

  template <class self = index_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "shard", &self::shard),
                      model::field(2, "context", &self::context),
                      model::field(3, "index", &self::index));
  }
};

/// Whom the sender does not hear, and for how long.
struct silent_peer {
  std::uint64_t node = 0;
  std::int64_t silent_ms = 0;

  template <class self = silent_peer>
  static constexpr auto fields() {
    return field_list(model::field(1, "node", &self::node),
                      model::field(2, "silent_ms", &self::silent_ms));
  }
};

struct silence_told {
  std::vector<silent_peer> peers;

  template <class self = silence_told>
  static constexpr auto fields() {
    return field_list(model::field(1, "peers", &self::peers));
  }
};

move_ordered ordered(const cluster::move& what);
cluster::move move_of(const move_ordered& what);
shard_seen seen(const cluster::shard_view& what);
cluster::shard_view view_of(shard_seen what, cluster::node_no leader);

} // namespace tutti::actors
