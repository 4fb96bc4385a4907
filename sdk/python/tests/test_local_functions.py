"""A value that holds a lambda or a local function travels like any other."""

import io
import subprocess
import sys
import zipfile

import pytest
from harness import PATIENCE

from tutti._project.bundle import LIBRARY_DIRECTORY
from tutti._project.export import export
from tutti._values.portable_pickle import SPARE_CLOUDPICKLE

MODEL = """
from dataclasses import dataclass
from typing import Callable
@dataclass
class Model:
    curve: Callable
@tutti.step
def fit(rate: float) -> Model:
    return Model(lambda x: rate * x)
@tutti.step
def apply(model: Model) -> float:
    return model.curve(2)
def main():
    return [apply(fit(1.5)), apply(Model(lambda x: -x))]
"""
# Prints the reference to a pickled lambda, or calls the one that its argument refers to.
STEP = """
import json, sys
from tutti._values import formats
from tutti._values.secrets import Secrets
if len(sys.argv) == 1:
    print(json.dumps(formats.write_optional_pickle(lambda x: 3 * x, None, Secrets())))
else:
    print(formats.read_blob(json.loads(sys.argv[1]), "pickle", None, trust=True)(2))
"""


@pytest.mark.parametrize("dynamic", [False, True])
def test_a_result_and_an_argument_with_a_lambda(node, project, dynamic):
    run = node.start(project(MODEL, dynamic=dynamic))
    assert run.result(PATIENCE) == [3.0, -2]


@pytest.fixture
def library(project, tmp_path):
    """The library directory of a bundle that has no pickled functions."""
    (exported,) = export([project(MODEL.replace(", apply(Model(lambda x: -x))", ""))])
    zipfile.ZipFile(io.BytesIO(exported.bundle.data)).extractall(tmp_path / "bundle")
    return tmp_path / "bundle" / LIBRARY_DIRECTORY


def run_without_packages(library, *arguments):
    command = [sys.executable, "-S", "-E", "-c", STEP, *arguments]
    return subprocess.run(command, cwd=library, capture_output=True, text=True, check=False)


def test_a_node_without_cloudpickle_uses_the_copy_in_the_bundle(library):
    assert not (library / "cloudpickle").exists()  # It would replace an installed version.
    written = run_without_packages(library)
    read = run_without_packages(library, written.stdout)
    assert read.stdout == "6\n", written.stderr + read.stderr


def test_without_any_cloudpickle_the_error_has_the_remedy(library):
    (library / "tutti" / SPARE_CLOUDPICKLE).rename(library / "unused")
    assert "`pip install cloudpickle` where you push" in run_without_packages(library).stderr
