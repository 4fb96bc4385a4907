"""Restores and recoveries of a cluster with work of every kind in flight, and replicas that differ."""

import ctypes
import ctypes.util
import json

import pytest
from backup_harness import back_up, final_status, offline, restore, start
from executor_harness import Executor, executor_port, make_token
from harness import Node, eventually
from login_harness import tutti_at
from secret_harness import set_secret

GATE = "until [ -e GATE ]; do sleep 0.1; done"
RETRY = "retry: {errors: 0, platform: 2, backoff: 1s}"
CHILD = f"""workflow:
  id: child
  owner: ana
  run_strategy: parallel
  dag: sequential
  jobs:
    - job: {{id: make, type: shell, script: 'seq 5000 | tee numbers', output_files: [numbers]}}
    - job:
        id: use
        type: shell
        script: 'echo started >> GATE.log; {GATE}; wc -l < numbers; test $WORD = horse-battery'
        input_files: {{numbers: make/numbers}}
        secrets: {{WORD: {{secret: word}}}}
        {RETRY}
"""
PARENT = f"""workflow:
  id: parent
  owner: ana
  jobs:
    - foreach:
        id: each
        concurrency: 2
        loop_params: {{number: [1, 2, 3]}}
        jobs: [subworkflow: {{id: sub, workflow_id: child}}]
    - while:
        id: pages
        loop_params: {{page: 1}}
        condition: page <= 2
        jobs: [job: {{id: fetch, type: shell, script: 'echo started >> GATE.log; {GATE}', params: {{'!page<long>': page + 1}}, {RETRY}}}]
    - job: {{id: sensor, type: noop, wait_for: {{landed: {{day: 1}}}}, announce: {{cleaned: {{day: 1}}}}}}
    - job: {{id: sign, approval: {{prompt: 'Ship?'}}}}
"""
DOWNSTREAM = "workflow: {id: downstream, owner: ana, start_on: {cleaned: {}}, jobs: [job: {id: work, type: noop}]}"


@pytest.fixture
def start_executor(tmp_path_factory):
    started = []

    def start_one(members, token):
        started.append(
            Executor(tmp_path_factory.mktemp("executor"), members, token, "--process-slots", 4)
        )
        return started[-1].wait_until_ready()

    yield start_one
    for executor in started:
        executor.stop()


@pytest.mark.parametrize("method", ["restore", "recover"])
def test_loops_subworkflows_signals_and_approvals_continue_in_a_new_cluster(
    start_cluster, start_executor, tmp_path, method
):
    key, gate = tmp_path / "key", tmp_path / "gate"
    key.write_text(tutti_at(tmp_path, "secret", "keygen").stdout)
    starts = tmp_path / "gate.log"
    starts.touch()
    options = ("--secret-key-file", key, "--executor-lease", "10s")
    old = start_cluster(
        *options, make_node=lambda folder, *more: Node(folder, *more, *executor_port())
    )
    token = make_token(old[0])
    executor = start_executor(list(old), token)
    try:
        set_secret(old[0], "word", "horse-battery")
        for document in (CHILD, PARENT, DOWNSTREAM):
            old[0].push(document.replace("GATE", str(gate)))
        start(old[0], "parent")
        eventually(lambda: len(starts.read_text().split()) == 3)
        eventually(lambda: old[2].get("/approvals")["elements"])
        back_up(old[1], tmp_path / "backups")
        executor.stop()
        old.stop()
    finally:
        gate.touch()

    def make_node(folder, *more):
        if folder.name == "node1" and method == "restore":
            restore(tmp_path / "backups", folder)
        elif folder.name == "node1":
            runs = offline(folder, "admin", "recover", "--from", old[2].data, "--data", "data")[
                "runs"
            ]
            assert {(run["workflow_id"], run["finding"]) for run in runs} == {
                ("parent", "in_progress"),
                ("child", "in_progress"),
            }
        return Node(folder, *more, *executor_port())

    new = start_cluster(*options, make_node=make_node)
    start_executor(list(new), token)
    assert new[2].call("POST", "/signals", {"name": "landed", "params": {"day": 1}}).status == 412
    new[2].tutti("cluster", "resume")
    new[1].tutti("signal", "send", "landed", "-p", "day=1")
    new[1].tutti("step", "approve", "parent", 1, "sign")
    assert final_status(new[0], "parent", 1) == "SUCCEEDED"
    assert final_status(new[0], "downstream", 1) == "SUCCEEDED"
    for instance in (1, 2, 3):
        assert new[1].tutti("logs", "child", instance, "use", "-o", "text").stdout == "5000\n"
        assert (
            new[1]
            .tutti("logs", "child", instance, "make", "-o", "text")
            .stdout.endswith("4999\n5000\n")
        )
    assert new[0].call("GET", "/workflows/child/instances/4/runs/1").status == 404
    assert (
        json.loads(eventually(lambda: new[0].tutti("admin", "verify", code=None).stdout))[
            "replicas"
        ]
        == 12
    )


def add_row(store, key):
    """Writes to the applied rows of a stopped node, as storage/rocks/rocks_keys.hpp describes them."""
    rocksdb = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
    error = ctypes.c_char_p()

    def call(name, *arguments):
        function = getattr(rocksdb, f"rocksdb_{name}")
        function.restype = ctypes.c_void_p
        returned = ctypes.c_void_p(function(*arguments))
        assert not error.value
        return returned

    options, handles = call("options_create"), (ctypes.c_void_p * 3)()
    database = call(
        "open_column_families",
        options,
        bytes(store),
        3,
        (ctypes.c_char_p * 3)(b"default", b"log", b"state"),
        (ctypes.c_void_p * 3)(options, options, options),
        handles,
        ctypes.byref(error),
    )
    without_wal = call("writeoptions_create")
    call("writeoptions_disable_WAL", without_wal, 1)
    # The row exists in whichever generation is the current one.
    for generation in range(4):
        row = (1).to_bytes(2) + generation.to_bytes(4) + key
        call(
            "put_cf",
            database,
            without_wal,
            ctypes.c_void_p(handles[2]),
            row,
            ctypes.c_size_t(len(row)),
            b"",
            ctypes.c_size_t(0),
            ctypes.byref(error),
        )
    for handle in handles:
        call("column_family_handle_destroy", ctypes.c_void_p(handle))
    call("close", database)


def test_verify_names_the_replica_that_differs(start_cluster):
    cluster = start_cluster()
    cluster[0].push(DOWNSTREAM)
    cluster[2].stop()
    add_row(cluster[2].data / "store", b"\xfestray")
    cluster.restart(2)
    cluster.wait_until_whole()
    cluster.wait_until_balanced()
    for node in cluster:
        done = node.tutti("admin", "verify", code=4)
        assert "shard 1: its replicas differ: node 1 and 2 versus node 3" in done.stderr
        assert "shard 0" not in done.stderr
