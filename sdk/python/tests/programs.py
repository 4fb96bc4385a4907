"""Writes random workflow functions. A `supported` program uses only what the guide documents, so its push must not be refused."""

import itertools
import random
import re
import textwrap
from dataclasses import dataclass, field, replace

# Each step gets the name of its program and call site, and appends its call to a journal.
STEPS = """\
import argparse, asyncio, collections, contextlib, fcntl, functools, heapq, inspect, itertools, json, os, queue, random, types
from dataclasses import dataclass
import tutti

events = []  # Of a plain call.
iterations = []  # The iterations of tutti.each that a plain call is in.
plain = []  # Not empty during a plain call.

if "TUTTI_DRIVER_UUID" in os.environ:
    fcntl.flock(os.open(f"{JOURNALS}/{os.getpid()}.driver", os.O_CREAT), fcntl.LOCK_EX)

def note(kind, tag, value):
    if "TUTTI_STEP_UUID" in os.environ:
        with open(os.path.join(JOURNALS, tag.partition(".")[0]), "a") as file:
            file.write(json.dumps([kind, tag, repr(value), os.environ["TUTTI_STEP_UUID"]]) + "\\n")
    else:
        events.append(((kind, tag, repr(value)), tuple(iterations)))

@tutti.step
def inc(tag, x) -> int:
    note("value", tag, x)
    return x + 1

@tutti.step
def numbers(tag, n) -> list[int]:
    note("value", tag, n)
    return [n - i for i in range(n % 3)]

@tutti.step
def maybe(tag, x) -> int | None:
    note("value", tag, x)
    return x if x % 2 else None

@tutti.step
def untyped(tag, x):
    note("value", tag, x)
    return x, [x, 1]

@tutti.step
def drain(tag, items) -> int:
    note("value", tag, items)
    count = len(items)
    if tutti.__name__ == "tutti":  # Only a step gets a copy.
        items.clear()
    return count

@tutti.step
def risky(tag, x) -> int:
    note("value", tag, x)
    return 12 // (x % 3)

@tutti.step
def say(tag, value) -> None:
    note("effect", tag, value)

@dataclass
class Config:
    rate: int

@dataclass
class Batch:
    items: list[int]

class Scaler:
    def __init__(self, factor):
        self.factor = factor

    @property
    def is_unset(self):
        return self.factor is None

    @tutti.step
    def scale(self, tag, x) -> int:
        note("value", tag, (self.factor, x))
        return self.factor * x

def default(value, otherwise):
    return otherwise if value is None else value

@contextlib.contextmanager
def section(tag):
    say(tag, "enter")
    yield
    say(tag, "exit")

@contextlib.contextmanager
def resource(tag):
    try:
        yield
    finally:
        say(tag, "release")

@contextlib.contextmanager
def ignored():
    try:
        yield
    except Exception:
        pass

@functools.singledispatch
def width(value):
    return len(value)

@width.register
def _(value: int):
    return 1

class Rows:
    def __init__(self, items):
        self.items = items

    def __iter__(self):
        yield from self.items

    @functools.cached_property
    def limit(self):
        return 2

def memoized():
    memo = {}

    def square(k):
        if k not in memo:
            memo[k] = k * k
        return memo[k]

    return square

async def later(tag, x):
    await asyncio.sleep(0)
    return inc(tag, x)

async def gathered(coroutines):
    return await asyncio.gather(*coroutines)

SETTINGS = {"level": 0}

@tutti.step
def level(tag) -> int:
    note("value", tag, SETTINGS["level"])
    return SETTINGS["level"]
"""

