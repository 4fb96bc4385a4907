"""A cached step gives the result of plain code after a file has changed, or its run has a warning."""

import undecorated
from harness import PATIENCE
from projects import BOTH_MODES

STEPS = """
import glob, mimetypes, subprocess, tempfile, zoneinfo
RATES = f"{OUT}/rates.csv"
def rates(): return RATES

@tutti.step(cache="1h")
def argument(path: str): return open(path).read()
@tutti.step(cache="1h")
def constant(): return Path(rates()).read_text()
@tutti.step(cache="1h")
def with_pandas():
    import pandas
    return pandas.read_csv(rates()).to_csv()
@tutti.step(cache="1h")
def native(path: str):
    import polars
    return polars.scan_csv(path).collect().write_csv()
@tutti.step(cache="1h")
def process(): return subprocess.check_output(["/bin/cat", RATES], text=True)
@tutti.step(cache="1h")
def listing(directory: str): return len(glob.glob(f"{directory}/*.csv"))
@tutti.step(cache="1h", cache_files=[OUT / "*.json"])
def partly_listed(): return open(RATES).read()

@tutti.step(cache="1h")
def as_path(path: Path): return path.read_text()
@tutti.step(cache="1h")
def as_default(path: Path = OUT): return (path / "rates.csv").read_text()
@tutti.step(cache="1h", cache_files=["path"])
def listed(path: str): return open(path).read()
@tutti.step(cache="1h", cache_files=[OUT / "**/*.csv"])
def by_pattern(): return [open(name).read() for name in sorted(glob.glob(f"{OUT}/*.csv"))]
@tutti.step(cache="1h")
def unread(path: str): return os.path.basename(path)
@tutti.step(cache="1h")
def own_files(target: str):
    subprocess.run(["/bin/cp", "own.txt", target], check=True)
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        Path(directory, "copy").write_text(open(target).read())
        return Path(directory, "copy").read_text()
@tutti.step(cache="1h")
def system_files():
    open("/proc/self/status").read()
    return mimetypes.guess_type("a.csv")[0], zoneinfo.ZoneInfo("Asia/Tokyo").key
@tutti.step
def uncached(path: str): return open(path).read()

def main():
    return {
        "argument": argument(RATES), "constant": constant(), "with_pandas": with_pandas(),
        "native": native(RATES), "process": process(), "listing": listing(str(OUT)),
        "partly_listed": partly_listed(), "as_path": as_path(Path(RATES)),
        "as_default": as_default(), "listed": listed(RATES), "by_pattern": by_pattern(),
        "unread": unread(RATES), "own_files": own_files(f"{OUT.parent}/target.txt"),
        "system_files": system_files(), "uncached": uncached(RATES),
    }
"""
INTENDED = """
@tutti.step(cache="1h", cache_files=[])
def unlisted(path: str): return open(path).read()
@tutti.step(cache="1h", cache_ignore=["path"])
def ignored(path: str): return open(path).read()
@tutti.step(cache="1h", secrets={"KEY": {"secret": "key", "as": "file"}})
def with_secret(): return len(open(os.environ["KEY"]).read())
def main(): return unlisted(f"{OUT}/a"), ignored(f"{OUT}/a"), with_secret()
"""


@BOTH_MODES
def test_exactly_the_steps_with_an_old_result_have_a_warning(node, project, tmp_path, dynamic):
    (tmp_path / "out/rates.csv").write_text("rate\n1\n")
    (tmp_path / "target.txt").write_text("old")
    workflow = project(STEPS, {"own.txt": "own"}, dynamic=dynamic)
    node.start(workflow).result(PATIENCE)
    for name in ("rates.csv", "more.csv"):
        (tmp_path / "out" / name).write_text("rate\n2\n")
    result = (run := node.start(workflow.id)).result(PATIENCE)
    source = (tmp_path / f"project/{workflow.__module__}.py").read_text()
    plain = undecorated.load(source).main()
    stale = sorted(name for name in plain if result[name] != plain[name])
    assert len(stale) == 7
    warnings = run.warnings()
    assert {warning["reason"] for warning in warnings} == {"file_not_in_key"}
    assert sorted(warning["message"].split()[4] for warning in warnings) == stale


def test_a_file_that_is_left_out_on_purpose_gets_no_warning(node, project, tmp_path):
    (tmp_path / "out/a").write_text("a")
    node.request("PUT", "/secrets?name=key", {"value": "hunter2"})
    run = node.start(project(INTENDED))
    assert (run.result(PATIENCE), run.warnings()) == (("a", "a", 7), [])
