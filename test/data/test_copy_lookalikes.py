"""Files whose codes resemble numbers, or whose first rows resemble a header."""

import contextlib
import sqlite3

import openpyxl
import pytest
from copy_harness import Copier

TABLE = {
    "connection": {"name": "db", "kind": "sqlite", "url": "sqlite:///./out.db", "options": {}},
    "table": "t",
}


def query(statement: str) -> list[tuple[object, ...]]:
    with contextlib.closing(sqlite3.connect("out.db")) as database:
        return database.execute(statement).fetchall()


@pytest.mark.parametrize("kind", ["INTEGER", "REAL"])
def test_a_number_with_the_format_of_a_code_fits_a_numeric_column(
    copy: Copier, capsys: pytest.CaptureFixture[str], kind: str
) -> None:
    workbook = openpyxl.Workbook()
    for value in ("phone", 301234567, 8912345678):
        workbook.active.append([value])
        workbook.active.cell(workbook.active.max_row, 1).number_format = r"0000\-000000"
    workbook.save("in.xlsx")
    query(f"CREATE TABLE t (phone {kind})")
    copy({"path": "in.xlsx"}, TABLE, mode="append")
    assert query("SELECT phone FROM t") == [(301234567,), (8912345678,)]
    assert "lose their leading zeros" in capsys.readouterr().err
    copy({"path": "in.xlsx"}, {"path": "out.csv"}, columns={"phone": "integer"})
    assert (copy.directory / "out.csv").read_text().split() == ["phone", "301234567", "8912345678"]


@pytest.mark.parametrize("details", ["Author,Ana", "source,shop"])
def test_details_that_could_be_a_header_need_header_row(copy: Copier, details: str) -> None:
    source = copy.file(f"{details}\nName,City,Count\nBo,Oslo,4\n")
    for target in (TABLE, {"path": "out.csv"}):
        assert "row 1 or row 2" in copy.error(source, target, mode="append")
    assert copy.records(source | {"header_row": 2}) == [{"Name": "Bo", "City": "Oslo", "Count": 4}]


@pytest.mark.parametrize(
    "text", ["sku,city\nK1,Oslo,new\nK2,Rome,4\n", "name,city,\nAna,Oslo,new\nBo,Rome,4\n"]
)
def test_a_row_of_data_does_not_become_the_header(copy: Copier, text: str) -> None:
    assert "row 1 or row 2" in copy.error(copy.file(text), TABLE, mode="append")
