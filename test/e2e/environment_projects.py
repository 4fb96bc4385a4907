"""Generates projects whose steps record the param `schema`, which reaches them in many ways."""

import json
import random

PYTHON = """import tutti

@tutti.step
def record(label: str, schema: str = {value!r}) -> None:
    with open({log!r}, "a") as file:
        file.write(label + " " + schema + "\\n")

@tutti.workflow(id="{name}_child")
def child(label: str, schema: str = {value!r}) -> None:
    record(label, schema)

@tutti.workflow(id="{name}", dynamic={dynamic})
def flow(schema: str = {value!r}) -> None:
    {calls}
"""


class GeneratedProject:
    """The same seed gives the same steps, whatever the name and the value. `shared` has the files of another project."""

    def __init__(self, seed, name, value, log, count, python_count):
        self.dice, self.name, self.value, self.log = random.Random(seed), name, value, str(log)
        self.files, self.shared, self.number = {}, {}, 0
        self.roots = {}  # By ID: whether a step computes the value from something that is no declared param.
        for index in range(count + python_count):
            self.hides_value = False
            root = (
                self.workflow(self.files, 2)
                if index < count
                else self.python(dynamic=index % 2 == 0)
            )
            self.roots[root] = self.hides_value

    def label(self):
        self.number += 1
        return f"r{len(self.roots)}n{self.number}"

    def add(self, files, document_of):
        name = f"{self.name}{'_shared' if files is self.shared else ''}.{self.label()}"
        files[f"{name}.yaml"] = "".join(
            f"{key}: {json.dumps(value)}\n" for key, value in document_of(name).items()
        )
        return name

    def script(self):
        return f"echo {self.label()} ${{schema}} >> {self.log}"

    def arguments(self, in_scope, has_default):
        if self.dice.random() < 0.03:
            self.hides_value = True
            return {"other": self.value, "schema": "${other}"}
        return self.dice.choice(
            [{"schema": self.value}]
            + [{}] * 2 * (in_scope or has_default)
            + [{"schema": "${schema}_x"}] * in_scope
        )

    def shell(self, in_scope):
        return {"type": "shell", "params": self.arguments(in_scope, False), "script": self.script()}

    def job_template(self, files):
        params = {
            name: {"type": "STRING", "value": value}
            for name, value in (("schema", self.value), ("script", self.script()))
        }
        return self.add(
            files,
            lambda name: {
                "owner": "a",
                "status": "stable",
                "support": "a",
                "definition": {"job_type": name, "step_type": "Shell", "params": params},
            },
        )

    def template_with_jobs(self, files):
        jobs = [{"job": {"id": self.label(), **self.shell(True)}} for _ in range(2)]
        return self.add(
            files,
            lambda name: {
                "tutti": 2,
                "template": {
                    "id": name,
                    "params": {"schema": self.value, "other": ""},
                    "jobs": jobs,
                },
            },
        )

    def step(self, files, depth, in_scope):
        kind = self.dice.choice(
            ["shell", "job_template", "template_with_jobs"]
            + ["subworkflow", "foreach"] * (depth > 0)
        )
        step, owner = {"id": self.label()}, self.dice.choice([files, self.shared])
        if kind == "shell":
            return {"job": step | self.shell(in_scope)}
        if kind == "foreach":
            return {
                kind: step
                | {
                    "loop_params": {step["id"] + "i": [1]},
                    "jobs": [self.step(files, depth - 1, in_scope)],
                }
            }
        step["params"] = self.arguments(in_scope, True)
        if kind == "subworkflow":
            return {
                kind: step
                | {
                    "workflow_id": self.workflow(owner, depth - 1),
                    "explicit_params": self.dice.random() < 0.5,
                }
            }
        unpassed = [name for name in ("schema", "other") if name not in step["params"]]
        if kind == "template_with_jobs" and unpassed:
            step["params"] = step["params"] | {"tutti_defaults": unpassed}
        return {"job": step | {"type": getattr(self, kind)(owner)}}

    def workflow(self, files, depth):
        declares = depth < 2 or self.dice.random() < 0.5
        keys = {
            "params": {"other": ""} | ({"schema": self.value} if declares else {}),
            "jobs": [self.step(files, depth, declares) for _ in range(2)],
        }
        if (
            files is self.files and self.dice.random() < 0.4
        ):  # The workflow of another project runs as a trial, which has no hooks.
            keys["on_exit"] = {"job": self.shell(declares)}
        return self.add(files, lambda name: {"tutti": 2, "workflow": {"id": name, **keys}})

    def python(self, dynamic):
        self.hides_value = dynamic and self.dice.random() < 0.3
        forms = ["", ", schema", ", 'x_' + schema"] + [f", {self.value!r}"] * (
            not dynamic or self.hides_value
        )
        calls = "; ".join(
            f"{self.dice.choice(['record', 'record', 'child'])}({self.label()!r}{form})"
            for form in forms
        )
        module = self.label()
        self.files[f"{module}.py"] = PYTHON.format(
            name=f"{self.name}.{module}",
            value=self.value,
            log=self.log,
            dynamic=dynamic,
            calls=calls,
        )
        return f"{self.name}.{module}"
