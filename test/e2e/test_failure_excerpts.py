"""The error in the logs of a failed step reaches headlines, groups, the search and notifications."""

import json
from collections.abc import Callable

from harness import Node, eventually
from secret_harness import files_with, serving, set_secret

OLD_MESSAGE = "The process ended with exit code 1: HINT: ask somebody"
EXCERPT = "ERROR: the password *** has expired"


def failing_job(error: str) -> dict[str, object]:
    return {
        "job": {
            "id": "load",
            "type": "shell",
            "retry": {"errors": 0},
            "secrets": {"PW": {"secret": "password"}},
            "script": f'echo "ERROR: {error}"; echo "HINT: ask somebody" >&2; exit 1',
        }
    }


def test_the_masked_excerpt_is_shown_beside_the_old_message(
    start_node: Callable[..., Node],
) -> None:
    node = start_node("--shards", 1, "--http-step-hosts", "127.0.0.1")
    set_secret(node, "password", "correct-horse")
    expired = failing_job("the password $PW has expired")
    jobs = {
        "plain": expired,
        "loop": {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [expired]}},
        "other": failing_job("no rows"),
    }
    messages = []

    def receive(_request: object, body: dict[str, str]) -> tuple[int, str]:
        messages.append(body["text"].splitlines())
        return 200, ""

    with serving(receive) as url:
        hook = {"chat": url, "message": "$run_message\n$failure_message\n$failure_excerpt"}
        for name, job in jobs.items():
            node.run(
                "workflow: "
                + json.dumps({"id": name, "owner": "ana", "jobs": [job], "on_failure": [hook]}),
                code=1,
            )
    assert [EXCERPT in text and OLD_MESSAGE in text for text, *_ in messages] == [True, True, False]
    assert (messages[0][1:], EXCERPT in messages[1][2]) == ([OLD_MESSAGE, EXCERPT], True)

    (step,) = (
        step
        for step in node.get("/workflows/plain/instances/1/runs/1/progress")["steps"]
        if step["step_id"] == "load"
    )
    assert (step["message"], step["fields"]) == (
        OLD_MESSAGE,
        {"exit_code": 1, "cause": "HINT: ask somebody", "excerpt": EXCERPT},
    )
    eventually(lambda: node.get("/failures")["count"] == len(jobs))
    assert [(cause["message"], cause["count"]) for cause in node.get("/failures")["causes"]] == [
        (EXCERPT, 2),
        ("ERROR: no rows", 1),
    ]
    for words, found in [("password+expired", {"plain", "loop"}), ("ask+somebody", set(jobs))]:
        assert {run["workflow_id"] for run in node.get(f"/runs?error={words}")["elements"]} == found
    for name in ("plain", "loop"):
        for command in (
            ["why", f"{name}/1"],
            ["run", "errors", f"{name}/1"],
            ["runs", name],
            ["status", "--match", name],
        ):
            assert EXCERPT in " ".join(node.tutti(*command).stdout.split()), command
    assert not files_with(node, "correct-horse")
