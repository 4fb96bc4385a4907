# Builds and tests the dbt project in ./dbt, in a temporary DuckDB database.
# Requires dbt on the path (pip install dbt-duckdb).
workflow:
  id: dbt-example
  owner: ana
  minimum: 10
  jobs:
    - job:
        id: marts
        bundle: ./dbt
        dbt: {project: ., vars: {minimum: "${minimum}"}}
