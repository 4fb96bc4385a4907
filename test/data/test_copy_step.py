"""`Copy` steps on a real node: definitions, files of the run, the guide and the example."""

import collections
import csv
import io
import pathlib
import re
import sqlite3
import sys

import airportsdata
import openpyxl
import pytest
import walkthrough
from harness import ROOT

GUIDE = (ROOT / "docs/guide/sql.md").read_text()


def workflow(name, *jobs):
    return f"workflow:\n  id: {name}\n  owner: ana\n  dag: sequential\n  jobs:\n" + "".join(
        f"    - job: {{{job}}}\n" for job in jobs
    )


def download(node, name, file_name):
    files = node.get(f"/workflows/{name}/instances/1/runs/1/files")["files"]
    return node.call(
        "GET", next(file["url"] for file in files if file["name"] == file_name), base=""
    ).body


def sheet_values(content):
    return list(openpyxl.load_workbook(io.BytesIO(content)).active.values)


@pytest.mark.parametrize(
    ("settings", "named"),
    [
        ("from: {path: a.csv}", "copy.to"),
        ("from: {path: a.csv, table: t}, to: {path: b.csv}", "exactly one"),
        ("from: {table: t}, to: {path: b.csv}", "copy.from.connection"),
        ("from: {path: a.csv}, to: {connection: c, table: t}", "copy.mode"),
        ("from: {path: a.csv}, to: {path: b.csv}, mode: merge", "copy.key"),
        ("from: {path: a.csv}, to: {path: b.csv}, key: [id]", "copy.key"),
        ("from: {path: a.csv}, to: {path: b.csv}, where: a = 1", "to.partition_by"),
        (
            "from: {path: a.csv}, to: {connection: c, table: t}, mode: append, where: a = 1",
            "copy.where",
        ),
        (
            "from: {path: a.csv}, to: {connection: c, table: t}, mode: replace, cursor: {column: a}",
            "copy.cursor",
        ),
        (
            "from: {path: a.csv}, to: {path: b.csv}, mode: merge, key: [id], delete_missing: true",
            "copy.delete_missing requires a table",
        ),
        ("from: {path: a.csv}, to: {path: b.csv}, expect: no_rows", "copy.check"),
        ("from: {path: a.csv}, to: {path: b.csv}, expect: 5", "copy.expect must be"),
        ("from: {path: a.csv}, to: {path: b.csv}, expect: {least: 5}", 'unknown key "least"'),
        ("from: {path: a.csv}, to: {path: b.csv}, check: select 1", "requires copy.expect"),
        ("from: {path: a.csv, delimeter: x}, to: {path: b.csv}", "delimeter"),
        ("from: {connection: c, query: 'select ${RUN_DATE}'}, to: {path: b.csv}", ":RUN_DATE"),
    ],
)
def test_a_push_rejects_incomplete_settings(node, settings, named):
    done = node.tutti(
        "push", node.file(workflow("copy-invalid", f"id: a, copy: {{{settings}}}")), code=None
    )
    assert done.returncode != 0 and named in done.stdout + done.stderr


def test_the_commands_of_the_guide_print_what_it_shows(start_node, tmp_path):
    walkthrough.follow("docs/guide/sql.md", start_node(folder=tmp_path))


def test_the_guide(node, tmp_path, monkeypatch):
    def block(start):
        return re.search(rf"```\w+\n({start}.*?)```", GUIDE, re.DOTALL)[1].replace(
            "/tmp/shop.db", f"{tmp_path}/shop.db"
        )

    def renamed(text):
        return re.sub(r'(name: |connection: |"connection": ")shop', r"\1copy-shop", text)

    node.push(renamed(block("# shop.yaml")))
    node.run(renamed(block("# sales.yaml")))
    assert node.tutti("logs", "sales", "latest", "load").stdout in GUIDE
    assert sheet_values(download(node, "sales", "totals.xlsx")) == [
        ("zip", "total"),
        ("01067", 1234.5),
        ("80331", 20.25),
    ]

    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    (tmp_path / "project").mkdir()
    (tmp_path / "project/flow.py").write_text(
        renamed(block("import tutti")).replace("select *", "select *, '$a $$' as dollars")
    )
    node.tutti("run", tmp_path / "project/flow.py")
    assert (
        download(node, "large_sales", "large.csv")
        == b"id,zip,total,day,dollars\n1,01067,1234.5,2026-01-15,$a $$\n"
    )


