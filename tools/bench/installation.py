#!/usr/bin/env python3
"""A whole installation with authentication: pushes, a midnight and many steps, while a user reads pages and a team deploys.

    tools/bench/installation.py [--bin build/release/bin] [--projects 500] [--members 1] [--shards 64]

Of 100 workflows, 20 fire at midnight, 4 follow them in signal chains, and 76 have a schedule at another time. Of those 20, 4 use a job
template and 2 a limited tag. Another 10 have ten steps, and are started twice. 500 projects make 100,000 firings and a million steps.

The work runs with the first --small projects, and then with all. Each phase prints one JSON object. CPU time and disk space are the sums
of all members, and memory is that of the largest. The exit code is 1 if a run is missing or fails.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import deploy
import lists
import midnight
import nodes
import verdict

CONNECTIONS = 48
STALL_S = 300
CHAIN_STEPS = 10
COMMANDS = ["runs --active", "runs", "runs --failed", "status", "workflow upcoming"]
SCHEDULED = 'scheduling_delay_seconds_count{trigger="time"}'
SUCCEEDED = 'runs_ended_total{status="succeeded"}'
MEMORY_GOAL_MB = 1500
READ_GOAL_MS = 100
MIDNIGHT_GOAL_S = 60

Figures = dict[str, Any]
Request = tuple[str, str]


def report(phase: str, figures: Figures) -> None:
    print(
        json.dumps(
            {"phase": phase}
            | {name: round(x, 3) if isinstance(x, float) else x for name, x in figures.items()}
        ),
        flush=True,
    )


def push_request(project: str, index: int, cron: str) -> Request:
    name = f"{project}.load_{index}"
    steps: list[dict[str, Any]] = [
        {"id": f"s{n}", "type": "NoOp"} for n in range(CHAIN_STEPS if index % 10 == 9 else 1)
    ]
    for number, step in enumerate(steps[:-1]):
        step["transition"] = {"successors": {f"s{number + 1}": "true"}}
    trigger: dict[str, Any] = {"time_triggers": [{"type": "CRON", "cron": cron}]}
    if index % 50 in (1, 2):
        trigger = {"signal_triggers": [{"definitions": {f"{project}.load_{index - 1}/out": {}}}]}
    if index % 50 in (0, 1):
        steps[0]["signal_outputs"] = [
            {
                "name": f"{name}/out",
                "params": {"at": {"type": "LONG", "expression": "workflow_instance_id"}},
            }
        ]
    if index % 25 == 5:
        steps[0]["sub_type"] = "export"
    if index % 50 == 10:
        steps[0]["tags"] = [{"name": f"{project}.warehouse"}]
    workflow = {
        "id": name,
        "tags": [{"name": f"tier{index % 3}"}],
        **trigger,
        "steps": [{"step": step} for step in steps],
    }
    return "workflows", json.dumps(
        {
            "properties": {"owner": f"project:{project}", "run_strategy": "PARALLEL"},
            "workflow": workflow,
        }
    )


def daily_at(seconds: float) -> str:
    at = time.gmtime(seconds)
    return f"{at.tm_sec} {at.tm_min} {at.tm_hour} * * ?"


class Installation(nodes.Cluster):
    def __init__(self, args: argparse.Namespace, directory: str) -> None:
        self.cli = f"{args.bin}/tutti"
        self.admin = ""
        options = ["--login", "required", "--sandbox", "off", "--shards", str(args.shards)]
        super().__init__(
            f"{args.bin}/tuttid",
            directory,
            options,
            nodes.loopback_seats(args.members) if args.members > 1 else [nodes.Seat()],
        )

    def add(self, seat: nodes.Seat) -> None:
        super().add(seat)
        if not self.admin:
            command = [
                self.cli,
                "token",
                "create",
                "--data",
                self.nodes[0].folder,
                "--for",
                "ana",
                "--admin",
                "--purpose",
                "bench",
                "-o",
                "json",
            ]
            self.admin = json.loads(subprocess.check_output(command))["token"]
        self.nodes[-1].token = self.admin

    def wait_until_whole(self, patience: int = 900) -> None:
        if len(self.nodes) > 1:
            super().wait_until_whole(patience)
            previous = None
            while (leaders := [node["leads"] for node in self.look()["nodes"]]) != previous:
                previous = leaders
                time.sleep(3)

    def close(self) -> None:
        for node in self.up():
            node.kill()

    def post_all(self, requests: Iterable[Request]) -> None:
        """One thread keeps a request open on each connection, which costs far less than a thread for each."""
        members = itertools.cycle(self.nodes)
        sent: collections.deque[tuple[nodes.Link, str, str]] = collections.deque()

        def connect() -> nodes.Link:
            return nodes.Link(next(members).address, STALL_S, self.admin)

        def finish_oldest() -> nodes.Link:
            link, path, body = sent.popleft()
            deadline = time.monotonic() + STALL_S
            while True:
                try:
                    status, text = link.receive()
                except (
                    ConnectionError
                ) as error:  # It was idle for too long while another one retried.
                    status, text = 503, str(error).encode()
                if status == 200:
                    return link
                if status not in (408, 429, 503) or time.monotonic() > deadline:
                    sys.exit(f"POST {path}: {status} {text[:500]!r}")
                link.close()
                time.sleep(0.05)
                link = connect()
                link.send(path, body)

        for path, body in requests:
            link = connect() if len(sent) < CONNECTIONS else finish_oldest()
            link.send(f"/api/v3/{path}", body)
            sent.append((link, f"/api/v3/{path}", body))
        while sent:
            finish_oldest().close()

    def cpu_ms(self) -> float:
        return 1000 * sum(nodes.cpu_seconds(node.process) for node in self.nodes)

    def peak_mb(self) -> int:
        return max(map(midnight.peak_mb, self.nodes))

    def tables_mb(self) -> int:
        size = 0
        for table in pathlib.Path(self.folder).glob("node*/store/**/*.sst"):
            with contextlib.suppress(FileNotFoundError):  # A compaction has replaced it.
                size += table.stat().st_size
        return size >> 20

    def metrics(self) -> collections.Counter[str]:
        sums: collections.Counter[str] = collections.Counter()
        for node in self.nodes:
            for name, value in re.findall(
                r"^tutti_(\S+) (\d\S*)$",
                node.call("GET", "/metrics", patience=STALL_S)[1].decode(),
                re.MULTILINE,
            ):
                sums[name] += int(float(value))
        return sums

    def wait_for(self, metric: str, count: int) -> None:
        last, deadline = -1, 0.0
        while (value := (metrics := self.metrics())[metric]) < count:
            if value != last:
                last, deadline = value, time.monotonic() + STALL_S
            if (
                failed := metrics['runs_ended_total{status="failed"}']
            ) or time.monotonic() > deadline:
                sys.exit(f"{metric} is {value} instead of {count}, and {failed} runs have failed")
            time.sleep(1)

    def wait_until_idle(self) -> float:
        """Waits for compactions. Returns the share of a core that the members then use."""
        previous = 1.0
        for _ in range(STALL_S // 3):
            before = self.cpu_ms()
            time.sleep(3)
            share = (self.cpu_ms() - before) / 3000
            if max(share, previous) < 0.1:
                break
            previous = share
        return min(share, previous)

    def totals(self) -> dict[str, float]:
        counters = [midnight.get(node, "/node")["counters"] for node in self.nodes]
        names = {
            "messages": "deliveries",
            "rows": "rows",
            "log_entries": "proposals",
            "written_bytes": "written_bytes",
        }
        return {"cpu_ms": self.cpu_ms()} | {
            name: sum(each[counter] for each in counters) for name, counter in names.items()
        }

    @contextlib.contextmanager
    def phase(self, name: str, unit: str, count: int) -> Iterator[Figures]:
        figures: Figures = {f"{unit}s": count}
        before, start, client_s = self.totals(), time.monotonic(), time.process_time()
        yield figures
        figures.setdefault("seconds", time.monotonic() - start)
        figures["client_cpu_s"] = time.process_time() - client_s
        idle_share = self.wait_until_idle()
        figures |= {
            f"{total}_per_{unit}": (value - before[total]) / count
            for total, value in self.totals().items()
        }
        report(
            name,
            figures
            | {"peak_mb": self.peak_mb(), "tables_mb": self.tables_mb(), "idle_cores": idle_share},
        )


class Workload:
    def __init__(self, site: Installation, project_size: int) -> None:
        self.site, self.project_size = site, project_size
        self.projects: list[str] = []
        self.push_s = 0.0
        self.deployments = 0
        self.member = lists.call(
            site.nodes[0], site.admin, "tokens", {"user": "eve", "purpose": "bench"}
        )["token"]
        template = {
            "job_type": "export",
            "step_type": "NoOp",
            "params": {"format": {"type": "STRING", "value": "csv"}},
        }
        site.post_all(
            [
                (
                    "job-templates",
                    json.dumps(
                        {
                            "owner": "ana",
                            "status": "stable",
                            "support": "ana",
                            "definition": template,
                        }
                    ),
                ),
                ("projects", '{"name": "bench"}'),
            ]
        )

    def workflows(self, first: int, step: int) -> list[tuple[str, int]]:
        return [
            (project, index)
            for project in self.projects
            for index in range(first, self.project_size, step)
        ]

    def grow(self, project_count: int) -> None:
        """Leaves the workflows of the midnight to `run_midnight`, because their schedule depends on the speed of these pushes."""
        added = [lists.project_name(number) for number in range(len(self.projects), project_count)]
        for project in added:
            lists.call(self.site.nodes[0], self.site.admin, "projects", {"name": project})
        self.site.post_all(
            ("tag-permits", json.dumps({"tag": f"{project}.warehouse", "max_allowed": 5}))
            for project in added
        )
        if not self.projects:
            self.site.post_all(
                [
                    (
                        "grants",
                        json.dumps(
                            {"subject": "eve", "role": "view", "scope": f"project:{added[0]}"}
                        ),
                    )
                ]
            )
        self.projects += added
        crons = {
            index: daily_at(time.time() + 6 * 3600 + 60 * (index % 720))
            for index in range(self.project_size)
            if index % 5
        }
        with self.site.phase("push", "workflow", len(added) * len(crons)) as figures:
            self.site.post_all(
                push_request(project, index, cron)
                for project in added
                for index, cron in crons.items()
            )
        self.push_s = figures["seconds"] / figures["workflows"]

    def run_midnight(self) -> float:
        """Returns the seconds until all scheduled runs exist. The cost of a firing includes its share of the signal chains."""
        scheduled = self.workflows(0, 5)
        due = int(time.time() + 10 + 1.5 * self.push_s * len(scheduled))
        while True:
            start = time.time()
            self.site.post_all(
                push_request(project, index, daily_at(due)) for project, index in scheduled
            )
            if time.time() < due - 1:
                break
            # Some have fired and others have missed the time. Their runs must not count.
            self.site.wait_until_idle()
            due = int(2 * time.time() - start + 10)
        before = self.site.metrics()
        time.sleep(max(0, due - 0.5 - time.time()))
        with (
            self.site.phase("midnight", "firing", len(scheduled)) as figures,
            self.other_users(figures),
        ):
            self.site.wait_for(SCHEDULED, before[SCHEDULED] + len(scheduled))
            figures["all_started_s"] = started_s = time.time() - due
            self.site.wait_for(
                SUCCEEDED,
                before[SUCCEEDED]
                + len(scheduled)
                + len(self.workflows(1, 50))
                + len(self.workflows(2, 50)),
            )
        return started_s

    def run_steps(self) -> None:
        chains = 2 * self.workflows(9, 10)
        before = self.site.metrics()[SUCCEEDED]
        with (
            self.site.phase("steps", "step", CHAIN_STEPS * len(chains)) as figures,
            self.other_users(figures),
        ):
            self.site.post_all(
                (
                    f"workflows/{project}.load_{index}/versions/active/actions/start",
                    json.dumps({"initiator": {"type": "MANUAL"}, "request_id": str(uuid.uuid4())}),
                )
                for project, index in chains
            )
            self.site.wait_for(SUCCEEDED, before + len(chains))

    def deploy(self) -> None:
        self.deployments += 1
        project = pathlib.Path(self.site.folder, "project")
        project.mkdir(exist_ok=True)
        (project / "tutti.yaml").write_text("project: {name: bench}\n")
        for number in range(self.project_size // 10):
            (project / f"w{number}.yaml").write_text(
                deploy.YAML.replace("tNUMBER", f"t{self.deployments}").replace(
                    "NUMBER", str(number)
                )
            )
        deploy.push(self.site.cli, self.site.nodes, project)

    @contextlib.contextmanager
    def other_users(self, figures: Figures) -> Iterator[None]:
        done = threading.Event()
        pages = itertools.cycle(lists.LISTS)

        def repeat(action: Callable[[], object], pause_s: float) -> list[float]:
            durations: list[float] = []
            while not durations or not done.wait(pause_s):
                start = time.monotonic()
                action()
                durations.append(time.monotonic() - start)
            return sorted(durations)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            users = {
                "page": pool.submit(repeat, lambda: self.read(next(pages), self.member), 1),
                "deployment": pool.submit(repeat, self.deploy, 15),
            }
            try:
                start = time.monotonic()
                yield
                figures["seconds"] = (
                    time.monotonic() - start
                )  # Without the wait for the last deployment.
            finally:
                done.set()
        for name, user in users.items():
            durations = user.result()
            figures |= {
                f"median_{name}_s": durations[len(durations) // 2],
                f"slowest_{name}_s": durations[-1],
            }

    def read(self, what: str, token: str) -> None:
        node = self.site.nodes[0]
        if what.startswith("tutti "):
            subprocess.run(
                [self.site.cli, *what.split()[1:], "--server", node.address],
                env=os.environ | {"TUTTI_TOKEN": token},
                stdout=subprocess.DEVNULL,
                check=True,
            )
        else:
            lists.call(node, token, what)

    def read_costs(self) -> dict[tuple[str, str], float]:
        def cost(what: str, token: str) -> float:
            before = self.site.cpu_ms()
            self.read(what, token)
            return self.site.cpu_ms() - before

        return {
            (what, user): min(cost(what, token) for _ in range(3))
            for what in [*lists.LISTS, *(f"tutti {command}" for command in COMMANDS)]
            for user, token in (("admin", self.site.admin), ("member", self.member))
        }


def measure(site: Installation, args: argparse.Namespace) -> None:
    work = Workload(site, args.project_size)
    report(
        "empty",
        {
            "members": args.members,
            "shards": args.shards,
            "idle_cores": site.wait_until_idle(),
            "peak_mb": site.peak_mb(),
        },
    )
    costs = []
    for size in (args.small, args.projects):
        work.grow(size)
        started_s = work.run_midnight()
        work.run_steps()
        costs.append(work.read_costs())
    verdict.at_most("the peak memory, MB", site.peak_mb(), MEMORY_GOAL_MB)
    verdict.at_most("the start of all runs at midnight, s", started_s, MIDNIGHT_GOAL_S)
    for (what, user), small in costs[0].items():
        large = costs[1][what, user]
        report(
            "read",
            {
                "what": what,
                "user": user,
                "small_cpu_ms": small,
                "cpu_ms": large,
                "ratio": large / small,
            },
        )
        verdict.at_most(f"the CPU time of {what} as {user}, ms", large, READ_GOAL_MS)
    site.nodes[0].kill()
    start = time.monotonic()
    site.nodes[0].start()
    report("restart", {"seconds": time.monotonic() - start})


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--projects", type=int, default=500)
    parser.add_argument(
        "--small", type=int, default=5, help="the number of projects to compare the reads with"
    )
    parser.add_argument(
        "--project-size", type=int, default=lists.PROJECT_SIZE, help="workflows in each project"
    )
    parser.add_argument("--members", type=int, default=1)
    parser.add_argument("--shards", type=int, default=64)
    parser.add_argument(
        "--keep",
        type=pathlib.Path,
        metavar="DIRECTORY",
        help="leave the data in this new directory, to profile it afterward",
    )
    args = parser.parse_args()
    if not 0 < args.small < args.projects < 1000 or args.project_size < 10:
        parser.error(
            "expected 0 < --small < --projects < 1000, and a --project-size of at least 10"
        )
    if args.keep:
        args.keep.mkdir(parents=True)
    with (
        tempfile.TemporaryDirectory(prefix="tutti-installation-") as directory,
        contextlib.closing(Installation(args, str(args.keep or directory))) as site,
    ):
        measure(site, args)


if __name__ == "__main__":
    main()
