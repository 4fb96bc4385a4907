"""A scheduler and a kubelet for one namespace of a real API server. It runs the containers of each pod in Podman, on the host's network.

It supports what the manifests of steps use: init containers, variables from values and Secrets, `emptyDir` and `hostPath` volumes, users,
read-only root file systems, memory limits, grace periods and termination messages. It reports as a kubelet does. A sidecar is not started,
but keeps its pod in the phase Running."""

import base64
import datetime
import json
import pathlib
import subprocess
import tempfile
import threading
import time
from typing import Any

from harness import eventually, free_address
from kubernetes_harness import Namespace
from pod_images import TUTTI_IMAGE, Images

Json = dict[str, Any]
# Podman's defaults exceed what some machines allow.
_LIMITS = ("--ulimit=nofile=4096", "--ulimit=nproc=4096")


def _now() -> str:
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class RunningPod(threading.Thread):
    def __init__(self, kubelet: "PodmanKubelet", manifest: Json) -> None:
        super().__init__(daemon=True)
        self.kubelet, self.manifest, self.spec = kubelet, manifest, manifest["spec"]
        self.pod_name = manifest["metadata"]["name"]
        self.path = f"{kubelet.space.path}/pods/{self.pod_name}"
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=kubelet.images.folder))
        self.volumes = self.directory / "kubernetes.io~empty-dir"
        self.states: Json = {}
        self.container = ""
        self.kill_time: float | None = None
        self.forced_end: Json = {}
        self.is_lost = False

    def terminate(self, grace_seconds: int) -> None:
        self.kill_time = self.kill_time or time.monotonic() + grace_seconds

    def kill(self, reason: str, exit_code: int) -> None:
        """All processes of the container end at once, as on a reboot or when a cgroup v2 runs out of memory."""
        self.forced_end = {"reason": reason, "exitCode": exit_code}
        self.kubelet.images.podman("kill", "--signal=KILL", self.container)

    def lose_machine(self) -> None:
        """The container ends, and the API server never learns of it."""
        self.is_lost = True
        self.kill("Unknown", 255)

    def output(self) -> str:
        return (self.directory / "output").read_text()

    def run(self) -> None:
        self.kubelet.space.api.call("POST", f"{self.path}/binding", {"metadata": {"name": self.pod_name}, "target": {"name": "machine"}})
        self._report("Pending")
        succeeded = all(self._run_container(container) for container in [*self.spec.get("initContainers", []), self.spec["containers"][0]])
        while len(self.spec["containers"]) > 1 and not self.kill_time:
            self._report("Running")
            time.sleep(1)
        self._report("Succeeded" if succeeded else "Failed")

    def _report(self, phase: str) -> None:
        def statuses(containers: list[Json]) -> list[Json]:
            return [{"name": container["name"], "image": container["image"], "imageID": "", "ready": False, "restartCount": 0,
                     "state": self.states.get(container["name"], {"waiting": {"reason": "PodInitializing"}})} for container in containers]

        if self.is_lost:
            return
        status = {"phase": phase, "initContainerStatuses": statuses(self.spec.get("initContainers", [])),
                  "containerStatuses": statuses(self.spec["containers"])}
        code, text = self.kubelet.space.api.call("PATCH", f"{self.path}/status", {"status": status})
        assert code in (200, 404), text

    def _pull(self, container: Json) -> bool:
        while self.kubelet.images.podman("image", "exists", container["image"]).returncode != 0:
            self.states[container["name"]] = {"waiting": {"reason": "ImagePullBackOff", "message": f'Back-off pulling image "{container["image"]}"'}}
            self._report("Pending")
            time.sleep(1)
            if self.kill_time:
                return False
        return not self.kill_time

    def _variable(self, entry: Json) -> str:
        if "valueFrom" not in entry:
            return str(entry.get("value", "")).replace("$$", "$")
        reference = entry["valueFrom"]["secretKeyRef"]
        secret = self.kubelet.space.api.ok("GET", f"{self.kubelet.space.path}/secrets/{reference['name']}")
        return base64.b64decode(secret["data"][reference["key"]]).decode()

    def _volume_flags(self, container: Json) -> list[str]:
        flags = []
        for mount in container.get("volumeMounts", []):
            volume = next(volume for volume in self.spec["volumes"] if volume["name"] == mount["name"])
            source = self.volumes / volume["name"]
            if "hostPath" in volume:
                source = pathlib.Path(volume["hostPath"]["path"])
            elif not source.exists():
                source.mkdir(parents=True)
                source.chmod(0o777)
            flags.append(f"--volume={source}:{mount['mountPath']}{':ro' if mount.get('readOnly') else ''}")
        return flags

    def _flags(self, container: Json) -> list[str]:
        security = self.spec.get("securityContext", {}) | container.get("securityContext", {})
        memory = container.get("resources", {}).get("limits", {}).get("memory")
        optional = {f"--user={security.get('runAsUser')}:{security.get('runAsGroup', 0)}": "runAsUser" in security,
                    "--read-only": security.get("readOnlyRootFilesystem"),
                    "--cap-drop=all": security.get("capabilities", {}).get("drop") == ["ALL"],
                    "--security-opt=no-new-privileges": security.get("allowPrivilegeEscalation") is False,
                    f"--memory={memory}".removesuffix("i").lower(): memory}
        return ["--network=host", "--pull=never", "--log-driver=none", "--http-proxy=false", "--passwd=false", "--pids-limit=-1",
                "--cgroups=no-conmon", "--read-only-tmpfs=false", *_LIMITS,
                f"--name={self.container}", f"--entrypoint={json.dumps(container['command'])}", f"--workdir={container.get('workingDir', '/')}",
                *(f"--env={entry['name']}={self._variable(entry)}" for entry in container.get("env", [])),
                *self._volume_flags(container), *(flag for flag, is_set in optional.items() if is_set)]

    def _run_container(self, container: Json) -> bool:
        if not self._pull(container):
            return False
        images, self.container = self.kubelet.images, f"{self.pod_name}-{container['name']}"
        with (self.directory / "output").open("w") as output:
            process = subprocess.Popen([*images.command, "run", "--rm", *self._flags(container), container["image"]],
                                       stdout=output, stderr=output, cwd=self.directory)
        self.states[container["name"]] = {"running": {"startedAt": _now()}}
        self._report("Running" if container in self.spec["containers"] else "Pending")
        is_signalled = False
        while process.poll() is None:
            if self.kill_time and time.monotonic() > self.kill_time:
                images.podman("kill", "--signal=KILL", self.container)
            elif self.kill_time and not is_signalled:
                is_signalled = images.podman("kill", "--signal=TERM", self.container).returncode == 0
            time.sleep(0.05)
        ended = {"exitCode": process.returncode, "reason": "Error" if process.returncode else "Completed", "finishedAt": _now()} | self.forced_end
        print(self.container, ended, self.output(), sep="\n")
        if ended["exitCode"] and container.get("terminationMessagePolicy") == "FallbackToLogsOnError":
            ended["message"] = self.output()[-2048:]
        self.states[container["name"]] = {"terminated": ended}
        return not ended["exitCode"]


