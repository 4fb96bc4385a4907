"""Generates workflows whose steps change files, and compares their runs with the undecorated code in a plain directory."""

import json
import pathlib
import random
import subprocess
import sys

from harness import BIN, PATIENCE

PUSHED = {"a": "pushed", "d/b": "pushed too"}
NAMES = ["a", "d/b", "d/e/c", ".state", "new/é $x"]
ACTIONS = ["write", "append", "append", "remove", "rename", "mkdir", "rmtree", "insert", "nothing"]
STEPS = '''
import contextlib, shutil, sqlite3, zlib
HERE = Path(__file__).parent
def content(path):
    if path.suffix != ".db":
        return path.is_file() and path.read_text()
    with contextlib.closing(sqlite3.connect(path)) as db:
        return db.execute("select * from t").fetchall()
def tree(root="."):
    found = {str(path.relative_to(root)): path for path in sorted(Path(root).rglob("*"))}
    return {name: content(path) for name, path in found.items() if not name.startswith(".tutti") and not name.endswith(".py")}
def act(action, name, scope=""):
    """What it writes depends on all the files that it must see."""
    text, path = f"{zlib.crc32(repr([tree(scope), tree('d')]).encode()):08x}", (HERE if action == "append" else Path()) / scope / name
    if action in ("write", "append", "mkdir", "insert"):
        path.parent.mkdir(parents=True, exist_ok=True)
    if action in ("write", "append"):
        with open(path, action[0]) as file:
            file.write(text)
    elif action == "insert":
        with contextlib.closing(sqlite3.connect(Path(scope, "x.db"))) as db:
            db.executescript(f"create table if not exists t(x); insert into t values ('{text}')")
    elif action == "rmtree":
        shutil.rmtree(Path(scope, "d"), ignore_errors=True)
    elif action in ("remove", "rename") and path.exists():
        path.unlink() if action == "remove" else path.rename(Path(scope, "a"))
@tutti.step
def plain(action: str, name: str, scope: str):
    act(action, name, scope)
@tutti.step(cache="1h")
def cached(action: str, name: str, scope: str):
    act(action, name, scope)
@tutti.step
def fail(action: str, name: str, scope: str):
    act(action, name, scope)
    raise KeyError(name)
@tutti.step
def count(number: int) -> int:
    act("append", "counted")
    return number + 1
'''


class Writer:
    """Parallel work gets its own directory, `scope`, so that its result does not depend on the order."""

    def __init__(self, seed, is_dynamic):
        self._random, self._is_dynamic, self._seed, self._count, self.children = (
            random.Random(seed),
            is_dynamic,
            seed,
            0,
            [],
        )

    def _arguments(self, scope):
        return f"({self._random.choice(ACTIONS)!r}, {self._random.choice(NAMES)!r}, f{scope!r})"

    def block(self, scope, depth, size=2):
        return [
            "    " + line
            for _ in range(self._random.randint((size + 1) // 2, size))
            for line in self._statement(scope, depth)
        ]

    def _statement(self, scope, depth):
        kinds = [
            "plain",
            "plain",
            "cached",
            *["if", "for", "each", "child", "finally"] * (depth > 0),
            *["repeat"] * (not scope),
        ]
        kind = self._random.choice(kinds + ["act", "submit", "except"] * self._is_dynamic)
        self._count += 1
        name = f"v{self._count}"

        def body(inner=scope):
            return self.block(inner, depth - 1)

        if kind == "child":
            outer, self._is_dynamic = self._is_dynamic, self._random.random() < 0.3
            self.children += [
                f"@tutti.workflow(id='child_{self._seed}_{outer}_{name}', dynamic={self._is_dynamic})",
                f"def {name}(flag: bool, items: list[int], scope: str):",
                *body("{scope}"),
            ]
            self._is_dynamic = outer
        return {
            "child": lambda: [f"{name}(flag, items, f{scope!r})"],
            "if": lambda: ["if flag:", *body(), "else:", *body()],
            "for": lambda: [f"for {name} in items:", *body()],
            "each": lambda: [f"for {name} in tutti.each(items):", *body(f"{scope}p{{{name}}}/")],
            "finally": lambda: ["try:", *self.block(scope, 0), "finally:", *self.block(scope, 0)],
            "repeat": lambda: ["tutti.repeat(count, 0, until=lambda number: number > 1)"],
            "except": lambda: [
                "with contextlib.suppress(KeyError):",
                f"    fail{self._arguments(scope)}",
            ],
            "submit": lambda: [
                f"tutti.wait([plain.submit{self._arguments(scope + 's1/')}, cached.submit{self._arguments(scope + 's2/')}])"
            ],
        }.get(kind, lambda: [kind + self._arguments(scope)])()


def program(seed, is_dynamic):
    body = (writer := Writer(seed, is_dynamic)).block("", 2, 5)
    return "\n".join(
        [STEPS, *writer.children, "def main(flag: bool, items: list[int]):", *body, ""]
    )


def download(node, run, directory):
    """The names that `tutti run files` has saved."""
    command = [
        BIN / "tutti",
        "run",
        "files",
        run.workflow_id,
        str(run.instance_id),
        "--download",
        directory,
        "-s",
        node.url,
        "-o",
        "json",
    ]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0 or "no matching file" in done.stderr, done.stderr
    return sorted(file["name"] for file in json.loads(done.stdout or '{"files": []}')["files"])


def compare(node, project, directory, seed, is_dynamic):
    """The second run has cache hits, and other files before some cached steps."""
    workflow = project(source := program(seed, is_dynamic), PUSHED, dynamic=is_dynamic)
    module = sys.modules[workflow.__module__]
    for flag, items in ((True, [1, 2]), (False, [1, 2, 3][: seed % 4])):
        plain, fetched = directory / f"plain_{flag}", directory / f"fetched_{flag}"
        for name, text in (PUSHED | {"flow.py": pathlib.Path(module.__file__).read_text()}).items():
            (plain / name).parent.mkdir(parents=True, exist_ok=True)
            (plain / name).write_text(text)
        call = f"import sys, undecorated; sys.modules['tutti'] = undecorated; import flow; flow.main(flag={flag}, items={items})"
        subprocess.run(
            [sys.executable, "-Bc", call],
            cwd=plain,
            env={"PYTHONPATH": pathlib.Path(__file__).parent},
            check=True,
        )
        (run := node.start(workflow, flag=flag, items=items)).result(PATIENCE)
        download(node, run, fetched)
        found, expected = (
            {
                name: text
                for name, text in module.tree(root).items()
                if text and text != PUSHED.get(name)
            }
            for root in (fetched, plain)
        )
        assert found == expected, (
            f"{source.removeprefix(STEPS)}with {flag}, {items}: {found} instead of {expected}"
        )
        assert {warning["reason"] for warning in run.warnings()} <= {
            "files_kept_with_run",
            "files_overwritten",
        }, run.warnings()
