"""docs/operate/settings.md"""

import json
import re
import subprocess
import time

import pytest
from admin_shell import rows
from backup_harness import back_up, final_status, offline, start
from clock_harness import Clock
from harness import BIN, CALM_LINKS, PATIENCE, Node, eventually, free_address
from secret_harness import set_secret

OPTION = re.compile(
    r"^  --(\S+).*\n.*\n +Allowed: (.+)\. Default: (.+)\. Variable: .*\n +Scope: (.+)\.$",
    re.MULTILINE,
)
OPTIONS = {
    name: rest
    for name, *rest in OPTION.findall(
        subprocess.check_output([BIN / "tuttid", "--help"], text=True)
    )
}
SETTINGS = [name for name, (_, _, scope) in OPTIONS.items() if scope.startswith("cluster")]
CLOSED = free_address()
# For the options that do not accept every string, or that a test observes.
SAMPLES = {
    "oidc-issuer": f"http://{CLOSED}",
    "oidc-required-claims": "hd=example.com",
    "oidc-scopes": "openid",
    "identity-issuer": f"http://{CLOSED}/id",
    "public-url": f"http://{CLOSED}/ui",
    "owner-weights": "ana=3",
    "smtp-relay": f"smtp://{CLOSED}",
    "mail-from": "ops@example.com",
    "kubernetes-pod-fields": "spec.nodeSelector",
    "blob-store": "s3://bucket/values",
    "s3-endpoint": f"http://{CLOSED}",
    "s3-encryption": "aws:kms",
    "steps-max": "1",
    "request-body-max": "64KB",
}
TWO_STEPS = "workflow: {id: two, owner: ana, jobs: [{job: {id: a, type: noop}}, {job: {id: b, type: noop}}]}"


def sample(name):
    """A valid value other than the default."""
    allowed, default, _ = OPTIONS[name]
    if name in SAMPLES or allowed == "a string":
        return SAMPLES.get(name, "sample")
    values = (
        allowed.split()[-1].split("..")[::-1]
        if ".." in allowed
        else re.split(", | or ", allowed.removeprefix("one of "))
    )
    return next(value for value in values if value != default)


def in_effect(node):
    return dict(rows(node, "config"))


def problems(node):
    return [
        item["message"] for item in node.get("/attention")["elements"] if item["kind"] == "setting"
    ]


def change(node, values):
    return node.call(
        "POST", "/cluster/settings/changes", {"values": values, "allow_deletion": True}
    )


def as_admin(node, *words, code=0):
    return node.tutti("-s", f"unix:{node.data}/admin.sock", *words, code=code)


@pytest.fixture(scope="module")
def joined(tmp_path_factory):
    """A member without any cluster option, whose founder has them all."""
    folder = tmp_path_factory.mktemp("founder")
    (folder / "keys").write_text("[default]\naws_access_key_id = id\naws_secret_access_key = key\n")
    own = ("--s3-credentials-file", folder / "keys", "--sandbox", "off", *CALM_LINKS)
    link = free_address()
    nodes = [
        Node(
            folder,
            "--shards",
            1,
            "--listen",
            link,
            "--backup-to",
            folder / "backups",
            *own,
            *(f"--{name}={sample(name)}" for name in SETTINGS),
        )
    ]
    try:
        token = as_admin(nodes[0], "node", "token", "-o", "text").stdout.strip()
        nodes.append(
            Node(
                tmp_path_factory.mktemp("joined"),
                "--listen",
                free_address(),
                "--join",
                link,
                "--token",
                token,
                *own,
            )
        )
        yield nodes[1]
    finally:
        for node in nodes:
            node.stop()


def test_a_new_member_starts_with_every_cluster_setting(joined):
    assert len(SETTINGS) > 50
    options = in_effect(joined)
    expected = {name: sample(name) for name in SETTINGS}
    # The admin shell masks one value.
    assert {name: options[name] for name in SETTINGS} == expected | {"s3-kms-key": "***"}
    listed = json.loads(as_admin(joined, "cluster", "settings", "-o", "json").stdout)
    assert {
        one["name"]: one["members"][1]["value"] for one in listed["elements"] if one["members"]
    } == expected
    assert listed["warnings"] == []
    log = joined.log.read_text()
    assert "restarting" not in log
    assert "settings-applied" not in log
    assert f"{CLOSED}/bucket/values" in log
    assert joined.call("GET", "/workflows").status == 401
    assert joined.call("POST", "/workflows", "x" * 66_000).status == 413
    assert joined.call("GET", "/.well-known/openid-configuration", base="").json[
        "issuer"
    ] == sample("identity-issuer")
    as_admin(joined, "push", joined.file(TWO_STEPS), code=4)


