#!/usr/bin/env python3
"""A worker for the step type `enrich` of enrich.yaml. Its arguments are nodes; it reads TUTTI_SERVER and TUTTI_TOKEN."""

import http.client
import json
import os
import sys
import threading
import time
import urllib.error
import urllib.request
from typing import Any

NODES = sys.argv[1:] or [os.environ.get("TUTTI_SERVER") or "127.0.0.1:8080"]
URLS = [(x if "://" in x else f"http://{x}").rstrip("/") + "/api/v3/workers/enrich/poll" for x in NODES]
HEADERS = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {x}"} if (x := os.getenv("TUTTI_TOKEN")) else {})
ME = {"worker": f"{os.uname().nodename}-{os.urandom(4).hex()}", "capacity": 20}
running: dict[tuple[str, int], threading.Event] = {}


def enrich(job: Any, stop: threading.Event) -> dict[str, Any]:
    stop.wait(job["params"].get("seconds", 0))  # Your work goes here.
    return {"outputs": {"full_name": job["params"]["customer"].title()}, "log": ["looked up one customer"]}


def poll(**request: Any) -> Any:
    while True:
        call = urllib.request.Request(url := URLS[0], json.dumps(ME | request).encode(), HEADERS)
        try:
            answer = json.load(urllib.request.urlopen(call, timeout=15))
            if "wait_ms" in request or answer["receipts"][0]["verdict"] != "retry":
                return answer
        except (OSError, http.client.HTTPException) as error:
            if isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code not in (408, 429):
                raise RuntimeError(error.read().decode()) from None
            print(f"{url}: {error}; trying again", flush=True)
        URLS.sort(key=url.__eq__)  # This node goes last.
        time.sleep(0.5)


def work(job: Any, stop: threading.Event) -> None:
    ticket = {"job": job["job"], "fence": job["fence"]}
    try:
        result = {"status": "succeeded"} | enrich(job, stop)
        poll(take=0, reports=[ticket | ({"status": "released"} if stop.is_set() else result)])
    except Exception as error:  # noqa: BLE001
        poll(take=0, reports=[ticket | {"status": "user_failed", "message": repr(error)[:2000]}])
    finally:
        del running[job["job"], job["fence"]]


while True:  # Each round is a heartbeat for all running jobs.
    got = poll(wait_ms=5000, reports=[{"job": job, "fence": fence} for job, fence in running.copy()])
    for one in got["stop"] + [x for x in got["receipts"] if x["verdict"] in ("stop", "refused")]:
        running.get((one["job"], one["fence"]), threading.Event()).set()
    for one in got["jobs"]:
        running[one["job"], one["fence"]] = stop = threading.Event()
        threading.Thread(target=work, args=(one, stop), daemon=True).start()
