"""After each day and each action of `histories.py`, Airflow's scheduler and Tutti have started the same tasks for the same dates or events."""

import json
import time

import histories
import pytest
import scheduler_oracle
from airflow_harness import make_folder, tutti
from clock_harness import Clock
from harness import Node
from tutti_airflow import environment

STANDSTILL_SECONDS_MAX = 90
# An unexpected run gets this long to appear. One that is later fails the next comparison.
AGREEMENT_SECONDS = 2.5
STATES = {"CREATED": "queued", "IN_PROGRESS": "running", "SUCCEEDED": "success", "FAILED": "failed"}
STARTS_ONE_RUN_PER_EVENT = environment.tested_version() not in ("3.2", "3.3")
# A shard notices a jump of the clock when its next timer fires.
TICKER = """
tutti: 2
workflow:
  id: ticker
  owner: ana
  jobs:
    - foreach: {id: ticks, ranges: {tick: {from: 1, to: 9000}}, concurrency: 1, jobs: [job: {id: wait, type: sleep, sleep_seconds: 1}]}
"""


class Tutti(histories.Player):
    def __init__(self, node, names):
        super().__init__()
        self.node, self.control = node, node.folder / "control"
        self.control.mkdir()
        self.folder = make_folder(
            node.folder / "project",
            settings=f'[env]\nHISTORY_CONTROL = "{self.control}"\n',
            **{name: histories.source(name) for name in names},
        )
        tutti(node, "push", self.folder)

    def push(self, name):
        (file := self.folder / f"{name}.py").write_text(histories.source(name) + "# Changed.\n")
        tutti(self.node, "push", file)

    def pause(self, name):
        tutti(self.node, "workflow", "pause", name)

    def resume(self, name):
        if "is_paused_upon_creation" in histories.HISTORIES[name].options:
            self.node.ok("POST", f"/workflows/{name}/properties", {"time_trigger_disabled": False})
        tutti(self.node, "workflow", "resume", name)

    def event(self, asset, label):
        tutti(self.node, "signal", "send", f"airflow/assets/{asset}", "-p", f"label={label}")

    def clear(self, name, task, day):
        tutti(self.node, "restart", name, self._instance(name, day), task)

    def mark(self, name, task, day):
        tutti(self.node, "step", "skip", name, self._instance(name, day), task)

    def _runs(self, name):
        listed = self.node.get(f"/runs?workflow={name}&first=100")["elements"]
        return {
            run["workflow_instance_id"]: run
            for run in sorted(
                listed, key=lambda run: (run["workflow_instance_id"], run["workflow_run_id"])
            )
        }

    def _instance(self, name, day):
        return next(
            number
            for number, run in self._runs(name).items()
            if run["run_date"] == f"{histories.noon(int(day)):%F}"
        )

    def _observe(self, name):
        log = self.control / f"{name}.log"
        states = [STATES.get(run["status"], run["status"]) for run in self._runs(name).values()]
        # With one run per event, an event that waits in Airflow is a queued run in Tutti.
        hidden = (
            "queued" if STARTS_ONE_RUN_PER_EVENT and name in ("burst", "assets_or_time") else None
        )
        return {
            "runs": [state for state in states if state != hidden],
            "started": sorted(log.read_text().split()) if log.exists() else [],
        }

    def settle(self, expected):
        """What Tutti has done once it agrees with Airflow, or has stopped changing."""
        (self.control / "next").write_text(json.dumps(self.rules))
        (self.control / "next").replace(self.control / "rules")
        seen, since = None, time.monotonic()
        while time.monotonic() - since < (
            AGREEMENT_SECONDS if seen == expected else STANDSTILL_SECONDS_MAX
        ):
            time.sleep(1)
            if (now := {name: self._observe(name) for name in expected}) != seen:
                seen, since = now, time.monotonic()
        return seen


def play(node, clock, answers):
    """For each history, (moment, Tutti's state, Airflow's) at the first difference, or else at the end."""
    node.push(TICKER)
    tutti(node, "run", "ticker", "-d")
    player, expected, moments, results = Tutti(node, answers), dict.fromkeys(answers), {}, {}
    for day, actions in histories.rounds(list(answers)):
        clock.skip(day * 86400)
        for name in expected.keys() & (actions or answers):
            expected[name], moments[name] = (
                answers[name].pop(0),
                f"day {day} {actions.get(name, '')}",
            )
            if actions:
                player.act(name, actions[name])
        for name, seen in player.settle(expected).items():
            results[name] = moments[name], seen, expected[name]
            if seen != expected[name]:
                del expected[name]
    return results


@pytest.fixture(scope="module")
def results(request, tmp_path_factory):
    answers = scheduler_oracle.answers(
        [
            item.callspec.params["name"]
            for item in request.session.items
            if item.module is request.module
        ]
    )
    clock = Clock(directory := tmp_path_factory.mktemp("histories"))
    node = Node(
        directory,
        "--process-slots",
        16,
        "--shards",
        1,
        prefix=clock.prefix(histories.noon(0).timestamp()),
    )
    try:
        return play(node, clock, answers)
    finally:
        for name in answers:
            tutti(node, "stop", name, "--all", code=None)
        node.stop()


@pytest.mark.parametrize("name", histories.HISTORIES)
def test_the_same_tasks_run_for_the_same_dates(results, name):
    moment, ours, theirs = results[name]
    assert ours == theirs, moment
    assert theirs["started"]
