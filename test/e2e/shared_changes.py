"""Generates a change to the signal and the template that one project shares with another.

`compare` returns whom the plan of the deployment names, and whose runs then stop or change. The
runs are the reference: every workflow of the other project runs before and after the deployment.
"""

import json
import random
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from harness import Node, eventually
from manifest_harness import Project
from role_harness import MANUAL

Json = dict[str, Any]

SIGNAL_CHANGES = ("rename", "drop", "add", "value", "name", "move", "move and rename", "none")
TEMPLATE_CHANGES = (
    "default",
    "rename",
    "optional",
    "output",
    "job",
    "description",
    "required",
    "drop",
    "none",
)
FINISHED = ("SUCCEEDED", "FAILED")


def document(kind: str, name: str, jobs: list[Json], **keys: Any) -> str:
    body = {"id": f"PROJECT.{name}", **keys, "jobs": [{"job": job} for job in jobs]}
    return json.dumps({"tutti": 2, kind: body}, indent=1)


@dataclass
class Shared:
    """What the producing project deploys."""

    signal: str
    events: list[Json]
    """The params of each step that announces the signal."""
    announces_in_template: bool
    sender: str = "load"
    defaults: Json = field(default_factory=lambda: {"keep_days": 30, "mode": "soft"})
    unread_defaults: Json = field(default_factory=dict)
    required: list[str] = field(default_factory=list)
    outputs: list[str] = field(default_factory=lambda: ["said", "extra"])
    verb: str = "purging"
    description: str = "Purges"

    def files(self) -> dict[str, str]:
        jobs = [
            {"id": f"send{index}", "type": "noop", "announce": {self.signal: params}}
            for index, params in enumerate(self.events)
        ]
        kind = "template" if self.announces_in_template else "workflow"
        said = " ".join([self.verb, *(f"{name}=${name}" for name in self.defaults)])
        purge = document(
            "template",
            "purge",
            [{"id": "work", "type": "noop", "params": {"text": said}}],
            description=self.description,
            params=self.defaults | self.unread_defaults,
            param_schema={name: {"type": "string"} for name in self.required},
            outputs=dict.fromkeys(self.outputs, "${text@work}"),
        )
        return {self.sender: document(kind, self.sender, jobs, params={"n": 0}), "purge": purge}

    def change_signal(self, change: str, dice: random.Random) -> None:
        event, name = dice.choice(self.events), dice.choice(["day", "region", "rows"])
        if "move" in change and not self.announces_in_template:
            self.sender = "load_again"
        if "rename" in change:
            event[f"new_{name}"] = event.pop(name)
        elif change == "drop":
            del event[name]
        elif change == "add":
            event["more"] = 1
        elif change == "value":
            event["region"] = "asia"
        elif change == "name":
            self.signal += "_v2"

    def change_template(self, change: str, dice: random.Random) -> None:
        name = dice.choice(list(self.defaults))
        if change == "default":
            self.defaults[name] *= 2
        elif change == "rename":
            self.defaults[f"new_{name}"] = self.defaults.pop(name)
        elif change == "drop":
            del self.defaults[name]
        elif change == "optional":
            self.unread_defaults["more"] = 1
        elif change == "required":
            self.required.append("table")
        elif change == "output":
            self.outputs.remove("extra")
        elif change == "job":
            self.verb = "trimming"
        elif change == "description":
            self.description = "Deletes old rows"


def conditions(dice: random.Random) -> Json:
    rows = dice.choice([{}, {}, {"rows": {">": 0}}])
    return {"region": dice.choice(["eu", "eu", "us"]), **rows}


