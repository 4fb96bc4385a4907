"""The step type Dbt. See docs/guide/dbt.md."""
