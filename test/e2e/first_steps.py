"""Checks a fresh installation: the web UI, and a Copy, a SQL and a locked Python step. The node downloads drivers from PyPI.

    python3 first_steps.py DIRECTORY_OF_THE_PROGRAMS

It needs only the standard library, so that it runs on a system that has nothing but Tutti.
"""

import contextlib
import hashlib
import pathlib
import re
import sqlite3
import subprocess
import sys
import tempfile
import urllib.request
import zipfile

TIMEOUT = 1200
WHEEL = "greeting-1.0-py3-none-any.whl"
LOCKED = """\
tutti: 2
workflow:
  id: locked
  owner: ana
  jobs: [job: {id: greet, bundle: ./code, python: {function: "report:greet"}}]
"""
DATA = """\
tutti: 2
workflow:
  id: data
  owner: ana
  dag: sequential
  jobs:
    - job: {id: receive, type: shell, script: 'printf "id,total\\n1,20\\n2,22\\n" > sales.csv', output_files: [sales.csv]}
    - job:
        id: copy
        input_files: {sales.csv: receive/sales.csv}
        copy: {from: {path: sales.csv}, to: {connection: shop, table: sales}, mode: replace}
    - job: {id: query, sql: {connection: duck, query: select 6 * 7 as answer}}
    - job: {id: show, type: shell, script: 'echo "the answer is $query__answer"'}
"""


def write_wheel(directory):
    """Writes the package `greeting`, which no Python has installed."""
    info = "greeting-1.0.dist-info"
    with zipfile.ZipFile(directory / WHEEL, "w") as wheel:
        wheel.writestr("greeting.py", "TEXT = 'hello from the lock'\n")
        wheel.writestr(f"{info}/METADATA", "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n")
        wheel.writestr(
            f"{info}/WHEEL",
            "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        )
        wheel.writestr(f"{info}/RECORD", "")
    return directory / WHEEL


def write_locked_workflow(directory):
    """Writes a workflow whose step fails unless it runs in the environment of its lock. It needs no network."""
    code = directory / "code"
    code.mkdir()
    digest = hashlib.sha256(write_wheel(code).read_bytes()).hexdigest()
    (code / "pylock.toml").write_text(f"""lock-version = "1.0"
created-by = "test"
[[packages]]
name = "greeting"
version = "1.0"
wheels = [{{ path = "{WHEEL}", hashes = {{ sha256 = "{digest}" }} }}]
""")
    (code / "report.py").write_text("import greeting\n\ndef greet():\n    print(greeting.TEXT)\n")
    (code / ".tuttiignore").write_text(f"!pylock.toml\n!report.py\n!{WHEEL}\n")
    (directory / "locked.yaml").write_text(LOCKED)
    return directory / "locked.yaml"


@contextlib.contextmanager
def running_node(programs, directory):
    with (
        (directory / "log").open("w") as log,
        subprocess.Popen(
            [programs / "tuttid", "--data", directory / "data", "--http", "127.0.0.1:0"],
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
        ) as node,
    ):
        try:
            ready = node.stdout.readline()
            assert ready.startswith("ready http="), (directory / "log").read_text()
            yield "http://" + ready.split()[1].removeprefix("http=")
        finally:
            node.terminate()


def check_web_ui(url):
    def get(path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            url + path, timeout=TIMEOUT
        ) as response:
            return response.read().decode()

    page = get("/")
    script = re.search(r'<script type="module"[^>]* src="(/assets/[^"]+)"', page)
    assert script, page
    assert "createRoot" in get(script[1])
    assert "## react " in get("/licenses.txt")


def check_steps(programs, url, directory):
    def tutti(*arguments):
        done = subprocess.run(
            [programs / "tutti", *arguments, "--server", url, "-o", "text"],
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    for name, database in {
        "shop": f"sqlite:///{directory}/shop.db",
        "duck": "duckdb:///:memory:",
    }.items():
        (directory / f"{name}.yaml").write_text(
            f'connection: {{name: {name}, url: "{database}"}}\n'
        )
        tutti("push", directory / f"{name}.yaml")
    (directory / "data.yaml").write_text(DATA)
    tutti("run", directory / "data.yaml")
    with contextlib.closing(sqlite3.connect(directory / "shop.db")) as shop:
        assert shop.execute("select id, total from sales order by id").fetchall() == [
            (1, 20),
            (2, 22),
        ]
    shown = tutti("logs", "data", "latest", "show")
    assert "the answer is [42]" in shown, shown
    tutti("run", write_locked_workflow(directory))
    assert "hello from the lock" in tutti("logs", "locked", "latest", "greet")


def main():
    programs = pathlib.Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as name, running_node(programs, pathlib.Path(name)) as url:
        check_web_ui(url)
        check_steps(programs, url, pathlib.Path(name))
    print("the web UI and the Copy, SQL and locked Python steps work")


if __name__ == "__main__":
    main()