# In a template, I is an int, L a list of ints, C a condition, K a constant, T a tag, V and W new variables, and BODY a block.
INTS = [
    "inc(T, I)",
    "inc(T, I)",
    "len(L)",
    "sum(L)",
    "(I + I)",
    "(I * K)",
    "(I if C else I)",
    "default(maybe(T, I), K)",
    "max(L, default=K)",
    "max(I, K)",
    "len(f'{I}:{L!r}')",
    "untyped(T, I)[1][0]",
    "Scaler(I).scale(T, I)",
    "drain(T, list(L))",
    "int(str(I))",
    "sum(V for V in L)",
    "{'a': I}.get('a')",
    "max(L + [K], key=lambda V: -V)",
    "width(inc(T, I))",
    "len(list(Rows(L)))",
    "len(max([K], [V for V in L], key=len))",
    "{'a': K, **{V: 1 for V in L}, 1: I}[1]",
    "collections.ChainMap({'a': I}, {'a': K})['a']",
    "types.MappingProxyType({'a': I}).get('a')",
    "asyncio.run(later(T, I))",
    "int(bool(zip(L, L)))",
    "len(str({V: 0 for V in L}.keys()))",
]
FAILING_INTS = ["risky(T, I)", "L[0]", "(6 // I)"]
LISTS = [
    "numbers(T, I)",
    "numbers(T, I)",
    "[I, I]",
    "L[:1]",
    "L[::-1]",
    "sorted(L)",
    "(L + L)",
    "[*L, I]",
    "list(range(I % 3))",
    "[inc(T, V) for V in tutti.each(L)]",
    "[inc(T, V) for V in tutti.each(L) if V % 2]",
    "[V * K for V in L if V > K]",
    "[K for V in tutti.each(L)]",
    "[inc(T, V + W) for V, W in enumerate(tutti.each(L))]",
    "[V - W for V, W in zip(L, L)]",
    "[W for V in tutti.each(L) for W in tutti.each(numbers(T, V)) if W != K]",
    "list({V: V + 1 for V in L}.values())",
    "list(map(lambda V: inc(T, V), L))",
    "list(reversed(L))",
    "heapq.nlargest(2, L)",
    "[V + W for V, (W, _) in enumerate(zip(L, L))]",
    "list(collections.deque(inc(T, V) for V in tutti.each(L)))",
    "list(itertools.starmap(inc, ((T, V) for V in tutti.each(L))))",
]
CONDITIONS = [
    "I > K",
    "I > K",
    "I == I",
    "L",
    "not L",
    "len(L) == 0",
    "len(L) > 1",
    "maybe(T, I) is None",
    "I in L",
    "I in {1, 2}",
    "(C and C)",
    "(C or C)",
    "K < I <= 3",
    "isinstance(maybe(T, I), int)",
    "any(V > K for V in L)",
    "Scaler(maybe(T, I)).is_unset",
    "{'a': maybe(T, I)}.get('a') is not None",
    "type(untyped(T, I)) == tuple",
    "inc(T, 2**62) * 4 > I",
    "{V: 0 for V in L}.keys() <= {1, 2, 3}",
    "Batch([V for V in L]) == Batch([])",
]
# The variables that a statement defines follow its text.
STATEMENTS = [
    ("V = I", "int"),
    ("V = L", "list"),
    ("say(T, I)", ""),
    ("say(T, L)", ""),
    ("say(T, f'{I:03d} and {L}')", ""),
    ("print(I)", ""),
    ("V, W = untyped(T, I)", "int list"),
    ("V, *W = [I] + L", "int list"),
    ("V = L\ndrain(T, V)", "list"),
    ("if C:\n    BODY", ""),
    ("if C:\n    BODY\nelse:\n    BODY", ""),
    ("if C:\n    V = I\nelse:\n    V = I", "int"),
    ("for X in tutti.each(L):\n    BODY", ""),
    ("for X in L:\n    BODY", ""),
    ("for X in (1, 2):\n    BODY", ""),
    ("for X, Y in zip(tutti.each(L), L):\n    BODY", ""),
    ("for X in tutti.each(L):\n    if X > K:\n        continue\n    BODY", ""),
    (
        "V = []\nfor X in tutti.each(L):\n    if X > K:\n        V.append(inc(T, X))\n    else:\n        V += [K, X]",
        "list",
    ),
    (
        "V, W = [K], []\nfor X in tutti.each(L):\n    V.append(X)\n    W.extend(numbers(T, X))",
        "list list",
    ),
    ("W = {}\nfor X in tutti.each(L):\n    W[X] = inc(T, X)\nV = list(W.values())", "list"),
    ("def W(X):\n    BODY\n    return X + K\nV = W(I)", "int"),
    (
        "for W in (1, 2):\n    @tutti.step\n    def V(tag) -> None:\n        note('effect', tag, W)\n    V(T)",
        "",
    ),
    ("W = Config(K)\nsay(T, W)\nW.rate = I\nsay(T, W)", ""),
    ("V = [K]\nsay(T, V)\nV.append(I)", "list"),
    ("V = numbers(T, I)\nW = V\nW += [K]", "list"),
    ("V = tutti.repeat(lambda W: inc(T, W), I % 3, until=lambda W: W > 1)", "int"),
    ("W = Rows([])\nfor X in L:\n    say(T, W.limit)", ""),
    ("W = {X: -X for X in L}\nV = sorted(W, key=W.get)", "list"),
    ("W = enumerate(L)\nV = [X for X, _ in W] + [Y for _, Y in W]", "list"),
    ("W = [K]\nV = L + W\nW.append(I)", "list"),
    ("for X in L:\n    W = K\nV = W", "int"),
    ("W = memoized()\nfor X in tutti.each(L):\n    say(T, W(K))\nV = W(K)", "int"),
    ("W = functools.cache(lambda: inc(T, K))\nV = W() + W()", "int"),
    ("with section(T):\n    BODY", ""),
    ("try:\n    V = int('x')\nexcept ValueError:\n    V = K", "int"),
]
UNSUPPORTED = [
    ("try:\n    V = risky(T, I)\nexcept Exception:\n    V = K", "int"),
    ("try:\n    V = L[0]\nexcept IndexError:\n    V = K", "int"),
    ("V = 0\ntry:\n    V = risky(T, I)\nfinally:\n    say(T, V)", ""),
    ("try:\n    risky(T, I)\nfinally:\n    return K, []", ""),
    ("with contextlib.suppress(Exception):\n    risky(T, I)", ""),
    ("V = 0\nfor X in tutti.each(L):\n    V += 1", "int"),
    ("V = 0\nfor X in L:\n    V = 1", "int"),
    (
        "V = 0\nfor X in tutti.each(L):\n    if X > K:\n        V = 1\n    else:\n        say(T, V)",
        "",
    ),
    ("V = []\nfor X in L:\n    if X not in V:\n        V.append(X)", "list"),
    ("W = set()\nfor X in L:\n    W.add(1)\nV = len(W)", "int"),
    ("W = {}\nfor X in L:\n    W['seen'] = 1\nV = len(W)", "int"),
    ("W = Config(0)\nfor X in L:\n    W.rate = 1\nV = W.rate", "int"),
    ("W = itertools.count()\nfor X in L:\n    if next(W) > 1:\n        say(T, X)", ""),
    ("V = 0\ndef W():\n    nonlocal V\n    V = 1\nfor X in L:\n    W()", "int"),
    ("for X in L:\n    if X > K:\n        break\n    say(T, X)", ""),
    ("V = K\nwhile inc(T, V) < 3:\n    V += 1", "int"),
    ("W = [lambda: X for X in L]\nV = [Y() for Y in W]", "list"),
    ("V = numbers(T, I)\nV.append(K)", "list"),
    ("SETTINGS['level'] = 7\nV = level(T)\nSETTINGS['level'] = 0", "int"),
    ("assert C", ""),
    ("W = queue.Queue()\nfor X in L:\n    W.put(1)\nV = int(W.empty())", "int"),
    ("ignored()(lambda: risky(T, I))()", ""),
    ("W = argparse.Namespace(seen=0)\nfor X in L:\n    W.seen = 1\nV = W.seen", "int"),
    ("W = random.Random(4)\nfor X in L:\n    if W.random() < 0.3:\n        say(T, X)", ""),
    ("V = [[X] for X in L]\nfor W in V:\n    W += [K]\nsay(T, V)", ""),
    ("V = (lambda W=0, *X: len(X))(*L)", "int"),
    ("W = [K]\nY = numbers(T, I) + [W]\nW.append(K)\nV = len(Y[-1])", "int"),
    ("W = iter(L)\nY = list(zip(W, [K]))\nV = list(W)", "list"),
    ("V = []\n@tutti.step\ndef W() -> None:\n    V.append(1)\nW()", "list"),
    ("V = [*L]\nfor X in V:\n    if X > 2:\n        V.append(0)", "list"),
    ("V = []\nfor X in L:\n    V.insert(0, X)", "list"),
    ("match maybe(T, I):\n    case None:\n        V = K\n    case _:\n        V = 9", "int"),
]
CLEANUPS = [
    ("try:\n    V = risky(T, I)\n    BODY\nfinally:\n    say(T, K)", "int"),
    ("try:\n    BODY\n    risky(T, I)\nfinally:\n    BODY", ""),
    ("with resource(T):\n    BODY\n    V = risky(T, I)", "int"),
    ("risky(T, I)\ntry:\n    BODY\nfinally:\n    say(T, I)", ""),
    ("try:\n    V = L[0]\nfinally:\n    say(T, K)", "int"),
    ("try:\n    BODY\nfinally:\n    risky(T, I)\n    say(T, K)", ""),
    (
        "try:\n    with resource(T):\n        risky(T, I)\n    say(T, K)\nfinally:\n    say(T, K)",
        "",
    ),
    ("if C:\n    try:\n        risky(T, I)\n    finally:\n        say(T, K)\nelse:\n    BODY", ""),
    (
        "try:\n    if risky(T, I) > 6:\n        return K, []\n    say(T, K)\nfinally:\n    say(T, K)",
        "",
    ),
    ("for X in L:\n    try:\n        risky(T, X)\n    finally:\n        say(T, X)", ""),
    ("for X in (1, n):\n    with resource(T):\n        risky(T, X)", ""),
    ("try:\n    V = [risky(T, X) for X in tutti.each(L)]\nfinally:\n    say(T, K)", "list"),
]
# Their results do not depend on the order in which calls finish.
DYNAMIC = [
    ("W = [inc.submit(T, X) for X in L]\nV = [Y.result() for Y in W]", "list"),
    (
        "V = sorted([inc(T, Y.result()) for Y in tutti.as_completed([inc.submit(T, X) for X in L + [K]])])",
        "list",
    ),
    (
        "W = [risky.submit(T, X) for X in L]\ntutti.wait(W)\nV = [-1 if Y.exception() else Y.result() for Y in W]",
        "list",
    ),
    (
        "V, W = 0, {inc.submit(T, X) for X in L}\nwhile W:\n    Y, W = tutti.wait(W, return_when='FIRST_COMPLETED')\n"
        "    V += sum(inc(T, X.result()) for X in Y)",
        "int",
    ),
    (
        "async def W(X):\n    return await inc.submit(T, await inc.submit(T, X))\nV = asyncio.run(gathered(map(W, L + [K])))",
        "list",
    ),
    ("def W(X):\n    return X if X > 2 else W(inc(T, X))\nV = W(I % 3)", "int"),
    ("tutti.wait([risky.submit(T, I)])", ""),
    (
        "V = I\nwhile True:\n    try:\n        risky(T, V)\n        break\n    except ZeroDivisionError as W:\n        say(T, W)\n"
        "        V += 1",
        "int",
    ),
    ("for X in range(2):\n    say(T, K)\n    tutti.sleep(0.01)", ""),
    ("V = sum(inc(T, len(X)) for X in {'a', 'bb', 'ccc'})", "int"),
]
# In plain Python, a failure option is a `try`.
_TOLERANT = (
    "V, Y = [], T\nif plain:\n    for X in tutti.each(xs + [3, 1]):\n        try:\n            V += {}\n"
    "        except ZeroDivisionError:\n            V += {}\nelse:\n    {}\nsay(T, V)"
)
LOOPS = [
    *(
        (_TOLERANT.format(*parts).replace("ITEMS", "tutti.each(xs + [3, 1]"), "")
        for parts in [
            ("[risky(Y, X)]", "[]", "V = [risky(Y, X) for X in ITEMS, skip_failed=True)]"),
            (
                "[risky(Y, X) + 1]",
                "[None]",
                "V = [risky(Y, X) + 1 for X in ITEMS, fill_failed=True)]",
            ),
            (
                "[(len(V), risky(Y, X))]",
                "[(len(V), None)]",
                "V = list({W: risky(Y, X) for W, X in enumerate(ITEMS, fill_failed=True))}.items())",
            ),
            (
                "[X, risky(Y, X)]",
                "[]",
                "for X in ITEMS, skip_failed=True):\n        V.append(X)\n        V.append(risky(Y, X))",
            ),
            (
                "[risky(Y, X), X]",
                "[None, X]",
                "for X in ITEMS, fill_failed=True):\n        W = risky(Y, X)\n        V.append(W)\n        V.append(X)",
            ),
            (
                "[risky(Y, X) if X else 7]",
                "[None]",
                "for X in ITEMS, fill_failed=True):\n        if X:\n            V.append(risky(Y, X))\n        else:\n            V.append(7)",
            ),
        ]
    ),
    ("V = [inc(T, X * Y) for X, Y in tutti.each(L, [1, 2], concurrency=2)]", "list"),
    ("V = [inc(T, X - Y) for X, Y in tutti.each(xs, xs[::-1], rows=True, name='V')]", "list"),
    ("V = [risky(T, X) for X in tutti.each(L + [3], max_failures='all')]", "list"),
    (
        "V = []\nfor X in tutti.each([2, n]):\n    for Y in tutti.each(numbers(T, X)):\n        V = V + [inc(T, Y)]\n    V.append(X)",
        "list",
    ),
]
# Each test doubles the paths through the function, of which a workflow can have 256.
_TESTS_MAX = 5
_TEST_WORDS = (
    "if ",
    " and C",
    " or C",
    "default(",
    "max(I",
    "max([K]",
    " <= ",
    "I in L",
    "assert ",
)


