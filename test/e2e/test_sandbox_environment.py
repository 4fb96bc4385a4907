"""What a step finds of its account and its limits in a sandbox."""

import pytest
from harness import Node
from isolation_harness import RULES, Step, need_cgroup, need_namespaces


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    need_namespaces()
    started = Node(
        tmp_path_factory.mktemp("sandbox"), "--run-as", RULES, "--shards", 1, "--podman", "none"
    )
    yield started
    started.stop()


def test_a_uid_without_an_entry_gets_a_name(node):
    script = """set -e; whoami; id -gn; getent passwd $(id -u) | cut -d: -f6; getent passwd root | cut -d: -f3
        ! test -w /etc/passwd"""
    assert Step(node, script, "bob").output().split() == ["tutti", "tutti", "/step/work", "0"]
    assert Step(node, "whoami; grep -c ^daemon: /etc/passwd", "eve").output().split() == [
        "daemon",
        "1",
    ]


def test_a_step_that_owns_the_cgroups_sees_only_its_own_and_cannot_change_it(node):
    parent = need_cgroup("memory")
    script = f"""cd {parent}/tutti-$TUTTI_STEP_UUID; file=$(ls memory.max memory.limit_in_bytes 2> /dev/null || true)
        cat $file; ls .. | wc -l; test -w $file || test -w .. || echo read-only"""
    step = Step(node, script, "boss", run_as="root", sandbox={"memory_mb": 64})
    assert step.output().split() == [str(64 << 20), "1", "read-only"]
