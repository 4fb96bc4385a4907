"""`start_on`: joins by key, the date of a run, and reruns of producers."""

import json
import random
import signal

import pytest
from harness import eventually
from partition_harness import DAY, push, send, start, trigger_state, values, wait_for_runs
from yaml_format import maestro_format

RAW_FILES = {"w/files": {"day": "$day", "file": "$file", "kind": "raw"}}


def why(node, name):
    return node.tutti("why", name, "-o", "text").stdout


def test_a_join_starts_one_run_for_each_key_in_any_order(node):
    push(node, "join", start_on={"j/clicks": DAY, "j/users": {"date": "$day"}})
    events = [(name, day) for name in ("j/clicks", "j/users") for day in range(1, 16)]
    random.Random(7).shuffle(events)
    for name, day in events:
        send(node, name, **{"day" if name == "j/clicks" else "date": day})
    assert sorted(values(node, "join", 15, "day")) == [(day,) for day in range(1, 16)]
    state = trigger_state(node, "join")
    assert (state["matches"], state["dropped"]) == (15, 0)


def test_why_and_lineage_show_incomplete_keys(node):
    push(node, "half", start_on={"h/a": DAY, "h/b": DAY})
    for name, day in [("h/a", 1), ("h/a", 2), ("h/b", 2), ("h/b", 3)]:
        send(node, name, day=day)
    wait_for_runs(node, "half", 1)
    eventually(lambda: "day=3 is waiting for signal [h/a]" in why(node, "half"))
    shown = why(node, "half")
    assert "day=1 is waiting for signal [h/b]" in shown
    assert "day=2" not in shown
    assert {
        edge["from"] for edge in node.get("/lineage?focus=half")["edges"] if "missing" in edge
    } == {"signal:h/a", "signal:h/b"}
    push(node, "half")
    eventually(lambda: "day=3 (event 2)" in why(node, "half"))
    assert "day=2" not in why(node, "half")


def test_a_signal_with_a_part_of_the_key_completes_all_keys_that_have_it(node):
    push(
        node,
        "regions",
        start_on={"r/rates": DAY, "r/orders": {"region": "$region", "day": "$day"}},
        run_strategy="PARALLEL",
    )
    for region in range(105):
        send(node, "r/orders", day=1, region=region)
    send(node, "r/orders", day=10, region=0)
    eventually(lambda: "further keys" in why(node, "regions"))
    send(node, "r/rates", day=1)
    assert sorted(values(node, "regions", 105, "day", "region")) == [
        (1, region) for region in range(105)
    ]
    eventually(lambda: "day=10, region=0 is waiting for signal [r/rates]" in why(node, "regions"))


def test_conditions_filter_events_and_unusable_events_are_reported(node):
    push(
        node,
        "picky",
        start_on={"p/files": {"day": "$day", "file": "$file", "kind": "full", "rows": {">": 0}}},
    )
    send(node, "p/files", day=1, file="empty", kind="full", rows=0)
    send(node, "p/files", day=1, file="delta", kind="delta", rows=1)
    send(node, "p/files", day=1, kind="full", rows=1)
    send(node, "p/files", day="1; reboot", file="a", kind="full", rows=1)
    send(node, "p/files", day=1, file="$owner ${x} $$", kind="full", rows=1)
    assert values(node, "picky", 1, "file") == [("$owner ${x} $$",)]
    assert trigger_state(node, "picky")["dropped"] == 2
    assert "is not a date" in why(node, "picky")


@pytest.mark.parametrize(
    ("name", "key", "declared", "expected"),
    [
        ("builtin", "$RUN_DATE", {"day": "$RUN_DATE"}, "2025030{}"),
        ("undeclared", "$day", {}, "2025030{}"),
        ("number", "$day", {"day": 20200101}, 20250300),
        ("iso", "$day", {"day": "2020-01-01"}, "2025-03-0{}"),
    ],
)
def test_a_signal_and_a_backfill_give_a_run_the_same_date(node, name, key, declared, expected):
    push(
        node,
        name,
        start_on={f"{name}/a": {"day": key}, f"{name}/b": {"day": key}},
        params={"yesterday": "$RUN_DATE_MINUS_1", **declared},
    )
    send(node, f"{name}/a", day=20250302)
    send(node, f"{name}/b", day="2025-03-02")
    wait_for_runs(node, name, 1)
    node.tutti("backfill", name, "--from", "2025-03-04", "--to", "2025-03-04", "--wait")
    days = [expected.format(day) if isinstance(expected, str) else expected + day for day in (2, 4)]
    assert values(node, name, 2, "day", "yesterday") == [
        (days[0], "20250301"),
        (days[1], "20250303"),
    ]


