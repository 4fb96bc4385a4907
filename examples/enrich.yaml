# The step `lookup` is done by a service. Start one with examples/enrich_worker.py.
workflow:
  id: enrich-customer
  owner: demo
  customer: ada
  dag: sequential
  jobs:
    - job:
        id: lookup
        type: enrich
    - job:
        id: report
        type: shell
        name_found: ${full_name@lookup}
        script: echo "found $$name_found"
