# The step `lookup` is done by a service. Start one with examples/enrich_worker.py.
tutti: 2
workflow:
  id: enrich-customer
  owner: demo
  params:
    customer: ada
  dag: sequential
  jobs:
    - job:
        id: lookup
        type: worker
        sub_type: enrich
    - job:
        id: report
        type: shell
        script: echo "found $lookup__full_name"
