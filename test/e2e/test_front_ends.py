"""YAML stores what fixtures/front_ends.json says. The suites of the other front ends check the same table."""

import json

import pytest
from front_ends import TABLE, check_schedule, check_steps


def document(workflow_id, *jobs, **keys):
    jobs = [
        {"job": {"id": "nothing", "type": "shell", "script": "true"} | job} for job in jobs or [{}]
    ]
    return f"tutti: 2\nworkflow: {json.dumps({'id': workflow_id, 'owner': 'ana', **keys, 'jobs': jobs})}\n"


@pytest.mark.parametrize("row", TABLE["schedules"], ids=lambda row: row["name"])
def test_schedules(node, row):
    node.push(document(row["name"], schedule=row["cron"], timezone=row["timezone"]))
    check_schedule(node, row["name"], row)


@pytest.mark.parametrize("row", TABLE["intervals"], ids=lambda row: row["every"])
def test_intervals(node, row):
    node.push(document("interval", schedule={"every": row["every"]}))
    check_schedule(node, "interval", row)


def test_durations_retries_and_priorities(node):
    node.push(
        document(
            "steps",
            *(
                {"id": f"timeout_{index}", "timeout": row["text"]}
                for index, row in enumerate(TABLE["durations"])
            ),
            *(
                {"id": f"retry_{index}", "retry": row["retry"]}
                for index, row in enumerate(TABLE["retries"])
            ),
            *(
                {"id": f"priority_{index}", "priority": priority}
                for index, priority in enumerate(TABLE["priorities"])
            ),
        )
    )
    check_steps(node, "steps")


@pytest.mark.parametrize(
    ("key", "value"),
    [
        (key, value)
        for key, rows in (
            ("schedule", "cron"),
            ("timeout", "durations"),
            ("priority", "priorities"),
        )
        for value in TABLE["invalid"][rows]
    ],
)
def test_an_invalid_value_is_rejected(node, key, value):
    text = document("invalid", **{key: value})
    column = text.splitlines()[1].index(json.dumps(value)) + 1
    assert f"workflow.yaml:2:{column}: error" in node.tutti("push", node.file(text), code=4).stderr
