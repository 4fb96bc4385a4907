"""Priorities and fair shares for process slots, workers and permits."""

import itertools
import json
import re

import pytest
from harness import Node, eventually
from role_harness import MANUAL
from yaml_format import default_format, maestro_format, with_params

NUMBERS = itertools.count(1)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(
        tmp_path_factory.mktemp("node"),
        "--shards",
        2,
        "--process-slots",
        1,
        "--owner-weights",
        "heavy=2",
        "--priority-aging",
        "1d",
    )
    yield started
    started.stop()


def push(node, owner, jobs, **keys):
    name = f"flow{next(NUMBERS)}"
    text = "workflow: " + json.dumps(
        {"id": name, "owner": owner, "step_concurrency": 100, "jobs": jobs} | keys
    )
    node.call(
        "POST", "/workflows/yaml", text, {"Content-Type": "application/yaml"}
    ).require_success()
    return name


def start(node, name):
    node.ok("POST", f"/workflows/{name}/versions/active/actions/start", MANUAL)
    return name


def waiting_processes(node):
    metrics = node.call("GET", "/metrics", base="").body.decode()
    return int(re.search(r'^tutti_queue_length.*"processes".* (\d+)$', metrics, re.M)[1])


class Workers:
    """A queue that stays closed until `drain`, which returns the labels of its steps in the order of their start."""

    def __init__(self, node):
        self.node = node
        self.name = f"queue{next(NUMBERS)}"
        self.count = 0

    def job(self, label, **keys):
        job = {"id": "work", "type": "worker", "sub_type": self.name}
        return {"job": job | with_params({"label": label}) | keys}

    def waiting(self):
        return sum(
            item["waiting"]
            for item in self.node.get("/workers")["step_types"]
            if item["type"] == self.name
        )

    def add(self, owner, count, label=None, job=None, **keys):
        loop = {
            "id": "each",
            "concurrency": 100,
            "ranges": {"i": {"from": 0, "to": count}},
            "jobs": [self.job(label or owner, **job or {})],
        }
        return self.expect(count, push(self.node, owner, [{"foreach": loop}], **keys))

    def expect(self, count, workflow):
        start(self.node, workflow)
        self.count += count
        eventually(lambda: self.waiting() == self.count)
        return workflow

    def drain(self):
        jobs = []
        request = {"worker": "w", "capacity": 1000, "take": 1, "wait_ms": 5000, "lease_ms": 600_000}
        while len(jobs) < self.count:
            jobs += eventually(
                lambda: self.node.ok("POST", f"/workers/{self.name}/poll", request)["jobs"]
            )
        return [job["params"]["label"] for job in jobs]


class Permits(Workers):
    def __init__(self, node):
        super().__init__(node)
        self.log = node.folder / self.name
        self.close()

    def close(self):
        self.node.call(
            "POST", "/tag-permits", {"tag": self.name, "max_allowed": 0}
        ).require_success()

    def open(self):
        self.node.call(
            "POST", "/tag-permits", {"tag": self.name, "max_allowed": 1}
        ).require_success()

    def job(self, label, **keys):
        return {
            "job": {
                "id": "work",
                "type": "shell",
                "script": f"echo {label} >> {self.log}",
                "tags": [self.name],
            }
            | keys
        }

    def waiting(self):
        return sum(
            item["waiting"]
            for item in self.node.get("/tag-permits?first=200")["elements"]
            if item["tag"] == self.name
        )

    def drain(self):
        self.open()
        return eventually(
            lambda: (
                self.log.exists()
                and len(labels := self.log.read_text().split()) == self.count
                and labels
            )
        )


class Slots(Permits):
    """The tag of its steps has no limit. A blocker holds the only slot."""

    def close(self):
        marker = self.log.with_suffix(".held")
        hold = {"id": "hold", "type": "shell", "script": f"touch {marker}; sleep 600"}
        self.blocker = start(self.node, push(self.node, "blocker", [{"job": hold}]))
        eventually(marker.exists)

    def open(self):
        self.node.tutti("stop", self.blocker, 1)

    def waiting(self):
        return waiting_processes(self.node)


every_queue = pytest.mark.parametrize("make_queue", [Slots, Workers, Permits])


@every_queue
def test_higher_priorities_go_first_and_owners_share_by_weight(node, make_queue):
    queue = make_queue(node)
    queue.add("light", 2, "low", priority=-1)
    queue.add("light", 6)
    queue.add("heavy", 6)
    urgent = queue.add("light", 2, "high", {"priority": 5}, priority=-9)
    assert "priority 5" in str(node.get(f"/workflows/{urgent}/instances/1/runs/1/why"))
    order = queue.drain()
    assert (order[:2], order[-2:]) == (["high"] * 2, ["low"] * 2)
    assert [order[first : first + 3].count("heavy") for first in (2, 5, 8)] == [2, 2, 2]


