"""Constructs that tracing could get wrong. Each runs like its plain call, or is rejected at its line. The arguments are `n` and `xs`."""

import contextlib
import importlib
import runpy
import sys
import textwrap

import control_flow
import programs
import pytest
from agreement import compare_programs

import tutti
from tutti.errors import DefinitionWarning

MEMO = "memo = {}\ndef square(k):\n    if k not in memo:\n        memo[k] = k * k\n    return memo[k]\n"
ACCEPTED = [
    # Iterators.
    "z, e, r, p = zip(xs, xs), enumerate(xs), reversed(xs), itertools.product(xs, [1])\n"
    "return bool(zip(xs, [])), isinstance(r, list), list(z), list(e), list(e), [x for x in r], [x for x in r], list(p), list(p)",
    "ys = [n]\nz = zip(ys, xs)\nys.append(7)\nreturn dict(z), list(itertools.islice(enumerate(reversed(xs), 1), 1)), sorted(iter(xs))",
    "return [(i, y) for i, y in enumerate([inc(T, x) for x in tutti.each(xs)])], dict(zip(xs, [inc(T, x) for x in tutti.each(xs)]))",
    "return [inc(T, i + a) for i, (a, _) in tutti.each(enumerate(zip(xs, xs)))]",
    "d = {x: n for x in xs}\nreturn f'{d.keys()} {d.values()}', d.values() == [n, n], isinstance(d.items(), list), list(d)",
    "return list(zip(itertools.repeat(n), xs, xs)), [inc(T, x + k) for x, k in zip(tutti.each(xs), itertools.repeat(1))]",
    # Objects in expressions.
    "a, b = [1], [2]\nflat, nested, size = xs + a, xs + [b], len(xs + [a])\na.append(3)\nreturn flat, nested, size",
    "d = {x: [x] for x in xs}\nfor k, v in d.items():\n    d[k] = 0\n    say(T, v)\nreturn d",
    "row = untyped(T, {'a': [1], 'b': 2})[0]\na = row['a']\na += [n]\nreturn a, row['b']",
    # Variables that only a loop sets.
    "for x in xs:\n    k = 5\nreturn k",
    "for x in tutti.each(xs[:0]):\n    k = inc(T, x) and 5\n    k = 5\nsay(T, k)",
    "for x in xs[:0]:\n    k = 5\nif xs[:0]:\n    say(T, k)\nk = 5\nreturn k",
    "for x in xs:\n    for y in range(x - 3):\n        k = 5\nreturn k",
    "for x in xs:\n    for y in range(x - 2):\n        k = 5\nreturn k",
    "for x in xs:\n    for y in range(x - 1):\n        k = 5\n    say(T, k)",
    "ys = [x for x in xs if x != 1]\nfor y in ys:\n    k = 5\nreturn k, ys[0], max(ys)",
    "for x in xs[:0]:\n    k = 5\nfor x in xs:\n    if x == 1:\n        k = 5\nreturn k",
    "for a in (0, 0):\n    for x in xs[:a]:\n        k = 5\nreturn k",
    "for x in xs[:0]:\n    k = 5\nk += 1",
    "for x in xs[:0]:\n    k = 5\nif n > 2:\n    k = 5\nreturn k",
    # An inner loop sets it in the first iteration, in a later one, or in none before the read.
    *(
        f"for x in [*xs, 3]:\n    for y in {inner}:\n        k = 5\n    {read}\n    say(T, x)\nsay(T, n)"
        for inner, read in (
            ("numbers(T, x)", "v = k"),
            ("numbers(T, x + 1)", "v = k"),
            ("numbers(T, x)", "v = k if x == 1 else 0"),
        )
    ),
    "for x in xs:\n    for y in range(x - 3):\n        k = 5\n    if x == 1:\n        v = k\nsay(T, n)",
    *(
        f"for x in xs:\n    for y in xs:\n        for z in range({count}):\n            k = 5\n        say(T, (x, y, k))"
        for count in ("x + y - 5", "3 - x")
    ),
    "for x in xs:\n    for y in xs[:0]:\n        k = 5\n    for y in xs:\n        k = 5\n    say(T, k)",
    "for x in xs:\n    for y in [z for z in xs]:\n        k = 5\n    v = k",
    # Constants that a loop stores once.
    MEMO
    + "ys = [inc(T, square(2) if x > 1 else square(3)) for x in tutti.each(xs)]\nreturn ys, square(2)",
    MEMO
    + "return [[inc(T, y + square(2)) for y in tutti.each([x])] + [square(4)] for x in tutti.each(xs)]",
    "base = None\ndef get():\n    nonlocal base\n    if base is None:\n        base = {'n': n + 1}\n    return base\n"
    "ones = []\nfor x in tutti.each(xs):\n    say(T, get())\n    ones.append(1)\nreturn ones",
    # Containers and iterators of the standard library.
    "collections.deque((say(T, x) for x in tutti.each(xs)), maxlen=0)\nq = collections.deque()\nfor x in tutti.each(xs):\n    q.append(inc(T, x))\n"
    "return list(q), list(collections.deque(xs, 1)), list(itertools.filterfalse(lambda x: x > 1, xs))",
    "return list(itertools.compress(xs, [x > 1 for x in xs])), inspect.signature(default).bind(n, 1).args",
    "return list(itertools.starmap(inc, tutti.each([(T, x) for x in xs])))",
    "chain = collections.ChainMap({'a': inc(T, n)}, {'a': 0, 'b': n}).new_child({'c': n})\nfrozen = types.MappingProxyType({'x': n})\n"
    "return dict(chain), inc(T, **frozen), frozen.get('x'), "
    "collections.ChainMap(untyped(T, {'a': 1})[0], {'b': 2})['b'], collections.UserDict(a=n)['a']",
    "heap = []\nheapq.heappush(heap, (inc(T, n), 'a'))\nheapq.heappush(heap, (1, 'b'))\nq = queue.Queue()\nq.put(n)\n"
    "return heapq.heappop(heap), heapq.nsmallest(1, [n, 1]), heapq.nlargest(1, xs), q.get()",
    "async def main():\n    both = await asyncio.gather(later(T, n), asyncio.to_thread(inc, T, 7))\n"
    "    return both, [await later(T, x) for x in tutti.each(xs)]\nreturn asyncio.run(main())",
    "first = functools.cache(lambda: inc(T, n))\nfirst()\nreturn [x + first() for x in xs]",
    "return list(collections.UserList(inc(T, x) for x in tutti.each(xs))), inc(T, argparse.Namespace(k=n).k)",
    "import joblib\nreturn joblib.Parallel(n_jobs=1)(joblib.delayed(inc)(T, k) for k in (1, n))",
    # Lists that grow by assignment, or under a key that the loop adds.
    *(
        f"a, b, c, e, o = [0], [], (), [], Batch([])\nf = e\nfor x in tutti.each({items}):\n    y = inc(T, x)\n    a = a + [y]\n    c += (y, a[-1])\n"
        "    f = f + [x]\n    o.items = o.items + [y]\n    for z in range(x):\n        if z:\n            b = [*b, z]\n"
        "a.append(9)\nreturn a, b, c, e, f, o.items"
        for items in ("xs", "xs[:0]")
    ),
    *(
        f"d, e = collections.defaultdict(list), {{}}\nfor x in tutti.each({items}):\n    d['a'].append(inc(T, x))\n"
        "    e.setdefault('a', []).append(d['a'][-1])\n    for z in range(x):\n        d['b' if z else 'c'].append(z)\n"
        "for x in xs:\n    d['a'].append(x)\nreturn d['a'], d['b'], d['c'], e.get('a', [])"
        for items in ("xs", "xs[:0]")
    ),
    # Context managers that let a failure pass.
    "@contextlib.contextmanager\ndef logged():\n    try:\n        yield\n    except Exception as error:\n        print(error)\n        raise\n"
    "    say(T, 'done')\nclass Closing:\n    def __enter__(self): pass\n    def __exit__(self, kind, *_): return self.close()\n"
    "    def close(self): pass\nwith logged(), Closing():\n    say(T, n)",
    # Reads that fail.
    "return untyped(T, {'a': 1})[0].b",
    # Steps that change their variables without consequence.
    "seen, memo, state = [], {}, {'limit': 2}\n@tutti.step\ndef double(x) -> int:\n    seen.append(x)\n    state['last'] = x\n"
    "    if x not in memo:\n        memo[x] = 2 * x\n    return memo[x]\nreturn double(n), [double(x) for x in tutti.each(xs)], state['limit']",
]


