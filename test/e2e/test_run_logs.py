"""The logs of a whole run."""

import pytest
from harness import Node
from operations_harness import push, shell, start, summary


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def logs(node):
    push(
        node,
        "logged",
        shell("Extract", "echo one; echo two"),
        shell("load", "echo ValueError: Three >&2"),
    )
    instance = start(node, "logged")
    summary(node, instance, status="SUCCEEDED")
    return f"{instance}/runs/latest/logs"


def test_all_lines_come_in_the_order_of_their_times(node, logs):
    lines = node.get(logs)["lines"]
    assert sorted(x["text"] for x in lines) == ["ValueError: Three", "one", "two"]
    assert [x["time"] for x in lines] == sorted(x["time"] for x in lines)


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("step=Extract", ["one", "two"]),
        ("step=Extract&limit=1", ["two"]),
        ("find=three", ["ValueError: Three"]),
        ("errors=true", ["ValueError: Three"]),
        ("stream=stdout", ["one", "two"]),
    ],
)
def test_filters_select_lines(node, logs, query, expected):
    assert [x["text"] for x in node.get(f"{logs}?{query}")["lines"]] == expected


def test_bad_filters_are_rejected(node, logs):
    assert node.call("GET", f"{logs}?step=extract").status == 404
    assert node.call("GET", f"{logs}?find=a&errors=true").status == 400


@pytest.mark.usefixtures("logs")
def test_the_cli_prefixes_each_line_with_its_step(node):
    assert (
        node.tutti("logs", "logged", 1, "--step", "Extract").stdout
        == "[Extract] one\n[Extract] two\n"
    )


def test_no_line_is_lost_between_the_pieces_of_a_long_log(node):
    push(node, "long", shell("a", "seq 300000"))
    instance = start(node, "long")
    summary(node, instance, status="SUCCEEDED")
    log = node.get(f"{instance}/runs/1/logs?limit=2")
    assert (log["match_count"], [x["text"] for x in log["lines"]]) == (300000, ["299999", "300000"])


def test_the_cli_merges_the_logs_of_iterations(node):
    node.run("""tutti: 2
workflow:
  id: loops
  owner: ana
  dag: sequential
  jobs:
    - job: {id: first, type: shell, command: echo start}
    - foreach:
        id: outer
        loop_params: {x: [a, b]}
        concurrency: 1
        jobs:
          - foreach: {id: inner, loop_params: {n: [1]}, jobs: [job: {id: say, type: shell, command: echo $x$n}]}
    - foreach: {id: skipped, if: "false", loop_params: {n: [1]}, jobs: [job: {id: never, type: noop}]}
    - job: {id: last, type: shell, command: echo end}
""")
    lines = [
        "[first] start",
        "[outer[x=a]/inner[n=1]/say] a1",
        "[outer[x=b]/inner[n=1]/say] b1",
        "[last] end",
    ]
    assert node.tutti("logs", "loops", 1).stdout.splitlines() == lines
    assert node.tutti("logs", "loops", 1, "--step", "first,last").stdout.splitlines() == [
        lines[0],
        lines[3],
    ]
    assert node.tutti(
        "logs", "loops", 1, "--step", "outer", "--find", "b1"
    ).stdout.splitlines() == [lines[2]]
