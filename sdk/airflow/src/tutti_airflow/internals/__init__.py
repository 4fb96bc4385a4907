"""All contact with Airflow, most of whose names here are private. Import it only after `environment.prepare`."""
