"""The commands of docs/operate/backup.md."""

import json

from blob_harness import MANUAL
from harness import eventually
from login_harness import tutti_at


def offline(folder, *words, code=0):
    """Runs a command that needs no server. Returns its JSON, or its error output."""
    done = tutti_at(folder, *words, "-o", "json", code=code)
    return done.stderr if code else json.loads(done.stdout)


def back_up(node, place, *words):
    return json.loads(node.tutti("backup", "--to", place, *words, "-o", "json").stdout)["backup"]


def restore(place, folder, *words):
    """Returns the folder, in which a node can then start."""
    folder.mkdir(exist_ok=True)
    offline(folder, "admin", "restore", "--from", place, "--data", folder / "data", *words)
    return folder


def start(node, workflow):
    return node.ok("POST", f"/workflows/{workflow}/versions/active/actions/start", MANUAL)[
        "workflow_instance_id"
    ]


def final_status(node, workflow, instance):
    def finished():
        status = node.get(
            f"/workflows/{workflow}/instances/{instance}/runs/1/status?wait_ms=10000"
        )["status"]
        return status not in ("CREATED", "IN_PROGRESS") and status

    return eventually(finished)


def backup_after(node, time_ms):
    """Waits until continuous backup covers that time, and returns its status."""

    def covering():
        state = node.get("/backups/status").get("continuous", {})
        return state.get("last_backup_time", 0) > time_ms and state

    return eventually(covering)