DAILY_LOAD = """
import tutti

@tutti.workflow
def copy_daily_python(day: str = "20260103") -> int:
    load = tutti.copy({"path": f"DIRECTORY/{day}.csv"}, {"connection": "copy-daily", "table": "stock"}, mode="replace", where="day = :day",
                      add_columns={"day": day}, columns={"day": "date"}, null_values={"Rate %": ["NA", "0.50"]})
    return load().row_count
"""


def test_a_table_follows_daily_files_in_yaml_and_python(node, tmp_path, monkeypatch):
    for day, content in enumerate(
        ["id,Rate %\n1,10\n2,NA\n", "id,Rate %\n3,10.5\n4,0.50\n", "id,Rate %,note\n5,NA,x\n"],
        20260101,
    ):
        (tmp_path / f"{day}.csv").write_text(content)
    node.push(f"connection: {{name: copy-daily, url: 'sqlite:///{tmp_path}/daily.db'}}")
    settings = (
        f"from: {{path: '{tmp_path}/${{day}}.csv'}}, to: {{connection: copy-daily, table: stock}}, mode: replace, where: 'day = :day', "
        "add_columns: {day: $day}, columns: {day: date}, null_values: {Rate %: [NA, 0.50]}"
    )
    node.run(
        workflow(
            "copy-daily",
            *(
                f"id: {name}, params: {{day: {day}}}, copy: {{{settings}, preview: {name == 'look'}}}"
                for name, day in (("first", 20260101), ("look", 20260102), ("second", 20260102))
            ),
        )
    )
    assert "retype from integer" in node.tutti("logs", "copy-daily", "latest", "look").stdout
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    (tmp_path / "project").mkdir()
    (tmp_path / "project/flow.py").write_text(DAILY_LOAD.replace("DIRECTORY", str(tmp_path)))
    node.tutti("run", tmp_path / "project/flow.py")
    assert sqlite3.connect(tmp_path / "daily.db").execute(
        "select * from stock order by id"
    ).fetchall() == [
        (1, 10, "2026-01-01", None),
        (2, None, "2026-01-01", None),
        (3, 10.5, "2026-01-02", None),
        (4, None, "2026-01-02", None),
        (5, None, "2026-01-03", "x"),
    ]


def test_a_target_is_a_file_of_the_run_and_a_bad_cell_is_final(node, tmp_path):
    (tmp_path / "in.csv").write_text("Order no.,type,value\n1,a,2\nx,b,3\n")
    names = "rename: {Order no.: id, type: kind, value: amount}"
    node.run(
        workflow(
            "copy-chain",
            f"id: a, copy: {{from: {{path: {tmp_path}/in.csv}}, to: {{path: 'out/${{workflow_id}}.parquet'}}, {names}}}",
            "id: b, input_files: {in.parquet: a/out/copy-chain.parquet}, "
            "copy: {from: {path: in.parquet}, to: {path: unwritten.csv}, preview: true}",
            "id: c, retry: {errors: 2}, input_files: {in.parquet: a/out/copy-chain.parquet}, "
            "copy: {from: {path: in.parquet}, to: {path: out.csv}, columns: {id: integer}}",
        ),
        code=1,
    )
    previewed, failed = (
        node.get(f"/workflows/copy-chain/instances/1/runs/1/steps/{step}/attempts/latest")
        for step in "bc"
    )
    preview = previewed["artifacts"]["tutti_data"]["preview"]
    assert [column["name"] for column in preview["columns"]] == [
        "id",
        "kind",
        "amount",
    ] and preview["rows"] == [["1", "a", "2"], ["x", "b", "3"]]
    assert (failed["step_attempt_id"], failed["runtime_state"]["status"]) == (1, "FATALLY_FAILED")
    assert any('row 2, column "id"' in event.get("message", "") for event in failed["timeline"])


