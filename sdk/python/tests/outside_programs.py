"""Generates workflow functions that read the outside world or are pure, and a world that changes after the push."""

import contextlib
import os
import random
import sqlite3
from collections import Counter

import pyarrow as pa
import pyarrow.parquet
import undecorated
from harness import PATIENCE

# OUT is a directory outside the project. `world` writes its files.
OUTSIDE = [
    "open(OUT / 'text').read()",
    "(OUT / 'text').read_text()",
    "np.loadtxt(OUT / 'text').item()",
    "os.path.exists(f'{OUT}/marker')",
    "os.path.isfile(OUT / 'marker')",
    "(OUT / 'marker').exists()",
    "os.access(OUT / 'marker', os.R_OK)",
    "os.stat(OUT / 'table.csv').st_size",
    "list(map(os.path.getsize, [OUT / 'table.csv']))",
    "(OUT / 'current').resolve().name",
    "os.readlink(OUT / 'current')",
    "sorted(os.listdir(OUT))",
    "sorted(path.name for path in OUT.glob('m*'))",
    "len(next(os.walk(OUT))[2])",
    "filecmp.cmp(OUT / 'text', OUT / 'one', shallow=False)",
    "configparser.ConfigParser().read(OUT / 'marker') != []",
    "len(pd.read_csv(OUT / 'table.csv'))",
    "len(pd.read_parquet(OUT / 'table.parquet'))",
    "pl.read_csv(OUT / 'table.csv').height",
    "pl.scan_parquet(f'{OUT}/table.parquet').collect().height",
    "pq.read_table(f'{OUT}/table.parquet').num_rows",
    "pq.ParquetFile(f'{OUT}/table.parquet').metadata.num_rows",
    "pyarrow.csv.read_csv(f'{OUT}/table.csv').num_rows",
    "pa.OSFile(f'{OUT}/table.csv').size()",
    "sqlite3.Connection(OUT / 'db').execute('select count(*) from t').fetchone()[0]",
    "len(pd.read_sql('select * from t', DATABASE))",
    "subprocess.check_output(['cat', OUT / 'text'], text=True)",
    "urllib.request.urlopen((OUT / 'text').as_uri()).read().decode()",
    "ThreadPoolExecutor(1).submit((OUT / 'text').read_text).result()",
    "ctypes.CDLL(None).access(bytes(OUT / 'marker'), 0)",
]
# A test cannot change these.
AMBIENT = [
    "time.time() > 0",
    "time.process_time() < 0",
    "Stamped().day.year",
    "pd.Timestamp.now().year",
    "pd.to_datetime('today').year",
    "str(np.datetime64('today'))",
    "np.random.rand() < 2",
    "np.random.default_rng().random() < 2",
    "np.random.RandomState().rand() < 2",
    "len(pd.Series([1, 2]).sample(1))",
    "random.Random().random() < 2",
    "len(secrets.token_hex())",
    "uuid.uuid4().version",
    "os.cpu_count()",
    "os.getpid()",
    "joblib.cpu_count()",
    "socket.gethostname()",
    "socket.gethostbyname('127.0.0.1')",
    "platform.system()",
    "getpass.getuser()",
    "sys.platform",
    "shutil.which('sh')",
    "shutil.disk_usage('/').total > 0",
]
PURE = [
    "str(Path('a') / 'b.csv') + Path('a.csv').with_suffix('.json').stem",
    "Path(__file__).resolve().parent.name + os.path.basename(os.path.abspath('a')) + os.sep",
    "(dt.date(2024, 1, 31) + dt.timedelta(days=30)).strftime('%A %F')",
    "dt.datetime.strptime('2024-03-01', '%Y-%m-%d').replace(tzinfo=ZoneInfo('Asia/Tokyo')).isoformat()",
    "str(dateutil.parser.parse('2024-03-01')) + time.strftime('%Y', time.gmtime(0))",
    "re.sub('a+', 'b', 'caat').translate(str.maketrans('b', 'o'))",
    "json.loads(json.dumps({'a': [1]}))",
    "[list(pair) for pair in itertools.product('ab', range(2))]",
    "dataclasses.asdict(Point(1))",
    "Model(size='3').model_dump()",
    "logging.getLogger('flow').warning('pushed') or print('pushed')",
    "np.logspace(-2, 0, 3).round(3).tolist()",
    "np.random.default_rng(1).integers(9, size=2).tolist() + [random.Random(1).random()]",
    "list(ParameterGrid({'depth': [1, 2]}))",
    "list(ParameterSampler({'depth': [1, 2, 3]}, 2, random_state=0))",
    "LogisticRegression(C=2).get_params()['C']",
    "pd.date_range('2024-01-01', periods=2).strftime('%F').tolist()",
    "json.loads(Path('config.json').read_bytes())",
    "json.loads((Path(__file__).parent / 'config.json').read_text())",
    "yaml.safe_load(Path('config.json').read_text())",
    "pd.read_csv('regions.csv')['name'].str.upper().tolist()",
    "hashlib.sha256(b'a').hexdigest() + str(uuid.uuid5(uuid.NAMESPACE_DNS, 'a'))",
    "str(decimal.Decimal('1.5') * 2) + textwrap.shorten('a b c', 4, placeholder='')",
]
FILES = {
    "config.json": '{"size": 3}',
    "regions.csv": "name\nnorth\nsouth\n",
}
# A program imports only what it names, because the large libraries take long.
_PREAMBLES = {
    **{
        f"{name}.": f"import {name}"
        for name in (
            *(
                "configparser",
                "ctypes",
                "dataclasses",
                "dateutil.parser",
                "decimal",
                "filecmp",
                "getpass",
                "hashlib",
            ),
            *(
                "itertools",
                "joblib",
                "json",
                "logging",
                "platform",
                "pyarrow.csv",
                "random",
                "re",
                "secrets",
                "shutil",
                "socket",
            ),
            *("sqlite3", "subprocess", "sys", "textwrap", "time", "urllib.request", "uuid", "yaml"),
        )
    },
    "dt.": "import datetime as dt",
    "np.": "import numpy as np",
    "pa.": "import pyarrow as pa",
    "pd.": "import pandas as pd",
    "pl.": "import polars as pl",
    "pq.": "import pyarrow.parquet as pq",
    "Parameter": "from sklearn.model_selection import ParameterGrid, ParameterSampler",
    "Logistic": "from sklearn.linear_model import LogisticRegression",
    "ZoneInfo": "from zoneinfo import ZoneInfo",
    "ThreadPool": "from concurrent.futures import ThreadPoolExecutor",
    "DATABASE": "import sqlite3\nDATABASE = sqlite3.connect(OUT / 'db')",
    "Point": "@dataclasses.dataclass\nclass Point:\n    x: int",
    "Model(": "import pydantic\nclass Model(pydantic.BaseModel):\n    size: int",
    "Stamped": "import dataclasses, datetime\n@dataclasses.dataclass\n"
    "class Stamped:\n    day: object = dataclasses.field(default_factory=datetime.date.today)",
}
# Where the expression stands: the code before the workflow, and the function's first statement.
PLACES = [
    ("", "value = EXPR"),
    ("def helper():\n    return EXPR", "value = helper()"),
    ("import functools\n@functools.cache\ndef helper():\n    return EXPR", "value = helper()"),
    (
        "class Source:\n    @property\n    def value(self):\n        return EXPR",
        "value = Source().value",
    ),
    ("def values():\n    yield EXPR", "value = [found for found in values()]"),
    ("", "try:\n        value = EXPR\n    except Exception:\n        value = None"),
    ("", "value = (EXPR) if n > 0 else 0"),
]


