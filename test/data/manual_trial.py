"""Runs one block of the manual in its own directory, with names and addresses that no other block has."""

import dataclasses
import json
import re
import time
import urllib.parse
from collections.abc import Callable

import yaml
from harness import PATIENCE, Node, eventually
from manual_blocks import complete_workflow
from manual_world import FAIL_FOR_GOOD, PRINT_ARGUMENTS, write_file

RUN_TS = 1767594600000  # Monday, 5 January 2026, 06:30 UTC
SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
PATH = r"(?<![\w.:])/(?:home|opt|srv|tmp)/[\w./-]*"
# What precedes the name of a workflow, connection, sink, secret or signal.
BEFORE_NAME = (
    r"^workflow:\n  id: |^(?:connection|sink):\s+\{?name: |\b(?:connection|secret|signal): (?=\w)"
    r"|(?<![\w./])(?=db/|orders\.landed|orders\.ready)"
)


@dataclasses.dataclass
class Case:
    """What a block needs and does. It must be pushed without a warning. By default, its run and all steps succeed."""

    shows: (
        tuple[str, ...] | str
    ) = ()  # parts of the logs, outputs, requests and mails; `…` matches anything in a line
    status: str = "SUCCEEDED"
    steps: dict[str, str] = dataclasses.field(
        default_factory=dict
    )  # those with another status than SUCCEEDED
    context: str = (
        ""  # for a part of a workflow: its other keys, then `jobs:` with the jobs that come first
    )
    failing: str = ""  # a program of the example that fails
    files: dict[str, str] = dataclasses.field(
        default_factory=dict
    )  # relative to the YAML file, or as in the example
    signals: dict[str, dict] = dataclasses.field(
        default_factory=dict
    )  # sent after the push. They start a workflow that has a trigger
    before: Callable | None = None  # gets the trial before the push
    during: Callable | None = None  # gets the trial after the start, or after the push of a source


