"""The commands of `python -m tutti_airflow`. Each returns its exit code."""