def source(expression, place=PLACES[0]):
    preambles = [text for name, text in _PREAMBLES.items() if name in expression]
    step = "@tutti.step\ndef echo(value):\n    return value"
    main = f"def main(n: int = 1):\n    {place[1]}\n    return echo(value)\n"
    return "\n".join([*preambles, step, place[0], main]).replace("EXPR", expression)


def program(seed):
    """Returns the source, and whether it is pure. Consecutive seeds go through all expressions."""
    expression = [*OUTSIDE, *PURE][seed % len([*OUTSIDE, *PURE])]
    return source(expression, random.Random(seed).choice(PLACES)), expression in PURE


def world(out, size):
    """Each expression of OUTSIDE has another value for the sizes 1 and 2."""
    (out / "text").write_text("1" * size)
    (out / "one").write_text("1")
    (out / "table.csv").write_text("a\n" + "1\n" * size)
    pyarrow.parquet.write_table(pa.table({"a": [1] * size}), out / "table.parquet")
    for name in ("marker", "current"):
        (out / name).unlink(missing_ok=True)
    os.symlink(f"release_{size}", out / "current")
    if size > 1:
        (out / "marker").touch()
    with contextlib.closing(sqlite3.connect(out / "db")) as database:
        database.executescript("create table if not exists t(a); insert into t values (1)")


def compare(node, project, out, seeds):
    """Pushes each program, changes the world, and compares a run with the undecorated code. Counts the kinds of workflows."""
    counts = Counter()
    for seed in seeds:
        text, is_pure = program(seed)
        plain = f"import os, tutti\nfrom pathlib import Path\nOUT = Path({str(out)!r})\n__file__ = os.path.abspath('flow.py')\n{text}"
        world(out, 1)
        workflow = project(text, FILES)
        node.push(workflow)
        before = undecorated.load(plain).main()
        world(out, 2)
        expected = undecorated.load(plain).main()
        assert (before == expected) == is_pure, text
        run = node.start(workflow.id)
        assert run.result(PATIENCE) == expected, text
        counts[
            "traced"
            if len(project(text, FILES).definition()["workflow"]["steps"]) > 1
            else "dynamic"
        ] += 1
    return counts
