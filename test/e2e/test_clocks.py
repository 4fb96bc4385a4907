"""docs/operate/cluster.md#clocks"""

import pathlib
import time
from collections.abc import Callable
from typing import Any

import pytest
from backup_harness import backup_after, offline
from clock_harness import Clock
from harness import Cluster, Node, eventually

YEAR = 365 * 86_400
YEARLY = "tutti: 2\nworkflow: {id: NAME, owner: ana, schedule: '@yearly', jobs: [{job: {id: a, type: noop}}]}"
NAP = "workflow: {id: nap, owner: ana, jobs: [{job: {id: a, type: sleep, sleep_seconds: 1}}]}"


def clock_problems(node: Node) -> list[str]:
    items = node.get("/attention")["elements"]
    return [item["message"] for item in items if item["kind"] == "clock"]


def metrics(node: Node) -> list[str]:
    return list(node.call("GET", "/metrics", base="").body.decode().splitlines())


def has_instance(node: Node, workflow: str, instance: int) -> bool:
    path = f"/workflows/{workflow}/instances/{instance}/runs/1"
    return bool(node.call("GET", path).status == 200)


@pytest.mark.nightly
def test_a_member_with_a_wrong_clock_leads_fires_and_deletes_nothing(
    start_cluster: Callable[..., Cluster], tmp_path: pathlib.Path
) -> None:
    clock = Clock(tmp_path)

    def make_node(folder: pathlib.Path, *options: object) -> Node:
        prefix = clock.prefix(time.time()) if folder.name == "node3" else ()
        return Node(folder, *options, prefix=prefix)

    def third_member() -> Any:
        return cluster[0].get("/cluster")["nodes"][2]

    def has_handed_over() -> bool:
        member = third_member()
        return bool(member.get("clock", {}).get("state") == "wrong" and member["leads"] == 0)

    cluster = start_cluster(make_node=make_node)
    names = [f"yearly{number}" for number in range(8)]
    for name in names:
        cluster[0].deploy_and_run(YEARLY.replace("NAME", name))
    assert third_member()["leads"] > 0
    clock.skip(20 * YEAR)  # Beyond the end of all certificates.
    eventually(has_handed_over)
    wrong = cluster.restart(2)
    eventually(has_handed_over)

    sentence = "the clock of node 3 is 7300 days ahead of the cluster's time"
    eventually(lambda: sentence in cluster[0].tutti("status", code=None).stdout)
    assert sentence in cluster[0].tutti("admin", "doctor", code=1).stdout
    assert "WRONG-CLOCK" in cluster[0].tutti("cluster", "status", "-o", "text").stdout
    assert "tutti_clock_trusted 0" in metrics(wrong)
    assert "tutti_clock_trusted 1" in metrics(cluster[0])
    wrong.run(NAP)
    assert (
        abs(wrong.get("/workflows/nap/instances/1/runs/1")["request_time"] / 1000 - time.time())
        < 600
    )

    clock.skip(0)
    eventually(lambda: third_member()["leads"] > 0 and not clock_problems(cluster[0]))
    for name in names:
        assert (has_instance(wrong, name, 1), has_instance(wrong, name, 2)) == (True, False)


def test_a_single_node_holds_retention_until_its_clock_is_corrected_or_confirmed(
    tmp_path: pathlib.Path,
) -> None:
    clock = Clock(tmp_path)

    def start() -> Node:
        options = ("--shards", 1, "--run-retention", "10d", "--runs-kept-min", 0)
        return Node(tmp_path, *options, prefix=clock.prefix(time.time()))

    def check_hold() -> None:
        assert "has jumped 365 days ahead" in eventually(lambda: clock_problems(node))[0]
        node.run(NAP)  # Its timer fires after the one of the retention.
        assert has_instance(node, "nap", 1)

    node = start()
    try:
        node.run(NAP)
        clock.skip(YEAR)
        check_hold()
        clock.skip(0)
        eventually(lambda: not clock_problems(node))
        node.stop()
        clock.skip(YEAR)
        node = start()
        check_hold()
        (node.data / "clock").unlink()
        eventually(lambda: not has_instance(node, "nap", 1))
        assert not clock_problems(node)
    finally:
        node.stop()


def test_members_with_different_clocks_report_that_work_has_stopped_and_take_no_backup(
    start_cluster: Callable[..., Cluster], tmp_path: pathlib.Path
) -> None:
    clock = Clock(tmp_path)
    place = tmp_path / "backups"

    def make_node(folder: pathlib.Path, *options: object) -> Node:
        prefix = clock.prefix(time.time()) if folder.name == "node1" else ()
        return Node(folder, *options, prefix=prefix)

    def has_stopped() -> bool:
        return len(cluster[1].get("/cluster")["shards"]["waiting_for_clock"]) == 4

    def readiness() -> str:
        response = cluster[1].call_once("GET", "/readyz", None, {})
        return str(response.json["message"]) if response.status == 503 else ""

    cluster = start_cluster("--backup-to", place, "--backup-interval", "1s", make_node=make_node)
    backup_after(cluster[0], 0)
    for node in cluster:
        node.stop()
        (node.data / "clock").unlink()  # As after a reboot, the node has no confirmed time.
    clock.skip(9 * 3600)
    cluster.restart(0)
    cluster.restart(1)
    eventually(has_stopped)
    sentence = "node 2 is 9 hours behind that of another member, so the node runs no work for"
    eventually(lambda: sentence in readiness())
    text = cluster[1].tutti("cluster", "status", "-o", "text").stdout
    assert "; 0 available" in text
    assert sentence in text

    clock.skip(0)
    eventually(lambda: not clock_problems(cluster[1]) and not readiness())
    backup_after(cluster[0], time.time() * 1000)
    listed = offline(tmp_path, "admin", "restore", "--from", place, "--list")["elements"]
    assert max(backup["time"] for backup in listed) < (time.time() + 60) * 1000


def test_backups_return_to_the_real_time_after_the_clock_is_corrected(
    tmp_path: pathlib.Path,
) -> None:
    clock = Clock(tmp_path)
    place = tmp_path / "backups"
    options = ("--shards", 1, "--backup-to", place, "--backup-interval", "1s")

    def newest_backup() -> Any:
        return offline(tmp_path, "admin", "restore", "--from", place, "--list")["elements"][0]

    node = Node(tmp_path, *options, prefix=clock.prefix(time.time()))
    try:
        backup_after(node, 0)
        clock.skip(YEAR)
        eventually(lambda: clock_problems(node))
        node.run(NAP)
        eventually(lambda: newest_backup()["time"] / 1000 > time.time() + YEAR / 2)
        during_fault = round(time.time() * 1000)
        clock.skip(0)
        eventually(lambda: newest_backup()["time"] / 1000 < time.time())
    finally:
        node.stop()
    newest = newest_backup()
    for selection in ((), ("--at", newest["time"])):
        assert offline(tmp_path, "admin", "verify", place, *selection)["name"] == newest["name"]
    failure = offline(tmp_path, "admin", "verify", place, "--at", during_fault, code=4)
    assert "was dated by a clock that was ahead" in failure
