"""The single node, the stopped cluster and the backup of every release open whole.

tools/dev/record_release.py makes the archives, and tools/dev/release_workload.py describes what they contain. The server's clock is set
relative to the recording, so today's date has no effect."""

import concurrent.futures
import contextlib
import fcntl
import json
import re
import signal
import subprocess
import time

import pytest
from backup_harness import final_status, restore, start
from clock_harness import Clock
from harness import CALM_LINKS, ROOT, Node, eventually
from login_harness import bearer

HOUR = 3600
DAY = 24 * HOUR
RELEASES = re.findall(
    r"^## (\d+\.\d+\.\d+) - \d", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE
)
PROTOCOLS = {"0.1.0": 2, "0.2.0": 3, "0.3.0": 4, "0.4.0": 5, "0.5.0": 6, "0.6.0": 7}
SOURCES = [
    (release, source)
    for release in RELEASES
    for source in ("data", "backup")
    if source == "data" or release not in ("0.1.0", "0.2.0")
]


@pytest.fixture(scope="module")
def clock(tmp_path_factory):
    return Clock(tmp_path_factory.mktemp("clock"))


class Recording:
    """An unpacked archive."""

    def __init__(self, release, directory, clock, suffix=""):
        archive = ROOT / f"test/fixtures/releases/{release}{suffix}.tar.xz"
        assert archive.exists(), (
            f"release {release} has no archive; record it with tools/dev/record_release.py"
        )
        subprocess.run(["tar", "-xf", archive, "-C", directory], check=True)
        self.version = tuple(map(int, release.split(".")))
        self.reference = json.loads((directory / "reference.json").read_text())
        self.directory = directory
        self.clock = clock

    def use_backup(self):
        key = self.directory / "data/secret.key"
        self.directory = restore(self.directory / "backup", self.directory / "restored")
        key.rename(self.directory / "data/secret.key")

    @contextlib.contextmanager
    def serve(self, seconds_later, options=("--login", "none")):
        node = Node(
            self.directory,
            "--shards",
            2,
            *options,
            prefix=self.clock.prefix(self.reference["time"] + seconds_later),
        )
        try:
            yield node
        finally:
            node.stop(signal.SIGKILL)


class ClusterRecording(Recording):
    """Three members, which listen at their recorded addresses."""

    def __init__(self, release, directory, clock):
        super().__init__(release, directory, clock, "-cluster")

    @contextlib.contextmanager
    def members(self, seconds_later, *numbers):
        prefix = self.clock.prefix(self.reference["time"] + seconds_later)
        key = (
            ("--secret-key-file", self.directory / "data/secret.key")
            if self.version >= (0, 2)
            else ()
        )

        def start_member(number):
            node = Node(
                self.directory / f"node{number}" if number > 1 else self.directory,
                "--login",
                "none",
                *key,
                *CALM_LINKS,
                "--listen",
                f"127.{100 + self.version[0]}.{self.version[1]}.{number}:17700",
                prefix=prefix,
            )
            running.callback(node.stop, signal.SIGKILL)
            return node

        with contextlib.ExitStack() as running, concurrent.futures.ThreadPoolExecutor() as pool:
            # Another test run on this machine would use the same addresses.
            lock = running.enter_context(
                open(f"/tmp/tutti-cluster-{self.version[0]}.{self.version[1]}.lock", "w")
            )
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield list(pool.map(start_member, numbers))