def test_a_manual_start_for_a_day_moves_the_built_in_dates(node):
    push(
        node,
        "manual",
        start_on={"m/a": DAY},
        params={"yesterday": "$RUN_DATE_MINUS_1", "path": "in/$day"},
    )
    start(node, "manual", day="20250302")
    assert values(node, "manual", 1, "yesterday", "path") == [("20250301", "in/20250302")]


def test_a_rerun_of_the_producer_reaches_start_on_and_wait_for_but_not_signal_triggers(node):
    loop = {
        "foreach": {
            "id": "each",
            "loop_params": {"i": [1, 2, 3]},
            "jobs": [
                {"job": {"id": "a", "type": "noop", "announce": {"re/clean": {"day": "$RUN_DATE"}}}}
            ],
        }
    }
    node.push("workflow: " + json.dumps({"id": "producer", "owner": "ana", "jobs": [loop]}))
    push(node, "consumer", start_on={"re/clean": DAY, "re/rates": DAY})
    push(node, "classic", signal_triggers=[{"definitions": {"re/clean": {}}}])
    send(node, "re/rates", day=20250101)
    for count, name in enumerate(("first", "repair"), 1):
        node.tutti(
            "backfill",
            "producer",
            "--from",
            "2025-01-01",
            "--to",
            "2025-01-01",
            "--name",
            name,
            "--wait",
        )
        assert values(node, "consumer", count, "day") == [("20250101",)] * count
    assert node.get("/signals?name=re/clean&first=9")["total_count"] == 2
    eventually(lambda: trigger_state(node, "classic")["duplicates"] == 5)
    assert trigger_state(node, "classic")["matches"] == 1
    push(node, "waiter", {"wait_for": {"re/clean": {"day": "20250101"}}})
    node.tutti("run", "waiter")


def test_a_cycle_of_reruns_ends(node):
    push(node, "ping", {"announce": {"c/ping": DAY}}, start_on={"c/pong": DAY}, params={"day": "1"})
    push(node, "pong", {"announce": {"c/pong": DAY}}, start_on={"c/ping": DAY}, params={"day": "1"})
    start(node, "ping")
    eventually(lambda: "would never end" in why(node, "ping"))
    assert wait_for_runs(node, "ping", 2) == wait_for_runs(node, "pong", 2) == ["SUCCEEDED"] * 2


def test_json_has_the_same_key_and_the_stored_form_survives_yaml(node):
    steps = [{"step": {"id": "a", "type": "NoOp"}}]
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana"},
            "workflow": {"id": "json", "start_on": [{"js/a": DAY}, {"js/b": {}}], "steps": steps},
        },
    )
    stored = node.get("/workflows/json/versions/1")["workflow"]["signal_triggers"]
    assert stored == [
        {"definitions": {"js/a": {"join_keys": ["day"]}}, "key_params": ["day"]},
        {"definitions": {"js/b": {}}, "key_params": []},
    ]
    with maestro_format():
        node.push(node.get("/workflows/json/versions/1/yaml")["yaml"])
    assert node.get("/workflows/json/versions/latest")["workflow"]["signal_triggers"] == stored
    send(node, "js/a", day=1)
    send(node, "js/b")
    wait_for_runs(node, "json", 2)


@pytest.mark.parametrize(
    ("start_on", "message"),
    [
        ("{a: {day: {from: $day, to: $day-6}}}", "from is after to"),
        ("{a: {x: $x, y: $y}, b: {x: $x, z: $z}}", "signal [b] cannot be joined"),
        ("{a: {file: in/$file}}", "must be the whole value"),
        ('{a: {day: {">": $day}}}', "cannot be compared"),
        ("{a: {day: {'!=': 1}}}", "expected one of the operators"),
        ("{a: {day: [1]}}", "expected a string"),
        ("{a: {day: $RUN_DATE_MINUS_1}}", "use $RUN_DATE"),
        ("{a: {x: $day, y: $day}}", "already set"),
        ("{a: {'!day': 1 + 1}}", "cannot have an expression"),
    ],
)
def test_a_bad_trigger_is_rejected_with_its_line(node, start_on, message):
    text = f"workflow:\n  id: bad\n  owner: ana\n  start_on: {start_on}\n  jobs: [{{job: {{id: a, type: noop}}}}]\n"
    error = node.tutti("push", node.file(text), code=4).stderr
    assert message in error
    assert "workflow.yaml:4:" in error


