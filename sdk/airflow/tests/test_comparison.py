"""A sample of the comparison with `dag.test()`. nightly_comparison.py has the rest."""

import example_dags
import oracle
import pytest
import rule_graphs
from airflow_harness import WITHOUT_TRIGGERS, compare, differences, make_folder, tutti
from harness import Node

EXAMPLES = ["example_nested_branch_dag.py", "example_setup_teardown.py", "example_xcom.py"]
FILES = [*EXAMPLES, "values.py", "mapping.py", "rule_sample.py"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """The shared node may have the warm parents of other test files."""
    started = Node(tmp_path_factory.mktemp("node"), "--process-slots", 1, "--shards", 2)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def answers(node, tmp_path_factory):
    folder = make_folder(
        tmp_path_factory.mktemp("sample"),
        "dags/values.py",
        "dags/mapping.py",
        settings=WITHOUT_TRIGGERS,
        rule_sample=rule_graphs.source("rule_sample", per_rule=2),
    )
    example_dags.copy(folder, EXAMPLES)
    tutti(node, "push", folder)
    return oracle.answers(folder, FILES)


@pytest.mark.parametrize("name", FILES)
def test_states_and_xcoms_agree_with_airflow(node, answers, name):
    ((dag, expected),) = answers[name].items()
    assert compare(node, dag, expected) == {}
    assert b"\ntutti_warm_interpreters 2\n" not in node.call("GET", "/metrics", base="").body, (
        "the DAGs do not share their warm parent"
    )


def test_the_comparison_notices_differences_and_empty_runs():
    expected = {"state": "success", "tasks": {"a[0]": {"state": "success", "xcom": {"n": 1}}}}
    same = {"task_id": "a", "map_index": 0, "state": "success", "xcom": {"n": 1}}
    assert not differences(expected, {"state": "success", "tasks": [same]})
    for change in (
        {"state": "skipped"},
        {"xcom": {"n": True}},
        {"map_index": -1},
        {"task_id": "b"},
    ):
        assert differences(expected, {"state": "success", "tasks": [same | change]})
    with pytest.raises(AssertionError, match="no task instances"):
        differences({"state": "success", "tasks": {}}, {"state": "success", "tasks": []})
