"""The first example of the partitions guide equals a recomputation from its files."""

import collections
import contextlib
import datetime as dt
import sqlite3

from harness import ROOT, eventually

EXAMPLE = ROOT / "examples/warehouse"
FIRST_DAY = dt.date(2026, 1, 30)


def date_of(offset):
    return str(FIRST_DAY + dt.timedelta(offset))


def recompute(amounts):
    weeks = {
        date_of(day): sum(amounts.get(day - back, 0) for back in range(7))
        for day in range(max(amounts) + 1)
    }
    months = collections.Counter()
    for day, amount in amounts.items():
        months[date_of(day)[:7]] += amount
    return sorted((weeks | months).items())


def test_the_guide_shows_the_files():
    guide = (ROOT / "docs/guide/partitions.md").read_text()
    assert [path.name for path in EXAMPLE.iterdir() if path.read_text() not in guide] == []


def test_the_totals_follow_absent_late_corrected_and_withdrawn_days(node, tmp_path):
    landing = tmp_path / "landing"
    landing.mkdir()
    amounts = {}

    def execute(statement):
        with (
            contextlib.closing(sqlite3.connect(tmp_path / "dwh.db", timeout=60)) as database,
            database,
        ):
            return database.execute(statement).fetchall()

    def is_up_to_date():
        with contextlib.suppress(sqlite3.OperationalError):  # The first run creates its table.
            return execute(
                "SELECT day, total FROM sales_7d UNION ALL SELECT month, total FROM sales_monthly ORDER BY 1"
            ) == recompute(amounts)

    def deliver(days):
        for day, amount in days.items():
            node.file(f"shop,amount\na,{amount}\n", "delivery.csv").replace(
                landing / f"{date_of(day)}.csv"
            )
        amounts.update(days)
        eventually(is_up_to_date)

    node.tutti("push", node.file(f"connection: {{name: dwh, url: 'sqlite:///{tmp_path}/dwh.db'}}"))
    for name in ("load", "week", "month", "source"):
        text = (EXAMPLE / f"{name}.yaml").read_text()
        pushed = node.tutti(
            "push",
            node.file(
                text.replace(
                    "files: {path: /srv/landing", f"every: 1s, files: {{settle: 0s, path: {landing}"
                )
            ),
        )
        assert "warning" not in pushed.stderr
    node.file('shop,amount\na,"1\n', "truncated.csv").replace(landing / f"{date_of(0)}.csv")
    eventually(lambda: '"failed"' in node.tutti("status").stdout)
    assert (
        "Starts 1 run of 1 workflow: 1 failed"
        in node.tutti(
            "signal", "partitions", "table:dwh/sales", "--run", "all", "-o", "text"
        ).stdout
    )
    deliver({0: 1, 2: 10})
    deliver({1: 100, 2: 1000})
    execute(f"DELETE FROM sales WHERE day = '{date_of(1)}'")
    del amounts[1]
    node.tutti("signal", "partitions", "table:dwh/sales", "--withdraw", "-p", f"day={date_of(1)}")
    eventually(is_up_to_date)
    eventually(
        lambda: (
            [
                one["state"]
                for one in node.get("/partitions?signal=table:dwh/sales_7d")["partitions"]
            ]
            == ["present"] * 3
        )
    )
    execute(f"DELETE FROM sales WHERE day = '{date_of(2)}'")
    backfill = node.tutti(
        "backfill",
        "sales.load",
        "--from",
        date_of(2),
        "--to",
        date_of(3),
        "--name",
        "again",
        "--wait",
    )
    assert f"{date_of(3)} is skipped" in backfill.stderr
    assert "nothing was started" not in backfill.stderr
    assert execute("SELECT day, amount FROM sales ORDER BY 1") == [
        (date_of(day), amount) for day, amount in sorted(amounts.items())
    ]