@pytest.mark.parametrize(("value", "warns"), [("$day-1", True), ("$month-01", False)])
@maestro_format()
def test_an_offset_in_wait_for_gets_a_warning(node, value, warns):
    text = f"workflow: {{id: offset, owner: ana, day: x, month: x, jobs: [job: {{id: a, type: noop, wait_for: {{a: {{day: {value}}}}}}}]}}"
    assert (
        "appends this offset" in node.tutti("validate", node.file(text), "-o", "text").stderr
    ) == warns


@pytest.mark.parametrize(
    ("setting", "value", "error"),
    [
        ("", "$day-1", ""),
        ("", "{from: $day-1, to: $day-1}", ""),
        ("", "{from: $day-6, to: $day, gaps: true}", "move other windows to start_on"),
        ("calendar: {weekdays: MON-FRI},", "$day-1", ""),
        ("", "{from: $day-100, to: $day}", "a range of 100 days"),
    ],
)
def test_an_offset_in_wait_for_counts_days(node, setting, value, error):
    node.call("POST", "/signals", {"name": "leap", "params": {"day": "2024-02-29"}})
    job = f"{{id: a, type: noop, wait_for: {{leap: {{day: {value}}}}}}}"
    path = node.file(
        f"tutti: 2\nworkflow: {{id: leap, owner: ana, {setting} params: {{day: 20240301}}, jobs: [job: {job}]}}"
    )
    assert error in node.tutti("push", path, code=4 if error else 0).stderr
    if not error:
        node.tutti("run", "leap")


@pytest.mark.parametrize(
    ("offsets", "error"),
    [
        ({}, "two integers"),
        ({"day": [0, "1"]}, "two integers"),
        ({"day": [1, 0]}, "from is after to"),
        ({"day": [-(2**63), 1]}, "at most 400"),
        ({"day": [0, 1], "n": [0, 1]}, "only one param"),
        ({"n": [0, 1]}, "[n] has a window"),
        ({"day": [0, 1]}, "or a date"),
    ],
)
def test_invalid_offsets_of_a_dependency_are_rejected(node, offsets, error):
    signal = {
        "name": "a",
        "offsets": offsets,
        "match_params": {"day": {"operator": "=", "param": {"type": "STRING", "value": "soon"}}},
    }
    workflow = {
        "id": "offsets",
        "steps": [{"step": {"id": "a", "type": "NoOp", "signal_dependencies": [signal]}}],
    }
    response = node.call(
        "POST", "/workflows", {"properties": {"owner": "ana"}, "workflow": workflow}
    )
    assert (response.status, error in response.body.decode()) == (400, True)


@pytest.mark.parametrize(
    ("job", "keys", "hint"),
    [
        ({"script": "cat $file"}, {}, "$file comes from a signal"),
        ({"script": "cat $path"}, {"path": "in/$file"}, "$file comes from a signal"),
        ({"script": 'cat "$$FILE" $day', "env": {"FILE": "$file"}}, {}, None),
        ({"script": "cat $file"}, {"file": 1}, None),
        ({"command": ["bash", "-ec", "cat $file"]}, {}, "$file comes from a signal"),
        ({"command": ["wc", "-c", "$file"]}, {}, None),
        (
            {
                "type": "kubernetes",
                "kubernetes": {
                    "image": "alpine",
                    "command": ["/bin/sh", "-c"],
                    "args": ["cat $file"],
                },
            },
            {},
            "$file comes from a signal",
        ),
    ],
)
@maestro_format()
def test_a_push_warns_of_pasted_params(node, job, keys, hint):
    pushed = push(node, "warned", {"type": "shell", **job}, start_on=RAW_FILES, **keys)
    assert hint in pushed.stderr if hint else "comes from a signal" not in pushed.stderr


@pytest.mark.parametrize(("kind", "warns"), [("raw", True), ("clean", False)])
def test_a_push_warns_of_a_workflow_that_triggers_itself(node, kind, warns):
    pushed = push(node, "cyclic", {"announce": {"w/files": {"kind": kind}}}, start_on=RAW_FILES)
    assert ("triggers this workflow itself" in pushed.stderr) == warns


