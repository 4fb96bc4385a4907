"""A file that loads, but may be misread, gets a warning whose advice gives the right table."""

import json
import re
import zipfile

import openpyxl
import pytest

from tutti._data.copy.formats import csv_parser


def warnings_of(copy, source):
    return copy(source, {"path": "out.jsonl"}).get("tutti_warnings", [])


def test_a_guessed_encoding_shows_each_accented_letter(copy):
    content = ("Název;n\n" + "Zábor;1\n" * 20 + "Přerov;2\n").encode("cp1250")
    (warning,) = warnings_of(copy, copy.file(content))
    assert 'gives "Název", "Pøerov".' in warning and "from.encoding" in warning
    for encoding in ("windows-1250", "windows-1252"):
        assert not warnings_of(copy, copy.file(content, encoding=encoding))


def test_utf16_is_a_guess_only_without_a_byte_order_mark(copy):
    (warning,) = warnings_of(copy, copy.file("név\nx\n".encode("utf-16-be")))
    assert 'utf-16-be, which gives "név' in warning
    assert not warnings_of(copy, copy.file("név\nx\n".encode("utf-16")))


@pytest.mark.parametrize(("options", "count"), [({}, 1), ({"normalize": False}, 0)])
def test_the_log_names_a_column_whose_text_is_trimmed(copy, capsys, options, count):
    warnings_of(copy, copy.file("name,city,n\n Jon ,Köln, 1\nAna ,,2\n", **options))
    output = "".join(capsys.readouterr())
    assert output.count("with spaces around") == output.count('"name" has values with') == count


def test_many_files_do_not_crowd_out_another_warning(copy, capsys):
    for number in range(25):
        copy.file("a,n\nKöln,1\n".encode("cp1252"), f"{number}.csv")
    copy.file("a,n\nx,100\ny,50\nAll,150\n", "last.csv")
    encoding, totals = warnings_of(copy, {"path": "*.csv"})
    assert "from.encoding" in encoding and "last.csv" in totals
    assert capsys.readouterr().err.count("is not UTF-8") == 25


@pytest.mark.parametrize(
    "content",
    [
        "#Item,Amount\nrent,100\nfood,50\n#TOTAL,150\n",
        "Item,Amount\nrent,100\nfood,50\n,150\n",
        "a;b\nx;1.000,10\ny;(0,30)\nz;\nCelkem;999,80\n",
        "a,b,share\nx,0.1,5\ny,0.2,7\nz,1.104,9\nYhteensä,1.40,7\n",
        "a,b\nx,-70\nw,+.5\ny,45.5-\nSaldo,-115\n",
        "a,b\n" + "x,3\ny,-1\n" * 500 + "Total general,1000\n",
    ],
    ids=["comment", "no label", "accounting", "rounded, with a mean", "negative", "many batches"],
)
def test_a_last_row_with_the_sums_gets_a_warning(copy, monkeypatch, content):
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", 1000)
    count = content.count("\n") - 1
    (warning,) = warnings_of(copy, copy.file(content))
    assert f"the last row, {count + 1}," in warning and "from.footer_rows" in warning
    assert len(copy.records(copy.file(content))) == count
    assert not warnings_of(copy, copy.file(content, footer_rows=0))


def test_the_sums_of_a_workbook_get_a_warning(copy):
    workbook = openpyxl.Workbook()
    for row in [("a", "b"), ("x", 10.1), ("y", 25.2), ("Razem", 10.1 + 25.2)]:
        workbook.active.append(row)
    workbook.save("in.xlsx")
    (warning,) = warnings_of(copy, {"path": "in.xlsx"})
    assert '("Razem")' in warning


@pytest.mark.parametrize(
    "content",
    [
        "a,b\nx,150\ny,150\n",
        "a,b\nx,150\nw,0\ny,150\n",
        "a,b\nx,0\ny,0\nz,0\nw,0\nv,0\nu,0\n",
        "a,b\nx,2\ny,3\nz,5\n",
        "id,b\n1,100\n2,200\n3,300\n",
        "a,b,c\n100,7,1\n50,8,2\n150,20,4\n",
        "a,b\nx,100\ny,50\nz,151\n",
    ],
    ids=["equal", "equal and zero", "zeros", "small", "series", "one of three", "no sum"],
)
def test_a_sum_by_chance_gets_no_warning(copy, content):
    assert not warnings_of(copy, copy.file(content))


@pytest.mark.parametrize(
    ("content", "row"),
    [
        ("a,b\nx,50\ny,100\nSubtotal,150\nz,7\n", 4),
        ("a;b;c\nN;x;1.000,10\nN;y;(0,30)\nN Ergebnis;;999,80\nS;z;7\n", 4),
        ("a,b\nx,4\nTotal x,4\ny,20\nz,30\nTotal y,50\nw,1\n", 6),
        ("a,b\nx,12.40\ny,7.35\nMezisoučet,19.75\nz,7\n", 4),
        ("a,b,c\nx,120,31\ny,345,18\nEurope,465,49\nz,7,2\n", 4),
        ("year,zone,sex,n\n2020,7,Total,977\n2020,7,F,501\n2020,7,M,476\n", 2),
        ("a,b\n" + "x,3\ny,-1\n" * 500 + "\nSubtotal,1000\nz,1\n", 1003),
    ],
    ids=["label", "accounting", "group of one", "other language", "name", "above", "many batches"],
)
def test_a_subtotal_gets_a_warning(copy, monkeypatch, content, row):
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", 1000)
    (warning,) = warnings_of(copy, copy.file(content))
    assert f"row {row} looks like a subtotal" in warning
    assert not warnings_of(copy, copy.file(content, footer_rows=0))


