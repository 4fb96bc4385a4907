"""The parts of `tutti import airflow` that need no Airflow. nightly_airflow.py has the rest."""

import json
import subprocess

import pytest
from harness import BIN

from tutti._airflow.names import unique_ids
from tutti._airflow.yaml_text import block

TEXTS = ["no", "010", "6h", "a: b # c", "echo ${x}", 'say "hi"', "it's \"x\"", "a\n\n  b\n", "a\nb\n\n", "  a\nb", "a\tb\nc\r\n", "twö 🎻\u2028", ""]


def tutti(*words):
    return subprocess.run([BIN / "tutti", *words], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("text", TEXTS)
def test_a_text_is_read_back_unchanged(text, tmp_path):
    workflow = {"id": "texts", "owner": "ana", "x": 1, "text": text, "texts": [text], "jobs": [{"job": {"id": "a", "type": "NoOp"}}]}
    (tmp_path / "texts.yaml").write_text("\n".join(block({"workflow": workflow})) + "\n")
    params = json.loads(tutti("convert", tmp_path / "texts.yaml").stdout)["workflow"]["params"]
    assert (params["text"]["value"], params["texts"]["value"]) == (text, [text])


def test_a_valid_name_keeps_its_id():
    assert unique_ids(["a__b", "a_b", "größe", "grüße"]) == {"a_b": "a_b", "a__b": "a_b-2", "größe": "gr--e", "grüße": "gr--e-2"}


def test_the_import_says_that_it_needs_airflow(tmp_path):
    done = tutti("import", "airflow", tmp_path)
    assert done.returncode == 2
    assert "Airflow is not installed" in done.stderr
