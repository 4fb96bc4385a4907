"""The Helm chart and the Compose file set options that `tuttid` has. nightly_deployment.py and nightly_chart.py run them."""

import shutil
import subprocess

import pytest
import yaml
from deployment_harness import (
    CHART,
    compose_services,
    container_environment,
    helm_template,
    manifests,
    pod_environment,
)
from files_harness import Run
from harness import BIN
from isolation_harness import job


def configuration(environment):
    """The configuration that the variables give; `tuttid` ignores a variable that names no option."""
    manual = subprocess.check_output([BIN / "tuttid", "--help"], text=True)
    for name in environment:
        assert "--" + name.removeprefix("TUTTI_").lower().replace("_", "-") in manual.split()
    return subprocess.check_output(
        [BIN / "tuttid", "--print-config"], env=environment | {"TUTTI_DATA": "data"}, text=True
    )


def test_the_chart_configures_members_and_executors():
    rendered = manifests(
        "members.options.raft-log-entries=2000000",
        "members.options.sandbox=auto",
        "secretKeySecret=key",
    )
    member = configuration(pod_environment(rendered, "StatefulSet", zone="west")).splitlines()
    assert {
        'advertise = "tutti-0.tutti-members.default.svc"',
        'zone = "west"',
        "raft-log-entries = 2000000",
        "process-slots = 0",
    } <= set(member)
    assert 'sandbox = "off"' not in member
    assert 'role = "executor"' in configuration(pod_environment(rendered, "Deployment"))


@pytest.mark.parametrize(
    ("bootstrap", "options", "server"),
    [
        (True, {}, None),
        (True, {"step-relay": False}, "http://tutti.default.svc:8080"),
        (True, {"step-server": "https://tutti.example.com"}, "https://tutti.example.com"),
        (False, {}, "http://tutti.default.svc:8080"),
        (False, {"step-relay": True}, None),
    ],
)
def test_steps_get_either_the_relay_or_a_server(bootstrap, options, server):
    rendered = manifests(
        {
            "bootstrap": {"enabled": bootstrap},
            "blobStore": "database",
            "executors": {"options": options},
        }
    )
    environment = pod_environment(rendered, "Deployment")
    assert environment.get("TUTTI_STEP_SERVER") == server
    assert ("step-relay = true" in configuration(environment).splitlines()) == (server is None)


def test_the_production_profile_needs_a_shared_store_and_a_key():
    values = ("profile=production", "blobStore=s3://tutti/prod", "secretKeySecret=key")
    rendered = manifests(*values)
    assert (
        'profile = "production"'
        in configuration(pod_environment(rendered, "StatefulSet")).splitlines()
    )
    assert pod_environment(rendered, "Deployment")["TUTTI_STEP_RELAY"] == "true"
    for unsafe in ("blobStore=database", "secretKeySecret="):
        assert (
            f"so set {unsafe.partition('=')[0]}"
            in helm_template("image=tutti", *values, unsafe).stderr
        )


def test_prometheus_can_scrape_a_member_by_its_name(start_node):
    node = start_node(
        "--shards",
        1,
        "--http-allowed-hosts",
        pod_environment(manifests(), "StatefulSet")["TUTTI_HTTP_ALLOWED_HOSTS"],
    )
    for suffix in ("", ".default", ".default.svc", ".default.svc.cluster.local"):
        assert (
            node.call(
                "GET", "/metrics", headers={"Host": f"tutti-0.tutti-members{suffix}:8080"}, base=""
            ).status
            == 200
        )


def test_without_executors_the_members_run_steps():
    rendered = manifests("executors.enabled=false")
    assert "Deployment" not in {manifest["kind"] for manifest in rendered}
    assert "TUTTI_PROCESS_SLOTS" not in pod_environment(rendered, "StatefulSet")


def named(rendered, kind):
    return {
        manifest["metadata"]["name"]: manifest for manifest in rendered if manifest["kind"] == kind
    }


def test_members_that_create_pods_have_the_role_and_the_options_for_it():
    rendered = manifests(
        "members.createPods=true",
        "members.options.kubernetes-namespace=steps",
        "blobStore=s3://tutti/prod",
    )
    assert {
        'kubernetes-executor-image = "tutti"',
        'kubernetes-executor-join = "tutti.default.svc:7072"',
        'blob-store = "s3://tutti/prod"',
        'step-server = "http://tutti.default.svc:8080"',
    } <= set(configuration(pod_environment(rendered, "StatefulSet")).splitlines())
    binding = named(rendered, "RoleBinding")["tutti-pods"]
    pod = named(rendered, "StatefulSet")["tutti"]["spec"]["template"]["spec"]
    assert (binding["metadata"]["namespace"], binding["subjects"][0]["name"]) == (
        "steps",
        pod["serviceAccountName"],
    )
    assert pod["automountServiceAccountToken"]
    assert set(named(rendered, "ServiceAccount")) == {pod["serviceAccountName"]}
    assert "TUTTI_EXECUTOR_LISTEN" in pod_environment(
        manifests("members.createPods=true", "executors.enabled=false"), "StatefulSet"
    )