def test_a_run_agrees_with_the_plain_call(node, tmp_path):
    written = [
        programs.fixed_program(f"fixed{index}", body, {"n": 2, "xs": [3, 1]})
        for index, body in enumerate(ACCEPTED)
    ]
    problems, counts = compare_programs(node, written, tmp_path)
    assert not problems, "\n\n".join(problems)
    assert counts["failed"] == 9


def test_a_run_fails_if_an_iteration_has_missed_the_value_that_an_earlier_one_left(node, tmp_path):
    body = "for x in xs:\n    for y in range(x - 1):\n        k = 5 if x > 2 else 6\n    inc(T, k)"
    written = [
        programs.fixed_program(f"carried{index}", body, {"n": 0, "xs": xs})
        for index, xs in enumerate(([3, 2, 1], [3, 1]))
    ]
    (problem,), _ = compare_programs(node, written, tmp_path)
    assert "carried1" in problem and "set k outside the inner loop" in problem


FAILING = "async def fail():\n    return risky(T, n)\n"
# `# !` marks the line to report.
REJECTED = [
    ("z = zip(xs, xs)\nz2 = list(zip(z, [1]))\nreturn list(z)  # !", "Make a list of it first"),
    ("it = iter(xs)\nreturn list(zip(it, it))  # !", "Make a list of it first"),
    ("g = (x for x in xs)\nany(y > 1 for y in g)\nreturn list(g)  # !", "Make a list of it first"),
    ("return list(zip(xs, itertools.cycle('ab')))  # !", "no end"),
    ("z = enumerate(xs)\nfor x in xs:\n    say(T, list(z))  # !", "older than the loop"),
    ("say(T, zip(xs, xs))  # !", "list(zip(...))"),
    ("return list(zip(xs[:1], (inc(T, x) for x in tutti.each(xs))))  # !", "in a list first"),
    ("for i, _ in enumerate(say(T, x) for x in xs):  # !\n    say(T, i)", "order of its effects"),
    (
        "ys = [*xs]\nfor y in ys:  # !\n    if y > 2:\n        ys.append(0)",
        "changes the list that it goes over",
    ),
    ("a = [1]\nb = xs + [a]\na.append(2)\nsay(T, b)  # !", "changed afterwards"),
    (
        "config = Config(1)\nb = (xs + [config])[1:]\nconfig.rate = 2\nif b:  # !\n    say(T, 1)",
        "changed afterwards",
    ),
    (
        "table = {2: [1]}\nrow = table[n]\ntable[2].append(2)\nsay(T, row)  # !",
        "changed afterwards",
    ),
    ("table = {2: [1]}\nrow = table[n]\nrow += [2]  # !\nsay(T, table)", "a = a + b"),
    ("a = [*xs]\nb = a or [0]\na.append(2)\nsay(T, b)  # !", "changed afterwards"),
    ("ys = numbers(T, n)\nb = xs + [ys]\nys += [1]\nsay(T, b)  # !", "changed afterwards"),
    ("rows = untyped(T, n)\na, b = rows[1], rows[1]\na += [1]\nsay(T, b)  # !", "another variable"),
    (
        "missing = object()\nreturn untyped(T, {})[0].get('a', missing) is missing  # !",
        "Test with `in`",
    ),
    (
        MEMO.replace("memo:", "memo:  # !")
        + "for x in xs:\n    say(T, square(2))\nreturn len(memo)",
        "memo changes in the loop",
    ),
    (
        "memo = {}\nfor x in xs:\n    if x > 1:\n        memo['a'] = 1\n    else:\n        memo['b'] = 1\nif len(memo) == 2:  # !\n    say(T, 1)",
        "memo changes",
    ),
    (
        "first = True\nfor x in xs:\n    if first:  # !\n        say(T, x)\n    first = False",
        "first changes in the loop",
    ),
    (
        "memo = {}\nfor x in xs:\n    if 'k' not in memo:  # !\n        memo['k'] = inc(T, 1)",
        "memo changes in the loop",
    ),
    (
        "a, best = [], []\nfor x in xs:\n    best = a\nbest.append(1)  # !\nsay(T, a)",
        "best changes in the loop",
    ),
    ("heap = [x for x in xs]\nheapq.heapify(heap)  # !", "make the call there"),
    (
        "d = {}\nchain = collections.ChainMap(d)\nd[n] = 1\nsay(T, len(chain))  # !",
        "known only when the workflow runs",
    ),
    (
        FAILING
        + "async def main():\n    await asyncio.gather(fail(), return_exceptions=True)  # !\nasyncio.run(main())",
        "retries=",
    ),
    (
        FAILING
        + "async def main():\n    try:\n        await asyncio.gather(fail())  # !\n    except Exception:\n        pass\nasyncio.run(main())",
        "retries=",
    ),
    (
        FAILING
        + "async def main():\n    task = asyncio.create_task(fail())\n    await asyncio.sleep(0)\n    try:\n        await task  # !\n"
        "    except Exception:\n        pass\nasyncio.run(main())",
        "retries=",
    ),
    (
        "@contextlib.asynccontextmanager\nasync def quiet():\n    try:\n        yield\n    except Exception:\n        pass\n"
        "async def main():\n    async with quiet():  # !\n        risky(T, n)\nasyncio.run(main())",
        "retries=",
    ),
    (
        "async def loop():\n    for x in tutti.each(xs):  # !\n        await later(T, x)\nasync def main():\n"
        "    await asyncio.gather(loop(), later(T, n))\nasyncio.run(main())",
        "another task",
    ),
    ("functools.cache(lambda k: inc(T, k))(n)  # !", "Remove the decorator"),
    (
        "once = functools.cache(lambda: inc(T, 1))\nfor x in xs:\n    once()  # !",
        "Call it before the loop",
    ),
    ("out = []\nfor x in xs:\n    out = [x]\nsay(T, out)  # !", "out changes in the loop"),
    ("out = []\nfor x in xs:\n    out = [x, *out]\nsay(T, out)  # !", "out changes in the loop"),
    (
        "out = []\nfor x in xs:\n    out = out + [x]\n    say(T, out)  # !",
        "out changes in the loop",
    ),
    (
        "out = [0]\nfor x in xs:\n    say(T, out[-1])  # !\n    out.append(x)",
        "out changes in the loop",
    ),
    (
        "a = out = []\nfor x in xs:\n    out = out + [x]\na.append(1)\nsay(T, out)  # !",
        "changed afterwards",
    ),
    (
        "a = out = []\nfor x in xs:\n    a.append(1)\n    out = out + [x]\nsay(T, out)  # !",
        "out changes in the loop",
    ),
    (
        "d = {}\nfor x in xs:\n    d.setdefault('a', []).append(x)\nsay(T, d)  # !",
        "exists before the loop",
    ),
    (
        "d = collections.defaultdict(list)\nfor x in xs:\n    d['a'] = [x]\nsay(T, d['a'])  # !",
        "d changes in the loop",
    ),
    (
        "class Quiet:\n    def __enter__(self): pass\n    def __exit__(self, *_): return self.close()\n    def close(self): return True\n"
        "with Quiet():  # !\n    say(T, n)",
        "retries=",
    ),
    (
        "@contextlib.contextmanager\ndef alert():\n    try:\n        yield\n    except Exception:\n        say(T, 0)\n        raise\n"
        "with alert():  # !\n    say(T, n)",
        "on_failure=",
    ),
    ("import subprocess\nif n:\n    code = subprocess.call(['true'])  # !", "starts a process"),
    ("import sqlite3\nsay(T, str(sqlite3.connect(':memory:')))  # !", "opens a connection"),
    ("import socket\nsocket.setdefaulttimeout(None)  # !", "setdefaulttimeout() for its effect"),
    (
        "import joblib\njoblib.Parallel(n_jobs=2)(joblib.delayed(inc)(T, k) for k in (1, 2))  # !",
        "Call it directly",
    ),
    (
        "@tutti.step\ndef row() -> dict[str, int]:\n    return {}\nsay(T, row().a())  # !",
        "has no attribute a",
    ),
    ("a = [n]\na.append({'a': a})\nsay(T, a)  # !", "contains itself"),
    ("a = []\nfor _ in range(2000):\n    a = [a]\nsay(T, a)  # !", "levels"),
]


