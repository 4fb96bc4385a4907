# Builds and tests the dbt project in ./dbt. On a local server, the tables are in dbt/shop.duckdb afterwards.
# Without it, that database is temporary, and the run warns about it.
# Requires dbt on the path (pip install dbt-duckdb).
tutti: 2
workflow:
  id: dbt-example
  owner: ana
  params:
    minimum: 10
  jobs:
    - job:
        id: marts
        bundle: ./dbt
        dbt: {project: ., vars: {minimum: "${minimum}"}}