def test_each_scope_takes_effect_when_the_reference_says(start_node):
    node = start_node("--shards", 1)
    node.push(TWO_STEPS)
    before = in_effect(node)
    live = {name: sample(name) for name in SETTINGS if OPTIONS[name][2] == "cluster"}
    later = {name: sample(name) for name in SETTINGS if OPTIONS[name][2] == "cluster, restart"}
    for name in OPTIONS.keys() - live.keys() - later.keys():
        assert change(node, {name: before[name]}).status == 400, name
    assert len(change(node, live | later).json["warnings"]) == len(later)
    assert in_effect(node) == before | live
    node.tutti("push", node.file(TWO_STEPS), code=4)
    node.stop()
    node = start_node(folder=node.folder)
    assert in_effect(node).items() >= (live | later).items()
    assert problems(node) == []


def test_a_running_member_enforces_a_limit_that_another_has_set(start_cluster):
    cluster = start_cluster("--shards", 1, size=2)
    noop = {"job": {"id": "a", "type": "noop"}}

    def loop(name, body):
        return {"foreach": {"id": name, "loop_params": {name: [1, 2]}, "jobs": [body]}}

    def run(name, job):
        text = json.dumps(
            {"workflow": {"id": name, "owner": "ana", "params": {"extra": 0}, "jobs": [job]}}
        )
        return cluster[0].run(text, "-p", "extra=1", code=None)

    long = {"job": noop["job"] | {"params": {"text": "x" * 2000}}}
    for name, value, job in (
        ("definition-max-bytes", "1KB", long),
        ("params-max-chars", 1000, long),
        ("run-params-max", 0, noop),
        ("foreach-iterations-max", 1, loop("i", noop)),
        ("leaf-steps-max", 1, loop("i", noop)),
        ("nesting-depth-max", 2, loop("i", loop("j", loop("k", noop)))),
    ):
        cluster[0].tutti(
            "cluster", "unset", *(one for one in SETTINGS if OPTIONS[one][2] == "cluster")
        )
        assert (done := run(f"{name}-before", job)).returncode == 0, done
        assert change(cluster[1], {name: value}).status == 200
        eventually(lambda name=name, value=value: in_effect(cluster[0])[name] == str(value))
        assert run(f"{name}-after", job).returncode in (1, 4), name


def test_a_change_is_validated_confirmed_and_audited(start_node):
    node = start_node("--shards", 1)
    for argument, message in {
        "run-retension=1d": "did you mean 'run-retention'",
        "steps-max=0": "an integer in 1..100000",
        "owner-weights=a": "owner-weights",
        "public-url=x": "must be a URL",
        "public-url=https://a:b@c": "must not contain a login",
        "run-retention=1d": "--force",
    }.items():
        assert (
            message
            in node.tutti("cluster", "set", "mail-from=a@example.com", argument, code=4).stderr
        )
    assert not any(one["customized"] for one in node.get("/cluster/settings")["elements"])
    node.run(TWO_STEPS)
    node.run(TWO_STEPS)
    assert (
        "set by ana"
        in node.tutti(
            "cluster", "set", "runs-kept-max=1", "audit=off", "--force", "-o", "text"
        ).stdout
    )
    eventually(lambda: node.call("GET", "/workflows/two/instances/1/runs/1").status == 404)
    node.tutti("cluster", "unset", "runs-kept-max")
    assert 'runs-kept-max="0 -> 1"' in node.get("/audit")["elements"][0]["detail"]


def test_a_single_node_follows_its_flags_even_if_its_copy_is_damaged(start_node):
    node = start_node(
        "--shards", 1, "--run-retention", "999d", "--http-step-hosts", "localhost", "--steps-max", 5
    )
    node.tutti("cluster", "set", "environment=prod")
    node.stop()
    saved = node.data / "settings"
    saved.write_bytes(saved.read_bytes().replace(b"prod", b"prud"))
    node = start_node("--steps-max", 7, folder=node.folder)
    assert (
        in_effect(node).items()
        >= {
            "run-retention": "0s",
            "http-step-hosts": "",
            "steps-max": "7",
            "environment": "prod",
        }.items()
    )
    assert problems(node) == []


