"""Renders the Helm chart and the Compose file with their own tools."""

import json
import subprocess

import skips
import yaml
from harness import ROOT

TOOLS = ROOT / "build/helm/bin"


def run_tool(name, *arguments):
    if not (TOOLS / name).exists():
        skips.missing_from_conda(name)
    return subprocess.run([TOOLS / name, *arguments], capture_output=True, text=True, check=False)


def helm_template(*settings):
    return run_tool("helm", "template", "tutti", ROOT / "packaging/helm/tutti", *(f"--set={each}" for each in settings))


def manifests(*settings):
    done = helm_template("image=tutti", *settings)
    assert done.returncode == 0, done.stderr
    return list(yaml.safe_load_all(done.stdout))


def pod_environment(rendered, kind, name="tutti-0", zone=""):
    """The variables of the pod of a workload, as the kubelet expands them."""
    [workload] = (manifest for manifest in rendered if manifest["kind"] == kind)
    [container] = workload["spec"]["template"]["spec"]["containers"]
    return {variable["name"]: variable["value"].replace("$(POD_NAME)", name).replace("$(POD_ZONE)", zone)
            for variable in container["env"] if "value" in variable}


def compose_services():
    done = run_tool("docker-compose", "--file", ROOT / "packaging/container/compose.yaml", "config", "--format", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["services"]
