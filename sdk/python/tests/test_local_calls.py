"""Steps that take or return clients give the results of the undecorated code, also after a replay."""

import asyncio
import http.server
import random
import threading

import pytest
import undecorated
from dynamic_runs import failure
from harness import PATIENCE

import tutti

# `interrupt` ends the process, or fails the run, the first time that it is reached.
STEPS = """
import asyncio, io, sqlite3, threading
class Client:
    def __init__(self):
        self.lock, self.spent, self.prompts = threading.Lock(), 0, []
    @tutti.step
    def ask(self, out, text):
        note(out, "ask")
        self.spent += len(text)
        self.prompts.append(text)
        return text.upper()
class Usage:
    total = 0
def note(out, name):
    with open(f"{out}/journal", "a") as file:
        print(name, file=file)
def interrupt(out, how):
    if how and not os.path.exists(f"{out}/interrupted"):
        Path(out, "interrupted").touch()
        if how == "kill":
            os.kill(os.getpid(), 9)
        raise RuntimeError("interrupted")
@tutti.step
def remote(value):
    return value * 2
@tutti.step
def connect(path):
    connection = sqlite3.connect(path)
    connection.execute("create table if not exists t (n)")
    return connection
@tutti.step
def insert(connection, n, commits):
    connection.execute("insert into t values (?)", (n,))
    if commits:
        connection.commit()
@tutti.step
def write(file, n):
    print(n, file=file)
@tutti.step
def count(out, tools, usage, seen, n):
    note(out, "count")
    with tools["lock"]:
        usage.total += n
        seen.append(n)
    if n % 3 == 0:
        raise KeyError(n)
    return n
@tutti.step
async def fetch(out, client, limit, n):
    async with limit:
        await asyncio.sleep((7 * n) % 5 / 1000)
        note(out, "fetch")
        client.spent += n
        return n + 1
"""
# Each adds to `r`. STOP marks the places where the run can be interrupted.
BLOCKS = [
    "c = Client()\nwhile c.spent < {n} * 4:\n    r.append(c.ask(out, 'abc'))\n    STOP\nr.append(c.prompts)",
    "c = Client()\nr += [c.ask(out, str(remote(i))) for i in tutti.each(range({n}))]\nSTOP\nr.append(c.spent)",
    "c = Client()\nfs = [Client.ask.submit(c, out, 'x' * i) for i in range({n})]\nSTOP\nr += [f.result() for f in fs] + [c.prompts]",
    "db = connect({db})\nfor i in range({n}):\n    insert(db, i, {flag})\n    STOP\ndb.commit()\nr.append(db.execute('select * from t').fetchall())",
    "with open({file}, {mode!r}) as f:\n    for i in range({n}):\n        write(f, i)\n        STOP\nr.append(Path({file}).read_text())",
    "tools, usage, seen = dict(lock=threading.Lock()), Usage(), []\nfor i in range(1, {n} + 2):\n    try:\n"
    "        r.append(count(out, tools, usage, seen, i))\n"
    "    except KeyError as error:\n        r.append(error.args)\n    STOP\nr += [usage.total, seen]",
    "lock, got = threading.Lock(), []\n@tutti.step\ndef nested(i):\n    with lock:\n        got.append(i)\n"
    "for i in range({n}):\n    nested(i)\n    STOP\nr.append(got)",
    "async def crawl():\n    c, limit = Client(), asyncio.Semaphore(2)\n    for _ in range(2):\n"
    "        r.append(await asyncio.gather(*(fetch(out, c, limit, i) for i in range({n}))))\n"
    "        STOP\n    r.append(c.spent)\nasyncio.run(crawl())",
]


def _program(seed):
    rng, lines = random.Random(seed), []
    for index, block in enumerate([BLOCKS[seed % len(BLOCKS)], rng.choice(BLOCKS)]):
        text = block.format(
            n=rng.randint(2, 4),
            flag=rng.random() < 0.5,
            mode=rng.choice("wa"),
            db=rng.choice(["':memory:'", f"'{index}.db'", f"out + '/{index}.db'"]),
            file=rng.choice([f"'{index}.txt'", f"out + '/{index}.txt'"]),
        )
        lines += text.replace("STOP", "pass" if index else "interrupt(out, how)").splitlines()
    return f"def program_{seed}(out, how):\n    r = []\n    " + "\n    ".join(
        [*lines, "return r\n"]
    )


