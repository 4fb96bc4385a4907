"""Nodes whose steps run in pods: a real API server, and a kubelet on Podman."""

import contextlib
import json
import pathlib
from collections.abc import Iterator
from typing import Any

from files_harness import Run
from harness import PATIENCE, eventually
from isolation_harness import job
from kubernetes_harness import Kubernetes, Namespace, running_kubernetes
from pod_images import SHELL_IMAGE, Images, local_images
from podman_kubelet import PodmanKubelet

ONE_RETRY = {"errors": 0, "platform": 1, "backoff": "1s"}


@contextlib.contextmanager
def running_platform(folder: pathlib.Path, *programs: str) -> Iterator[tuple[Kubernetes, Images]]:
    """`programs` are those that Tutti's image has beside the executor."""
    with running_kubernetes(folder) as api, local_images(("tuttid", "tutti-step", *programs)) as images:
        yield api, images


@contextlib.contextmanager
def running_kubelet(platform: tuple[Kubernetes, Images], labels: dict[str, str] | None = None) -> Iterator[PodmanKubelet]:
    """For a new namespace with these labels."""
    api, images = platform
    kubelet = PodmanKubelet(Namespace(api, labels), images)
    try:
        yield kubelet
    finally:
        kubelet.stop()


def pod_job(script: str, name: str = "a", pod: dict[str, Any] | None = None, **keys: Any) -> Any:
    return job(script, name, kubernetes={"image": SHELL_IMAGE} | (pod or {}), **keys)


def wait_for_log(run: Run, text: str, step: str = "a") -> None:
    def has_text() -> bool:
        assert run.node.get(f"{run.path}/status?wait_ms=500")["status"] in ("CREATED", "IN_PROGRESS"), run.why(step)
        return text in run.log(step)

    eventually(has_text, PATIENCE)


def attempt_of(run: Run, number: int = 1, step: str = "a") -> Any:
    return run.node.get(f"/workflows/{run.name}/instances/{run.instance}/runs/1/steps/{step}/attempts/{number}")


def result_of(run: Run, number: int = 1) -> tuple[str, str]:
    """Waits for the end of an attempt; returns its status and its timeline."""
    ended = eventually(lambda: (attempt := attempt_of(run, number))["runtime_state"].get("end_time") and attempt, PATIENCE)
    return ended["runtime_state"]["status"], json.dumps(ended["timeline"])