@every_queue
def test_a_step_that_has_waited_too_long_gets_every_tenth_start(start_node, make_queue):
    queue = make_queue(start_node("--shards", 1, "--process-slots", 1, "--priority-aging", "1s"))
    queue.add("ana", 2, "low")
    queue.add("ana", 20, "high", priority=1)
    queue.node.run(
        "workflow: {id: pause, owner: ana, jobs: [job: {id: pause, type: sleep, sleep_seconds: 1}]}"
    )
    assert [index for index, label in enumerate(queue.drain()) if label == "low"] == [9, 19]


@pytest.mark.parametrize("make_queue", [Slots, Permits])
def test_an_urgent_run_keeps_its_slot_from_step_to_step(node, make_queue):
    queue = make_queue(node)
    queue.add("bulk", 3)
    steps = [{"job": queue.job("urgent")["job"] | {"id": f"step{number}"}} for number in range(3)]
    chain = [
        steps[0],
        {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [steps[1]]}},
        steps[2],
    ]
    queue.expect(1, push(node, "ana", chain, dag="sequential", priority=1))
    queue.count += 2
    assert queue.drain() == ["urgent"] * 3 + ["bulk"] * 3


def test_loops_and_subworkflows_inherit_the_priority_which_stays_a_param(node):
    queue = Workers(node)
    queue.add("ana", 1, "plain")
    for label, keys, call in [
        ("passed", {"priority": 2}, {}),
        ("explicit", {"priority": 3}, {"explicit_params": True}),
        ("on_step", {}, {"explicit_params": True, "priority": 4}),
    ]:
        child = push(
            node,
            "ana",
            [{"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [queue.job(label)]}}],
        )
        queue.expect(
            1,
            push(
                node, "ana", [{"subworkflow": {"id": "call", "workflow_id": child} | call}], **keys
            ),
        )
    queue.add("ana", 1, "reads ${priority}", priority=1)
    with maestro_format():
        queue.add("ana", 1, "word", priority="high")
    assert queue.drain() == ["on_step", "explicit", "passed", "reads 1", "plain", "word"]


def test_another_owner_passes_a_backlog_that_has_overflowed_the_queue(node):
    queue = Slots(node)
    # The queue holds at most 16 MiB of scripts.
    backlog = queue.add("bulk", 100, job={"script": f"echo bulk >> {queue.log} # {'x' * 180_000}"})
    queue.add("other", 40)
    queue.open()
    order = eventually(
        lambda: (
            queue.log.exists()
            and (labels := queue.log.read_text().split()).count("other") == 40
            and labels
        )
    )
    node.tutti("stop", backlog, 1)
    assert "other" in order[:2]
    assert order[:32].count("other") == 16


def test_memory_is_reserved_for_a_step_that_smaller_steps_keep_passing(start_node):
    node = start_node(
        "--shards", 1, "--process-slots", 4, "--process-memory", "100MB", "--priority-aging", "1s"
    )
    log, held = node.folder / "order", node.folder / "held"

    def job(script, memory_mb):
        return {
            "job": {"id": "work", "type": "shell", "script": script, "job_memory_mb": memory_mb}
        }

    holder = start(node, push(node, "ana", [job(f"touch {held}; sleep 600", 50)]))
    eventually(held.exists)
    start(node, push(node, "ana", [job(f"echo large >> {log}", 90)]))
    eventually(lambda: waiting_processes(node) == 1)
    loop = {
        "id": "each",
        "concurrency": 1,
        "ranges": {"i": {"from": 0, "to": 14}},
        "jobs": [job(f"echo small >> {log}; sleep 0.15", 20)],
    }
    start(node, push(node, "bo", [{"foreach": loop}]))
    eventually(lambda: waiting_processes(node) == 2)
    start(
        node,
        push(
            node, "bo", [{"job": {"id": "work", "type": "shell", "script": f"echo plain >> {log}"}}]
        ),
    )
    eventually(lambda: "plain" in log.read_text())
    node.tutti("stop", holder, 1)
    order = eventually(lambda: len(labels := log.read_text().split()) == 16 and labels)
    assert order[order.index("plain") + 1 :][:2] == ["large", "small"]


@pytest.mark.parametrize("value", ["high", 1000])
@pytest.mark.parametrize(("is_strict", "code"), [(True, 4), (False, 0)])
def test_an_invalid_priority_is_reported(node, value, is_strict, code):
    with default_format(is_strict=is_strict):
        file = node.file(
            f"workflow: {{id: a, owner: ana, jobs: [job: {{id: a, type: noop, priority: {value}}}]}}"
        )
    checked = node.tutti("validate", file, code=code)
    assert "-100 to 100" in checked.stdout + checked.stderr


def test_an_invalid_weight_is_reported(tmp_path):
    with pytest.raises(AssertionError, match="owner-weights"):
        Node(tmp_path, "--owner-weights", "ana=0")
