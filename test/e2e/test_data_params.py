"""`loop_rows`, ISO dates and schedules for every minute."""

import json

import pytest
from yaml_format import maestro_format

ROWS = """
workflow:
  id: NAME
  owner: ana
  dag: sequential
  jobs:
    - job: {id: find, type: noop, params: {region: [north, south, north], "!orders<array<long>>": "ORDERS"}}
    - foreach:
        id: each
        loop_rows: {region: "${region@find}", orders: "${orders@find}"}
        jobs: [job: {id: show, type: noop, params: {text: "${region}:${orders}"}}]
"""


def rows_workflow(name, orders):
    return ROWS.replace("NAME", name).replace("ORDERS", f"new long[]{{{orders}}};")


def test_loop_rows_walks_the_arrays_together(node):
    node.run(rows_workflow("rows", "12, 7, 3"))
    loop = "/workflows/rows/instances/1/runs/1/steps/each/iterations"
    elements = node.get(f"{loop}/outputs?names=text")["elements"]
    assert [element["steps"]["show"]["outputs"]["text"] for element in elements] == [
        "north:12",
        "south:7",
        "north:3",
    ]
    assert elements[1]["loop_params"] == {"region": "south", "orders": 7}
    assert [
        element["iteration"] for element in node.get(f"{loop}?where=region=north")["elements"]
    ] == [1, 3]
    assert [axis["name"] for axis in node.get(f"{loop}/status")["loop_params"]] == ["region"]


def test_loop_rows_of_different_lengths_fail_the_loop(node):
    node.run(rows_workflow("ragged", "12, 7"), code=1)
    assert "same length" in json.dumps(
        node.get("/workflows/ragged/instances/1/steps/each")["timeline"]
    )


def test_loop_rows_survives_conversion_to_json_and_back(node):
    node.push(rows_workflow("converted", "1, 2, 3"))
    stored = node.get("/workflows/converted/versions/latest")["workflow"]
    assert stored["steps"][1]["foreach"]["params"]["loop_params"]["rows"] is True
    yaml = node.get("/workflows/converted/versions/latest/yaml")["yaml"]
    assert "loop_rows:" in yaml
    with maestro_format():
        node.push(yaml)
    assert node.get("/workflows/converted/versions/latest")["workflow"] == stored


@pytest.mark.parametrize(
    ("override", "utc", "before"),
    [
        ("RUN_TS=1767657600000", "2026-01-06", "2026-01-05"),
        ("RUN_DATE=20240229", "2024-02-29", None),
    ],
)
def test_iso_dates_follow_their_plain_dates(node, override, utc, before):
    done = node.run(
        """workflow: {id: iso, owner: ana, params: {day: "${RUN_DATE_ISO}"}, jobs: [job: {id: a, type: noop,
            params: {copied: $day, "!utc": RUN_DATE_ISO, before: "${RUN_DATE_MINUS_1_ISO}"}}]}""",
        "-p",
        override,
    )
    assert "_ISO" not in done.stderr
    params = {
        name: param["evaluated_result"]
        for name, param in node.get("/workflows/iso/instances/latest/steps/a")["params"].items()
    }
    assert (params["copied"], params["utc"]) == (utc, utc)
    assert before in (None, params["before"])


@pytest.mark.parametrize(
    ("schedule", "code"),
    [('"* * * * *"', 0), ("{every: 1min}", 0), ("{every: 59s}", 4), ('"*/30 * * * * ?"', 4)],
)
def test_a_schedule_may_fire_every_minute_and_no_more(node, schedule, code):
    node.tutti(
        "push",
        node.file(
            f"workflow: {{id: often, owner: ana, schedule: {schedule}, jobs: [job: {{id: a, type: noop}}]}}"
        ),
        code=code,
    )
    if code == 0:
        stored = node.get("/workflows/often/versions/latest")["workflow"]
        node.ok("POST", "/workflows", {"workflow": stored})
        del stored["time_triggers"][0]["every_minute"]
        assert node.call("POST", "/workflows", {"workflow": stored}).status == 400
