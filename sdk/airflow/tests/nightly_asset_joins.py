"""The asset conditions that the workflow `DAG.asset-condition` evaluates."""

import uuid

from airflow_harness import make_folder, results, tutti, write
from harness import eventually
from login_harness import LoginNode
from role_harness import User

CONSUMER = """
@task
def count(triggering_asset_events):
    return sum(map(len, triggering_asset_events.values()))

with DAG(pathlib.Path(__file__).stem, schedule={}):
    count()
"""
BOTH = CONSUMER.format('Asset("left") & Asset("right")')
WIDE = CONSUMER.format(
    'AssetAll(*(AssetAny(*(Asset(x + "s" * n) for n in range(17))) for x in ("left", "right")))'
)


def send(node, *assets, prefix=""):
    for asset in assets:
        tutti(node, "signal", "send", f"{prefix}airflow/assets/{asset}", "--id", uuid.uuid4())


def await_success(node, workflow):
    path = f"/workflows/{workflow}/instances/1/runs/latest/status"
    eventually(
        lambda: node.call("GET", path).status == 200 and node.get(path)["status"] == "SUCCEEDED",
        120,
    )


def test_a_push_keeps_the_events_that_wait_in_the_workflow(node, tmp_path):
    tutti(node, "push", make_folder(tmp_path, old_join=WIDE))
    send(node, "left")
    await_success(node, "old_join.asset-condition")
    tutti(node, "push", make_folder(tmp_path, old_join=BOTH, new_join=BOTH))
    assert node.call("GET", "/workflows/new_join.asset-condition/overview").status == 404
    for asset, dag in (("right", "old_join"), ("left", "new_join")):
        send(node, asset)
        await_success(node, dag)
        assert results(node, dag) == {"count": 2}


def test_a_promotion_keeps_the_events_that_wait_in_the_workflow(node, tmp_path):
    write(
        root := make_folder(tmp_path, joined=WIDE).parent, {"tutti.yaml": "project: {name: store}"}
    )
    tutti(node, "push", root)
    make_folder(tmp_path, joined=BOTH)
    send(node, "left", prefix="store.")
    await_success(node, "store.joined.asset-condition")
    tutti(node, "push", root, "--env", "staging")
    tutti(node, "deployment", "promote", "store", "--from", "staging", "--prune")
    send(node, "right", prefix="store.")
    await_success(node, "store.joined")
    assert results(node, "store.joined") == {"count": 2}


def test_a_push_drops_the_workflow_only_if_it_can_see_that_the_dag_does_not_use_it(
    tmp_path, request
):
    request.addfinalizer((node := LoginNode(tmp_path, "--shards", 1, "--sandbox", "off")).stop)
    folder = make_folder(tmp_path / "repository", joined=BOTH)
    tutti(
        node,
        "push",
        folder,
        TUTTI_TOKEN=User(
            node, "ana", "edit workflow:joined", "run secret:airflow/*", "run signal:airflow/*"
        ).token,
    )
    assert node.call("GET", "/workflows/joined.asset-condition/overview").status == 404
    write(folder.parent, {"tutti.yaml": "project: {name: shop}"})
    tutti(node, "push", folder.parent)
    tutti(node, "push", folder.parent, "--env", "seeing")
    tutti(
        node,
        "push",
        folder.parent,
        "--env",
        "blind",
        TUTTI_TOKEN=User(node, "bob", "edit project:shop@blind").token,
        TUTTI_USER="bob",
    )
    assert [
        node.call("GET", f"/workflows/env--shop--{env}.shop.joined.asset-condition/overview").status
        for env in ("seeing", "blind")
    ] == [404, 200]


def test_a_condition_can_have_many_alternatives(node, tmp_path):
    tutti(
        node,
        "push",
        make_folder(
            tmp_path,
            wide=CONSUMER.format(
                'AssetAll(*(AssetAny(*(Asset(f"{x}{n}") for n in range(17))) for x in "pq"))'
            ),
        ),
    )
    send(node, "p3", "q16")
    await_success(node, "wide")
    assert results(node, "wide") == {"count": 2}
