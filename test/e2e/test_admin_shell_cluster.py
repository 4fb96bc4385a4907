"""The admin shell across nodes, and behind a login."""

import json
import signal

from admin_shell import ask, refusal, rows, shell, tracing
from harness import CALM_LINKS, eventually

LOOP = """workflow:
  id: etl
  owner: ana
  jobs:
    - foreach: {id: days, ranges: {i: {from: 0, to: 200}}, jobs: [{job: {id: day, type: noop}}]}
"""
COUNT = "select status, count(*) from steps where workflow = 'etl' group by 1"


def leaders(node):
    return [x["leader"] for x in ask(node, "shards")]


def test_any_node_is_reached_through_any_other(cluster):
    assert json.loads(cluster[1].tutti("admin", "shell", 3, "-e", "status").stdout)["node"] == 3
    lines = shell(cluster[2], script="status\nattach n1\nstatus\n").stdout.splitlines()
    assert [json.loads(x)["node"] for x in lines] == [3, 1]
    assert "no node 9" in refusal(cluster[0], "status", 9)
    assert "no such table" in refusal(cluster[0], "select * from nope", 2)


def test_an_actor_is_traced_at_its_leader(cluster):
    cluster[0].push(LOOP)
    leader = ask(cluster[0], "actor workflow:etl")["leader"]
    other = cluster[leader % 3]
    assert f"attach {leader}" in refusal(other, "trace workflow:etl")
    with tracing(other, "workflow:etl --max 2", leader) as traced:
        other.tutti("run", "etl")
    assert "start_run" in [x["message"] for x in traced]


def test_every_member_shows_the_load_the_queued_runs_and_the_processes_of_all(cluster, tmp_path):
    wait = f"until test -e {tmp_path}/go; do sleep 0.1; done"
    cluster[0].push(
        "workflow: {id: queued, owner: ana, run_strategy: sequential, "
        f"jobs: [job: {{id: a, type: shell, script: '{wait}'}}]}}"
    )
    for _ in range(8):
        cluster[0].tutti("run", "queued", "-d")
    shard = ask(cluster[0], "actor workflow:queued")["shard"]
    try:
        for node in cluster:
            eventually(lambda node=node: rows(node, "select actor from processes"))
            assert rows(node, "select count(*), sum(length) from queues where queue = 'runs'") == [
                (3, 7)
            ]
            found = ask(node, "shards")[shard]
            assert (found["running"], found["queued"], found["state"]) == (1, 7, "available")
            assert found["load"] > 0
            assert [x["node"] for x in ask(node, "actors workflow:queued")] == [found["leader"]]
    finally:
        (tmp_path / "go").touch()


def test_keys_and_tokens_are_not_shown(cluster):
    assert dict(rows(cluster[1], "config"))["token"] == "***"
    assert ask(cluster[1], "actor cluster")["state"]["authority_key"] == "***"
    cluster[0].ok("POST", "/cluster/tokens")
    assert rows(cluster[1], "select distinct digest from join_tokens") == [("***",)]
    assert rows(cluster[1], "select node, mode from membership") == [
        (1, "active"),
        (2, "active"),
        (3, "active"),
    ]


def test_a_lead_moves_and_a_node_is_drained(cluster):
    first = cluster[0]
    before = ask(first, "shards")[1]
    to = before["leader"] % 3 + 1
    assert ask(first, f"move 1 {to} --yes")["message"] == f"node {to} has the leadership of shard 1"
    eventually(lambda: ask(first, "shards")[1]["term"] > before["term"])
    assert "Drain node 3" in refusal(first, "drain", 3)
    ask(first, "drain --yes", 3, "--user", "ana")
    eventually(lambda: set(leaders(first)) <= {1, 2})
    assert 'shell-act act=drain user=ana from="local through node 1"' in cluster[2].log.read_text()
    assert "not active" in refusal(first, "move 1 3 --yes")
    ask(first, "uncordon 3 --yes")
    cluster.wait_until_balanced()


def test_a_dead_member_shows_as_lag_and_a_node_without_quorum_still_answers(start_cluster):
    cluster = start_cluster(timing=CALM_LINKS)
    cluster[2].stop(signal.SIGKILL)
    cluster.wait_until_balanced()
    cluster[0].push(LOOP)
    cluster[0].tutti("run", "etl")
    assert all(
        x["lag"] > 0
        for node in (1, 2)
        for x in ask(cluster[0], "shards", node)
        if x["role"] == "leader"
    )
    assert "node 3 cannot be reached" in refusal(cluster[0], "status", 3, code=5)
    cluster[1].stop(signal.SIGKILL)
    eventually(lambda: ask(cluster[0], "status")["shards_led"] == 0)
    shell(cluster[0], script="shards\nqueues\nexecutors\nlog-level debug -y\n")
    cluster.restart(1)
    cluster.restart(2)
    cluster.wait_until_whole()


def test_sql_reads_shards_of_other_nodes_or_fails_as_a_whole(start_cluster):
    first, second = nodes = start_cluster("--replicas", 1, size=2, timing=CALM_LINKS)
    nodes.wait_until_balanced()
    first.run(LOOP)
    eventually(lambda: "none" in [x["role"] for x in ask(first, "shards")])
    assert rows(first, COUNT) == rows(first, COUNT, 2) == [("SUCCEEDED", 201)]
    second.stop(signal.SIGKILL)
    assert "shard" in refusal(first, COUNT, code=5)


def test_each_command_demands_the_role_that_it_names_and_acts_are_audited(start_node):
    node = start_node("--shards", 2, "--login", "required")
    headers = {}
    for role in ("none", "view", "edit", "admin"):
        headers[role] = {
            "user": role,
            "Authorization": "Bearer "
            + ask(node, f"token create --for {role} --purpose test -o json")["token"],
        }
        if role != "none":
            ask(node, f"role grant {role} user:{role} --on cluster")
    for command in node.call("GET", "/shell/help", headers=headers["view"]).json["value"][
        "commands"
    ]:
        assert command["needs"] == "admin" or not command["acts"]
        method, path = "POST" if command["acts"] else "GET", "/shell/" + command["name"]
        assert node.call(method, path).status == 401
        for role, sent in headers.items():
            answer = node.call(method, path, headers=sent)
            if role == "admin" or (role != "none" and command["needs"] == "view"):
                assert answer.status in (200, 400, 412), (path, role)
            else:
                assert answer.status == 403, (path, role)
                assert f"{command['needs']} on cluster" in answer.json["message"]
    assert "shell-act act=compact user=admin from=127.0.0.1" in node.log.read_text()
    ask(node, "log-level warning --yes")
    eventually(lambda: "word=warning" in shell(node, "-e", "admin audit").stdout)