def triggered_workflow(name: str, signal: str, dice: random.Random) -> str:
    rows = dice.choice(
        [
            "0",
            f"params.getFromSignal('{signal}', 'rows')",
            f'params.getFromSignalOrDefault( "{signal}", "rows", "0")',
        ]
    )
    params = {"!marker": f"params.getFromSignalOrDefault('{signal}', 'marker', '')", "!seen": rows}
    region = {"region": {"value": dice.choice(["eu", "us"]), "operator": "="}}
    maestro_entry = {"match_params": region, "join_keys": dice.choice([["day"], []])}
    trigger = dice.choice(
        [
            {"start_on": {signal: {"day": "$day", **conditions(dice)}}},
            {"start_on": {signal: {"day": "$day", "region": "$region"}}},
            {"start_on": {signal: conditions(dice)}},
            {"signal_triggers": [{"definitions": {signal: maestro_entry}}]},
        ]
    )
    return document("workflow", name, [{"id": "a", "type": "noop", "params": params}], **trigger)


def waiting_workflow(name: str, signal: str, dice: random.Random) -> str:
    seen = dice.choice(["0", "params.getFromSignalDependency('0', 'rows')"])
    job = {
        "id": "a",
        "type": "noop",
        "wait_for": {signal: {"day": "$n", "region": dice.choice(["eu", "eu", "us"])}},
        "params": {"!seen": seen},
    }
    return document("workflow", name, [job], params={"n": 0})


def calling_workflow(name: str, template: str, dice: random.Random) -> str:
    arguments = dice.sample([("keep_days", 3650), ("mode", "hard")], dice.randint(0, 2))
    seen = "${said@call}" + dice.choice(["", " ${extra@call}"])
    jobs: list[Json] = [
        {"id": "call", "type": template, "params": dict(arguments)},
        {"id": "a", "type": "noop", "params": {"seen": seen}},
    ]
    return document("workflow", name, jobs)


class Teams:
    """A producing and a consuming project."""

    def __init__(self, node: Node, dice: random.Random) -> None:
        self.node = node
        self.producer, self.consumer = (Project(node) for _ in range(2))
        self.signal = f"{self.producer.name}/orders"
        regions = dice.choice([["eu"], ["eu", "us"]])
        self.shared = Shared(
            self.signal,
            [{"day": "$n", "region": region, "rows": 5} for region in regions],
            announces_in_template=dice.random() < 0.4,
        )
        self.triggered = [f"triggered{index}" for index in range(4)]
        self.waiting, self.calling = ["waiting0", "waiting1"], ["calling0", "calling1", "calling2"]
        purge = f"{self.producer.name}.purge"
        files = {
            **{name: triggered_workflow(name, self.signal, dice) for name in self.triggered},
            **{name: waiting_workflow(name, self.signal, dice) for name in self.waiting},
            **{name: calling_workflow(name, purge, dice) for name in self.calling},
        }
        if self.shared.announces_in_template:
            call = {"id": "a", "type": f"{self.producer.name}.load", "params": {"n": "$day"}}
            files["relay"] = document("workflow", "relay", [call], params={"day": 0})
        self.producer.deploy(self.shared.files())
        self.consumer.deploy(files)
        self.runs_seen = dict.fromkeys(self.triggered, 0)
        eventually(lambda: all(map(self._listens, self.triggered)))

    def observe(self, day: int) -> dict[str, Any]:
        """Runs everything for a day. Returns what each workflow of the consumer has done."""
        done: dict[str, Any] = {}
        if self.shared.announces_in_template:
            self._outcome(self._start(self.consumer.workflow("relay"), day=day))
            done["relay"] = self._sent_events(day)
        else:
            self._outcome(self._start(self.producer.workflow(self.shared.sender), n=day))
        for name in self.waiting:
            done[name] = self._outcome_of_wait(name, day)
        for name in self.calling:
            done[name] = self._outcome(self._start(self.consumer.workflow(name)))
        # A trigger reads events in order, so the run of a marked event follows all other runs.
        for region in ("eu", "us"):
            params = {"day": day + 100, "region": region, "rows": 1, "marker": str(day)}
            self.node.ok("POST", "/signals", {"name": self.signal, "params": params})
        for name in self.triggered:
            done[name] = self._triggered_outcomes(name, day)
        return done

    def _listens(self, name: str) -> bool:
        return bool(self.node.get(f"{self.consumer.workflow(name)}/signal-triggers"))

    def _start(self, workflow: str, **values: int) -> str:
        params = {name: {"type": "LONG", "value": value} for name, value in values.items()}
        started = self.node.ok(
            "POST", f"{workflow}/versions/active/actions/start", MANUAL | {"run_params": params}
        )
        return f"{workflow}/instances/{started['workflow_instance_id']}/runs/1"

    def _outcome(self, run: str) -> Json:
        """The status, and what the step `a` has read."""
        status = self.node.get(f"{run}/status?wait_ms=60000")["status"]
        assert status in FINISHED
        step = self.node.call("GET", f"{run}/steps/a/attempts/latest")
        params = step.json.get("params", {}) if status == "SUCCEEDED" else {}
        read = {name: params.get(name, {}).get("evaluated_result") for name in ("seen", "marker")}
        return {"status": status, **read}

    def _sent_events(self, day: int) -> list[str]:
        events = self.node.get(f"/lineage?focus=signal:{self.shared.signal}")["events"]
        sent = [event["params"] for event in events if "source" in event][: len(self.shared.events)]
        return sorted(
            f"{self.shared.signal} {sorted(params.items())}".replace(str(day), "DAY")
            for params in sent
        )

    def _outcome_of_wait(self, name: str, day: int) -> Json | None:
        """None if the signal has no event for the step, and lists it as waiting."""
        run = self._start(self.consumer.workflow(name), n=day)

        def is_waiting() -> bool:
            return any(
                step["workflow_id"].endswith(name) and str(day) in step["conditions"]
                for step in self.node.get(f"/lineage?focus=signal:{self.signal}")["waiting"]
            )

        def is_finished() -> bool:
            return self.node.get(f"{run}/status")["status"] in FINISHED

        eventually(lambda: is_finished() or is_waiting())
        if is_finished():
            return self._outcome(run)
        self.node.ok("PUT", f"{self.consumer.workflow(name)}/actions/stop")
        return None

    def _triggered_outcomes(self, name: str, day: int) -> list[str]:
        workflow, outcomes = self.consumer.workflow(name), []
        while True:
            self.runs_seen[name] += 1
            run = f"{workflow}/instances/{self.runs_seen[name]}/runs/1"
            eventually(lambda run=run: self.node.call("GET", f"{run}/status").status == 200)
            outcome = self._outcome(run)
            if outcome["marker"] == str(day):
                return sorted(outcomes)
            if not outcome["marker"]:
                outcomes.append(str(outcome))


