"""A DAG that loads only with the real value."""

from airflow.providers.standard.operators.bash import BashOperator
from airflow.sdk import DAG, Variable

with DAG("lookup"):
    BashOperator(task_id="lookup", bash_command={"hunter2": "echo hunter2"}[Variable.get("key")])