def compare_local_calls(node, project, tmp_path, monkeypatch, seeds: range) -> None:
    source = STEPS + "".join(map(_program, seeds))
    workflow = project(
        source + "def main(seed: int, out: str, how: str):\n"
        "    return repr(globals()[f'program_{seed}'](out, how))\n",
        dynamic=True,
        run_strategy="PARALLEL",
    )
    version, runs = node.push(workflow), []
    plain = undecorated.load("import os, tutti\nfrom pathlib import Path\n" + source)
    for seed in seeds:
        for name in ("plain", "run"):
            (tmp_path / f"{name}{seed}").mkdir()
        how = ["kill", "fail", ""][seed // len(BLOCKS) % 3]
        params = {"seed": seed, "out": str(tmp_path / f"run{seed}"), "how": how}
        runs.append((how, node.submit(workflow, params, version=version)))
    for seed, (how, first) in zip(seeds, runs, strict=True):
        monkeypatch.chdir(out := tmp_path / f"plain{seed}")
        expected = repr(getattr(plain, f"program_{seed}")(str(out), ""))
        assert how != "fail" or "interrupted" in failure(first), _program(seed)
        run = first.restart() if how == "fail" else first
        assert run.result(PATIENCE) == expected, _program(seed)
        journals = [tmp_path / f"{name}{seed}" / "journal" for name in ("plain", "run")]
        noted = [path.exists() and path.read_text() for path in journals]
        assert noted[0] == noted[1], f"a call was repeated in\n{_program(seed)}"


def test_generated_programs_agree_with_the_undecorated_code(node, project, tmp_path, monkeypatch):
    compare_local_calls(node, project, tmp_path, monkeypatch, range(0, 2 * len(BLOCKS), 3))


def _messages(run, reason):
    return [entry["message"] for entry in run.warnings() if entry["reason"] == reason]


@pytest.fixture(name="url")
def url_fixture():
    """A server whose responses wait for a second request, so the calls must overlap."""
    pair = threading.Barrier(2)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            pair.wait(PATIENCE)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(self.path.encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://localhost:{server.server_port}"
        server.shutdown()


def test_async_calls_share_a_session_and_overlap_with_other_steps(node, project, url):
    workflow = project(
        """
import asyncio, httpx
@tutti.step
async def get(session, path):
    return (await session.get(path)).text
@tutti.step(timeout="1m")
async def fetch(session, path):
    return await get(session, path)
@tutti.step
async def shout(text):
    return text.upper()
async def main(url: str):
    async def one(session, path):
        return await shout(await fetch(session, path))
    async with httpx.AsyncClient(base_url=url, trust_env=False, timeout=60) as session:
        return await asyncio.gather(*(one(session, f"/{name}") for name in "abcd"))
"""
    )
    run = node.start(workflow, url)
    assert run.result(PATIENCE) == ["/A", "/B", "/C", "/D"]
    [message] = _messages(run, "local_call")
    assert "the argument session of fetch" in message
    assert asyncio.run(workflow(url)) == ["/A", "/B", "/C", "/D"]


@pytest.mark.parametrize(
    "body",
    [
        "use(LOCK)",
        "use({'lock': threading.Lock()})",
        "use(open(__file__))",
        "use(create())",
        "use(create_holder())",
        "use(sqlite3.connect(':memory:'))",
        "tutti.step(lambda lock=0: bool(held))()",
    ],
)
def test_a_function_with_a_client_is_not_traced(node, project, body):
    workflow = project(
        f"""
import sqlite3, threading
LOCK = threading.Lock()
class Holder:
    def __init__(self):
        self.connection = sqlite3.connect(":memory:")
@tutti.step
def create():
    import sqlite3 as database
    return database.connect(":memory:")
@tutti.step
def create_holder():
    return Holder()
@tutti.step
def use(client):
    return bool(client)
def main():
    held = threading.Lock()
    return {body}
"""
    )
    assert workflow() is True
    assert node.start(workflow).result(PATIENCE) is True


def test_retries_timeouts_and_failure_modes_apply(node, project):
    workflow = project(
        """
import asyncio, threading
@tutti.step(retries=2, backoff=0, retry_on=OSError)
def flaky(lock, error, until):
    print("attempt", tutti.current().attempt, "of", error.__name__)
    if tutti.current().attempt < until:
        raise error()
    return tutti.current().attempt
@tutti.step(timeout="20ms", timeout_retries=1, backoff=0)
def hang(lock, attempts):
    attempts.append(1)
    threading.Event().wait()
@tutti.step(timeout=0.02)
async def hang_async(lock):
    await asyncio.Event().wait()
def outcome(step, *args):
    try:
        return step(threading.Lock(), *args)
    except Exception as error:
        return getattr(error, "status", type(error).__name__)
async def cancel():
    try:
        await asyncio.wait_for(hang_async.options(timeout=None)(threading.Lock()), 0.02)
    except asyncio.TimeoutError:
        return "canceled"
def main():
    ignoring, attempts = flaky.options(failure_mode="IGNORE_FAILURE"), []
    return [
        outcome(flaky, OSError, 3), outcome(flaky, OSError, 4), outcome(flaky, KeyError, 2), outcome(ignoring, KeyError, 2),
        outcome(hang, attempts), len(attempts), [outcome(hang, []) for _ in tutti.each([1, 2])], outcome(hang_async), asyncio.run(cancel()),
    ]
""",
        dynamic=True,
    )
    run, late = node.start(workflow), "TIMED_OUT"
    expected = [3, "OSError", "KeyError", None, late, 2, [late, late], late, "canceled"]
    assert run.result(PATIENCE) == expected
    log = run.logs("result")
    assert "attempt 3 of OSError" in log and "attempt 2 of KeyError" not in log
    assert "flaky (attempt 1) has failed" in run.logs("result", stream="stderr")


OPTIONS = """
import threading
@tutti.step({})
def use(client):
    return os.environ.get("REGION")
def main():
    return use(threading.Lock())
"""


def test_an_option_that_needs_another_process_is_not_ignored(node, project):
    run = node.start(project(OPTIONS.format("image='worker:1'")))
    assert "its argument client cannot be pickled, so it cannot have the option image" in failure(
        run
    )


def test_a_local_call_runs_without_its_cache_and_reservations(node, project):
    defaults = {"env": {"REGION": "eu"}}
    run = node.start(project(OPTIONS.format("cache=True, cpus=1"), step_defaults=defaults))
    assert run.result(PATIENCE) == "eu"
    assert "without its options cache, cpus" in run.logs("result", stream="stderr")


def test_a_replay_restores_files_and_warns_about_an_unknown_handle(node, project):
    run = node.start(
        project(
            """
import csv, io, random
@tutti.step
def save(writer):
    with open(OUT / "journal", "a") as file:
        file.write("saved")
    Path("page.txt").write_text("page")
    return random.random()
def main():
    random.seed(1)
    first = save(csv.writer(io.StringIO()))
    if not (OUT / "killed").exists():
        (OUT / "killed").touch()
        os.kill(os.getpid(), 9)
    return [Path("page.txt").read_text(), (OUT / "journal").read_text(), first, random.random()]
""",
            dynamic=True,
        )
    )
    rng = random.Random(1)
    assert run.result(PATIENCE) == ["page", "saved", rng.random(), rng.random()]
    assert "its writer lacks what they left" in str(_messages(run, "function_replayed"))


def test_an_unknown_client_as_a_result_names_the_remedy(node, project):
    source = (
        "import socket\n@tutti.step\ndef create(): return socket.socket()\ndef main(): create()"
    )
    with pytest.raises(tutti.RunFailed, match=r"remove @tutti\.step from this function"):
        node.start(project(source)).result(PATIENCE)


def test_a_restart_repeats_only_the_failed_call_and_stores_no_key(node, project):
    workflow = project(
        """
import threading
class Client:
    def __init__(self):
        self.lock, self.key, self.spent = threading.Lock(), "sk-" + "private", 0
@tutti.step
def ask(client, n):
    client.spent += 1
    with open(OUT / "journal", "a") as file:
        file.write(str(n))
    assert (OUT / "journal").read_text() != "012", "overloaded"
def main():
    tutti.current().mask((client := Client()).key)
    for n in range(4):
        ask(client, n)
    return [client.spent, (OUT / "journal").read_text()]
""",
        dynamic=True,
    )
    assert "overloaded" in failure(run := node.start(workflow))
    assert run.restart().result(PATIENCE) == [4, "01223"]
