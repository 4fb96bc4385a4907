"""The table of faults: what `status`, `why` and the admin shell say in each, and which alerts fire."""

import contextlib
import dataclasses
import json
import pathlib
import re
import signal
import subprocess
import time
import urllib.request
from collections.abc import Callable, Sequence

from clock_harness import Clock
from executor_harness import executor_port
from files_harness import Run
from harness import PATIENCE, ROOT, Cluster, Node, eventually
from isolation_harness import job
from login_harness import LoginNode, bearer
from minio_harness import Minio
from platform_harness import Bucket, SmallDisk, running_executor

ALERTS = ROOT / "packaging/prometheus/alerts.yaml"
RETRY = {"errors": 0, "platform": 1, "backoff": "30s"}
Samples = dict[str, str]


def scrape(members: Sequence[Node]) -> Samples:
    """The series that the alerts read, as Prometheus would store them."""
    rules = ALERTS.read_text()
    samples = {}
    for number, node in enumerate(members, 1):
        target = f'job="tutti",instance="n{number}"'
        headers = bearer(node.admin_token) if isinstance(node, LoginNode) else {}
        request = urllib.request.Request(f"{node.url}/metrics", headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=10) as response:
                text = response.read().decode() + "up 1\n"
        except OSError:
            text = "up 0\n"
        for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.MULTILINE):
            if name in rules:
                samples[f"{name}{{{target},{labels}}}"] = value
    return samples


def alert_errors(before: Samples, after: Samples, alerts: Sequence[str], file: pathlib.Path) -> str:
    """Lets each state last 20 minutes. Empty if the alerts fire in the second, and not in the first."""
    series = [
        {
            "series": name,
            "values": " ".join(f"{state.get(name, '_')}x20" for state in (before, after)),
        }
        for name in before | after
    ]
    checks = [
        {
            "expr": f'count(ALERTS{{alertname="{alert}", alertstate="firing"}}) > bool 0',
            "eval_time": minute,
            "exp_samples": samples,
        }
        for alert in alerts
        for minute, samples in (("19m", []), ("39m", [{"labels": "{}", "value": 1}]))
    ]
    case = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
    file.write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [case]}))
    command = [ROOT / "build/prometheus/promtool", "test", "rules", file]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    return done.stdout + done.stderr if done.returncode else ""


