"""`tutti import airflow`: converts DAGs to YAML workflows. Only `loader` and `inputs` import Airflow."""
