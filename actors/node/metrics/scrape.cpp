#include "actors/node/metrics/scrape.hpp"

#include "actors/api/version.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/metrics/executors.hpp"
#include "actors/node/metrics/sink_metrics.hpp"
#include "actors/node/metrics/source_metrics.hpp"
#include "actors/node/metrics/work.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/security/audit/audit_log.hpp"

#include <algorithm>

// This directory produces the node's Prometheus metrics, with one file for each subject.
//
// This file builds the Prometheus text of `GET /metrics`. It covers the node itself (actors,
// journal, replication, HTTP, blobs, backups and resources), and work.cpp covers the runs and
// steps. A scrape asks no other node, and counts only the shards that this node leads, so that sums
// over a cluster count everything once. Metrics matter most when a node is stuck. So if the actors
// do not report in time, the rest is still returned, with `tutti_scrape_complete` set to 0.
namespace tutti::actors::metrics {

namespace {

void add_actors(exposition& out, const std::vector<keeper_report>& keepers, const log_report& log) {
  keeper_report all;
  std::size_t largest_of_keepers = 0;
  for (const auto& x : keepers) {
    all.mailbox += x.mailbox;
    all.queued += x.queued;
    all.entity_count += x.entity_count;
    all.unconfirmed += x.unconfirmed;
    all.largest_mailbox = std::max(all.largest_mailbox, x.largest_mailbox);
    all.timer_delay_ms = std::max(all.timer_delay_ms, x.timer_delay_ms);
    largest_of_keepers = std::max(largest_of_keepers, x.mailbox);
  }
  const auto total = out.gauge("tutti_mailbox_messages", "Messages in the mailboxes of actors.");
  const auto largest = out.gauge("tutti_mailbox_largest_messages", "Messages in the fullest one.");
  const auto add_type = [&](const char* type, std::size_t sum, std::size_t most) {
    total.add(sum, {{"actor", type}});
    largest.add(most, {{"actor", type}});
  };
  add_type("entity", all.queued, all.largest_mailbox);
  add_type("keeper", all.mailbox, largest_of_keepers);
  add_type("log_writer", log.mailbox, log.mailbox);
  out.gauge("tutti_entities", "Entities in memory.").add(all.entity_count);
  out.gauge("tutti_outbox_messages", "Unconfirmed messages to other shards.").add(all.unconfirmed);
  out.gauge("tutti_timer_delay_seconds", "How long the next timer is overdue.")
    .add(to_seconds(all.timer_delay_ms));
}

void add_journal(exposition& out, const node& of) {
  const auto& keepers = *of.counters().keepers;
  const auto& log = *of.counters().log;
  out.counter("tutti_messages_total", "Messages to entities.").add(keepers.deliveries.load());
  out.counter("tutti_message_failures_total", "Messages that could not be handled.")
    .add(keepers.failures.load());
  out.histogram("tutti_commit_duration_seconds", "Commits of batches, with their replication.")
    .add_buckets(keepers.commit_times);
  out.histogram("tutti_sync_duration_seconds", "Synced writes to the disk.")
    .add_buckets(log.sync_times);
  out.counter("tutti_write_failures_total", "Writes that the store refused.")
    .add(log.failures.load());
  out.counter("tutti_store_written_bytes_total", "Bytes written to the store.")
    .add(of.store().stats().written_bytes_total);
}

void add_replication(exposition& out, const node& of, const log_report& log) {
  out.gauge("tutti_shards", "Shards of the whole cluster.").add(of.shards());
  out.gauge("tutti_shards_led", "Shards that this node serves as their leader.")
    .add(of.counters().keepers->serving.load());
  std::uint64_t lag = 0;
  for (const auto& x : log.replicas)
    lag = std::max(lag, x.lag);
  out.gauge("tutti_replica_lag_entries", "Log entries that the slowest replica lacks.").add(lag);
  const auto peers = of.cluster() ? of.cluster()->links().peers() : std::vector<link::peer_state>{};
  const auto up = std::ranges::count_if(peers, &link::peer_state::up);
  const auto links = out.gauge("tutti_peers", "Other nodes, by the state of the link to them.");
  links.add(up, {{"state", "up"}});
  links.add(std::ssize(peers) - up, {{"state", "down"}});
  out.gauge("tutti_peers_relayed", "Other nodes that are reached only through a third one.")
    .add(std::ranges::count_if(peers, [](const auto& peer) { return peer.via != 0; }));
}

void add_http(exposition& out, const sources& from) {
  const auto answers = out.counter("tutti_http_requests_total", "Answered requests.");
  const auto times
    = out.histogram("tutti_http_request_duration_seconds",
                    "From routing to the answer, without requests that ask to wait.");
  from.requests.for_each([&](const http::request_meter::route_counts& x) {
    times.add_buckets(x.times, {{"method", x.method}, {"route", x.pattern}});
    for (const auto& [code, count] : x.by_code)
      answers.add(count,
                  {{"method", x.method}, {"route", x.pattern}, {"code", std::to_string(code)}});
  });
  const auto server = from.requests.totals_of_server();
  const auto rejected = out.counter("tutti_http_rejected_total",
                                    "Requests and connections that the server turned away.");
  rejected.add(server.refused_total, {{"reason", "overload"}});
  rejected.add(server.broken_total, {{"reason", "malformed"}});
  rejected.add(server.timeouts_total, {{"reason", "timeout"}});
  out.gauge("tutti_http_connections", "Open connections.").add(server.connections);
  out.gauge("tutti_http_streams", "Open event streams.").add(server.streams);
}

void add_audit_counters(exposition& out, const audit_log& audit) {
  out.counter("tutti_audit_omitted_entries_total", "Audit entries that were only counted.")
    .add(audit.omitted_total());
  out.counter("tutti_audit_evicted_entries_total", "Audit entries removed early for lack of space.")
    .add(audit.evicted_total());
}

void add_blobs(exposition& out, const blob_part& part) {
  const auto totals = part.totals();
  out.gauge("tutti_blobs", "Values and files of runs, in the shards that this node leads.")
    .add(totals.count);
  const auto bytes = out.gauge("tutti_blob_bytes", "Their size, by where they are stored.");
  bytes.add(totals.object_bytes, {{"location", "store"}});
  bytes.add(totals.row_bytes, {{"location", "database"}});
  out.gauge("tutti_blob_pending_deletions", "Removed instances whose blobs are not deleted yet.")
    .add(totals.pending_deletions);
  out.gauge("tutti_blob_store_rejected", "1 if blob-store is not the store of this cluster.")
    .add(part.rejection().has_value());
  out.gauge("tutti_blob_store_failing", "1 if this node cannot use the blob store.")
    .add(part.is_unusable());
  out.gauge("tutti_blob_uploads", "Unfinished uploads on this node.")
    .add(part.service()->staging().upload_count());
  const auto& counters = part.service()->counters();
  const auto moved = out.counter("tutti_blob_transferred_bytes_total", "Bytes of blobs moved.");
  moved.add(counters.written_bytes.load(), {{"direction", "write"}});
  moved.add(counters.read_bytes.load(), {{"direction", "read"}});
  const auto failures = out.counter("tutti_blob_failures_total", "Failed blob operations.");
  failures.add(counters.store_failures.load(), {{"reason", "blob_store_unavailable"}});
  failures.add(counters.full_disk_failures.load(), {{"reason", "disk_full"}});
  failures.add(counters.digest_mismatches.load(), {{"reason", "blob_digest_mismatch"}});
  failures.add(counters.lost_blobs.load(), {{"reason", "blob_data_lost"}});
}

void add_backup_health(exposition& out, const sources& from) {
  out.gauge("tutti_backup_stopped", "1 if the member that took the continuous backups is lost.")
    .add(from.have_backups_stopped ? 1 : 0);
  if (!from.backup_age_ms)
    return;
  out.gauge("tutti_backup_age_seconds", "Age of the newest continuous backup.")
    .add(to_seconds(*from.backup_age_ms));
  out.counter("tutti_backup_failures_total", "Failed attempts of continuous backup.")
    .add(from.backup_failures);
  out
    .gauge("tutti_backup_lost_blobs",
           "Blobs that the newest backup lacks and that have not expired.")
    .add(from.backup_lost_blobs);
  out.gauge("tutti_backup_pending_blobs", "Blobs that the next backup still has to copy.")
    .add(from.backup_pending_blobs);
}

void add_resources(exposition& out, const sources& from) {
  const auto now = from.of.gauges();
  out.counter("process_cpu_seconds_total", "Processor time, without steps.")
    .add(to_seconds(now.processor_ms));
  out.gauge("process_start_time_seconds", "The start of the node, since 1970.")
    .add(to_seconds(from.start_time));
  out.gauge("process_resident_memory_bytes", "Memory, without steps.").add(now.resident_bytes);
  out.gauge("tutti_memory_limit_bytes", "Memory of the machine or container.")
    .add(now.memory_limit_bytes);
  const auto space = disk_space_of(from.options.data);
  const auto bytes = out.gauge("tutti_disk_free_bytes", "Free space for the data folder.");
  const auto inodes = out.gauge("tutti_disk_free_inodes", "Free inodes for the data folder.");
  if (space.free_bytes)
    bytes.add(*space.free_bytes);
  if (space.free_inodes)
    inodes.add(*space.free_inodes);
  const auto reserve_bytes = static_cast<std::uint64_t>(from.options.reserve_disk_bytes);
  out.gauge("tutti_disk_low", "1 while the disk is filling up. Add space, or set a retention.")
    .add(!low_disk_space(space, reserve_bytes).empty());
  out.gauge("tutti_disk_reserve_bytes", "Free space below which new work is refused.")
    .add(from.options.reserve_disk_bytes);
  out.gauge("tutti_store_size_bytes", "Size of the store on disk.")
    .add(store_size(from.options.data).bytes);
}

void add_clock(exposition& out, const cluster::clock_status& clock) {
  out.gauge("tutti_clock_trusted", "0 while the node doubts its clock, and deletes nothing.")
    .add(clock.allows_retention());
  out
    .gauge("tutti_clock_offset_seconds", "How far the system clock is ahead of the cluster's time.")
    .add(to_seconds(clock.offset_ms));
}

void add_expiries(exposition& out, const sources& from) {
  const auto end = out.gauge("tutti_credential_expiry_timestamp_seconds",
                             "When the first certificate or token of a kind expires, since 1970.");
  const auto due = out.gauge("tutti_credentials_expiring",
                             "Certificates and tokens that expire soon or have expired.");
  for (const auto& [kind, expiry] : from.expiries) {
    end.add(to_seconds(expiry.end_ms), {{"kind", kind}});
    due.add(expiry.due_count, {{"kind", kind}});
  }
}

} // namespace

std::string scrape(const sources& from) {
  // These two calls time out if the actors are stuck. The other metrics are then still returned,
  // before Prometheus gives up.
  const auto reports = from.of.inspect().keepers();
  const auto writer = from.of.inspect().log();
  const auto keepers = reports ? *reports : std::vector<keeper_report>{};
  const auto log = writer ? *writer : log_report{};
  exposition out;
  out.gauge("tutti_build_info", "Always 1.").add(1, {{"version", std::string{program_version}}});
  out.gauge("tutti_ready", "1 if the node takes work.").add(from.ready);
  out.gauge("tutti_paused", "1 from a restore until the cluster is resumed.").add(from.is_paused);
  const auto counted = add_work(out, from.of, keepers);
  const auto sources_counted = add_source_metrics(out, from.of, keepers);
  const auto sinks_counted = add_sink_metrics(out, from.of);
  out.gauge("tutti_scrape_complete", "0 if some gauges of this scrape are too low.")
    .add(counted && sources_counted && sinks_counted && reports && writer);
  add_actors(out, keepers, log);
  add_journal(out, from.of);
  add_replication(out, from.of, log);
  add_clock(out, from.of.clock().status());
  add_http(out, from);
  add_audit_counters(out, from.of.credentials()->audit());
  add_blobs(out, from.of.blob_store());
  add_backup_health(out, from);
  // If the coordinators did not respond in time, the scheduler on the same threads will not either.
  if (reports)
    add_executors(out, *from.of.executors(), wall_ms());
  add_resources(out, from);
  add_expiries(out, from);
  return out.text();
}

} // namespace tutti::actors::metrics