def test_a_subtotal_above_a_skipped_total_gets_a_warning(copy):
    workbook = openpyxl.Workbook()
    for row in [("a", "b"), ("x", 10.1), ("y", 25.2), ("x Total", 35.3), ("Grand Total", 35.3)]:
        workbook.active.append(row)
    workbook.save("in.xlsx")
    (warning,) = warnings_of(copy, {"path": "in.xlsx", "footer_rows": 1})
    assert 'row 4 looks like a subtotal ("x Total")' in warning


@pytest.mark.parametrize(
    "rows",
    [
        "Shell,120\nBP,345\nTotal,298\n",
        "x,19.99\ny,19.99\nz,39.98\n",
        "x,1000\ny,500\nz,1500\n",
        "x,7\ny,12\nz,4\nw,23\n",
        "x,812\ny,-455\nz,357\n",
        "Partial,1\nAnnular,2\nTotal,3\n",
        "".join(f"{name},{'10' * 200}\n" for name in ("x", "y", "Total")),
    ],
    ids=["a name", "multiples of a price", "round", "small", "both signs", "row numbers", "bits"],
)
def test_data_that_resembles_a_subtotal_gets_no_warning(copy, rows):
    assert not warnings_of(copy, copy.file(f"a,b\n{rows}last,1\n"))


def test_an_ordinary_last_row_costs_no_further_pass(copy, monkeypatch):
    passes, batches = [], csv_parser.Parser.batches
    monkeypatch.setattr(
        csv_parser.Parser, "batches", lambda parser: passes.append(1) or batches(parser)
    )
    content = "id,change,price\n" + "".join(f"{n},{n % 7 - 3},{n}.5\n" for n in range(500))
    copy.records(copy.file(content, footer_rows=0))
    unchecked = len(passes)
    copy.records(copy.file(content))
    assert len(passes) == 2 * unchecked


def advised_rows(message):
    found = re.search(r"from.header_row to (\d+) and from.data_row to (\d+)", message)
    return {"header_row": int(found[1]), "data_row": int(found[2])}


SERIES = (
    ",North,South\nUnit,Hours worked,Hours worked\nType,Trend,Trend\nCount,2,2\nSeries,A1,A2\n"
    "2026-01-01,100,200\n2026-02-01,50,60\n"
)


@pytest.mark.parametrize(
    ("content", "options"),
    [
        (",area,area\n,A,B\n,North,South\nItem,,\nrent,100,200\nfood,50,60\n", {"header_row": 1}),
        ("Item,area,area\n,North,South\n,per head,per head\nrent,100,200\nfood,50,60\n", {}),
        ("Item,North,South\n,per head,per head\nrent,100,200\nfood,50,60\n", {}),
        (SERIES, {"header_row": 1}),
    ],
)
def test_further_header_rows_get_a_warning_with_the_settings(copy, content, options):
    (warning,) = warnings_of(copy, copy.file(content, **options))
    advised = copy.file(content, **advised_rows(warning))
    assert [(row["North"], row["South"]) for row in copy.records(advised)] == [(100, 200), (50, 60)]
    assert not warnings_of(copy, advised)
    assert not warnings_of(copy, copy.file(content, header_row=1, data_row=2))


def test_the_error_for_an_ambiguous_header_names_the_first_row_of_data(copy):
    message = copy.error(copy.file(SERIES), preview=True)
    assert advised_rows(message) == {"header_row": 1, "data_row": 6}


@pytest.mark.parametrize(
    "content",
    [
        "item,size\nshirt,S\ncoat,M\nshoe,38\nboot,40\n",
        "item,a,b\nFruit,,\napple,1,2\npear,4,7\n",
        "id,a,b\n1,low,high\n2,4,5\n4,6,7\n",
    ],
)
def test_text_in_the_first_rows_of_data_gets_no_warning(copy, content):
    assert not warnings_of(copy, copy.file(content))


ROWS = [{"id": 1}, {"id": 2}, {"id": 3}]


def test_a_document_that_wraps_its_rows_gets_a_warning(copy):
    content = json.dumps({"links": [{"next": None}], "data": {"items": ROWS}})
    (warning,) = warnings_of(copy, copy.file(content, "in.json"))
    path = re.search(r'from.records to "(.+?)"', warning)[1]
    assert copy.records(copy.file(content, "in.json", records=path)) == ROWS
    assert not warnings_of(copy, copy.file(content, "in.json", records=""))


@pytest.mark.parametrize(
    ("content", "name"),
    [
        (json.dumps({"items": ROWS}), "in.jsonl"),
        (json.dumps([{"items": ROWS}]), "in.json"),
        (json.dumps({"items": ROWS}) * 2, "in.json"),
        (json.dumps({"tags": ["a", "b"], "items": []}), "in.json"),
    ],
)
def test_rows_with_nested_arrays_get_no_warning(copy, content, name):
    assert not warnings_of(copy, copy.file(content, name))


def test_the_error_for_an_archive_of_different_tables_selects_one(copy):
    with zipfile.ZipFile("feed.zip", "w") as archive:
        archive.writestr("agency.txt", "agency_id,name\n1,Bus\n")
        archive.writestr("stops.txt", "stop_id,lat\n7,1.5\n")
    message = copy.error({"path": "feed.zip"}, preview=True)
    assert "new_columns" not in message and message.endswith("as in feed.zip/stops.txt")
    assert copy.records({"path": "feed.zip/stops.txt"}) == [{"stop_id": 7, "lat": 1.5}]