def load(tmp_path, body, head=""):
    source = f"{programs.STEPS}{head}\n{programs.fixed_program('flow', body, {}).source}"
    (tmp_path / "flow.py").write_text(source)
    return source, runpy.run_path(str(tmp_path / "flow.py"))["flow"]


@pytest.mark.parametrize(
    ("body", "remedy"), REJECTED, ids=[body.replace("\n", ";")[-60:] for body, _ in REJECTED]
)
def test_the_push_rejects_what_a_run_would_do_differently(body, remedy, tmp_path):
    source, flow = load(tmp_path, body)
    with pytest.raises(tutti.DefinitionError) as raised:
        flow.definition()
    assert remedy in raised.value.message
    assert source.splitlines()[int(raised.value.location.rpartition(":")[2]) - 1].endswith("# !")


@pytest.mark.filterwarnings("error")
def test_a_cache_does_not_carry_the_results_of_a_plain_call_into_the_push(tmp_path):
    _, flow = load(
        tmp_path,
        "return first() + first()",
        "@functools.cache\ndef first():\n    return inc('a', 1)\n",
    )
    for _ in range(2):
        assert flow(1, []) == 4
        assert [entry["step"]["id"] for entry in flow.definition()["workflow"]["steps"]] == [
            "inc",
            "result",
        ]