def compare(node: Node, seed: int) -> tuple[set[str], set[str]]:
    """The workflows that the plan names, and those whose runs then stop or change."""
    dice = random.Random(seed)
    teams = Teams(node, dice)
    before = teams.observe(20260101)
    teams.shared.change_signal(SIGNAL_CHANGES[seed % len(SIGNAL_CHANGES)], dice)
    teams.shared.change_template(TEMPLATE_CHANGES[seed % len(TEMPLATE_CHANGES)], dice)
    files = teams.shared.files()
    plan = teams.producer.deploy(files, prune=True, dry_run=True)
    teams.producer.deploy(files, prune=True, allow_breaking=True)
    after = teams.observe(20260102)
    named = {
        found["workflow_id"].partition(".")[2]
        for found in plan["consequences"]
        if found["kind"].endswith("_DEPENDENT")
    }
    return named, {name for name in before if before[name] != after[name]}


def check_seeds(node: Node, seeds: Iterable[int]) -> Counter[str]:
    """Counts, for signals and for templates, the cases in which somebody or nobody is named."""
    counts: Counter[str] = Counter()
    mismatches = []
    for seed in seeds:
        named, changed = compare(node, seed)
        if named != changed:
            mismatches.append(f"seed {seed}: named {sorted(named)}, changed {sorted(changed)}")
        for shared, users in (("signal", ("triggered", "waiting")), ("template", ("calling",))):
            is_named = any(name.startswith(users) for name in named)
            counts[f"{shared}, {'somebody' if is_named else 'nobody'}"] += 1
    assert not mismatches, "\n".join(mismatches)
    return counts