def differences(old, new, place):
    """A response may gain fields. Any other change is a difference."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            yield from differences(value, new.get(name, "<absent>"), f"{place} .{name}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, value in enumerate(old):
            yield from differences(value, new[index], f"{place}[{index}]")
    elif (type(old), old) != (type(new), new):
        yield f"{place}: was {old!r}, is {new!r}"


def check_responses(node, responses):
    found = []
    # Unfinished runs come first, because their leases expire.
    for path, old in sorted(responses.items(), key=lambda item: "/open-" not in item[0]):
        response = node.call("GET", path)
        assert response.status == 200, (path, response.body)
        found += differences(
            old, response.body.decode() if isinstance(old, str) else response.json, path
        )
    assert not found, "\n".join(found)


def instances(node, workflow):
    return sorted(
        node.get(f"/workflows/{workflow}/instances?first=100")["elements"],
        key=lambda run: run["workflow_instance_id"],
    )


def finish_open_runs(node, recording):
    """Supplies what the runs wait for. Their timers have expired."""
    counts = {
        "sleep": 1,
        "permit": 1,
        "retry": 1,
        "process": 1,
        "signal": 4,
        "loop": 2,
        "breakpoint": 1,
        "paused": 1,
        "join": 1,
    }
    node.ok("POST", "/signals", {"name": "users", "params": {"day": 20260105}})
    node.ok("PUT", "/workflows/open-paused/actions/resume")
    node.call(
        "DELETE", "/workflows/steps/breakpoints?workflowId=open-breakpoint&stepId=work"
    ).require_success()
    if recording.version >= (0, 2):
        counts |= {"worker": 1}
        (job,) = node.ok(
            "POST", "/workers/enrich/poll", {"worker": "test", "capacity": 1, "wait_ms": 60000}
        )["jobs"]
        node.ok(
            "POST",
            "/workers/enrich/poll",
            {
                "worker": "test",
                "reports": [{"job": job["job"], "fence": job["fence"], "status": "succeeded"}],
            },
        )
    if recording.version >= (0, 3):
        counts |= {"approval": 1, "backfill": 3, "start-on": 1}
        node.ok("POST", "/workflows/open-approval/instances/1/steps/work/actions/approve", {})
    if recording.version >= (0, 6):
        counts |= {"delayed": 1, "follower": 1, "run-limit": 2}
    for name, count in counts.items():
        final_status(node, f"open-{name}", count)
        assert [run["status"] for run in instances(node, f"open-{name}")] == [
            "SUCCEEDED"
        ] * count, name


def start_new_runs(node, recording):
    """They use the stored request IDs, counters, definitions, secrets and cached results."""
    node.ok(
        "POST",
        "/workflows/orders/versions/active/actions/start",
        {"initiator": {"type": "MANUAL"}, "request_id": recording.reference["request_id"]},
    )
    for since, workflow in (
        ((0, 1), "orders"),
        ((0, 1), "loops"),
        ((0, 2), "secret"),
        ((0, 4), "cached"),
    ):
        if recording.version >= since:
            assert (start(node, workflow), final_status(node, workflow, 2)) == (2, "SUCCEEDED"), (
                workflow
            )
    if recording.version >= (0, 4):
        old, new = (
            node.get(f"/workflows/cached/instances/{number}/steps/work")["params"]["by"][
                "evaluated_result"
            ]
            for number in (1, 2)
        )
        assert new == old
    if recording.version >= (0, 5):
        assert (start(node, "bank.ledger"), final_status(node, "bank.load", 3)) == (3, "SUCCEEDED")
    node.ok(
        "POST",
        "/workflows/restarted/instances/1/actions/restart",
        {
            "restart_policy": "RESTART_FROM_INCOMPLETE",
            "run_params": {"code": {"type": "LONG", "value": 0}},
        },
    )
    assert (
        node.get("/workflows/restarted/instances/1/runs/3/status?wait_ms=60000")["status"]
        == "SUCCEEDED"
    )


def check_usages(node):
    eventually(lambda: not node.get("/lineage?focus=workflow:child&datasets=true")["incomplete"])
    assert [
        usage["workflow_id"] for usage in node.get("/usages?kind=template&name=export")["elements"]
    ] == ["templated"]


@pytest.mark.parametrize(("release", "source"), SOURCES)
def test_responses_stay_the_same_and_unfinished_work_continues(release, source, tmp_path, clock):
    recording = Recording(release, tmp_path, clock)
    responses = recording.reference["responses"]
    if source == "backup":
        recording.use_backup()
        # A backup does not contain the logs of steps that ran on members.
        responses = {
            path: response for path, response in responses.items() if not path.endswith("/logs")
        }
    with recording.serve(60) as node:
        check_responses(node, responses)
        if source == "backup":
            node.ok("POST", "/cluster/resume")
    with recording.serve(3 * HOUR) as node:
        finish_open_runs(node, recording)
        start_new_runs(node, recording)
        check_usages(node)
    if recording.version >= (0, 2):
        # The stored token has a role on only one of the workflows.
        with recording.serve(4 * HOUR, ("--login", "required", "--sandbox", "off")) as node:
            headers = {"user": ""} | bearer(recording.reference["token"])
            statuses = [
                node.call(
                    "POST",
                    f"/workflows/{name}/versions/active/actions/start",
                    {"initiator": {"type": "MANUAL"}},
                    headers,
                ).status
                for name in ("child", "orders")
            ]
            assert statuses == [200, 403]


def test_a_rollback_restores_the_versions_that_a_release_has_deployed(tmp_path, clock):
    def definitions():
        return [
            node.get("/workflows/bank.load/versions/active")["workflow"],
            node.get("/job-templates/bank.purge")["definition"],
        ]

    with Recording("0.6.0", tmp_path, clock).serve(60) as node:
        first = node.get("/workflows/bank.load/versions/1")["workflow"]
        second = definitions()
        node.tutti("deployment", "rollback", "bank", 1)
        restored = definitions()
        assert restored[0]["steps"] == first["steps"] != second[0]["steps"]
        assert restored[1] != second[1]
        node.tutti("deployment", "rollback", "bank", 2)
        assert definitions() == second
        assert (start(node, "bank.ledger"), final_status(node, "bank.load", 3)) == (3, "SUCCEEDED")


@pytest.mark.parametrize("release", RELEASES)
def test_a_stopped_cluster_opens_without_a_member_which_follows_later(release, tmp_path, clock):
    recording = ClusterRecording(release, tmp_path, clock)
    day = time.strftime("%Y-%m-%d", time.gmtime(recording.reference["first_scheduled_time"]))
    previous, newest = map(
        int,
        re.search(
            r"spoken\{(\d+), (\d+)\}", (ROOT / "runtime/cluster/protocol.hpp").read_text()
        ).groups(),
    )
    # Without the third member, the protocol stays that of the release, or the oldest that serves.
    protocol = max(previous, PROTOCOLS[release])
    with recording.members(60, 1, 2) as (node, _):
        eventually(lambda: node.get("/cluster")["protocol"] == protocol)
        # A change of leadership offers the job of a worker again, with a new fence.
        check_responses(
            node,
            {
                path: old
                for path, old in recording.reference["responses"].items()
                if "/open-worker/instances/1/runs/1/" not in path
            },
        )
        # No request has changed this workflow, so the migration of its runs has to start by itself.
        eventually(
            lambda: not node.get(f"/workflows/daily-all/calendar?from={day}&to={day}")["incomplete"]
        )
    with recording.members(3 * HOUR, 1, 2, 3) as (_, _, node):
        eventually(lambda: node.get("/cluster")["protocol"] == newest)
        finish_open_runs(node, recording)
        start_new_runs(node, recording)
        node.tutti("admin", "verify")


def scheduled_days(node, catchup, first, today):
    """Waits until the schedule has caught up. Returns the scheduled time of each run, in days after the first."""
    workflow = f"daily-{catchup}"
    eventually(
        lambda: (
            node.get(f"/workflows?q={workflow}")["elements"][0]["next_execution_time"]
            == (first + (today + 1) * DAY) * 1000
        )
    )
    runs = instances(node, workflow)
    assert {final_status(node, workflow, run["workflow_instance_id"]) for run in runs} == {
        "SUCCEEDED"
    }
    return [(run["initiator"]["trigger_time"] / 1000 - first) / DAY for run in runs]


@pytest.mark.parametrize("release", RELEASES)
def test_overdue_schedules_catch_up_and_never_fire_twice(release, tmp_path, clock):
    """The rules of "Missed runs and catch-up" in docs/guide/schedules.md. The release itself has run day 0."""
    recording = Recording(release, tmp_path, clock)
    expected = {"all": [0, 1, 2, 3, 4]}
    if recording.version >= (0, 3):
        expected |= {"latest": [0, 3, 4], "36h": [0, 2, 3, 4], "none": [0]}
    for today, hour in ((3, 1), (3, 2), (4, 1)):
        with recording.serve(today * DAY + hour * HOUR) as node:
            for catchup, days in expected.items():
                found = scheduled_days(
                    node, catchup, recording.reference["first_scheduled_time"], today
                )
                assert found == [day for day in days if day <= today], catchup
