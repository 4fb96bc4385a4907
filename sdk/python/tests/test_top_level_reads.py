"""The push names a read of top-level code if, and only if, the definition keeps its result."""

import functools
import http.server
import re
import subprocess
import sys
import threading

import pytest
import undecorated
from harness import PATIENCE

from tutti._project.export import export_file

HEAD = """import configparser, functools, json, subprocess, urllib.request
import tutti
from pathlib import Path
OUT = Path({out!r})
def load(path): return json.loads(Path(path).read_text())
@tutti.step
def echo(value): return value
"""
WORKFLOW = "@tutti.workflow(id='kept')\ndef main(): return echo({value})\n"


@pytest.fixture
def flow(project, tmp_path, monkeypatch):
    """Writes a workflow that passes a value to a step, and returns its source."""
    monkeypatch.setattr(sys, "path", list(sys.path))
    write_outside(tmp_path, 5)
    (tmp_path / "project/own.json").write_text("1")

    def flow(top_level, value="LIMIT"):
        source = HEAD.format(out=str(tmp_path / "out")) + f"{top_level}\n"
        source += WORKFLOW.format(value=value)
        (tmp_path / "project/kept_flow.py").write_text(source)
        return source

    return flow


def write_outside(tmp_path, limit):
    (tmp_path / "out/limit.json").write_text(str(limit))
    (tmp_path / "out/limit.ini").write_text(f"[app]\nlimit = {limit}\n")
    (tmp_path / "out/settings.json").write_text(f'{{"limit": {limit}}}')


def pushed():
    (exported,) = export_file("kept_flow.py", is_local=False)[1]
    return exported


def named_lines(source, notices):
    """The lines of the source that the notices about top-level reads point to."""
    numbers = re.findall(r"(?m)^kept_flow\.py:(\d+): this top-level code", "\n".join(notices))
    return [source.splitlines()[int(number) - 1] for number in numbers]


def test_the_command_names_the_value_in_which_a_run_differs_from_plain_code(node, flow, tmp_path):
    source = flow("LIMIT = load(OUT / 'limit.json')")
    command = [
        sys.executable,
        "-m",
        "tutti",
        "export",
        "kept_flow.py",
        "--out",
        tmp_path / "export",
    ]
    printed = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    node.push(workflow := export_file("kept_flow.py", is_local=False)[0]["main"])
    write_outside(tmp_path, 9)
    plain = undecorated.load(source).main()
    assert (node.start(workflow.id).result(PATIENCE), plain) == (5, 9)
    assert f"kept_flow.py:8: this top-level code reads {tmp_path}/out/limit.json" in printed


@pytest.mark.parametrize(
    ("top_level", "value"),
    [
        ("LIMIT = int(open(OUT / 'limit.json').read())  # here", "LIMIT"),
        ("LIMIT = load('../out/limit.json')  # here", "LIMIT + 1"),
        ("with open(OUT / 'limit.json') as file:  # here\n    LIMIT = json.load(file)", "LIMIT"),
        ("LIMIT = (\n    (OUT / 'limit.json')\n    .read_text()  # here\n)", "LIMIT"),
        (
            "INI = configparser.ConfigParser()\nINI.read([OUT / 'limit.ini'])  # here",
            "INI['app']['limit']",
        ),
        ("READ = load(OUT / 'settings.json')  # here\nALL = {'limit': 1, **READ}", "ALL['limit']"),
        ("import datetime\nLIMIT = f'{datetime.datetime.now():%H%M}.csv'  # here", "LIMIT"),
        ("from time import strftime\nLIMIT = strftime('%Y')  # here", "LIMIT"),
        ("import time\ndef stamp(): return time.time()  # here\nLIMIT = stamp()", "LIMIT"),
        ("import pandas\nNOW = pandas.Timestamp.now()  # here\nLIMIT = NOW.year", "LIMIT"),
        ("class Settings:\n    limit = load(OUT / 'limit.json')  # here", "Settings.limit"),
        ("NAMES = sorted(path.name for path in OUT.glob('*.json'))  # here", "NAMES"),
        (
            "@functools.cache\ndef limit(): return load(OUT / 'limit.json')  # here\nlimit()",
            "limit()",
        ),
        ("LIMIT = int(subprocess.check_output(['cat', OUT / 'limit.json']))  # here", "LIMIT"),
        (
            "import pandas\nLIMIT = int(pandas.read_csv(f'{OUT}/limit.json').columns[0])  # here",
            "LIMIT",
        ),
    ],
)
def test_a_read_that_reaches_the_definition_is_named(flow, top_level, value):
    source = flow(top_level, value)
    assert [line.endswith("# here") for line in named_lines(source, pushed().notices)] == [True]


def test_a_url_is_named(flow, tmp_path):
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path / "out")
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/limit.json"
        source = flow(line := f"LIMIT = json.load(urllib.request.urlopen({url!r}))")
        assert named_lines(source, pushed().notices) == [line]


@pytest.mark.parametrize(
    "top_level",
    [
        "LIMIT = load('own.json')",
        "LIMIT, _ = 1, 2\nUNUSED = load(OUT / 'limit.json')",
        "OTHER = load(OUT / 'limit.json')\ndef own(): return load('own.json')\nLIMIT = own()",
        "OTHER = load(OUT / 'limit.json')\n@tutti.step\ndef use(): return OTHER\nLIMIT = 1",
        "import time\nSTARTED = time.time()\nLIMIT = time.strftime('%Y', time.gmtime(0))",
        "LIMIT = (OUT / 'written').write_text('1')",
        "import zoneinfo\nLIMIT = zoneinfo.ZoneInfo.no_cache('Asia/Tokyo').key",
        "import importlib, mimetypes\nLIMIT = importlib.reload(mimetypes).guess_type('a.csv')[0]",
        "import sklearn.datasets\nLIMIT = len(sklearn.datasets.load_iris().target)",
    ],
)
def test_other_reads_get_no_notice(flow, top_level):
    assert named_lines(flow(top_level), pushed().notices) == []


@pytest.mark.parametrize(
    ("options", "count"), [("cache=60", 1), ("cache=60, cache_files=[OUT]", 0), ("", 0)]
)
def test_a_read_that_a_cached_step_uses_is_named(flow, options, count):
    step = f"@tutti.step({options})\ndef use(): return LIMIT"
    flow(f"LIMIT = load(OUT / 'limit.json')\n{step}", "use()")
    assert "\n".join(pushed().notices).count("stays valid") == count
