"""Runs Airflow DAGs on Tutti. Only `tutti_airflow.internals` imports Airflow."""