def test_a_relative_source_comes_from_the_bundle_unless_the_step_has_it(
    copy, tmp_path_factory, monkeypatch
):
    bundle = tmp_path_factory.mktemp("bundle")
    (bundle / "seeds/day=1").mkdir(parents=True)
    for name in ("in.csv", "seeds/day=1/a.csv"):
        (bundle / name).write_text("n\n1\n")
    monkeypatch.setenv("TUTTI_BUNDLE", str(bundle))
    assert [copy.records({"path": path}) for path in ("in.csv", "*.csv", "seeds")] == [
        [{"n": 1}],
        [{"n": 1}],
        [{"n": 1, "day": 1}],
    ]
    assert copy({"path": "in.csv"}, {"path": "out.jsonl"})["reads"] == [
        {"namespace": "file", "name": "in.csv"}
    ]
    assert copy.records(copy.file("n\n2\n")) == [{"n": 2}]
    assert copy.error({"path": "other.csv"}, preview=True).startswith("other.csv does not exist")
    monkeypatch.setenv(
        "TUTTI_WORK_DIR", str(tmp_path_factory.mktemp("work"))
    )  # as with working_dir
    assert "does not exist" in copy.error({"path": "seeds"}, preview=True)


def test_a_source_in_the_bundle_on_a_node(node, tmp_path):
    (tmp_path / "in.csv").write_text("n\n1\n")
    (tmp_path / "flow.yaml").write_text(
        workflow(
            "copy-bundle", "id: a, bundle: ., copy: {from: {path: in.csv}, to: {path: out.csv}}"
        )
    )
    node.tutti("run", tmp_path / "flow.yaml")
    assert download(node, "copy-bundle", "out.csv") == b"n\n1\n"


def test_a_file_that_a_python_step_has_written(node, tmp_path, monkeypatch):
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    node.push(f"connection: {{name: written, url: 'duckdb:///{tmp_path}/written.db'}}")
    (tmp_path / "flow.py").write_text("""import pathlib, tutti
@tutti.step
def write():
    pathlib.Path("in.csv").write_text("n\\n1\\n")
@tutti.workflow(fail_on_warning=True)
def written():
    write()
    tutti.sql("create table t as from 'in.csv'", connection="written", retries=0)()
    tutti.copy({"path": "in.csv"}, {"path": "out.csv"}, retries=0)()
""")
    node.tutti("run", tmp_path / "flow.py")
    assert download(node, "written", "out.csv") == b"n\n1\n"


def test_a_warning_about_a_file_names_only_what_was_guessed(node, tmp_path):
    (tmp_path / "in.json").write_bytes('{"items": [{"city": "Köln"}]}'.encode("cp1252"))
    source = f"path: {tmp_path}/in.json, records: ''"
    job = f"id: a, copy: {{from: {{{source}}}, to: {{path: out.csv}}}}"
    node.run(workflow("copy-doubt", job))
    warnings = str(node.get("/workflows/copy-doubt/instances/1/runs/1/progress")["warnings"])
    assert "from.encoding" in warnings and "from.records" not in warnings


def test_partitions_cursors_and_directories_on_a_node(node, tmp_path):
    (tmp_path / "in.csv").write_text("day,id\n2026-01-15,1\n2026-01-15,2\n")
    node.push(f"connection: {{name: copy-days, url: 'sqlite:///{tmp_path}/days.db'}}")
    table = "connection: copy-days, table: days"
    node.run(
        workflow(
            "copy-days",
            f"id: a, copy: {{from: {{path: {tmp_path}/in.csv}}, to: {{path: lake, partition_by: [day]}}}}",
            f"id: b, input_files: {{lake: a/lake}}, copy: {{from: {{path: lake}}, to: {{{table}}}, mode: replace, "
            "where: \"day = :day and '$a' = char(36, 97)\"}",
            f"id: c, copy: {{from: {{{table}}}, to: {{{table}_2}}, mode: append, cursor: {{column: id, start: 2}}}}",
        )
        + "  params: {day: '2026-01-15'}\n"
    )
    outputs = node.get("/workflows/copy-days/instances/1/runs/1/steps/c/attempts/latest")["params"]
    assert [outputs[name]["evaluated_result"] for name in ("row_count", "cursor")] == [1, "2"]