@pytest.mark.nightly
def test_members_without_options_keep_history_and_files(start_cluster, tmp_path):
    policy = ("--run-retention", "999d", "--blob-store", tmp_path / "blobs")
    names = [f"old{number}" for number in range(6)]

    def make_node(folder, *options):
        if "--join" in options:
            return Node(folder, *options)
        past = Node(
            folder,
            "--shards",
            4,
            *policy,
            prefix=Clock(tmp_path).prefix(time.time() - 100 * 86_400),
        )
        try:
            for name in names * 2:
                past.run(TWO_STEPS.replace("two", name))
        finally:
            past.stop()
        return Node(folder, *options, *policy)

    cluster = start_cluster(make_node=make_node)
    node = cluster.add("--labels", "new")
    cluster.wait_until_whole()
    cluster.wait_until_balanced()
    node.run(
        "workflow: {id: train, owner: ana, jobs: [{job: {id: a, type: shell, script: head -c 5000000 /dev/zero > model.bin,"
        " output_files: [model.bin], node_labels: [new]}}]}"
    )
    assert "model.bin" in cluster[0].tutti("run", "files", "train", 1).stdout
    # Once the surplus run has gone, a sweep has judged the next one, which is old too.
    node.tutti("cluster", "set", "runs-kept-max=2", "--force")
    for name in names:
        assert final_status(node, name, start(node, name)) == "SUCCEEDED"
        eventually(
            lambda name=name: (
                node.call("GET", f"/workflows/{name}/instances/1/runs/1").status == 404
            )
        )
        assert final_status(node, name, 2) == "SUCCEEDED"
    assert problems(node) == []


def test_a_shorter_signal_retention_reaches_an_idle_signal(start_node):
    node = start_node("--shards", 1)
    for number in range(11):
        node.ok("POST", "/signals", {"name": "idle", "params": {"number": number}})
    assert node.get("/signals/idle/instances/1")["seq_id"] == 1
    node.tutti("cluster", "set", "signal-retention=1s", "--force")
    eventually(lambda: node.call("GET", "/signals/idle/instances/1").body == b"")


def test_a_member_that_missed_a_change_waits_for_the_cluster(start_cluster):
    cluster = start_cluster("--shards", 1, size=2)
    cluster[0].tutti("cluster", "set", "run-retention=999d", "dead-after=1h", "--force")
    cluster[1].stop()
    shown = cluster[0].tutti("cluster", "set", "request-body-max=64KB", "-o", "text").stdout
    assert "the new value of request-body-max takes effect after a restart" in shown
    eventually(
        lambda: (
            problems(cluster[0])
            == ["on node 1, the new value of request-body-max takes effect after a restart"]
        )
    )
    assert "on node 1, the new value" in cluster[0].tutti("admin", "doctor", code=None).stdout
    cluster[0].stop()
    cluster[1].options += ("--steps-max", 5)
    late = cluster.restart(1)
    assert in_effect(late)["run-retention"] == "999d"
    assert (
        b"has not read the cluster settings"
        in late.call_once("POST", "/api/v3/workflows", {}, None).body
    )
    first = cluster.restart(0)
    eventually(
        lambda: (
            [message.split(";")[0] for message in problems(first)]
            == ["on node 2, the option steps-max overrides the cluster's value"]
        )
    )
    eventually(lambda: late.tutti("cluster", "settings", code=None).returncode == 0)
    assert late.call("POST", "/workflows", "x" * 66_000).status == 413
    assert late.get("/cluster")["settings"]["dead_after_ms"] == 3_600_000


def test_an_option_that_lacks_its_setting_is_a_usage_error(start_node):
    node = start_node("--shards", 1, "--listen", free_address())
    node.stop()
    done = subprocess.run(
        [*node.process.args, "--s3-region", "eu-west-1"],
        capture_output=True,
        timeout=PATIENCE,
        check=False,
    )
    assert (done.returncode, b"s3-region" in done.stderr) == (2, True)