def test_held_events_survive_a_crash_and_expire_with_the_signal(start_node):
    node = start_node("--shards", 2)
    push(node, "kept", start_on={"a": DAY, "b": DAY})
    for day in (1, 2):
        send(node, "a", day=day)
    node.stop(signal.SIGKILL)
    node = start_node("--shards", 2, "--signal-retention", "1s", folder=node.folder)
    send(node, "b", day=1)
    assert values(node, "kept", 1, "day") == [(1,)]
    for day in range(3, 13):
        send(node, "a", day=day)
    eventually(lambda: trigger_state(node, "kept")["dropped"])
    state = trigger_state(node, "kept")
    assert state["dropped"] == 1
    assert "day=2 (event 2)" in state["why_dropped"]


@pytest.mark.parametrize("key", [DAY, {}])
def test_a_join_takes_32_signals(node, key):
    name = f"mart{len(key)}"
    signals = [f"{name}/t{number}" for number in range(33)]
    push(node, name, start_on=dict.fromkeys(signals[:32], key))
    for signal_name in signals[:32]:
        send(node, signal_name, day=1)
    assert wait_for_runs(node, name, 1) == ["SUCCEEDED"]
    assert len(node.get(f"/workflows/{name}/instances/1")["initiator"]["signal_id_map"]) == 32
    with pytest.raises(AssertionError, match="33 signals, at most 32"):
        push(node, name, start_on=dict.fromkeys(signals, key))


def test_signal_triggers_keep_the_limit_of_maestro(node):
    workflow = {
        "id": "nine",
        "steps": [{"step": {"id": "a", "type": "NoOp"}}],
        "signal_triggers": [{"definitions": {f"t{number}": {} for number in range(9)}}],
    }
    response = node.call(
        "POST", "/workflows", {"properties": {"owner": "ana"}, "workflow": workflow}
    )
    assert (response.status, b"more than the limit [8]" in response.body) == (400, True)


def test_a_date_key_that_is_a_midnight_sets_the_date_of_the_run(node):
    push(node, "midnights", params={"date": "$RUN_DATE"}, start_on={"midnights": DAY})
    days = ["2025-01-01T00:00:00", "2025-01-02T00:00:00+09:00", "2025-01-03T00:00:00.000Z"]
    for day in days:
        send(node, "midnights", day=day)
    assert sorted(values(node, "midnights", 3, "day", "date")) == [
        (day, day[:10].replace("-", "")) for day in days
    ]


def test_a_backfill_uses_the_file_of_a_loaded_day(node):
    push(
        node,
        "loader",
        start_on={"l/files": {"day": "$day", "path": "$file"}},
        params={"file": "a.csv"},
    )
    send(node, "l/files", day=20250102, path="b.csv")
    wait_for_runs(node, "loader", 1)
    backfill = (
        "backfill",
        "loader",
        "--from",
        "2025-01-02",
        "--to",
        "2025-01-02",
        "--name",
        "again",
    )
    node.tutti(*backfill, "--wait")
    assert (
        "-p file=VALUE"
        in node.tutti(
            "backfill", "loader", "--from", "2025-01-03", "--to", "2025-01-03", code=4
        ).stderr
    )
    assert values(node, "loader", 2, "file") == [("b.csv",)] * 2


@pytest.mark.parametrize(("name", "merges"), [("table:dwh/a", True), ("hook", False)])
def test_the_writes_of_a_table_without_a_key_are_merged(node, name, merges):
    pushed = node.push(
        f"tutti: 2\nworkflow: {{id: keyless, start_on: {{'{name}': {{}}}}, jobs: [job: {{id: a, type: noop}}]}}"
    )
    assert ('"whole"' in pushed.stdout) == merges


def test_a_selected_day_runs_again_if_its_run_has_failed_after_the_write(node):
    node.push("""workflow: {id: checked, owner: ana, start_on: {unchecked: {day: $day}}, jobs: [
      job: {id: a, type: noop, announce: {checked: {day: $day}}}, job: {id: b, type: shell, script: exit 1, retry: {errors: 0}}]}""")
    node.tutti("run", "checked", "-p", "day=20260105", code=1)
    assert (
        ": 1 failed"
        in node.tutti(
            "signal",
            "partitions",
            "checked",
            "--run",
            "all",
            "--select",
            "2026-01-05",
            "-o",
            "text",
        ).stdout
    )
