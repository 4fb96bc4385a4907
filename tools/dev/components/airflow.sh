# shellcheck shell=bash
# Airflow and three providers, in build/airflow.
make_environment airflow
