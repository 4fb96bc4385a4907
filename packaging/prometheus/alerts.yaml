# Alert rules for Prometheus. They expect one scrape job for each cluster, with a name that begins with "tutti".
groups:
  - name: tutti
    rules:
      - alert: TuttiNodeDown
        expr: up{job=~"tutti.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node cannot be scraped.
          description: "Check the service and the token, and run 'tutti status' on another node."
      - alert: TuttiNodeNotReady
        expr: tutti_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node takes no work.
          description: "GET /readyz gives the reason."
      - alert: TuttiShardsWithoutLeader
        expr: sum by (job) (tutti_shards_led) < max by (job) (tutti_shards)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Some shards have no leader, so their runs stand still.
          description: "'tutti status' names the nodes to bring back."
      - alert: TuttiPeerUnreachable
        expr: tutti_peers{state="down"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node has no link to another one.
          description: "Run 'tutti cluster status'."
      # After a long outage, the late runs start before the first scrape, so their counter shows no increase.
      - alert: TuttiSchedulesLate
        expr: >-
          sum by (job) (increase(tutti_scheduling_delay_seconds_count{trigger="time"}[10m]))
          - sum by (job) (increase(tutti_scheduling_delay_seconds_bucket{trigger="time", le=~"60|60[.]0"}[10m])) > 0.5
          or sum by (job) (
          (tutti_scheduling_delay_seconds_count{trigger="time"}
          - ignoring (le) tutti_scheduling_delay_seconds_bucket{trigger="time", le=~"60|60[.]0"})
          and on (job, instance) time() - process_start_time_seconds < 600) > 0
        labels: {severity: warning}
        annotations:
          summary: Scheduled runs started more than a minute late.
          description: "Look for an outage or for overload at their planned time."
      - alert: TuttiTimersOverdue
        expr: tutti_timer_delay_seconds > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Schedules, retries and timeouts are more than a minute behind.
          description: "Look for overload or a full disk with 'tutti node'."
      - alert: TuttiJobsWaitLong
        expr: max by (job, queue) (tutti_queue_oldest_age_seconds{queue=~"processes|workers"}) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A job has waited for a place for more than 15 minutes.
          description: "Add process slots or workers."
      - alert: TuttiStepStalled
        expr: max by (job, reason) (tutti_stalled_oldest_age_seconds{reason!="worker_unassigned"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No node can run a step, its pod does not start, its previous run needs a repair, or its results cannot be stored.
          description: "Find the step and the cause with 'tutti status'."
      - alert: TuttiNoWorker
        expr: sum by (job, step_type) (tutti_worker_jobs_waiting) > 0 unless sum by (job, step_type) (tutti_workers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Jobs wait, and no worker for their type is connected.
          description: "Start a worker, or correct the type in the definition."
      - alert: TuttiMessageStuck
        expr: tutti_queue_oldest_age_seconds{queue="messages"} > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An entity does not handle a message.
          description: "Search the log for message-not-handled."
      - alert: TuttiSlowDisk
        expr: histogram_quantile(0.99, rate(tutti_sync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Synced writes take more than half a second.
          description: "Check the disk of the data folder."
      - alert: TuttiDiskFillsUp
        expr: >-
          tutti_disk_low == 1
          or tutti_disk_free_bytes < 2 * tutti_disk_reserve_bytes
          or predict_linear(tutti_disk_free_bytes[1h], 4 * 3600) < tutti_disk_reserve_bytes
          or tutti_disk_free_inodes < 8192
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk is filling up, or will be full within four hours.
          description: "'tutti node' shows what takes the space. Add space, or set run-retention and step-log-retention."
      - alert: TuttiMemoryHigh
        expr: process_resident_memory_bytes / tutti_memory_limit_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node uses more than 80 % of its memory.
          description: "Add memory or nodes."
      - alert: TuttiServerErrors
        expr: >-
          sum by (job) (rate(tutti_http_requests_total{code=~"5..", route=~"/api/.*"}[5m])
          or rate(tutti_http_rejected_total{reason="overload"}[5m]))
          / sum by (job) (rate(tutti_http_requests_total{route=~"/api/.*"}[5m])
          or rate(tutti_http_rejected_total{reason="overload"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5 % of the requests to the API fail.
          description: "Read the logs of the nodes."
      - alert: TuttiCredentialExpiring
        expr: max by (job, kind) (tutti_credentials_expiring) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A certificate or token of the kind {{ $labels.kind }} expires soon, or has expired.
          description: "'tutti admin doctor' names it, with the remedy."
      - alert: TuttiAuditLogFull
        expr: increase(tutti_audit_evicted_entries_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: The audit log is full and drops entries before their retention ends.
          description: "Find the source with 'tutti admin audit'; export the log, or raise audit-max-bytes."
      - alert: TuttiAuditEntriesOmitted
        expr: increase(tutti_audit_omitted_entries_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Some requests were only counted in the audit log.
          description: "Look for GAP entries in 'tutti admin audit'. A client may be flooding the API."
      - alert: TuttiMetricsIncomplete
        expr: tutti_scrape_complete == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Some gauges are too low, so other alerts may stay silent.
          description: "The node hangs, is overloaded, or has more queues than a scrape reads."
      - alert: TuttiLinkBroken
        expr: tutti_peers_relayed > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Two nodes reach each other only through a third one.
          description: "'tutti cluster status' names the link."
      - alert: TuttiClockNotTrusted
        expr: tutti_clock_trusted == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clock of a node differs from the other members' or has jumped, so the node deletes nothing.
          description: "'tutti status' gives the offset and the remedy."
      - alert: TuttiClusterPaused
        expr: max by (job) (tutti_paused) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The cluster is paused after a restore, so no work runs.
          description: "Run 'tutti cluster resume --dry-run', then 'tutti cluster resume'."
      - alert: TuttiExecutorUnhealthy
        expr: max by (job) (tutti_executors{state="unhealthy"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An executor gets no steps because it has failed a health check.
          description: "Run 'tutti executor list'."
      - alert: TuttiExecutorLost
        expr: max by (job) (tutti_executors_lost) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: An executor was lost without a drain, and has not returned.
          description: "'tutti status' names it. Its steps are retried."
      - alert: TuttiBlobStoreFailing
        expr: >-
          rate(tutti_blob_failures_total{reason=~"blob_store_unavailable|disk_full"}[5m]) > 0
          or tutti_blob_store_rejected > 0 or tutti_blob_store_failing > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The blob store fails, so steps wait for their files and logs to be stored.
          description: "'tutti status' and 'tutti why' give the cause."
      - alert: TuttiBlobsLost
        expr: >-
          sum by (job) (increase(tutti_blob_failures_total{reason="blob_data_lost"}[1h])) > 0
          or max by (job) (tutti_backup_lost_blobs) > 0
        labels: {severity: critical}
        annotations:
          summary: Blobs are missing from the blob store.
          description: "Look for a lifecycle rule or a second cluster that deletes objects."
      - alert: TuttiBackupOld
        expr: max by (job) (tutti_backup_age_seconds) > 1800
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The newest continuous backup is more than 30 minutes old.
          description: "Run 'tutti backup status'. Raise this limit if backup-interval is longer."
      - alert: TuttiBackupStopped
        expr: >-
          max by (job) (max_over_time(tutti_backup_age_seconds[1d]))
          unless max by (job) (tutti_backup_age_seconds)
          or max by (job) (tutti_backup_stopped) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: No node takes continuous backups any more.
          description: "Start a node that has the option backup-to."
      - alert: TuttiSourceFailing
        expr: sum by (job) (tutti_sources{health=~"failing|overdue"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A source fails or is overdue, so its runs do not start.
          description: "Run 'tutti status'."
      - alert: TuttiSinkBehind
        expr: max by (job, sink) (tutti_sink_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Events have waited for a sink for more than 15 minutes.
          description: "Run 'tutti sink list'."
