"""The grid of partitions, and reruns of selected cells."""

import random
import signal

import pytest
from harness import eventually
from partition_harness import DAY, push, send, start, wait_for_runs


def declare(node, name, timezone="UTC", **partitions):
    node.ok(
        "POST",
        "/signal-declarations",
        {"signal": {"name": name, "partitions": partitions, "timezone": timezone}},
    )


def grid(node, name, query=""):
    """Reads it in small pages."""
    cells, cursor = {}, ""
    while cursor is not None:
        page = node.get(
            f"/partitions/grid?signal={name}&first=2&cursor={cursor.replace('+', '%2B')}&{query}"
        )
        for column in page["columns"]:
            for row, state in zip(page["rows"], column["states"], strict=True):
                cell = (column["value"], *row.values())
                assert cell not in cells
                cells[cell] = state
        cursor = page.get("next_cursor")
    return cells


def cell_range(value, **params):
    return {"from": value, "to": value, "params": {name: [own] for name, own in params.items()}}


def request(name, *ranges, **more):
    return {"action": "RERUN", "focus": f"signal:{name}", "partitions": ranges, **more}


def plan(node, body):
    return node.ok("POST", "/bulk-actions?dry_run=true", body)


def finished(node, action):
    return eventually(
        lambda: (
            (found := node.get(f"/bulk-actions/{action['bulk_action_id']}"))["status"]
            == "COMPLETED"
            and found
        )
    )


def rerun(node, body):
    """Returns the number of runs by workflow, which must be that of the plan."""
    planned = plan(node, body)
    items = finished(node, node.ok("POST", f"/bulk-actions?plan_id={planned['plan_id']}", body))[
        "items"
    ]
    assert [item["started_count"] for item in items] == [
        item["key_count"] for item in planned["items"]
    ]
    return {item["workflow_id"]: item["started_count"] for item in items}


@pytest.mark.parametrize("seed", [1, 2])
def test_exactly_the_selected_cells_that_need_a_run_get_one(node, seed):
    chance, name, regions = random.Random(seed), f"exact{seed}", ["eu", "us", "za"]
    params = {"day": "$RUN_DATE", "region": "$region"}
    triggers = [
        {
            "type": "CRON",
            "cron": "0 0 * 1 *",
            "params": {"region": {"type": "STRING", "value": region}},
        }
        for region in regions
    ]

    def push_version(**job):
        push(
            node,
            name,
            {"wait_for": {f"{name}/in": params}, "announce": {name: params}, **job},
            params={"region": "eu"},
            time_triggers=triggers,
        )

    def run_cells(states):
        cells = [cell for cell, state in model.items() if state in states]
        assert rerun(
            node, request(name, *(cell_range(day, region=region) for day, region in cells))
        ) == {name: len(cells)}

    declare(node, name, day="daily", region=regions)
    model = {
        (f"2025010{day}", region): chance.choice("pmfs")
        for day in range(1, 8)
        for region in regions
    }
    for day, region in model:
        send(node, f"{name}/in", day=day, region=region)
    push_version(type="shell", script="exit 1", retry={"errors": 0})
    run_cells("f")
    push_version()
    run_cells("ps")
    for day, region in (cell for cell, state in model.items() if state == "s"):
        send(node, f"{name}/in", f"again-{day}-{region}", day=day, region=region)
    for states in (["failed"], ["missing", "failed", "stale"]):
        assert grid(node, name, "from=20250101&to=20250107") == model
        selected = chance.sample(sorted(model), 12)
        needed = [cell for cell in selected if model[cell] in (state[0] for state in states)]
        assert rerun(
            node,
            request(
                name, *(cell_range(day, region=region) for day, region in selected), states=states
            ),
        ) == {name: len(needed)}
        model |= dict.fromkeys(needed, "p")
    assert grid(node, name, "from=20250101&to=20250107") == model


@pytest.mark.parametrize(
    ("name", "job"),
    [
        ("before", {"announce": {"before": {"day": "$TARGET_RUN_DATE_MINUS_1"}}}),
        (
            "shadowed",
            {"params": {"day": "$TARGET_RUN_DATE_MINUS_1"}, "announce": {"shadowed": DAY}},
        ),
    ],
)
def test_a_cell_runs_the_time_that_writes_it(node, name, job):
    declare(node, name, day="daily")
    body = request(name, cell_range("2025-03-10"))
    push(
        node,
        name,
        job | {"type": "shell", "script": "exit 1", "retry": {"errors": 0}},
        schedule="0 6 * * *",
        params={"day": "$RUN_DATE"},
    )
    rerun(node, body)
    push(node, name, job, schedule="0 6 * * *", params={"day": "$RUN_DATE"})
    assert [
        key["date"]
        for key in plan(node, request(name, cell_range("2025-03-11")))["items"][0]["keys"]
    ] == ["2025-03-12"]
    assert [key["date"] for key in plan(node, body)["items"][0]["keys"]] == ["2025-03-11"]
    rerun(node, body)
    assert "".join(grid(node, name, "from=20250309&to=20250311").values()) == "mpm"


