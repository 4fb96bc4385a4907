"""Six nodes in three zones: two replica groups, so every node reads half of the shards from others."""

import contextlib
import json
import signal

import pytest
from harness import Cluster, Node, eventually
from role_harness import MANUAL, definition

SHARDS = 9
WORKFLOWS = [f"w{number:02}" for number in range(30)]
BUSY_RUNS = 40
LISTS = ("/runs", "/late", "/instances", "/attention", "/starts", "/signal-names", "/workflows")


def zoned_node(folder, *options):
    zone = () if "--zone" in options else ("--zone", "abc"[(int(folder.name[-1]) - 1) % 3])
    return Node(folder, *options, *zone)


def members(nodes, **wanted):
    """The positions in `nodes` of the members with these fields."""
    alive = next(node for node in nodes if node.process.poll() is None)
    return [
        member["node"] - 1
        for member in alive.get("/cluster")["nodes"]
        if wanted.items() <= member.items()
    ]


def is_settled(nodes):
    status = nodes[0].get("/cluster")
    # Each group has four shards, and shard 0 has five replicas.
    return (
        sorted(member["replicas"] for member in status["nodes"]) == [4, 5, 5, 5, 5, 5]
        and status["shards"]["whole"] == SHARDS
        and not status["shards"]["moving"]
    )


def all_pages(node, path):
    elements, cursor = [], ""
    while True:
        page = node.get(f"{path}&cursor={cursor}")
        elements += page["elements"]
        if not page["page_info"]["has_next_page"]:
            return elements
        cursor = page["page_info"]["end_cursor"]


@contextlib.contextmanager
def killed(nodes, positions):
    for position in positions:
        nodes[position].stop(signal.SIGKILL)
    yield next(node for node in nodes if node.process.poll() is None)
    for position in positions:
        nodes.restart(position)
    nodes.wait_until_whole()


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    started = Cluster(
        tmp_path_factory.mktemp("zones"), "--shards", SHARDS, size=6, make_node=zoned_node
    )
    try:
        eventually(lambda: is_settled(started), 120)
        for name in WORKFLOWS:
            started[0].ok(
                "POST",
                "/workflows",
                definition(name, properties={"owner": "ana", "run_strategy": "parallel"}),
            )
        for number, name in enumerate(WORKFLOWS + WORKFLOWS[:1] * BUSY_RUNS):
            started[0].ok(
                "POST",
                f"/workflows/{name}/versions/active/actions/start",
                MANUAL | {"request_id": f"00000000-0000-4000-8000-{number:012}"},
            )
        eventually(
            lambda: (
                len(all_pages(started[0], "/runs?status=succeeded&first=200"))
                == len(WORKFLOWS) + BUSY_RUNS
            )
        )
        yield started
    finally:
        started.stop()


def test_each_replica_group_has_one_node_in_each_zone(nodes):
    status = nodes[0].get("/cluster")
    assert sorted((member["group"], member["zone"]) for member in status["nodes"]) == [
        (group, zone) for group in (0, 1) for zone in "abc"
    ]
    eventually(lambda: nodes[0].get("/cluster")["warnings"] == [])


@pytest.mark.parametrize("size", [3, 200])
def test_lists_are_complete_and_ordered_in_both_groups(nodes, size):
    for group in (0, 1):
        node = nodes[members(nodes, group=group)[0]]
        workflows = all_pages(node, f"/workflows?first={size}")
        assert [workflow["workflow_id"] for workflow in workflows] == WORKFLOWS
        assert [len(workflow["runs"]) for workflow in workflows] == [20] + [1] * (
            len(WORKFLOWS) - 1
        )
        runs = all_pages(node, f"/runs?first={size}")
        assert len({(run["workflow_id"], run["workflow_instance_id"]) for run in runs}) == len(runs)
        assert len(runs) == len(WORKFLOWS) + BUSY_RUNS
        assert [run["end_time"] for run in runs] == sorted(
            (run["end_time"] for run in runs), reverse=True
        )
        assert node.get("/workflows?first=1")["total_count"] == len(WORKFLOWS)


def test_a_bad_value_of_partial_is_rejected(nodes):
    assert nodes[0].call("GET", "/runs?partial=maybe").status == 400


def test_the_loss_of_a_zone_stops_no_shard(nodes):
    with killed(nodes, members(nodes, zone="a")) as survivor:
        eventually(lambda: survivor.get("/cluster")["shards"]["serving"] == SHARDS)
        eventually(lambda: survivor.call("GET", "/readyz", base="").status == 200)
        assert len(all_pages(survivor, "/workflows?first=200")) == len(WORKFLOWS)


@pytest.mark.nightly
def test_without_a_quorum_lists_name_the_missing_shards_and_the_status_names_the_nodes(nodes):
    *victims, last_of_group = members(nodes, group=1)
    node = nodes[members(nodes, group=0)[0]]

    def missing_shards(reader):
        outages = reader.get("/cluster")["shards"].get("unavailable", [])
        found = [(outage["nodes"], outage["needed"], len(outage["shards"])) for outage in outages]
        return found == [([victim + 1 for victim in victims], 1, 4)] and outages[0]["shards"]

    with killed(nodes, victims):
        # One reader has a replica of the missing shards, and the other has none.
        for reader, paths in ((nodes[last_of_group], LISTS[:1]), (node, LISTS)):
            missing = eventually(lambda reader=reader: missing_shards(reader))
            for path in paths:
                eventually(
                    lambda reader=reader, path=path, missing=missing: (
                        reader.get(f"{path}?partial=true").get("missing_shards") == missing
                    )
                )
        listed = {
            workflow["workflow_id"] for workflow in node.get("/workflows?partial=true")["elements"]
        }
        assert set() < listed < set(WORKFLOWS)
        # A client that does not know `missing_shards` must not get a partial list.
        for query in (
            "",
            "partial=false",
            "stale=true",
            f"partial=true&workflow={min(set(WORKFLOWS) - listed)}",
        ):
            response = node.call_once("GET", f"/api/v3/runs?{query}", None, None)
            assert (response.status, response.headers.get("Age")) == (503, None)
        assert node.get("/workflows?stale=true&partial=true")["missing_shards"]
        for command in (("workflow", "list"), ("runs",)):
            done = node.tutti(*command, "-o", "json", code=5)
            assert "the list is incomplete" in done.stderr
            assert json.loads(done.stdout)["elements"]
        assert (
            f"bring back 1 of nodes {victims[0] + 1}, {victims[1] + 1}"
            in node.tutti("cluster", "status").stdout
        )
    eventually(lambda: "missing_shards" not in node.get("/workflows?partial=true"))
