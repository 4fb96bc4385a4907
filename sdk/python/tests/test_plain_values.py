"""The plain and the exact form of values, and the values that runs of release 0.3.0 have stored."""

import datetime as dt
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import zipfile

import boundaries
import pytest
import routes
from boundaries import START
from dateutil import tz
from harness import PATIENCE
from skips import unsupported

from tutti._values.codec import Codec
from tutti._values.exact import write_table
from tutti._values.schema import DATETIME

SUMMARY = ["2026-03-29T00:00:00+01:00", None, list(range(12)), [1.5, 2.25]]
RELEASED_START = """
import json, sys, routes, tutti
print(json.dumps(tutti.Client(sys.argv[1]).start(routes.resuming, sys.argv[2]).wait()))
"""


def test_readers_of_this_version_get_the_exact_form(node):
    assert (
        node.start(boundaries.calling).result(PATIENCE)
        == "Europe/Berlin ['arrays', 'at', 'prices'] 1.5"
    )
    run = node.get_run(boundaries.reporting)
    report = run.result(PATIENCE)
    assert (boundaries.summary(report), report.at.tzinfo, "note" in report.model_fields_set) == (
        SUMMARY,
        START.tzinfo,
        False,
    )
    plain = json.loads(run.outputs()["make"]["value"])
    assert (list(plain), plain["at"], len({ref["sha256"] for ref in plain["arrays"]})) == (
        ["at", "note", "arrays", "prices"],
        SUMMARY[0],
        12,
    )
    with node.serving(boundaries.receive):
        assert node.start(boundaries.delegating).result(PATIENCE) == [
            str(SUMMARY),
            SUMMARY[0],
            "Europe/Berlin Europe/Berlin False",
        ]


@pytest.fixture(scope="module")
def run_released(tmp_path_factory):
    """Runs a program with the package of release 0.3.0, and returns the JSON that it prints."""
    archive = subprocess.run(
        ["git", "archive", "--format=zip", "c1bb20b7", "src"],
        cwd=pathlib.Path(__file__).parents[1],
        capture_output=True,
        check=False,
    )
    if archive.returncode != 0:
        unsupported("the checkout lacks the commit of release 0.3.0")
    zipfile.ZipFile(io.BytesIO(archive.stdout)).extractall(
        directory := tmp_path_factory.mktemp("released")
    )
    variables = os.environ | {
        "PYTHONPATH": os.pathsep.join(
            [str(directory / "src"), os.path.dirname(boundaries.__file__)]
        )
    }
    return lambda program, *arguments: json.loads(
        subprocess.run(
            [sys.executable, "-c", program, *map(str, arguments)],
            env=variables,
            stdout=subprocess.PIPE,
            timeout=4 * PATIENCE,
            check=True,
        ).stdout
    )


@pytest.mark.parametrize(
    ("workflow", "arguments"),
    [(routes.looping, ()), (routes.copying, (START,)), (routes.spilling, ())],
    ids=str,
)
@pytest.mark.sample(workflow=[routes.copying])
def test_the_exact_form_arrives_on_every_route_and_stays_out_of_values(node, workflow, arguments):
    with node.serving(routes.echo):
        run = node.start(workflow, *arguments)
        assert run.result(PATIENCE) == workflow(*arguments)
    instance = node.get(f"/workflows/{workflow.id}/instances/{run.instance_id}/runs/1")
    visible = [
        instance["params"].get("at"),
        [outputs.get("value") for outputs in run.outputs().values()],
    ]
    assert not re.search(r"\[Europe|__tutti_state__", json.dumps(visible))


def test_the_table_of_a_default_does_not_apply_to_another_value(node):
    for value in (
        routes.PARIS,
        dt.datetime.fromisoformat(START.isoformat()),
        dt.datetime(2026, 10, 25, 2, 30, fold=1),
    ):
        assert repr(node.start(routes.passing, value).result(PATIENCE)) == repr(value)
    assert repr(node.start(routes.passing).result(PATIENCE)) == repr(START)


def test_a_table_from_outside_is_not_trusted_after_the_engine_has_copied_it(node):
    plain = "2026-01-01T00:00:00-05:00"
    tree = Codec().encode(dt.datetime(2026, 1, 1, tzinfo=tz.tzstr("EST5EDT")), DATETIME)
    node.push(routes.passing)
    run = node.start("passing", at=plain, tutti_exact_at=write_table([(plain, tree)], Codec(), 0))
    assert (tree["value"]["format"], type(run.result(PATIENCE, trust=True).tzinfo)) == (
        "pickle",
        dt.timezone,
    )


def test_new_code_restarts_an_instance_of_the_release(node, run_released, tmp_path):
    assert run_released(RELEASED_START, node.url, tmp_path / "marker") == "FAILED"
    (tmp_path / "marker").touch()
    old = node.get_run(routes.resuming)
    finished = [step for step, status in old.steps().items() if status == "SUCCEEDED"]
    run = old.restart(version=node.push(routes.resuming), keep=finished)
    assert (
        run.result(PATIENCE) == [SUMMARY[0]] * 3 + ["2026-03-30T00:00:00+01:00"] + [SUMMARY[0]] * 2
    )


def test_yaml_workflows_and_signals_get_plain_times(node):
    step = {"id": "noop", "type": "NoOp", "params": {"seen": {"type": "STRING", "value": "${at}"}}}
    node.push_definition(
        {
            "workflow": {
                "id": "plain_times",
                "params": {"at": {"type": "STRING", "value": ""}},
                "steps": [{"step": step}],
            }
        }
    )
    run = node.start("plain_times", at=START)
    run.wait(PATIENCE)
    assert (
        node.get("/workflows/plain_times/instances/1/steps/noop")["params"]["seen"][
            "evaluated_result"
        ]
        == SUMMARY[0]
    )
    assert node.signal("plain/times", at=SUMMARY[0])
    assert not node.signal("plain/times", at=START)