@pytest.mark.parametrize("offset", [1, 2])
def test_one_occurrence_of_an_hour_that_repeats_can_be_selected(node, offset):
    name, hour = f"hours{offset}", f"2025-10-26T02+0{offset}:00"
    declare(node, name, "Europe/Berlin", hour="hourly")
    push(node, name, {"announce": {name: {"hour": "$DATA_INTERVAL_START"}}}, schedule="0 * * * *")
    assert rerun(node, request(name, cell_range(hour))) == {name: 1}
    cells = grid(node, name, "from=20251026&to=20251026")
    assert len(cells) == 25
    assert [cell for cell, state in cells.items() if state != "m"] == [(hour,)]


def test_only_the_stale_inputs_of_the_cells_run_first_also_after_a_crash(start_node):
    node, days = start_node("--shards", "2"), ["20250101", "20250102", "20250103"]
    for day in days:
        send(node, "raw", day=day)
    for source, name in (("raw", "clean"), ("clean", "mart")):
        push(
            node, name, {"wait_for": {source: DAY}, "announce": {name: DAY}}, params={"day": "none"}
        )
        for day in days:
            start(node, name, day=day)
        wait_for_runs(node, name, 3)
    for day in days:
        send(node, "raw", f"again-{day}", day=day)
    node.tutti("workflow", "pause", "clean")
    action = node.ok(
        "POST", "/bulk-actions", request("mart", cell_range(days[0]), cell_range(days[2]))
    )
    node.stop(signal.SIGKILL)
    node = start_node(folder=node.folder)
    node.tutti("workflow", "resume", "clean")
    assert [item["started_count"] for item in finished(node, action)["items"]] == [2, 2]
    assert ["".join(grid(node, name).values()) for name in ("clean", "mart")] == ["psp", "psp"]


@pytest.mark.parametrize(
    ("name", "form"), [("minutes", "2025-01-01T07:{}"), ("batches", "2025-01-01_b{}")]
)
def test_a_cell_is_selected_without_the_others_of_its_hour(node, name, form):
    slots, params = [form.format(minute) for minute in (15, 30, 45)], {"slot": "$slot"}
    push(
        node,
        name,
        {"wait_for": {f"{name}/in": params}, "announce": {name: params}},
        params={"slot": "none"},
    )
    for slot in slots:
        send(node, f"{name}/in", slot=slot)
        wait_for_runs(node, name, start(node, name, slot=slot)["workflow_instance_id"])
        send(node, f"{name}/in", f"again-{slot}", slot=slot)
    assert rerun(node, request(name, cell_range(slots[1]))) == {name: 1}
    assert "".join(grid(node, name).values()) == "sps"


@pytest.mark.parametrize("name", ["shifted", "moved", "replaced"])
def test_a_stale_cell_runs_the_key_that_writes_it_now(node, name):
    def push_producer(workflow, day):
        push(
            node,
            workflow,
            {"wait_for": {f"{name}/in": DAY}, "announce": {name: DAY}},
            schedule="0 6 * * *",
            params={"day": day},
        )

    declare(node, name, day="daily")
    body, producer = (
        request(name, cell_range("20250310")),
        name if name == "shifted" else f"{name}2",
    )
    for day in ("20250309", "20250310"):
        send(node, f"{name}/in", day=day)
    push_producer(name, "$RUN_DATE")
    rerun(node, body)
    send(node, f"{name}/in", f"{name}-again", day="20250310")
    if name == "moved":
        push(node, name, schedule="0 6 * * *")
    if name == "replaced":
        node.ok("PUT", f"/workflows/{name}/actions/deactivate")
    push_producer(producer, "$TARGET_RUN_DATE_MINUS_1")
    assert plan(node, request(name, cell_range("20250320")))["key_count"] == 1
    rerun(node, body)
    [written] = node.get(f"/partitions?signal={name}&from=20250310&to=20250310")["partitions"]
    assert (written["state"], written["producer"]["workflow_id"]) == ("present", producer)
    assert written["producer"]["workflow_instance_id"] == (2 if name == "shifted" else 1)


