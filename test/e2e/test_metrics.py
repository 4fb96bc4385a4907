"""/metrics, and the dashboard and alert rules that read it."""

import gzip
import json
import re
import signal
import subprocess

from harness import PATIENCE, ROOT, eventually

ALERTS = ROOT / "packaging/prometheus/alerts.yaml"
DASHBOARD = ROOT / "packaging/grafana/dashboard.json"
NAME = re.compile(r"\b(?:tutti|process)_[a-z_]+")
WAITS = "{id: a, type: noop, wait_for: {metrics_go: {day: 1}}}"


def promtool(*words, text=None):
    done = subprocess.run(
        [ROOT / "build/prometheus/promtool", *words],
        input=text,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def scrape(node):
    answer = node.call("GET", "/metrics", base="")
    assert answer.status == 200, answer.body
    return answer.body.decode()


def total(nodes, name, **labels):
    return sum(
        float(line.rpartition(" ")[2])
        for node in nodes
        for line in scrape(node).splitlines()
        if line.startswith((f"tutti_{name} ", f"tutti_{name}{{"))
        and all(f'{key}="{value}"' in line for key, value in labels.items())
    )


def expect(nodes, value, name, **labels):
    def found():
        return total(nodes, name, **labels)

    try:
        eventually(lambda: found() == value)
    except AssertionError as late:
        late.add_note(f"{name} {labels} is {found()}, not {value}")
        raise


def start(node, workflow, job, times=1):
    node.push(
        f"workflow: {{id: {workflow}, owner: ana, run_strategy: sequential, jobs: [{{job: {job}}}]}}"
    )
    for _ in range(times):
        node.ok(
            "POST",
            f"/workflows/{workflow}/versions/latest/actions/start",
            {"initiator": {"type": "MANUAL"}},
        )


def test_the_text_passes_promtool_and_has_no_ids(node):
    start(node, "private_name", "{id: private_step, type: noop}")
    node.tutti("limit", "set", 'a"b\\c', 3)
    assert node.call("GET", "/workflows/private_absent/versions/latest").status == 404
    assert node.call("GET", "/private_path").status == 404
    text = scrape(node)
    promtool("check", "metrics", text=text)
    assert "private_" not in text
    expect([node], 3, "tag_permits_limit", tag=r"a\"b\\c")
    for route in ("other", "/api/v3/workflows/{workflowId}/versions/{version}"):
        assert total([node], "http_requests_total", route=route, code=404) == 1
    for name in (
        "commit_duration_seconds_sum",
        "sync_duration_seconds_count",
        "store_size_bytes",
        "scrape_complete",
    ):
        eventually(lambda name=name: total([node], name) > 0)
    packed = node.call("GET", "/metrics", headers={"Accept-Encoding": "gzip"}, base="")
    assert b"\ntutti_ready 1\n" in gzip.decompress(packed.body)


def test_dashboard_alerts_and_manual_name_the_metrics_that_exist(node, start_node, tmp_path):
    with_backups = start_node("--backup-to", tmp_path / "backups")
    eventually(lambda: "tutti_backup_age_seconds" in scrape(with_backups))
    types = dict(
        re.findall(r"^# TYPE (\S+) (\S+)", scrape(node) + scrape(with_backups), re.MULTILINE)
    )
    series = {
        name + end
        for name, kind in types.items()
        for end in (("_bucket", "_count", "_sum") if kind == "histogram" else ("",))
    }
    assert set(NAME.findall(ALERTS.read_text() + DASHBOARD.read_text())) - series == set()
    assert set(NAME.findall((ROOT / "docs/operate/monitoring.md").read_text())) == set(types)


def test_alerts_fire_when_they_should_and_queries_are_valid(tmp_path):
    cases = ALERTS.with_name("alerts_test.yaml")
    assert re.findall(r"alert: (\w+)", ALERTS.read_text()) == list(
        dict.fromkeys(re.findall(r'alertname="(\w+)', cases.read_text()))
    )
    promtool("test", "rules", cases)
    rules = [
        {
            "record": f"panel_{panel['id']}_{query['refId']}",
            "expr": query["expr"].replace("$__rate_interval", "1m"),
        }
        for panel in json.loads(DASHBOARD.read_text())["panels"]
        for query in panel.get("targets", [])
    ]
    queries = tmp_path / "queries.yaml"
    queries.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", "--lint-fatal", ALERTS, queries)


def test_queues_and_live_steps_are_counted_also_after_a_crash(start_node):
    options = ("--shards", 2, "--process-slots", 1)
    node = start_node(*options)
    node.tutti("limit", "set", "closed", 0)
    start(node, "retries", "{id: a, type: shell, script: 'false', retry: {errors: 1, backoff: 1h}}")
    expect([node], 1, "step_attempts_ended_total", status="user_failed")
    jobs = {
        "first": "{id: a, type: shell, script: sleep 300}",
        "second": "{id: a, type: shell, script: sleep 300}",
        "tagged": "{id: a, type: noop, tags: [closed]}",
        "remote": "{id: a, type: worker, sub_type: enrich}",
    }
    for workflow, job in jobs.items():
        start(node, workflow, job, times=2)
    for crash in (False, True):
        if crash:
            node.stop(signal.SIGKILL)
            node = start_node(*options, folder=node.folder)
        for queue, length in {"runs": 4, "processes": 1, "permits": 1, "workers": 1}.items():
            expect([node], length, "queue_length", queue=queue)
            eventually(
                lambda node=node, queue=queue: (
                    0 < total([node], "queue_oldest_age_seconds", queue=queue) < 600
                )
            )
        for status, count in {
            "running": 1,
            "starting": 2,
            "waiting_for_permits": 1,
            "user_failed": 1,
        }.items():
            expect([node], count, "steps", status=status)
    poll = {"worker": "one", "capacity": 7, "wait_ms": 30000}
    [job] = node.ok("POST", "/workers/enrich/poll", poll)["jobs"]
    for name, value in {"workers": 1, "worker_capacity": 7, "worker_jobs_running": 1}.items():
        expect([node], value, name, step_type="enrich")
    released = {"job": job["job"], "fence": job["fence"], "status": "released"}
    node.ok("POST", "/workers/enrich/poll", poll | {"take": 0, "reports": [released]})
    for workflow in ("retries", *jobs):
        node.ok("PUT", f"/workflows/{workflow}/actions/stop")
    expect([node], 9, "runs_ended_total")
    for name in ("steps", "runs", "queue_length", "queue_oldest_age_seconds"):
        expect([node], 0, name)


def test_sums_over_a_cluster_count_each_run_once_also_after_a_node_dies(start_cluster):
    nodes = start_cluster()
    for number in range(6):
        start(nodes[number % 3], f"spread_{number}", WAITS, times=3)
    expect(nodes, 18, "scheduling_delay_seconds_bucket", trigger="other", le=60)
    victim, *others = sorted(nodes, key=lambda node: -total([node], "shards_led"))
    for alive in (nodes, others):
        expect(alive, 4, "shards_led")
        expect(alive, 6, "workflows")
        expect(alive, 6, "runs", status="in_progress")
        expect(alive, 12, "runs", status="created")
        expect(alive, 6, "steps", status="waiting_for_signals")
        victim.stop(signal.SIGKILL)
    expect(others, 2, "peers", state="down")
    # Nobody counts what is committed while its lead moves.
    nodes.wait_until_balanced()
    others[0].tutti("signal", "send", "metrics_go", "-p", "day=1")
    expect(others, 18, "runs_ended_total", status="succeeded")
    expect(others, 18, "step_attempts_ended_total")
    expect(others, 0, "steps")
    others[0].stop(signal.SIGKILL)
    expect(others[1:], 0, "ready")
