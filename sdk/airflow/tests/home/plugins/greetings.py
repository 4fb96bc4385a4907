from airflow.sdk.plugins_manager import AirflowPlugin


def greet(name):
    return f"hello {name}"


class Greetings(AirflowPlugin):
    name = "greetings"
    macros = (greet,)
