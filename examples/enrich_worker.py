#!/usr/bin/env python3
"""A worker for the step type `enrich` of enrich.yaml. Reads TUTTI_SERVER and TUTTI_TOKEN."""

import http.client
import json
import os
import threading
import time
import urllib.request
from typing import Any

URL = os.environ.get("TUTTI_SERVER", "http://127.0.0.1:8080").rstrip("/") + "/api/v3/workers/enrich/poll"
LOGIN = {"Authorization": f"Bearer {token}"} if (token := os.environ.get("TUTTI_TOKEN")) else {}
ME = {"worker": f"{os.uname().nodename}-{os.urandom(4).hex()}", "capacity": 20}
running: dict[tuple[str, int], threading.Event] = {}


def enrich(params: Any, stop: threading.Event) -> dict[str, Any]:
    stop.wait(params.get("seconds", 0))  # Your work goes here.
    return {"outputs": {"full_name": params["customer"].title()}, "log": ["looked up one customer"]}


def poll(**request: Any) -> Any:
    call = urllib.request.Request(URL, json.dumps(ME | request).encode(), {"Content-Type": "application/json"} | LOGIN)
    while True:
        try:
            with urllib.request.urlopen(call, timeout=60) as response:
                answer = json.load(response)
            if request["take"] or answer["receipts"][0]["verdict"] != "retry":
                return answer
        except (OSError, http.client.HTTPException) as error:
            if getattr(error, "code", 0) in (400, 401, 403, 404, 413):
                raise
            print("trying again:", error, flush=True)
        time.sleep(0.5)


def work(job: str, fence: int, params: Any) -> None:
    try:
        result = enrich(params, running[job, fence]) | {"status": "succeeded"}
        result = {"status": "released"} if running[job, fence].is_set() else result
        poll(take=0, reports=[{"job": job, "fence": fence} | result])
    except Exception as error:  # noqa: BLE001
        poll(take=0, reports=[{"job": job, "fence": fence, "status": "user_failed", "message": repr(error)}])
    del running[job, fence]


while True:  # Each round is a heartbeat for all running jobs.
    got = poll(take=20, wait_ms=30000, reports=[{"job": job, "fence": fence} for job, fence in running.copy()])
    for x in got["stop"] + [x for x in got["receipts"] if x["verdict"] in ("stop", "refused")]:
        running.get((x["job"], x["fence"]), threading.Event()).set()
    for x in got["jobs"]:
        running[x["job"], x["fence"]] = threading.Event()
        threading.Thread(target=work, args=(x["job"], x["fence"], x["params"]), daemon=True).start()
