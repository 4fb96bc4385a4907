# shellcheck shell=bash
# dbt with its adapters for DuckDB and PostgreSQL, in build/dbt.
make_environment dbt