def test_the_pods_of_steps_get_the_template_and_the_pull_settings():
    def render(template):
        return manifests(
            {
                "imagePullSecrets": [{"name": "ours"}],
                "imagePullPolicy": "Never",
                "members": {"createPods": True, "stepPodTemplate": template},
            }
        )

    rendered = render(
        {
            "spec": {
                "imagePullSecrets": [{"name": "theirs"}],
                "securityContext": {"runAsUser": 1000680000},
            }
        }
    )
    pod = named(rendered, "StatefulSet")["tutti"]["spec"]["template"]["spec"]
    source, mount = pod["volumes"][-1]["configMap"], pod["containers"][0]["volumeMounts"][-1]
    [item] = source["items"]
    assert yaml.safe_load(named(rendered, "ConfigMap")[source["name"]]["data"][item["key"]]) == {
        "spec": {
            "imagePullSecrets": [{"name": "theirs"}, {"name": "ours"}],
            "securityContext": {"runAsUser": 1000680000},
            "initContainers": [{"name": "tutti-executor", "imagePullPolicy": "Never"}],
        }
    }
    path, other = (
        pod_environment(each, "StatefulSet")["TUTTI_KUBERNETES_POD_TEMPLATE"]
        for each in (rendered, render({}))
    )
    assert path == f"{mount['mountPath']}/{item['path']}" != other


def test_steps_inherit_the_identity_of_their_pool_and_nothing_else(start_node, monkeypatch):
    rendered = manifests(
        "executors.serviceAccountName=etl,executors.automountServiceAccountToken=true,executors.options.step-variables=OWN"
    )
    for name in ("AWS_ROLE_ARN", "KUBERNETES_SERVICE_PORT", "OWN", "PRIVATE"):
        monkeypatch.setenv(name, "set")
    node = start_node(
        "--shards",
        1,
        "--step-variables",
        pod_environment(rendered, "Deployment")["TUTTI_STEP_VARIABLES"],
    )
    run = Run(node, job('echo "$AWS_ROLE_ARN,$KUBERNETES_SERVICE_PORT,$OWN,${PRIVATE:-}"'))
    assert run.succeeded().log() == "set,set,set,\n"


def test_a_pool_inherits_from_the_default_executors():
    rendered = manifests(
        {
            "executors": {
                "replicas": 5,
                "priorityClassName": "batch",
                "options": {"labels": "eu", "log-level": "debug"},
                "serviceAccountAnnotations": {"eks.amazonaws.com/role-arn": "etl"},
                "pools": {
                    "gpu": {
                        "slots": 1,
                        "image": "cuda",
                        "drainSeconds": 7200,
                        "serviceAccountName": "trainer",
                    },
                    "small": {"replicas": 0},
                },
            }
        }
    )
    specs = {name: deployment["spec"] for name, deployment in named(rendered, "Deployment").items()}
    assert {
        name: (spec.get("replicas"), spec["template"]["spec"]["serviceAccountName"])
        for name, spec in specs.items()
    } == {
        "tutti-executors": (5, "tutti-executors"),
        "tutti-executors-gpu": (None, "trainer"),
        "tutti-executors-small": (0, "tutti-executors-small"),
    }
    assert set(named(rendered, "ServiceAccount")) == {"tutti-executors", "tutti-executors-small"}
    assert len({str(spec["selector"]) for spec in specs.values()}) == 3
    pod = specs["tutti-executors-gpu"]["template"]["spec"]
    assert (
        pod["priorityClassName"],
        pod["terminationGracePeriodSeconds"],
        pod["containers"][0]["image"],
    ) == ("batch", 7230, "cuda")
    assert {'labels = "pool=gpu,eu"', 'log-level = "debug"', "process-slots = 1"} <= set(
        configuration(container_environment(pod["containers"][0])).splitlines()
    )
    assert (
        container_environment(specs["tutti-executors-small"]["template"]["spec"]["containers"][0])[
            "TUTTI_LABELS"
        ]
        == "pool=small,eu"
    )


