"""The long cases of the strict YAML format."""

from pathlib import Path

import pytest
from test_strict_format import check_schema_agreement
from yaml_format import maestro_format


@pytest.mark.parametrize(
    "name",
    [
        "batch-size",
        "meter-readings",
        "mirror-check",
        "month",
        "nightly-cleanup",
        "store-sales",
        "warehouse-load",
    ],
)
@maestro_format()
def test_an_example_prints_the_same_after_a_conversion(node, name):
    path = node.file(
        (Path(__file__).parents[1] / "fixtures" / "maestro_format" / f"{name}.yaml").read_text()
    )
    node.tutti("push", path)
    node.tutti("run", name, "-p", "RUN_TS=1767268800000")
    node.tutti("workflow", "convert", "--to", "strict", "--write", path)
    node.tutti("push", path)
    node.tutti("run", name, "-p", "RUN_TS=1767268800000")
    before, after = (
        sorted(node.tutti("logs", name, instance, "-o", "text").stdout.splitlines())
        for instance in (1, 2)
    )
    assert before
    assert after == before
    node.tutti("workflow", "pause", name)


@pytest.mark.parametrize(
    "extra",
    [
        {"script": "true"},
        {"timeout": "1h"},
        {"retry": 3},
        {"subject": "s"},
        {"worker_labels": "gpu"},
    ],
)
def test_the_schema_and_the_reader_agree_on_a_known_key_in_every_map(node, extra):
    check_schema_agreement(node, extra)
