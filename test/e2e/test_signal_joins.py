"""`tutti why` shows the events that a join is holding."""

from harness import eventually


def test_why_lists_the_events_that_wait_for_the_other_signals(node):
    node.push(
        "workflow: {id: join, owner: ana, jobs: [job: {id: a, type: noop}],"
        " signal_triggers: [{definitions: {clicks: {join_keys: [day]}, users: {join_keys: [day]}}}]}"
    )

    def waiting():
        return [
            x["message"]
            for x in node.get("/workflows/join/why")["reasons"]
            if x["waits_for"] == "signal"
        ]

    assert waiting() == []
    node.tutti("signal", "send", "clicks", "-p", "day=1")
    assert "[clicks] with day=1" in eventually(waiting)[0]
    node.tutti("signal", "send", "users", "-p", "day=1")
    eventually(lambda: node.call("GET", "/workflows/join/instances/1").status == 200)
    assert waiting() == []
