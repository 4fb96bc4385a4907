"""A try that is retried reports its own error, and Airflow computes the delay."""

from airflow_harness import finished, make_folder, results, tutti

RETRIED = """
with DAG("backs_off"):
    @task(
        retries=1,
        retry_delay=datetime.timedelta(hours=1),
        retry_exponential_backoff=2,
        max_retry_delay=datetime.timedelta(seconds=1),
    )
    def flaky(ti=None):
        if ti.try_number == 1:
            raise ValueError("only the first time")
        return ti.try_number

    flaky()
"""


def test_a_retry_follows_the_backoff_of_the_task(node, tmp_path):
    tutti(node, "run", make_folder(tmp_path, backs_off=RETRIED) / "backs_off.py", "--detach")
    finished(node, "backs_off")
    assert results(node, "backs_off") == {"flaky": 2}
    first = node.get("/workflows/backs_off/instances/1/runs/1/steps/flaky/attempts/1")
    assert "ValueError: only the first time" in str(first["timeline"])