class PodmanKubelet:
    def __init__(self, space: Namespace, images: Images) -> None:
        self.space, self.images = space, images
        self.pods: list[RunningPod] = []
        self.schedules = True
        self.is_reachable = True  # Otherwise it does not see deletions.
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._follow, daemon=True)
        self._thread.start()

    def node_options(self, listen: str = "", join: str = "") -> tuple[Any, ...]:
        listen = listen or free_address()
        return (*self.space.options, "--executor-listen", listen, "--kubernetes-executor-join", join or listen,
                "--kubernetes-executor-image", TUTTI_IMAGE)

    def wait_until_empty(self) -> None:
        eventually(lambda: not self.space.pods() and not self.space.api.ok("GET", f"{self.space.path}/secrets")["items"], 300)

    def stop(self) -> None:
        self._stopping.set()
        self._thread.join()
        for pod in self.pods:
            pod.kill_time = time.monotonic()
            pod.join()

    def _follow(self) -> None:
        while not self._stopping.wait(0.2):
            listed = {manifest["metadata"]["uid"]: manifest for manifest in self.space.pods()}
            for pod in self.pods:
                manifest = listed.pop(pod.manifest["metadata"]["uid"], None)
                if not self.is_reachable or pod.is_lost or (manifest and "deletionTimestamp" not in manifest["metadata"]):
                    continue
                pod.terminate(manifest["metadata"]["deletionGracePeriodSeconds"] if manifest else 2)
                if manifest and not pod.is_alive():
                    self.space.api.call("DELETE", f"{pod.path}?gracePeriodSeconds=0")
            for manifest in listed.values() if self.schedules else ():
                self.pods.append(pod := RunningPod(self, manifest))
                pod.start()
