"""`tutti import airflow`: converts DAGs to YAML workflows. Only `loader` imports Airflow."""