def test_python_binds_the_arguments_of_a_call_to_where(node, tmp_path, monkeypatch):
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    (tmp_path / "in.csv").write_text("Day,ID\n7,1\n")
    (tmp_path / "project").mkdir()
    (tmp_path / "project/flow.py").write_text(f"""import tutti
load = tutti.copy({{"path": "{tmp_path}/in.csv"}}, {{"path": "{tmp_path}/lake", "partition_by": ["day"]}}, where="day = :n and '$a' = char(36, 97)",
                  column_names="lower")
@tutti.workflow
def copy_one_day(day: int = 7) -> int:
    return load(n=day).row_count
""")
    node.tutti("run", tmp_path / "project/flow.py")
    assert (tmp_path / "lake/day=7/data.parquet").exists()


CHECKED_MIRROR = """
import tutti

@tutti.workflow
def copy_mirror_python(label: str = "now()", lowest: int = 2) -> int:
    load = tutti.copy({"path": "DIRECTORY/in.csv"}, {"connection": "copy-mirror", "table": "t"}, mode="merge", key="id", delete_missing=True,
                      check="select id from new_rows where id < :lowest and '$a' = chr(36) || 'a'", expect="no_rows", add_columns={"label": label})
    return load(lowest=lowest).row_count
"""


def test_a_checked_mirror_in_yaml_and_python(node, tmp_path, monkeypatch):
    def rows():
        query = "select id, label, name from t order by id"
        return sqlite3.connect(tmp_path / "mirror.db").execute(query).fetchall()

    node.push(f"connection: {{name: copy-mirror, url: 'sqlite:///{tmp_path}/mirror.db'}}")
    settings = (
        f"from: {{path: {tmp_path}/in.csv}}, to: {{connection: copy-mirror, table: t}}, mode: merge, key: [id], delete_missing: true, "
        "expect: {min: $least}, add_columns: {label: $label, name: 'file_name(${first}*.csv)'}"
    )
    definition = workflow(
        "copy-mirror", f"id: a, params: {{label: now(), first: i, least: 2}}, copy: {{{settings}}}"
    )
    for content, code in (("id\n1\n2\n", 0), ("id\n3\n", 1)):
        (tmp_path / "in.csv").write_text(content)
        node.run(definition, code=code)
        assert rows() == [(1, "now()", "n"), (2, "now()", "n")]
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    (tmp_path / "project").mkdir()
    (tmp_path / "project/flow.py").write_text(CHECKED_MIRROR.replace("DIRECTORY", str(tmp_path)))
    failed = node.tutti("run", tmp_path / "project/flow.py", "-p", "lowest=4", code=1)
    assert "id=3" in failed.stdout + failed.stderr
    node.tutti("run", tmp_path / "project/flow.py")
    assert rows() == [(3, "now()", None)]


def test_two_steps_write_the_sheets_of_one_file_of_the_run(node, tmp_path):
    (tmp_path / "in.csv").write_text("n\n1\n")
    settings = f"copy: {{from: {{path: {tmp_path}/in.csv}}, to: {{path: report.xlsx, sheet: %s}}}}"
    node.run(
        workflow(
            "copy-sheets",
            f"id: a, {settings % 'A'}",
            f"id: b, input_files: {{report.xlsx: a/report.xlsx}}, {settings % 'B'}",
        )
    )
    files = node.get("/workflows/copy-sheets/instances/1/runs/1/files")["files"]
    contents = [io.BytesIO(node.call("GET", file["url"], base="").body) for file in files]
    assert sorted(openpyxl.load_workbook(one).sheetnames for one in contents) == [["A"], ["A", "B"]]


def test_the_airports_example(node):
    node.tutti("push", ROOT / "examples/airports/connection.yaml")
    node.tutti(
        "run", ROOT / "examples/airports/airports.yaml", "-p", f"python_program={sys.executable}"
    )
    with pathlib.Path(airportsdata.__path__[0], "airports.csv").open(encoding="utf-8") as file:
        counts = collections.Counter(row["country"] for row in csv.DictReader(file))
    header, *rows = sheet_values(download(node, "airports", "airports.xlsx"))
    assert header == ("country", "airports", "with_iata_code", "highest_ft")
    assert {row[0]: row[1] for row in rows} == {
        country: count for country, count in counts.items() if count >= 100
    }
