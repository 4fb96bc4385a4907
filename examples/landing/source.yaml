# A file lands in a directory, a workflow loads it, and a workflow of another owner follows.
#
#   mkdir -p /tmp/tutti-landing/in/2026-01-05
#   tutti push examples/landing
#   printf 'item,amount\ntea,3\ncake,4\n' > /tmp/tutti-landing/in/2026-01-05/orders.csv
#   tutti runs
#
# When you are done: tutti source delete orders.landed; rm -r /tmp/tutti-landing
source:
  signal: orders.landed
  owner: ingest
  every: 2s
  files:
    path: /tmp/tutti-landing/in
    pattern: "{day}/orders.csv"
    settle: 1s