def test_the_usual_pod_fields_reach_members_executors_and_pools():
    pod_fields = {
        "affinity": {"podAntiAffinity": {}},
        "dnsConfig": {"searches": ["corp"]},
        "dnsPolicy": "Default",
        "hostAliases": [{"ip": "10.0.0.1"}],
        "initContainers": [{"name": "first"}],
        "priorityClassName": "high",
        "runtimeClassName": "gvisor",
        "schedulerName": "other",
        "topologySpreadConstraints": [{"maxSkew": 2}],
    }
    container_fields = {
        "envFrom": [{"secretRef": {"name": "keys"}}],
        "securityContext": {"readOnlyRootFilesystem": True},
    }
    values = (
        pod_fields
        | container_fields
        | {
            "extraContainers": [{"name": "second"}],
            "podSecurityContext": {"runAsUser": 7},
            "podAnnotations": {"note": "a: {b}"},
            "podLabels": {"team": "data", "app.kubernetes.io/name": "other"},
        }
    )
    workloads = [
        manifest["spec"]
        for manifest in manifests(
            {"members": values, "executors": values | {"pools": {"own": values}}}
        )
        if manifest["kind"] in ("StatefulSet", "Deployment")
    ]
    assert len(workloads) == 3
    for workload in workloads:
        pod = workload["template"]["spec"]
        assert workload["template"]["metadata"] == {
            "annotations": values["podAnnotations"],
            "labels": workload["selector"]["matchLabels"] | {"team": "data"},
        }
        assert pod.items() >= (pod_fields | {"securityContext": {"runAsUser": 7}}).items()
        assert pod["containers"][0].items() >= container_fields.items()
        assert pod["containers"][1:] == values["extraContainers"]
        assert pod["containers"][0]["volumeMounts"][-1] == {
            "name": pod["volumes"][-1]["name"],
            "mountPath": "/tmp",
        }


def test_the_chart_works_without_the_defaults_that_a_release_has_added(tmp_path):
    """As after `helm upgrade --reuse-values` from 0.3.0."""
    values = yaml.safe_load((CHART / "values.yaml").read_text())
    shared = (
        "replicas",
        "options",
        "env",
        "volumes",
        "volumeMounts",
        "resources",
        "nodeSelector",
        "tolerations",
    )
    old = {
        key: values[key] for key in ("image", "imagePullSecrets", "hosts", "secretKeySecret")
    } | {
        "members": {
            key: values["members"][key]
            for key in (*shared, "storage", "storageClassName", "serviceAccountName")
        },
        "executors": {
            key: values["executors"][key] for key in (*shared, "enabled", "slots", "drainSeconds")
        },
    }
    chart = shutil.copytree(CHART, tmp_path / "tutti")
    (chart / "values.yaml").write_text(yaml.dump(old))
    assert manifests(chart=chart) == manifests()


BOOTSTRAP = "image=tutti,bootstrap.enabled=true,blobStore=database"


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ("imagePullPolicy=Never", "set image"),
        ("image=tutti,members.replica=5", "replica"),
        ("image=tutti,members.replicas=65", "64"),
        ("image=tutti,bootstrap.enabled=true", "set blobStore"),
        ("image=tutti,blobStore=gs://bucket", "blobStore"),
        ("image=tutti,blobStore=/a,members.options.blob-store=/b", "both set"),
        ("image=tutti,bootstrap.restoreFrom=/a", "need bootstrap.enabled"),
        (f"{BOOTSTRAP},bootstrap.restoreAt=2h", "needs bootstrap.restoreFrom"),
        (f"{BOOTSTRAP},bootstrap.recoverFrom=tutti-3", "tutti-2"),
        ("image=tutti,executors.pools.gpu.slot=1", "slot"),
        ("image=tutti,members.stepPodTemplate.spec.hostname=a", "needs members.createPods"),
        (
            "image=tutti,executors.enabled=false,executors.pools.gpu.slots=1",
            "needs executors.enabled",
        ),
        (
            "image=tutti,members.serviceAccountName=a,members.serviceAccountAnnotations.b=c",
            "serviceAccountAnnotations",
        ),
    ],
)
def test_the_chart_rejects_bad_values(settings, message):
    done = helm_template(settings)
    assert done.returncode != 0
    assert message in done.stderr


def test_each_compose_service_advertises_its_name():
    services = compose_services()
    assert len(services) == 3
    for name, service in services.items():
        assert f'advertise = "{name}"' in configuration(service["environment"])