def test_the_params_of_a_loop_hide_those_of_the_workflow(node):
    declare(node, "looped", day="daily", region=["eu", "us"])
    definition = """workflow: {id: looped, owner: ana, schedule: 0 6 * * *, params: {region: eu, day: $RUN_DATE}, jobs: [foreach: {id: each, %s
        loop_params: {region: [eu, us]}, jobs: [job: {id: a, type: noop, announce: {looped: {day: $day, region: $region}}}]}]}"""
    node.push(definition % "")
    assert rerun(node, request("looped", cell_range("20250310", region="us"))) == {"looped": 1}
    node.push(definition % "params: {day: $TARGET_RUN_DATE_MINUS_1},")
    assert plan(node, request("looped", cell_range("20250320")))["key_count"] == 0


def test_the_cli_runs_selected_partitions_and_fails_for_those_that_cannot_run(node):
    def run(*words, code=0):
        return node.tutti(
            "signal",
            "partitions",
            "typed",
            "--run",
            "all",
            "--yes",
            "-o",
            "text",
            *words,
            code=code,
        )

    declare(node, "typed", day="daily", region=["eu", "us"])
    push(
        node,
        "typed",
        {"announce": {"typed": {"day": "$RUN_DATE", "region": "eu"}}},
        schedule="0 6 * * *",
    )
    run("--select", "2025-03-01..2025-03-02", "--select", "2025-03-04", "-p", "region=eu")
    for _ in range(2):
        result = run("--select", "2025-03-05", code=1)
        assert "day=20250305, region=us" in result.stdout + result.stderr
    assert [day[-1] for (day, _), state in grid(node, "typed").items() if state == "p"] == list(
        "5421"
    )
    for words in (["--select", ""], ["--select", "2025-03-03", "--history"], ["-p", "region=eu"]):
        run(*words, code=2)


@pytest.mark.parametrize(("condition", "code"), [("true", 0), ("false", 1)])
def test_the_cli_fails_if_a_run_does_not_announce_the_selected_partition(node, condition, code):
    name = f"branch{code}"
    declare(node, name, day="daily")
    push(
        node,
        name,
        {"transition": [f"IF {condition} THEN s2"]},
        {"announce": {name: {"day": "$RUN_DATE"}}},
        schedule="0 6 * * *",
    )
    command = ("signal", "partitions", name, "--run", "all", "--select", "2025-03-01", "-o", "text")
    result = node.tutti(*command, "--plan", node.tutti(*command).stdout.split()[-1], code=code)
    assert ("no run has announced 1 selected partition" in result.stderr) == bool(code)


def test_a_date_with_two_spellings_does_not_end_the_grid(node):
    declare(node, "spelled", day="daily")
    for day in ("2025-01-01", "2025-01-02", "2025-01-03", "20250103"):
        send(node, "spelled", day=day)
    assert len(grid(node, "spelled")) == 3


def test_a_plan_names_what_cannot_run_and_does_not_apply_to_other_cells(node):
    declare(node, "mondays", day="daily")
    push(node, "mondays", {"announce": {"mondays": {"day": "$RUN_DATE"}}}, schedule="0 0 * * MON")
    planned = plan(node, request("mondays", {"from": "2025-03-03", "to": "2025-03-05"}))
    assert planned["key_count"] == 1
    assert "[day=20250304] and 1 more" in planned["warnings"][0]
    assert (
        node.call(
            "POST",
            f"/bulk-actions?plan_id={planned['plan_id']}",
            request("mondays", cell_range("2025-03-10")),
        ).status
        == 409
    )
    assert rerun(node, request("mondays", cell_range("2025-03-04"), cell_range("2150-01-05"))) == {
        "mondays": 0
    }


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"partitions": []}, "1 to 500 ranges"),
        ({"partitions": [{"from": "20250101"}]}, "partitions[0] needs"),
        ({"partitions": [{"from": "20250101", "to": "2025-1-5x"}]}, "are dates"),
        ({"partitions": [cell_range("20250101", region="EU")]}, "declares no partition region=EU"),
        ({"partitions": [cell_range("20250101", region=1)]}, "lists of one or more strings"),
        ({"downstream": True}, "cannot be combined"),
        ({"focus": "workflow:a"}, "signal:NAME"),
    ],
)
def test_an_invalid_selection_is_rejected(node, fields, message):
    declare(node, "checked", day="daily", region=["eu"])
    send(node, "checked", message, day="20250101", region="eu")
    response = node.call(
        "POST", "/bulk-actions", request("checked", cell_range("20250101")) | fields
    )
    assert response.status == 400
    assert message in response.json["message"]
