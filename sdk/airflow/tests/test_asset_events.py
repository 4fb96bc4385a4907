"""The signal events that the outlets of a task send."""

import json

from harness import eventually
from tutti_airflow.run import assets

SENDER = """
tutti: 2
workflow:
  id: sender
  owner: ana
  params: {report: ""}
  jobs:
    - job: {id: send, type: shell, script: cp "$report" "$TUTTI_OUTPUT"}
"""
FOLLOWER = """
tutti: 2
workflow:
  id: draft-reader
  owner: ana
  start_on: {airflow/assets/drafts: {day: $day, rows: 5}}
  jobs:
    - job: {id: follow, type: noop}
"""


def test_a_workflow_can_start_on_the_extra_of_an_asset_event(node):
    extra = {
        "day": "2026-01-05",
        "rows": 5,
        "name": "other",
        "event": 1,
        "airflow": "x",
        "": 1,
        "nul": "\0",
        "long": "ü" * 2000,
        "huge": 2**63,
        "ok": True,
        "files": ["a"],
    } | {f"key{number}": number for number in range(200)}
    outputs = assets.signal_outputs(
        "", "e1", {"asset": {"name": "drafts"}, "extra": extra, "aliases": []}
    )
    report = node.file(
        json.dumps(
            {
                "params": {},
                "artifacts": {
                    "maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT", "signal_outputs": outputs}
                },
            }
        ),
        "outputs.json",
    )
    node.push(FOLLOWER)
    node.run(SENDER, "-p", f"report={report}")
    [event] = node.get("/signals?name=airflow/assets/drafts&first=2")["elements"]
    assert event["params"] == {"day": "2026-01-05", "rows": 5, "event": "e1"} | {
        f"key{number}": number for number in range(15)
    }
    assert json.loads(event["payload"]["airflow"]["extra"]) == extra
    assert (
        eventually(lambda: node.get("/workflows/draft-reader/instances/1/runs/1/summary"))[
            "run_date"
        ]
        == "2026-01-05"
    )
