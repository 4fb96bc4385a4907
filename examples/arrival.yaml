# Starts when the clicks of a day arrive, waits for the users of that day, and announces its report.
#
#   tutti push examples/arrival.yaml
#   tutti signal send db/clicks -p day=2026-01-05
#   tutti signal send db/users -p day=2026-01-05
tutti: 2
workflow:
  id: arrival
  owner: examples
  params:
    day: "2026-01-05"
  start_on: {db/clicks: {day: $day}}
  jobs:
    - job:
        id: report
        type: shell
        wait_for: {db/users: {day: $day}}
        wait_timeout: 6h
        script: echo "report of $day"
        announce: {report/done: {day: $day}}