class Trial:
    def __init__(self, world, block, case, number):
        self.world = world
        self.node = world.node
        self.block = block
        self.case = case
        self.prefix = f"ex{number}-"
        self.directory = world.folder / f"example{number}"
        self.workflow_id = self.prefix + "example"
        self._connections = set()

    def run(self):
        text = self.block.text
        if self.block.kind == "foreign":
            assert self.block.reason_not_to_run, "this is not a definition, so it needs a marker"
            return
        if self.block.kind == "project":
            write_file(
                self.path("daily.yaml"),
                "tutti: 2\nworkflow: {id: sales.daily, params: {schema: sales}, jobs: [job: {id: a, type: noop}]}\n",
            )
            self.node.tutti("validate", write_file(self.path("tutti.yaml"), text).parent)
            return
        if self.block.kind == "workflow":
            text = complete_workflow(text, self.world.workflow_keys, self.case.context)
        file = self.save(text)
        if self.block.reason_not_to_run:
            self.node.tutti("validate", "--remote", file)
            return
        if self.case.before:
            self.case.before(self)
        self._provide(text)
        output = getattr(self, f"_run_{self.block.kind}")(file)
        for expected in [self.case.shows] if isinstance(self.case.shows, str) else self.case.shows:
            assert re.search(
                ".*".join(map(re.escape, expected.split("…"))), self.as_in_manual(output)
            ), f"{expected}\nis not in\n{output}"

    def localize(self, text):
        text = re.sub(PATH, lambda path: f"{self.directory}{path[0]}", text)
        text = re.sub(
            r"https?://([\w.]*example\.com)",
            rf"http://{self.world.web_address}/{self.prefix}\1",
            text,
        )
        text = re.sub(r"smtps?://[\w.:]+", f"smtp://{self.world.mail_address}", text)
        text = text.replace("@example.com", f"@{self.prefix}example.com")
        return re.sub(BEFORE_NAME, rf"\g<0>{self.prefix}", text, flags=re.MULTILINE).replace(
            self.prefix * 2, self.prefix
        )

    def as_in_manual(self, text):
        text = text.replace(f"http://{self.world.web_address}/", "https://").replace(
            str(self.directory), ""
        )
        return text.replace(self.prefix, "")

    def path(self, name):
        return self.directory / (name[1:] if name.startswith("/") else f"project/{name}")

    def save(self, text):
        return write_file(self.path("example.yaml"), self.localize(text))

    def connect(self, name, **keys):
        self._connections.add(name)
        self.node.ok("POST", "/connections", {"connection": {"name": self.prefix + name, **keys}})

    def _provide(self, text):
        """Creates the directories, programs, secrets and connections that the text names."""
        for name in re.findall(PATH, text):
            self.path(name).parent.mkdir(parents=True, exist_ok=True)
        programs = [name for name in re.findall(PATH, text) if name.startswith("/opt/")]
        for directory in re.findall(rf"working_dir: ({PATH})", text):
            self.path(directory).mkdir(exist_ok=True)
            programs += [f"{directory}/{name}" for name in re.findall(r"script: \./([\w-]+)", text)]
        for name in programs:
            write_file(
                self.path(name), FAIL_FOR_GOOD if name == self.case.failing else PRINT_ARGUMENTS
            )
        for name, content in self.case.files.items():
            write_file(self.path(name), content)
        for name in set(re.findall(r"\bsecret: ([\w/-]+)", text)):
            value = (
                self.localize(f"https://chat.example.com/{name}")
                if name.startswith("chat/")
                else SECRET
            )
            self.node.tutti(
                "secret",
                "set",
                self.prefix + name,
                "--file",
                write_file(self.directory / "secret", value),
            )
        for name in set(re.findall(r"\bconnection: (\w+)", text)) - self._connections:
            self.connect(name, **self.world.connection(name, self.directory))

    def _push(self, file):
        messages = self.node.tutti("push", file).stderr
        # The warnings about an input table depend on what the other examples on this node have written.
        expected = r"tutti: bundle |.*\[table:"
        assert re.sub(f"({expected}).*\n", "", messages) == "", messages

    def _received(self):
        return "".join(f"{line}\n" for line in self.world.received if self.prefix in line)

    def _run_workflow(self, file):
        self._push(file)
        workflow = yaml.safe_load(file.read_text())["workflow"]
        self.workflow_id = workflow["id"]
        for name, params in self.case.signals.items():
            stored = name if name.startswith("table:") else self.prefix + name
            self.node.ok(
                "POST",
                "/signals",
                {"name": stored, "params": json.loads(self.localize(json.dumps(params)))},
            )
        if not workflow.keys() & {"start_on", "signal_triggers"}:
            self.node.ok(
                "POST",
                f"/workflows/{self.workflow_id}/versions/active/actions/start",
                {
                    "initiator": {"type": "manual"},
                    "run_params": {"RUN_TS": {"type": "LONG", "value": RUN_TS}},
                },
            )
        if self.case.during:
            self.case.during(self)
        run = f"/workflows/{self.workflow_id}/instances/1/runs/1"
        status = self._wait(run)
        loops = [step for item in workflow["jobs"] for step in item.values() if "jobs" in step]
        iterations = [
            (loop["id"], loop["jobs"][0]["job"]["id"], "--status=succeeded") for loop in loops
        ]
        logs = [
            self.node.tutti("logs", self.workflow_id, 1, *words, "-o", "text")
            for words in [(), *iterations]
        ]
        output = "".join(log.stdout + log.stderr for log in logs) + json.dumps(
            self.node.get(f"{run}/outputs")["outputs"]
        )
        output += "\n" + self._received()
        steps = {
            step: state for step, state in self.step_statuses().items() if state != "SUCCEEDED"
        }
        assert (status, steps) == (self.case.status, self.case.steps), (
            output + self.node.tutti("why", self.workflow_id, 1, "-o", "text").stdout
        )
        return output

    def step_statuses(self):
        steps = self.node.get(f"/workflows/{self.workflow_id}/instances/1/runs/1/steps")
        return {step["step_id"]: step["runtime_state"]["status"] for step in steps}

    def _wait(self, run):
        """Does not wait for the retries of a step that should not have failed."""
        eventually(lambda: self.node.get(f"{run}/status"))
        deadline = time.monotonic() + PATIENCE
        while (status := self.node.get(f"{run}/status?wait_ms=1000")["status"]) in (
            "CREATED",
            "IN_PROGRESS",
        ) and time.monotonic() < deadline:
            if any(
                state in ("USER_FAILED", "PLATFORM_FAILED") and step not in self.case.steps
                for step, state in self.step_statuses().items()
            ):
                break
        return status

    def _run_template(self, file):
        self.node.tutti("template", "push", file)
        return self._run_workflow(self.save(complete_workflow(self.case.context, (), "")))

    def _run_connection(self, file):
        """Its host does not exist, so the connection is only stored."""
        self._push(file)
        written = yaml.safe_load(file.read_text())["connection"]
        assert written["url"] in self.node.tutti("connection", "list", written["name"]).stdout
        return ""

    def _run_signal(self, file):
        self._push(file)
        return self.node.tutti(
            "signal", "partitions", yaml.safe_load(file.read_text())["signal"]["name"], "-o", "text"
        ).stdout

    def _run_sink(self, file):
        self._push(file)
        self.node.tutti("sink", "test", yaml.safe_load(file.read_text())["sink"]["name"])
        return self._received()

    def _run_source(self, file):
        """Returns the params of the events. A source that polls is only tested, because its first check skips existing data."""
        source = yaml.safe_load(file.read_text())["source"]
        if "webhook" in source:
            self._push(file)
            self.case.during(self, f"/hooks/{source['signal']}")
            events = self.node.get(
                f"/signals?name={urllib.parse.quote(source['signal'], safe='')}&first=20"
            )["elements"]
        else:
            events = eventually(
                lambda: json.loads(self.node.tutti("source", "test", file).stdout)["events"]
            )
        assert events
        return json.dumps([event["params"] for event in events], sort_keys=True)

    def _run_default_params(self, file):
        """A node reads this file when it starts, so the block gets a node of its own."""
        self.node = Node(self.directory, "--default-params", file, "--shards", 1)
        try:
            return self._run_workflow(
                write_file(
                    self.path("reader.yaml"),
                    self.localize(complete_workflow(self.case.context, (), "")),
                )
            )
        finally:
            self.node.stop()