def test_a_restore_keeps_the_policy_names_its_keys_and_leaves_the_stores_alone(
    start_node, tmp_path
):
    original = start_node(
        "--shards",
        1,
        "--run-retention",
        "999d",
        "--blob-store",
        tmp_path / "blobs",
        "--backup-to",
        tmp_path / "continuous",
    )
    set_secret(original, "password", "creates the key")
    (key,) = original.get("/cluster/settings")["secret_key_ids"]
    back_up(original, tmp_path / "backup")
    summary = offline(
        tmp_path, "admin", "restore", "--from", tmp_path / "backup", "--data", tmp_path / "data"
    )
    assert (summary["settings"], summary["secret_key_ids"]) == ({"run-retention": "999d"}, [key])
    assert summary["omitted_settings"] == {"blob-store": str(tmp_path / "blobs")}
    copy = start_node("--listen", free_address(), folder=tmp_path)
    assert (
        in_effect(copy).items()
        >= {"run-retention": "999d", "blob-store": "", "backup-to": ""}.items()
    )
    assert (
        f"{key}, which is MISSING"
        in copy.tutti("cluster", "resume", "--dry-run", "-o", "text").stdout
    )
    assert key in problems(copy)[0]
    (copy.data / "secret.key").hardlink_to(original.data / "secret.key")
    eventually(lambda: problems(copy) == [])


def test_a_restored_cluster_keeps_its_replicas_unless_an_option_replaces_them(start_node, tmp_path):
    original = start_node("--shards", 1, "--listen", free_address(), "--dead-after", "1h")
    original.tutti("cluster", "set", "replicas=5")
    back_up(original, tmp_path / "backup")
    summary = offline(
        tmp_path, "admin", "restore", "--from", tmp_path / "backup", "--data", tmp_path / "data"
    )
    assert summary["settings"].items() >= {"replicas": "5", "dead-after": "1h"}.items()
    copy = start_node("--listen", free_address(), "--dead-after", "2h", folder=tmp_path)
    assert copy.get("/cluster")["settings"] == {"replicas": 5, "dead_after_ms": 7_200_000}


def test_a_member_without_default_params_uses_those_of_the_cluster(start_cluster, tmp_path):
    file = tmp_path / "defaults.yaml"
    # The comment makes the file larger than one record.
    file.write_text("# " + "x" * 300_000 + "\nworkflow: {TEAM: {type: STRING, value: data}}")
    cluster = start_cluster(size=1)
    founder = cluster[0]
    cluster.add("--default-params", file)
    eventually(lambda: "default-params-adopted" in founder.log.read_text())
    newcomer = cluster.add("--notebook-ignore-image=true")
    cluster.wait_until_whole()
    cluster.wait_until_balanced()
    newcomer.push("workflow: {id: w, owner: ana, jobs: [{job: {id: a, type: noop}}]}")
    for number in range(1, 13):
        newcomer.tutti("run", "w")
        run = newcomer.get(f"/workflows/w/instances/{number}/runs/1")
        assert run["params"]["TEAM"]["evaluated_result"] == "data"
    assert "node 3 lacks the option default-params" in founder.tutti("cluster", "settings").stdout
    [problem] = eventually(lambda: problems(founder))
    assert problem.startswith("on node 3, notebook-ignore-image differs")


@pytest.mark.parametrize("has_empty_file", [False, True])
@pytest.mark.sample(has_empty_file=[True])
def test_default_params_end_everywhere_with_the_last_file(start_cluster, tmp_path, has_empty_file):
    file = tmp_path / "defaults.yaml"
    file.write_text("workflow: {TEAM: {type: STRING, value: data}}")
    cluster = start_cluster(size=2)
    founder = cluster[0]
    holder = cluster.add("--default-params", file)
    eventually(lambda: "default-params-adopted" in founder.log.read_text())
    cluster.wait_until_whole()
    founder.push("workflow: {id: w, owner: ana, jobs: [{job: {id: a, type: noop}}]}")
    holder.stop()
    file.write_text("")
    options = [x for x in holder.options if has_empty_file or x not in ("--default-params", file)]
    cluster[2] = Node(holder.folder, *options)
    eventually(lambda: all(x.log.read_text().count("params-adopted") == 2 for x in cluster[:2]))
    for number in range(1, 7):
        founder.tutti("run", "w")
        assert "TEAM" not in founder.get(f"/workflows/w/instances/{number}/runs/1")["params"]
    assert problems(founder) == []