@dataclass
class Program:
    name: str
    source: str
    arguments: dict
    supported: bool


@dataclass
class _Scope:
    ints: list = field(default_factory=lambda: ["n"])
    lists: list = field(default_factory=lambda: ["xs"])
    repeats: int = 1  # How often a plain loop expands the code.


class _Writer:
    def __init__(self, name, rng):
        self.name, self.rng, self.count, self.tests = name, rng, 0, 0

    def choose(self, templates, scope):
        def tests(template):
            return scope.repeats * sum(
                map((template if isinstance(template, str) else template[0]).count, _TEST_WORDS)
            )

        chosen = self.rng.choice(
            [
                template
                for template in templates
                if not tests(template) or self.tests + tests(template) <= _TESTS_MAX
            ]
        )
        self.tests += tests(chosen)
        return chosen

    def fill(self, template, scope, depth, names=None):
        self.count += 1
        names = {} if names is None else names
        names |= {letter: f"{letter.lower()}{self.count}" for letter in "VWXY"}

        def part(match):
            word = match[0]
            if word == "BODY":
                inner = replace(
                    scope,
                    ints=scope.ints
                    + [names[letter] for letter in "XY" if letter in template.replace("BODY", "")],
                    lists=list(scope.lists),
                    repeats=scope.repeats * (2 if "(1, 2)" in template else 1),
                )
                return textwrap.indent(self.statement(inner, depth - 1), "    ").lstrip()
            if word == "T":
                self.count += 1
                return f'"{self.name}.{self.count}"'
            if word in "ILC":
                # Before Python 3.12, an f-string cannot contain its own quotes.
                return self.expression(word, scope, 0 if "f'" in template else depth - 1)
            return names.get(word) or str(self.rng.randrange(4))

        return re.sub(r"\b(BODY|[ILCKTVWXY])\b", part, template)

    def expression(self, kind, scope, depth):
        if kind == "C":
            return self.fill(self.choose(CONDITIONS, scope), scope, max(depth, 1))
        if depth <= 0 or self.rng.random() < 0.35:
            return self.rng.choice((scope.ints if kind == "I" else scope.lists)[-2:])
        failing = kind == "I" and self.rng.random() < 0.12
        return self.fill(
            self.choose(FAILING_INTS if failing else INTS if kind == "I" else LISTS, scope),
            scope,
            depth,
        )

    def statement(self, scope, depth, templates=STATEMENTS):
        template, kinds = self.choose(
            [entry for entry in templates if depth > 0 or "BODY" not in entry[0]], scope
        )
        names = {}
        text = self.fill(template, scope, max(depth, 1) if "BODY" in template else 2, names)
        for letter, kind in zip("VW", kinds.split(), strict=False):
            (scope.ints if kind == "int" else scope.lists).append(names[letter])
        return text


