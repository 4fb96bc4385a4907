"""Lets a test act as the process of a dynamic step."""

import json
import uuid

from harness import eventually
from login_harness import bearer


def typed(value):
    if isinstance(value, dict):
        return {"type": "MAP", "value": {name: typed(entry) for name, entry in value.items()}}
    return {
        "type": {str: "STRING", bool: "BOOLEAN", list: "STRING_ARRAY"}[type(value)],
        "value": value,
    }


def call_of(key, kind="NoOp", params=None, **fields):
    step = {
        "id": key,
        "type": kind,
        "params": typed(params or {})["value"],
        "retry_policy": {"total_retry_limit": 0},
    }
    return {"key": key, "location": "flow.py:7", "definition": {"step": step | fields}}


def shell_call(key, script, **fields):
    return call_of(key, "Shell", {"script": script.replace("$", "$$")}, **fields)


class Driver:
    """The real process hands its variables over in a file, and exits when that file is gone."""

    def __init__(self, node, **settings):
        self.node = node
        self.file = node.folder / f"driver-{uuid.uuid4()}"
        command = (
            f"printenv TUTTI_CALLS_PATH TUTTI_DRIVER_UUID TUTTI_TOKEN > {self.file}.new; mv {self.file}.new {self.file}; "
            f"timeout 120 sh -c 'while [ -e {self.file} ]; do sleep 0.1; done'"
        )
        python = {
            "function": "subprocess:getoutput",
            "args": {"cmd": command},
            "dynamic": True,
        } | settings
        self.step = call_of("main", "Python", {"python": python})["definition"]

    def start(self, name, params=None, **properties):
        self.node.ok(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"} | properties,
                "workflow": {"id": name, "params": params or {}, "steps": [self.step]},
            },
        )
        return self.start_pushed(name)

    def start_pushed(self, name):
        self.node.ok(
            "POST",
            f"/workflows/{name}/versions/active/actions/start",
            {"initiator": {"type": "MANUAL"}},
        )
        return self.attach()

    def attach(self):
        eventually(self.file.exists)
        path, self.uuid, *token = self.file.read_text().split()
        self.path = path.removeprefix("/api/v3")
        self.headers = bearer(token[0]) if token else {}
        return self

    def submit(self, *calls):
        return self.node.call(
            "POST", f"{self.path}/calls", {"driver_uuid": self.uuid, "calls": calls}, self.headers
        )

    def rejection(self, *calls, status=400):
        response = self.submit(*calls)
        assert response.status == status, (calls[-1], response.body)
        return json.dumps(response.json)

    def run(self, *calls):
        """Returns their completions."""
        self.submit(*calls).require_success()
        found, after = {}, 0
        while not all(call["key"] in found for call in calls):
            page = self.node.call(
                "GET", f"{self.path}/completions?after={after}&wait_ms=60000", None, self.headers
            ).json
            assert page["next"] > after
            found |= {entry["key"]: entry for entry in page["completions"]}
            after = page["next"]
        return [found[call["key"]] for call in calls]

    def finish(self):
        self.file.unlink()
        return self.node.get(self.path.removesuffix("/steps/main") + "/status?wait_ms=60000")[
            "status"
        ]