class Scene:
    """An installation with one run. A fault builds it, calls `observe_health`, and breaks something."""

    def __init__(self, directory: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.directory = directory
        self.stack = stack
        self.members: list[Node] = []
        self.healthy: Samples = {}
        self.observer = 0  # The index of the member that is asked.

    def start_node(self, *options: object, prefix: Sequence[str] = ()) -> Node:
        self.members = [Node(self.directory, "--shards", 1, *options, prefix=prefix)]
        self.stack.callback(self.members[0].stop)
        return self.members[0]

    def start_cluster(
        self, *options: object, size: int = 3, node_type: Callable[..., Node] = Node
    ) -> Cluster:
        def make_node(directory: pathlib.Path, *common: object) -> Node:
            labels = () if "--labels" in common else ("--labels", directory.name)
            return node_type(directory, *common, *labels)

        cluster = Cluster(self.directory, *options, size=size, make_node=make_node)
        self.stack.callback(cluster.stop)
        self.members = cluster
        return cluster

    def start_run(self, script: str = "", **keys: object) -> Run:
        """The default script runs until the test ends."""
        end = self.directory / "end"
        self.stack.callback(end.touch)
        script = script or f"until [ -e {end} ] || [ ! -d {end.parent} ]; do sleep 0.5; done"
        return Run(self.members[0], job(script, **({"retry": RETRY} | keys)), name="w")

    def start_process(self, **keys: object) -> None:
        run = self.start_run(**keys)
        eventually(lambda: run.why()["reason"] == "running")
        self.observe_health()

    def observe_health(self) -> None:
        self.healthy = scrape(self.members)

    def output(self, *words: object) -> str:
        done = self.members[self.observer].tutti(*words, "-o", "text", code=None)
        return " ".join((done.stdout + done.stderr).split())


def kill_member(scene: Scene) -> None:
    cluster = scene.start_cluster()
    scene.start_process(node_labels=["node3"])
    cluster[2].stop(signal.SIGKILL)


def freeze_member(scene: Scene) -> None:
    cluster = scene.start_cluster()
    scene.start_process(node_labels=["node3"], retry={"errors": 0, "platform": 0})
    cluster[2].freeze()


def remove_dead_member(scene: Scene) -> None:
    kill_member(scene)
    scene.members[0].ok("POST", "/cluster/nodes/3/actions/remove")


def kill_two_of_five(scene: Scene) -> None:
    cluster = scene.start_cluster("--shards", 8, "--replicas", 3, size=5)
    cluster.wait_until_balanced()
    scene.start_process()
    query = "select voters from shards where shard = (select shard from workflows)"
    voters = json.loads(cluster[0].tutti("admin", "shell", "-e", query).stdout)[0]["voters"]
    victims = [int(voter) - 1 for voter in voters.split(",")][-2:]
    for victim in victims:
        cluster[victim].stop(signal.SIGKILL)
    scene.observer = min({0, 1, 2} - set(victims))


def start_cluster_with_login(scene: Scene) -> Cluster:
    cluster = scene.start_cluster("--sandbox", "off", node_type=LoginNode)
    for node in cluster:
        node.admin_token = cluster[0].admin_token
    scene.start_process()
    return cluster


def lose_quorum(cluster: Cluster, *, restarts: bool) -> None:
    """Returns when the first member no longer trusts its copy of the tokens."""
    token = cluster[0].admin_token
    for node in cluster[1:]:
        node.stop(signal.SIGKILL)
    if restarts:
        cluster.restart(0).admin_token = token
    eventually(
        lambda: cluster[0].call("GET", "/api/v3/tokens", base="").status == 503, seconds=PATIENCE
    )


def set_clock_ahead(scene: Scene) -> None:
    clock = Clock(scene.directory)

    def make_node(directory: pathlib.Path, *options: object) -> Node:
        prefix = clock.prefix(time.time()) if directory.name == "node3" else ()
        return Node(directory, *options, prefix=prefix)

    scene.start_cluster(node_type=make_node)
    scene.start_process(node_labels=["node1"])
    clock.skip(9 * 3600)


def kill_executor(scene: Scene) -> None:
    node = scene.start_node(*executor_port())
    executor = scene.stack.enter_context(running_executor(scene.directory / "gpu-7", [node]))
    scene.start_process()
    eventually(lambda: node.get("/executors")["elements"][0]["running"] == 1)
    executor.stop()


def fill_disk(scene: Scene) -> None:
    disk = scene.stack.enter_context(SmallDisk(scene.directory / "disk", "160m"))

    def make_node(directory: pathlib.Path, *options: object) -> Node:
        if directory.name != "node3":
            return Node(directory, *options)
        (directory / "data").symlink_to(scene.directory / "disk")
        return Node(directory, *options, prefix=disk.prefix)

    sizes = ("--reserve-disk-bytes", "32MB", "--write-buffer-bytes", "4MB")
    scene.start_cluster(*sizes, node_type=make_node)
    scene.start_process(node_labels=["node1"])
    disk.fill()


def expire_blob_store_keys(scene: Scene) -> None:
    (scene.directory / "minio").mkdir()
    minio = Minio(scene.directory / "minio")
    scene.stack.callback(minio.stop)
    bucket = Bucket(minio, scene.directory)
    scene.start_node(*bucket.options)
    scene.observe_health()
    scene.stack.enter_context(bucket.expired_keys())
    scene.start_run("seq 30000 > out", output_files=["out"])


def run_without_executors(scene: Scene) -> None:
    clock = Clock(scene.directory)
    scene.start_node(*executor_port(), prefix=clock.prefix(time.time()))
    scene.observe_health()
    run = scene.start_run()
    eventually(lambda: run.why()["reason"] == "process_slot")
    clock.skip(1000)


def run_without_worker(scene: Scene) -> None:
    node = scene.start_node()
    scene.observe_health()
    Run(node, {"job": {"id": "a", "type": "worker", "sub_type": "enrich"}}, name="w")


@dataclasses.dataclass
class Fault:
    """Each expectation is a regular expression for output whose whitespace is collapsed."""

    cause: Callable[[Scene], None]
    status: str
    why: str
    shell: dict[str, str]
    alerts: list[str]
    advises_removal: bool = False
    others: dict[tuple[str, ...], str] = dataclasses.field(default_factory=dict)  # By command.

    def check(self, directory: pathlib.Path) -> None:
        with contextlib.ExitStack() as stack:
            scene = Scene(directory, stack)
            self.cause(scene)
            commands = {("why", "w", "1"): self.why, ("status",): self.status} | self.others
            commands |= {
                ("admin", "shell", "-e", line): words for line, words in self.shell.items()
            }
            for command, words in commands.items():
                output = expect_output(scene, command, words)
                if command == ("status",):
                    assert ("node remove" in output) == self.advises_removal, output
            errors = [""]

            def alerts_fire() -> bool:
                now = scrape(scene.members)
                errors[0] = alert_errors(scene.healthy, now, self.alerts, directory / "alerts.json")
                return not errors[0]

            with contextlib.suppress(AssertionError):
                eventually(alerts_fire, seconds=30)
            assert not errors[0]


def expect_output(scene: Scene, command: Sequence[str], words: str) -> str:
    outputs = []
    with contextlib.suppress(AssertionError):
        eventually(
            lambda: outputs.append(scene.output(*command)) or re.search(words, outputs[-1]),
            seconds=PATIENCE,
        )
    assert re.search(words, outputs[-1]), outputs[-1]
    return outputs[-1]


NO_QUORUM = {
    "status": r"quorum shards 0, 1, 2, 3 .*4 shards have no quorum: bring back 1 of nodes 2, 3",
    "why": r"4 shards have no quorum: bring back 1 of nodes 2, 3",
    "shell": {"shards": r"no quorum: bring back 1 of nodes 2, 3.*rows of node 2 are missing"},
    "alerts": ["TuttiShardsWithoutLeader", "TuttiNodeNotReady"],
}

FAULTS = {
    "killed member": Fault(
        kill_member,
        status=r"node 3 is unreachable at \S+, so its running attempts fail in \d+ s, .*: start it",
        why=r"node 3, which has the process, is unreachable; .*fails in \d+ s, .* retried in \d+ s",
        shell={"members": r"2 active .* 3 unreachable"},
        alerts=["TuttiNodeDown", "TuttiPeerUnreachable"],
        advises_removal=True,
    ),
    "frozen member": Fault(
        freeze_member,
        status=r"node 3 is unreachable",
        why=r"node 3, .* the step fails in \d+ s, because it has no platform retry left",
        shell={"shards": r"under-replicated"},
        alerts=["TuttiNodeDown", "TuttiPeerUnreachable"],
        advises_removal=True,
    ),
    "removed dead member": Fault(
        remove_dead_member,
        status=r"node 3 is leaving the cluster",
        why=r"node 3, which has the process, is unreachable",
        shell={"members": r"3 leaving", "cluster status": r"3 LEAVING"},
        alerts=["TuttiPeerUnreachable"],
    ),
    "two of five members": Fault(
        kill_two_of_five,
        status=r"quorum shards? \d.* no quorum: bring back 1 of nodes \d, \d",
        why=r"no quorum: bring back 1 of nodes \d, \d",
        shell={"shards": r"no quorum: bring back 1 of nodes"},
        alerts=["TuttiShardsWithoutLeader"],
    ),
    "lost quorum with authentication": Fault(
        lambda scene: lose_quorum(start_cluster_with_login(scene), restarts=False), **NO_QUORUM
    ),
    "restart without a quorum": Fault(
        lambda scene: lose_quorum(start_cluster_with_login(scene), restarts=True), **NO_QUORUM
    ),
    "wrong clock": Fault(
        set_clock_ahead,
        status=r"the clock of node 3 is 9 hours ahead of the cluster's time",
        why=r"the process is running",
        shell={"members": r"3 wrong-clock"},
        alerts=["TuttiClockNotTrusted"],
    ),
    "killed executor": Fault(
        kill_executor,
        status=r"gpu-7 .*lost without a drain; running steps: 1, whose attempts fail in \d+ s",
        why=r"executor \[gpu-7\], which has the process, is unreachable; .*is retried in \d+ s",
        shell={"executors": r"gpu-7 .* lost", "processes": r"step:w/1/1/a .* gpu-7"},
        alerts=["TuttiExecutorLost"],
        others={
            ("executor", "list"): r"gpu-7 LOST .* 1 executor lost without a drain",
            ("admin", "doctor"): r"executor \(gpu-7\): .* lost without a drain",
        },
    ),
    "full disk": Fault(
        fill_disk,
        status=r"node 3 cannot write, so it takes no new work: free space",
        why=r"the process is running",
        shell={"members": r"3 read-only"},
        alerts=["TuttiNodeNotReady", "TuttiDiskFillsUp"],
    ),
    "failing blob store": Fault(
        expire_blob_store_keys,
        status=r"node 1 cannot use the blob store.* results_waiting w/1",
        why=r"keeps trying to store the results",
        shell={"problems": r"blob_store node 1"},
        alerts=["TuttiBlobStoreFailing", "TuttiStepStalled"],
    ),
    "no executor": Fault(
        run_without_executors,
        status=r"stalled w/1 .*no executor is connected",
        why=r"no executor is connected",
        shell={"queues": r"processes 1 \d{7}"},
        alerts=["TuttiStepStalled", "TuttiJobsWaitLong"],
    ),
    "no worker": Fault(
        run_without_worker,
        status=r"no_worker w/1",
        why=r"worker.*enrich",
        shell={"queues": r"workers:enrich 1"},
        alerts=["TuttiNoWorker"],
    ),
}

QUICK_FAULTS = ["killed member", "killed executor", "restart without a quorum"]