@pytest.mark.parametrize(
    "call",
    [
        "LOG.exception('a')",
        "LOG.log(logging.ERROR, 'a %s', n)",
        "logging.LoggerAdapter(LOG, {}).error('a %s', n)",
    ],
)
def test_a_log_record_in_a_branch_is_a_step(call, tmp_path, caplog):
    _, flow = load(tmp_path, f"if n:\n    {call}\nsay(T, n)", LIBRARY_OBJECTS)
    assert "log" in [entry["step"]["id"] for entry in flow.definition()["workflow"]["steps"]]
    assert not caplog.records


LIBRARY_OBJECTS = "import logging, socket, sys\nTABLE, RNG, LOG = bytearray(2), random.Random(1), logging.getLogger('constructs')\n"


@pytest.mark.parametrize(
    ("body", "warning"),
    [
        ("TABLE.reverse(); TABLE.append(1)", "changes TABLE"),
        ("TABLE[0] = 0", "changes TABLE"),
        ("RNG.seed(2)", "changes RNG"),
        ("LOG.propagate = True", "changes LOG"),
        ("sys.path.append('/nonexistent')", r"changes sys\.path"),
        ("sys.dont_write_bytecode = sys.dont_write_bytecode", "changes the module sys"),
    ],
)
def test_a_change_to_a_library_gets_a_warning(body, warning, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)  # Restores sys.path.
    with pytest.warns(DefinitionWarning, match=warning):
        load(tmp_path, f"{body}\nsay(T, n)", LIBRARY_OBJECTS)[1].definition()


