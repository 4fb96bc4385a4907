# Loads each file that source.yaml finds, and announces the day.
tutti: 1
workflow:
  id: load-orders
  owner: ingest
  params:
    day: "2026-01-05"
    file: /tmp/tutti-landing/in/2026-01-05/orders.csv
  start_on: {orders.landed: {day: $day, path: $file}}
  jobs:
    - job:
        id: load
        type: shell
        # The script reads the file's name from a variable, so the name cannot become code.
        script: |
          set -e
          mkdir -p /tmp/tutti-landing/orders
          tail -n +2 "$file" > "/tmp/tutti-landing/orders/$day.csv"
        announce: {orders.loaded: {day: $day}}
