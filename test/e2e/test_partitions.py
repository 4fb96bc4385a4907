"""Declared, missing and stale partitions, and their reruns."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode
from partition_harness import DAY, push, send, start, values, wait_for_runs
from role_harness import User

DAYS = ("20250101", "20250102", "20250103")


def states(node, signal, query=""):
    return {
        entry["value"]: entry["state"]
        for entry in node.get(f"/partitions?signal={signal}{query}")["partitions"]
    }


def stale(node, focus, query=""):
    return [
        (run["workflow_id"], run["date"], run["state"])
        for run in node.get(f"/stale-runs?focus={focus}{query}")["runs"]
    ]


def run_days(node, name, days=DAYS):
    for day in days:
        start(node, name, day=day)
    wait_for_runs(node, name, len(days))


def test_gaps_in_dates_are_missing_whatever_their_spelling(node):
    for day in (20250227, "2025-03-02", "20250228"):
        send(node, "gaps", table="orders", day=day)
    assert list(states(node, "gaps").items()) == [
        ("20250302", "present"),
        ("20250301", "missing"),
        ("20250228", "present"),
        ("20250227", "present"),
    ]
    assert states(node, "gaps", "&from=2025-03-02&to=20250303") == {
        "20250303": "missing",
        "20250302": "present",
    }
    assert states(node, "gaps", "&key=table") == {"orders": "present"}
    assert node.get("/partitions?signal=gaps&first=3")["has_more"]
    assert "2025-03-01  missing" in node.tutti("signal", "partitions", "gaps", "-o", "text").stdout


def test_a_key_that_the_input_of_a_producer_has_is_missing(node):
    for shard in (2, 10):
        send(node, "raw-shards", shard=shard)
    push(
        node,
        "sharder",
        {"announce": {"shards": {"shard": "$shard"}}},
        start_on={"raw-shards": {"shard": "$shard"}},
        params={"shard": 0},
    )
    send(node, "raw-shards", shard=9)
    wait_for_runs(node, "sharder", 1)
    assert list(states(node, "shards").items()) == [
        ("10", "missing"),
        ("9", "present"),
        ("2", "missing"),
    ]


@pytest.mark.parametrize(
    ("path", "status", "message"),
    [
        ("/partitions?signal=nothing", 404, "no events"),
        ("/partitions", 400, "signal"),
        ("/partitions?signal=one&key=x", 400, "param [x]"),
        ("/partitions?signal=one&from=2025-02-30", 400, "from"),
        ("/partitions?signal=one&from=5&to=4", 400, "not before"),
        ("/partitions?signal=one&params=x", 400, "NAME=VALUE"),
        ("/partitions?signal=one&params=day=1", 400, "from and to"),
        ("/signal-declarations/one", 404, "no declaration"),
        ("/stale-runs?focus=one", 400, "signal:NAME"),
        ("/stale-runs?focus=workflow:nothing", 404, "nothing"),
        ("/stale-runs?focus=signal:nothing", 404, "nothing"),
    ],
)
def test_a_bad_query_says_what_is_wrong(node, path, status, message):
    send(node, "one", path, day=1)
    response = node.call("GET", path)
    assert response.status == status
    assert message in response.json["message"]


def test_exactly_the_stale_runs_are_rerun_in_order_on_three_nodes(cluster):
    node = cluster[0]
    push(node, "extract", {"announce": {"raw": DAY}}, params={"day": "0"})
    push(
        node,
        "clean",
        {"wait_for": {"raw": DAY}},
        {"announce": {"clean": DAY}},
        params={"day": "0"},
        dag="sequential",
    )
    push(node, "mart", {"announce": {"mart": DAY}}, start_on={"clean": DAY}, params={"day": "0"})
    push(node, "report", {"wait_for": {"mart": DAY, "raw": DAY}}, params={"day": "0"})
    for name in ("extract", "clean", "report"):
        run_days(node, name)
    wait_for_runs(node, "mart", 3)
    assert stale(node, "signal:raw") == []

    start(node, "extract", day=DAYS[1])
    wait_for_runs(node, "extract", 4)
    expected = [
        ("clean", "2025-01-02", "ready"),
        ("mart", "2025-01-02", "waiting"),
        ("report", "2025-01-02", "waiting"),
    ]
    assert stale(cluster[1], "signal:raw") == stale(node, "workflow:report") == expected
    assert stale(node, "workflow:report", "&downstream=false") == expected[2:]
    assert stale(node, "signal:raw", "&from=2025-01-03") == []
    assert states(node, "mart") == dict(zip(DAYS, ("present", "stale", "present"), strict=True))
    assert (
        "To rerun 3 runs, add --yes"
        in node.tutti("signal", "partitions", "raw", "--rerun", "-o", "text").stdout
    )

    summary = json.loads(node.tutti("signal", "partitions", "raw", "--rerun", "--yes").stdout)
    assert summary == {"refreshed": 3, "restarted": ["clean/2", "report/2"], "still_stale": []}
    for name in ("clean", "mart", "report"):
        assert wait_for_runs(node, name, 4) == ["SUCCEEDED"] * 4
    assert stale(node, "signal:raw") == []

    send(node, "raw", "again", day=DAYS[0])
    plan = json.loads(node.tutti("signal", "partitions", "raw", "--run", "stale").stdout)
    assert plan["summary"] == "Starts 3 runs of 3 workflows: 3 stale."
    action = json.loads(
        node.tutti(
            "signal", "partitions", "raw", "--run", "stale", "--plan", plan["plan_id"]
        ).stdout
    )
    assert {item["workflow_id"]: item["instance_ids"] for item in action["items"]} == {
        "extract": [],
        "clean": [4],
        "mart": [],
        "report": [4],
    }
    assert stale(node, "signal:raw") == []


def test_a_failed_rerun_leaves_its_consumers_alone(node, tmp_path):
    check = {"type": "shell", "script": f"test ! -e {tmp_path}/broken", "retry": {"errors": 0}}
    push(
        node,
        "fragile",
        check | {"wait_for": {"f/in": DAY}, "announce": {"f/out": DAY}},
        params={"day": "0"},
    )
    push(node, "after", {"wait_for": {"f/out": DAY}}, params={"day": "0"})
    send(node, "f/in", day=DAYS[0])
    for name in ("fragile", "after"):
        run_days(node, name, DAYS[:1])
    (tmp_path / "broken").touch()
    send(node, "f/in", "repaired", day=DAYS[0])
    summary = json.loads(
        node.tutti("signal", "partitions", "f/in", "--rerun", "--yes", code=1).stdout
    )
    assert (summary["restarted"], len(summary["still_stale"])) == (["fragile/1"], 2)
    (tmp_path / "broken").unlink()
    assert json.loads(node.tutti("signal", "partitions", "f/out", "--rerun", "--yes").stdout)[
        "restarted"
    ] == ["fragile/1", "after/1"]


def test_a_rerun_follows_a_signal_that_a_subworkflow_announces(node):
    push(node, "publish", {"announce": {"s/out": DAY}}, params={"day": "0"})
    call = {
        "subworkflow": {
            "id": "call",
            "workflow_id": "publish",
            "version": "default",
            "params": {"day": "$day"},
        }
    }
    jobs = [{"job": {"id": "read", "type": "noop", "wait_for": {"s/in": DAY}}}, call]
    node.push(
        "workflow: "
        + json.dumps(
            {
                "id": "caller",
                "owner": "ana",
                "params": {"day": "0"},
                "dag": "sequential",
                "jobs": jobs,
            }
        )
    )
    push(node, "reader", {"wait_for": {"s/out": DAY}}, params={"day": "0"})
    send(node, "s/in", day=DAYS[0])
    for name in ("caller", "reader"):
        run_days(node, name, DAYS[:1])
    send(node, "s/in", "repaired", day=DAYS[0])
    summary = json.loads(node.tutti("signal", "partitions", "s/in", "--rerun", "--yes").stdout)
    assert (summary["restarted"], summary["still_stale"]) == (["caller/1", "reader/1"], [])


def test_a_backfilled_day_is_stale_after_an_event_that_its_trigger_missed(node):
    push(node, "off", start_on={"o/in": {"day": "$RUN_DATE"}}, signal_trigger_disabled=True)
    node.tutti("backfill", "off", "--from", "2025-01-01", "--to", "2025-01-02", "--wait")
    wait_for_runs(node, "off", 2)
    send(node, "o/in", day=20250102)
    assert stale(node, "workflow:off") == [("off", "2025-01-02", "ready")]
    assert (
        "o/in day=20250102 is newer"
        in node.tutti("signal", "partitions", "workflow:off", "-o", "text").stdout
    )


@pytest.mark.parametrize(
    ("fields", "status", "message"),
    [
        ({"focus": "raw"}, 400, "signal:NAME"),
        ({"focus": "signal:nothing"}, 404, "nothing"),
        ({"states": ["late"]}, 400, "[states]"),
        ({"from": "2025-02-30"}, 400, "[from]"),
        ({"from": 5, "to": 4}, 400, "before"),
        ({"version": 1}, 400, "unknown field [version]"),
        ({"history": True, "states": ["stale"]}, 400, "[history]"),
    ],
)
def test_a_bad_rerun_says_what_is_wrong(node, fields, status, message):
    response = node.call(
        "POST", "/bulk-actions", {"action": "rerun", "focus": "signal:one"} | fields
    )
    assert (response.status, message in response.json["message"]) == (status, True)


def test_hours_roll_up_to_days_and_a_week_with_the_right_total(node, tmp_path):
    def write_hour(day, hour, value, request_id=None):
        (tmp_path / f"hour.202601{day:02}.{hour}").write_text(f"{value}\n")
        send(node, "r/hours", request_id, hour=f"2026-01-{day:02}T{hour:02}")

    def add_up(files, total):
        return {
            "type": "shell",
            "script": f"cd {tmp_path}; cat {files} | awk '{{n += $1}} END {{print n}}' > {total}",
        }

    declaration = node.file(
        "signal: {name: r/hours, timezone: Europe/Berlin, partitions: {hour: hourly}, freshness: 2h}",
        "hours.yaml",
    )
    assert "pushed signal r/hours" in node.tutti("push", declaration, "-o", "text").stdout
    node.ok(
        "POST",
        "/signal-declarations",
        {"signal": {"name": "r/days", "partitions": {"day": "daily"}}},
    )
    push(
        node,
        "by_day",
        add_up("hour.${day}.*", "day.${day}") | {"announce": {"r/days": DAY}},
        start_on={"r/hours": {"hour": {"within": "$day"}}},
    )
    push(
        node, "by_week", add_up("day.*", "week"), start_on={"r/days": {"day": {"within": "$week"}}}
    )
    for day in range(5, 12):
        for hour in set(range(24)) - ({7} if day == 5 else set()):
            write_hour(day, hour, 1)
    wait_for_runs(node, "by_day", 6)
    assert "23 of 24, lacks 07" in node.tutti("why", "by_day", "-o", "text").stdout
    eventually(
        lambda: "6 of 7, lacks 20260105" in node.tutti("why", "by_week", "-o", "text").stdout
    )
    assert states(node, "r/hours", "&from=2026-01-05T06&to=2026-01-05T07") == {
        "2026-01-05T07": "missing",
        "2026-01-05T06": "present",
    }
    write_hour(5, 7, 1)
    wait_for_runs(node, "by_week", 1)
    write_hour(5, 5, 100, "corrected")
    assert wait_for_runs(node, "by_week", 2) == ["SUCCEEDED"] * 2
    assert (tmp_path / "week").read_text() == f"{7 * 24 + 99}\n"

    assert (
        "Late: hour=" in node.tutti("signal", "partitions", "r/hours", "-n", 1, "-o", "text").stdout
    )
    assert "r/hours" in node.tutti("status", "-o", "text").stdout
    node.tutti("signal", "undeclare", "r/hours")
    assert "late_signal" not in json.dumps(node.get("/attention"))


def test_a_region_that_has_failed_is_shown_and_rerun_only_on_request(node, tmp_path):
    keys = DAY | {"region": "$region"}
    job = {
        "type": "shell",
        "script": f"test ! -e {tmp_path}/${{region}}",
        "retry": {"errors": 0},
        "announce": {"g/mart": keys},
    }
    push(node, "regional", job, start_on={"g/orders": keys})
    (tmp_path / "eu").touch()
    for region in ("eu", "us"):
        send(node, "g/orders", day=DAYS[0], region=region)
    wait_for_runs(node, "regional", 2)
    listed = node.tutti("signal", "partitions", "g/mart", "-o", "text").stdout
    assert "2025-01-01  failed" in listed
    assert "1 of 2 present: eu missing; failed in regional/1" in listed
    assert (
        "2025-01-01  present"
        in node.tutti("signal", "partitions", "g/mart", "-p", "region=us", "-o", "text").stdout
    )
    (tmp_path / "eu").unlink()
    assert (
        "leaves out 1 failed run"
        in node.tutti(
            "signal", "partitions", "g/mart", "--run", "missing,stale", "--yes", "-o", "text"
        ).stdout
    )
    assert json.loads(node.tutti("signal", "partitions", "g/mart", "--run", "all", "--yes").stdout)[
        "items"
    ][0]["instance_ids"] == [3]
    assert states(node, "g/mart") == {DAYS[0]: "present"}


def test_a_rerun_starts_only_the_day_that_an_inactive_workflow_has_missed(node):
    for number, day in enumerate(DAYS, 1):
        push(node, "absent", start_on={"a/in": DAY})
        if number == 2:
            node.ok("PUT", "/workflows/absent/actions/deactivate")
        send(node, "a/in", day=day)
    wait_for_runs(node, "absent", 2)
    eventually(
        lambda: (
            json.loads(node.tutti("signal", "partitions", "a/in", "--run", "missing").stdout)[
                "key_count"
            ]
            == 1
        )
    )
    assert (
        json.loads(node.tutti("signal", "partitions", "a/in", "--rerun", "--yes").stdout)[
            "restarted"
        ]
        == []
    )
    assert (
        "are for dates"
        in node.tutti(
            "signal", "partitions", "a/in", "--run", "all", "--to", "2025-1-1", "--yes", code=None
        ).stderr
    )
    node.tutti("signal", "partitions", "a/in", "--run", "missing", "--yes")
    assert values(node, "absent", 3, "day") == [(DAYS[0],), (DAYS[2],), (DAYS[1],)]


def test_restarts_continue_with_the_dates_that_depend_on_a_repaired_one(node, tmp_path):
    script = f"cd {tmp_path}; expr $(cat total$RUN_DATE_MINUS_1 || echo 0) + $(cat $RUN_DATE) > total$RUN_DATE"
    date = {"day": "$RUN_DATE"}
    push(
        node,
        "total",
        {
            "type": "shell",
            "script": script,
            "depends_on_past": True,
            "wait_for": {"t/in": date},
            "announce": {"t/total": date},
        },
    )
    push(node, "chart", {"wait_for": {"t/total": date}})
    for day in DAYS:
        (tmp_path / day).write_text("1")
        send(node, "t/in", day=day)
    for name in ("total", "chart"):
        node.tutti("backfill", name, "--from", DAYS[0], "--to", DAYS[2], "--wait")
    for day in (DAYS[0], DAYS[2]):
        (tmp_path / day).write_text("10")
        send(node, "t/in", f"corrected-{day}", day=day)
    assert [state for _, _, state in stale(node, "signal:t/in")] == ["ready", *["waiting"] * 5]
    restarted = json.loads(node.tutti("signal", "partitions", "t/in", "--rerun", "--yes").stdout)[
        "restarted"
    ]
    assert sorted(restarted) == [
        f"{name}/{number}" for name in ("chart", "total") for number in (1, 2, 3)
    ]
    assert (tmp_path / f"total{DAYS[2]}").read_text() == "21\n"
    assert stale(node, "signal:t/in") == []


@pytest.mark.parametrize(
    ("name", "runs", "state"),
    [
        ("omitted", ["eu:1 us:1", "eu:1"], "stale"),
        ("recounted", ["eu:1 us:2", "eu:3 us:4", "eu:4"], "stale"),
        ("replaced", ["eu:1 us:2", "eu:3 asia:4"], "stale"),
        ("added", ["eu:1 us:2", "eu:1 us:3 asia:4"], "present"),
        ("often", ["eu:1 us:2", *(f"eu:{rows}" for rows in range(3, 12))], "stale"),
        ("complete", ["eu:1 us:2", "eu:1 us:1"], "present"),
        ("renamed", ["a:1 b:2", "c:3"], "present"),
    ],
)
def test_a_run_refreshes_only_the_undeclared_parts_that_it_announces(node, name, runs, state):
    def push_parts(parts):
        outputs = [
            DAY | {"rows": int(part.split(":")[1]), "region": part.split(":")[0]}
            for part in parts.split()
        ]
        push(
            node,
            name,
            *({"wait_for": {f"{name}/in": DAY}, "announce": {name: params}} for params in outputs),
            params={"day": "0"},
        )

    for number, parts in enumerate(runs, 1):
        push_parts(parts)
        send(node, f"{name}/in", str(number), day=DAYS[0])
        start(node, name, day=DAYS[0])
        wait_for_runs(node, name, number)
    push(
        node,
        f"{name}-sum",
        {"wait_for": {name: DAY}, "announce": {f"{name}/sum": DAY}},
        params={"day": "0"},
    )
    run_days(node, f"{name}-sum", DAYS[:1])
    assert states(node, name) == states(node, f"{name}/sum") == {DAYS[0]: state}
    node.tutti("signal", "partitions", name, "--rerun", "--yes", code=int(state == "stale"))
    if name == "recounted":
        send(node, name, day=DAYS[0], region="us")
    else:
        push_parts(runs[0])
    node.tutti("signal", "partitions", name, "--run", "stale", "--yes")
    assert states(node, name) == states(node, f"{name}/sum") == {DAYS[0]: "present"}


@pytest.mark.parametrize(("failing", "state"), [("2", "stale"), ("12", "present")])
def test_a_kept_iteration_keeps_its_input(node, tmp_path, failing, state):
    name = f"kept{failing}"
    job = {
        "id": "read",
        "type": "shell",
        "script": f"! grep $n {tmp_path}/failing",
        "retry": {"errors": 0},
        "wait_for": {f"{name}/in": DAY},
    }
    jobs = [
        {"foreach": {"id": "each", "loop_params": {"n": [1, 2]}, "jobs": [{"job": job}]}},
        {"job": {"id": "sum", "type": "noop", "announce": {name: DAY}}},
    ]
    node.push(
        "workflow: "
        + json.dumps(
            {"id": name, "owner": "ana", "params": {"day": "0"}, "dag": "sequential", "jobs": jobs}
        )
    )
    (tmp_path / "failing").write_text(failing)
    send(node, f"{name}/in", day=DAYS[0])
    run_days(node, name, DAYS[:1])
    (tmp_path / "failing").write_text("")
    send(node, f"{name}/in", "repaired", day=DAYS[0])
    node.ok(
        "POST",
        f"/workflows/{name}/instances/1/actions/restart",
        {"restart_policy": "RESTART_FROM_INCOMPLETE"},
    )
    assert sorted(wait_for_runs(node, name, 2)) == ["FAILED", "SUCCEEDED"]
    assert states(node, name) == {DAYS[0]: state}


def test_users_see_only_the_runs_and_datasets_that_they_may_view(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2)
    try:
        report = json.dumps(
            {
                "params": {},
                "artifacts": {"tutti_data": {"reads": [{"namespace": "db", "name": "orders"}]}},
            }
        )
        job = {
            "type": "shell",
            "script": f"echo '{report}' > $TUTTI_OUTPUT",
            "wait_for": {"in": DAY},
            "announce": {"out": DAY},
        }
        send(node, "in", day=DAYS[0])
        for name in ("shown", "hidden"):
            node.push(
                "workflow: "
                + json.dumps(
                    {"id": name, "params": {"day": "0"}, "jobs": [{"job": {"id": "a", **job}}]}
                )
            )
            run_days(node, name, DAYS[:1])
        send(node, "in", "again", day=DAYS[0])
        vera = User(node, "vera", "view workflow:shown", "view signal:in", "view signal:out")
        for path in (
            "/stale-runs?focus=signal:in",
            "/partitions?signal=out",
            "/lineage?focus=orders&affected=true",
        ):
            eventually(lambda path=path: "hidden" in json.dumps(node.get(path)))
            assert "hidden" not in json.dumps(vera.get(path))
        otto = User(node, "otto", "view workflow:hidden", "view workflow:shown", "view signal:out")
        assert [
            user.get("/partitions?signal=out")["incomplete"] for user in (node, vera, otto)
        ] == [False, True, True]
        assert (
            User(node, "walt", "view workflow:shown").call("GET", "/partitions?signal=out").status
            == 404
        )
    finally:
        node.stop()


def test_days_that_are_written_as_midnights_have_no_missing_hours(node):
    push(
        node,
        "truncated",
        {"type": "noop", "announce": {"truncated/out": DAY}},
        start_on={"truncated/in": DAY},
    )
    expected = {
        "2026-01-05T00:00:00": "present",
        "2026-01-06T00:00:00": "missing",
        "2026-01-07T00:00:00": "present",
    }
    for day in ("2026-01-05T00:00:00", "2026-01-07T00:00:00"):
        send(node, "truncated/in", day=day)
    wait_for_runs(node, "truncated", 2)
    assert states(node, "truncated/in") == expected
    eventually(lambda: states(node, "truncated/out") == expected)