@pytest.mark.parametrize(("total", "steps"), [(True, ["row"]), (False, ["row", "check"])])
def test_a_run_reads_a_key_that_may_be_missing(total, steps, tmp_path):
    head = f"import typing\nclass Row(typing.TypedDict, total={total}):\n    a: int\n@tutti.step\ndef row() -> Row:\n    return {{}}\n"
    definition = load(tmp_path, "row()['a']", head)[1].definition()
    assert [
        entry["step"]["id"]
        for entry in definition["workflow"]["steps"]
        if entry["step"]["id"] != "result"
    ] == steps


@pytest.mark.parametrize("change", ["TABLE[0] = 1", "TABLE.append(1)"])
def test_a_step_cannot_read_a_changed_object_of_a_library(change, tmp_path, monkeypatch):
    load(
        tmp_path,
        f"{change}\nreturn head()",
        f"{LIBRARY_OBJECTS}@tutti.step\ndef head() -> int:\n    return TABLE[0]\n",
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "flow", raising=False)
    with pytest.raises(tutti.DefinitionError, match="head reads TABLE"):
        importlib.import_module("flow").flow.definition()
    del sys.modules["flow"]


@pytest.mark.parametrize(
    ("body", "line", "problem"),
    [
        ("try:\n    echo(n)\nexcept ValueError:\n    pass", 2, "`try`"),
        ("try:\n    echo(n)\nfinally:\n    echo(1)", 2, "`try`"),
        (
            "try:\n    with contextlib.nullcontext():\n        k = xs[0]\nexcept IndexError:\n    k = 0\necho(k)",
            3,
            "`try`",
        ),
        ("with contextlib.suppress(ValueError):\n    echo(n)", 1, "context manager"),
        ("echo(type(n) == int)", 1, "type of a value"),
        ("echo(isinstance(echo(1)[0], int))", 1, "type of a value"),
        ("try:\n    k = int('x')\nexcept ValueError:\n    k = echo(n)\necho(k)", 0, ""),
        ("with contextlib.nullcontext():\n    echo(n)", 0, ""),
        ("with contextlib.suppress(ValueError):\n    int('x')\necho(n)", 0, ""),
        ("d = {'a': n}\necho([isinstance(d, dict), type(int('1')) == int, n])", 0, ""),
    ],
)
def test_a_function_without_source_gets_the_same_checks(body, line, problem):
    namespace = {"tutti": tutti, "contextlib": contextlib, "echo": control_flow.echo}
    exec(
        f"@tutti.workflow(dynamic=False)\ndef flow(n: int, xs: list[int]):\n{textwrap.indent(body, '    ')}",
        namespace,
    )
    with (
        pytest.raises(tutti.DefinitionError, match=f":{line + 2}: .*{problem}")
        if problem
        else pytest.warns(DefinitionWarning)
    ):
        namespace["flow"].definition()
