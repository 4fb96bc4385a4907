"""Steps with `@kubernetes` in pods, with an S3 datastore and `@pypi`."""

import pathlib
import shutil

from harness import Node
from metaflow_harness import AWS, AWS_SECRETS, PYTHON, s3_variables
from nightly_production import micromamba  # noqa: F401
from pod_harness import running_kubelet, running_platform
from pod_images import libraries_of


def make_image(images, search_path):
    """Metaflow's installer runs these programs."""
    programs = [shutil.which(name, path=search_path) for name in ("micromamba", "bash", "mktemp", "rm", "uname")]
    images.make_with_python("localhost/metaflow", pathlib.Path(PYTHON), [*programs, *libraries_of(programs)], search_path)


def test_a_flow_runs_its_kubernetes_steps_in_pods(command, micromamba, minio, monkeypatch, tmp_path):  # noqa: F811
    with running_platform(tmp_path) as platform, running_kubelet(platform) as kubelet:
        make_image(kubelet.images, micromamba["PATH"])
        node = Node(tmp_path, *kubelet.node_options())
        try:
            for name, value in (micromamba | s3_variables(minio) | {"METAFLOW_ENVIRONMENT": "pypi", "TUTTI_SERVER": node.url}).items():
                monkeypatch.setenv(name, value)
            for name, value in AWS.items():
                node.ok("PUT", f"/secrets?name=aws/{name}", {"value": value})
            command("in_pods.py", "create", "--pods", *(f"--secret={entry}" for entry in AWS_SECRETS))
            node.tutti("run", "InPods", "--detach")
            while (status := node.get("/workflows/InPods/instances/1/runs/1/status?wait_ms=30000")["status"]) in ("CREATED", "IN_PROGRESS"):
                pass
            assert status == "SUCCEEDED", node.tutti("errors", "InPods", "latest", "-o", "text", code=None).stdout
            assert node.tutti("logs", "InPods", "1", "end").stdout == "True False True 2.0.0\n"
            first, _ = kubelet.pods
            resources = first.spec["containers"][0]["resources"]
            assert (resources["requests"]["cpu"], resources["requests"]["memory"], resources["limits"]["nvidia.com/gpu"]) == ("2", "1024M", "1")
            assert first.spec["nodeSelector"] == {"pool": "big"}
            kubelet.wait_until_empty()
        finally:
            node.stop()
