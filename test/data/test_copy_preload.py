"""What a Copy step imports. A fork of a warm parent repeats every import that the parent has not made."""

import os
import pathlib
import subprocess
import sys

WARM = """import importlib, json, pkgutil, sys
from tutti._data.copy import step
for module in json.loads(pkgutil.get_data("tutti._data", "drivers.json"))["copy"]["modules"]:
    importlib.import_module(module)
before = set(sys.modules)
step.main({"copy": {"from": {"path": "in.csv"}, "to": {"path": "out.parquet"}}})
print(sorted(name for name in sys.modules.keys() - before if name.partition(".")[0] not in sys.stdlib_module_names))
"""
COLD = """import sys
from tutti._data.copy import step
step.main({"copy": {"from": {"path": "in.csv"}, "to": {"path": "out.parquet"}}})
has_imported_pandas = "pandas" in sys.modules
import pyarrow.parquet
print(has_imported_pandas, pyarrow.parquet.read_table("out.parquet").to_pandas().to_dict("records"))
"""


def last_line_of(program: str, directory: pathlib.Path) -> str:
    (directory / "in.csv").write_text("id,name\n1,a\n")
    variables = os.environ | {
        "PYTHONPATH": os.pathsep.join(sys.path),
        "TUTTI_OUTPUT": str(directory / "output"),
    }
    return subprocess.check_output(
        [sys.executable, "-c", program], cwd=directory, env=variables, text=True
    ).splitlines()[-1]


def test_a_copy_imports_no_library_that_is_not_preloaded(tmp_path):
    assert last_line_of(WARM, tmp_path) == "[]"


def test_a_cold_copy_between_files_does_not_import_pandas_but_leaves_it_usable(tmp_path):
    assert last_line_of(COLD, tmp_path) == "False [{'id': 1, 'name': 'a'}]"
