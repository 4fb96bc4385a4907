"""The Helm chart and the Compose file set options that `tuttid` has. nightly_deployment.py runs them."""

import subprocess

import pytest
from deployment_harness import compose_services, helm_template, manifests, pod_environment
from harness import BIN


def configuration(environment):
    """The configuration that the variables give; `tuttid` ignores a variable that names no option."""
    manual = subprocess.check_output([BIN / "tuttid", "--help"], text=True)
    for name in environment:
        assert "--" + name.removeprefix("TUTTI_").lower().replace("_", "-") + " " in manual
    return subprocess.check_output([BIN / "tuttid", "--print-config"], env=environment | {"TUTTI_DATA": "data"}, text=True)


def test_the_chart_configures_members_and_executors():
    rendered = manifests("members.options.raft-log-entries=2000000", "members.options.sandbox=auto", "secretKeySecret=key")
    member = configuration(pod_environment(rendered, "StatefulSet", zone="west")).splitlines()
    assert {'advertise = "tutti-0.tutti-members.default.svc"', 'zone = "west"', "raft-log-entries = 2000000",
            "process-slots = 0"} <= set(member)
    assert 'sandbox = "off"' not in member
    assert 'role = "executor"' in configuration(pod_environment(rendered, "Deployment"))


def test_without_executors_the_members_run_steps():
    rendered = manifests("executors.enabled=false")
    assert "Deployment" not in {manifest["kind"] for manifest in rendered}
    assert "TUTTI_PROCESS_SLOTS" not in pod_environment(rendered, "StatefulSet")


@pytest.mark.parametrize(("settings", "message"), [
    ((), "set image"), (("image=tutti", "members.replica=5"), "replica"), (("image=tutti", "members.replicas=65"), "64")])
def test_the_chart_rejects_bad_values(settings, message):
    done = helm_template(*settings)
    assert done.returncode != 0
    assert message in done.stderr


def test_each_compose_service_advertises_its_name():
    services = compose_services()
    assert len(services) == 3
    for name, service in services.items():
        assert f'advertise = "{name}"' in configuration(service["environment"])