def program(seed, with_cleanup=False, dynamic=False, with_loop=False):
    rng = random.Random(seed)
    name, scope, supported = f"p{seed}", _Scope(), rng.random() < 0.75
    writer = _Writer(name, rng)
    kinds = [STATEMENTS] * rng.randint(1, 2) + ([] if supported else [UNSUPPORTED])
    if with_cleanup:
        kinds, supported = [CLEANUPS, rng.choice([CLEANUPS, STATEMENTS])], True
    if dynamic:
        kinds, supported = (
            [
                STATEMENTS,
                [UNSUPPORTED[seed % len(UNSUPPORTED)]],
                rng.choice([CLEANUPS, DYNAMIC, DYNAMIC]),
            ],
            True,
        )
    if with_loop:
        kinds, supported = [STATEMENTS, [LOOPS[seed % len(LOOPS)]]], True
    rng.shuffle(kinds)
    lines = [writer.statement(scope, 2, templates) for templates in kinds] + [
        f"return {scope.ints[-1]}, {scope.lists[-1]}"
    ]
    body = textwrap.indent("\n".join(lines), "    ")
    arguments = {
        "n": rng.randrange(4),
        "xs": [rng.randrange(4) for _ in range(rng.choice([0, 1, 2, 2, 3]))],
    }
    return Program(
        name,
        f"@tutti.workflow(dynamic={dynamic})\ndef {name}(n: int, xs: list[int]):\n{body}\n",
        arguments,
        supported,
    )


def fixed_program(name, body, arguments):
    """Only T is replaced."""
    tags = itertools.count()
    body = re.sub(r"\bT\b", lambda _: f'"{name}.{next(tags)}"', body)
    source = f"@tutti.workflow(dynamic=False)\ndef {name}(n: int, xs: list[int]):\n{textwrap.indent(body, '    ')}\n"
    return Program(name, source, arguments, supported=True)
