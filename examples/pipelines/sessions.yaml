# Builds yesterday's user sessions when the click events have arrived. The running totals need the
# totals of the day before, so that one step depends on its own previous run.
#
#   tutti signal send web/clicks -p day=2026-03-01
#   tutti run examples/pipelines/sessions.yaml --date 2026-03-02
tutti: 2
workflow:
  id: sessions
  owner: analytics
  schedule: "0 1 * * *"
  params:
    day: $DATA_INTERVAL_START_DATE_ISO
  defaults:
    retry: {errors: 1, backoff: 5min}
    timeout: 2h
  dag: {clicks: [build], devices: [build], build: [totals]}
  jobs:
    - job: {id: clicks, type: noop, wait_for: {web/clicks: {day: $day}}, wait_timeout: 12h}
    - job: {id: devices, type: shell, script: echo refreshing the device list}
    - job:
        id: build
        type: shell
        script: |
          echo "sessions from $DATA_INTERVAL_START to $DATA_INTERVAL_END"
          echo '{"sessions": 420}' > "$TUTTI_OUTPUT"
    - job:
        id: totals
        type: shell
        depends_on_past: true
        script: echo "adding $build__sessions sessions of $day to the totals"
