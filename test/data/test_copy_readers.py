"""Files as people save them."""

import csv
import datetime
import decimal
import gzip
import io
import random

import openpyxl
import pyarrow as pa
import pyarrow.parquet
import pytest
import xlsxwriter

from tutti._data.copy.formats import csv_parser, jsonl_file
from tutti._data.errors import DataError

CLEAN = (
    'id,name,zip,total,day\n1,Müller,01234,1234.5,2026-01-15\n2,"Smith, J",98765,-3.75,2026-03-04\n'
)
GERMAN = "id;name;zip;total;day\r\n1;Müller;01234;1.234,5;15.01.2026\r\n2;Smith, J;98765;-3,75;04.03.2026\r\n"
EXPECTED = [
    {"id": 1, "name": "Müller", "zip": "01234", "total": 1234.5, "day": "2026-01-15"},
    {"id": 2, "name": "Smith, J", "zip": "98765", "total": -3.75, "day": "2026-03-04"},
]
SAME = {
    "clean": CLEAN,
    "bom": "\ufeff" + CLEAN,
    "cr": CLEAN.replace("\n", "\r"),
    "german": GERMAN.encode("cp1252"),
    "unicode text": GERMAN.replace(";", "\t").encode("utf-16"),
    "utf-16 without bom": CLEAN.encode("utf-16-le"),
    "gzip": gzip.compress(CLEAN.encode()),
    "sep line": "sep=;\r\n" + GERMAN,
    "title": "Orders, first quarter\n\n" + CLEAN,
    "title from excel": "Orders;;;;\r\n;;;;\r\n" + GERMAN + ";;;;\r\n",
    "export details": "Exported,2026-04-01\nBy,ana\n" + CLEAN,
    "comments": "# exported today\n# by ana, bo, cy\n" + CLEAN,
    "group names": "Customer,,,Order,\n" + CLEAN,
    "empty rows": "\n" + CLEAN.replace("\n2", "\n\n  \n,,,,\n2") + "\n\n",
    "trailing separator": CLEAN.replace("\n", ",\n"),
    "empty first column": ";" + GERMAN.replace("\r\n", "\r\n;"),
    "spaces": 'id , name, zip, total, day\n1, Müller , 01234, 1234.5, 2026-01-15\n2, "Smith, J" , 98765, -3.75 , 2026-03-04',
    "decomposed accents": CLEAN.replace("ü", "u\u0308"),
    "american": CLEAN.replace("1234.5", '"1,234.50"')
    .replace("-3.75", "(3.75)")
    .replace("2026-01-15", "1/15/2026")
    .replace("2026-03-04", "3/4/2026"),
    "british": CLEAN.replace("2026-01-15", "15/01/2026").replace("2026-03-04", "04/03/2026"),
    "month names": CLEAN.replace("2026-01-15", "15 Jan 2026").replace(
        "2026-03-04", '"March 4, 2026"'
    ),
}


@pytest.mark.parametrize("name", SAME)
def test_a_saved_form_means_the_same_as_the_clean_file(copy, name):
    assert copy.records(copy.file(SAME[name])) == EXPECTED


@pytest.mark.parametrize(
    ("content", "place", "option", "value", "expected"),
    [
        ("a,b\nx,03/04/2026\n", 'row 2, column "b"', "date_format", "MM/DD/YYYY", "2026-03-04"),
        ("a,b\nx,03/04/26\n", 'row 2, column "b"', "date_format", "%d/%m/%y", "2026-04-03"),
        ("a;b\nx;1.234\n", 'row 2, column "b"', "decimal", ",", 1234),
        ('a,b\nx,"1,234"\n', 'row 2, column "b"', "decimal", ",", 1.234),
        ("a,b\nx,1\ny,n/a\n", 'row 3, column "b"', "null_values", ["n/a"], None),
        ("a,b\nx,1\ny,2\nTotal,3\n", "last row, 4", "footer_rows", 1, 2),
        ("a,b,c\n,kg,m\nx,1,2\n", "row 2", "data_row", 3, 1),
        ("a,b\nx,Привет\n".encode("cp1251"), "line 2", "encoding", "windows-1251", "Привет"),
        ("a,b\nx,Wałęsa\n".encode("cp1250"), "line 2", "encoding", "windows-1250", "Wałęsa"),
        ("a,b\nx,東京都\n".encode("shift_jis"), "line 2", "encoding", "shift_jis", "東京都"),
        ("People\na,b\nx,y\n", "row 1 or row 2", "header_row", 2, "y"),
        ("a,,b\nAna,,Rome\n\nBo,x,Oslo\nCy,y,Bern\n", "rows 1 to 2", "header_row", 1, "Bern"),
        (
            "a,b\nx,2026-01-01T10:00Z\ny,2026-07-01 10:00\n",
            'row 3, column "b"',
            "timezone",
            "Europe/Berlin",
            "2026-07-01T08:00:00+00:00",
        ),
    ],
)
def test_an_ambiguous_file_names_the_option_that_settles_it(
    copy, content, place, option, value, expected
):
    message = copy.error(copy.file(content), preview=True)
    assert place in message and f"from.{option}" in message
    assert copy.records(copy.file(content, **{option: value}))[-1]["b"] == expected


@pytest.mark.parametrize(
    ("content", "place"),
    [
        ("a,b\n1,2026-01-01\n\n2,2026-02-30\n", 'row 4, column "b"'),
        ("a,b\n1,31/01/2026\n2,01/31/2026\n", 'row 3, column "b"'),
        ("a;b\n1;1,5\n2;2.5\n", 'row 3, column "b"'),
        ("a,b\n1,x\n2,y,z\n", "row 3, column 3"),
        ("a,b,c\n1,x,y\n2,x", "row 3"),
        ('a,b\n1,"x\n2,y\n3,"z"\n', "row 2"),
        ("1,2.5\n2,3.5\n", "row 1"),
        ("a,b\n1,ü\n2,x".encode() + b"\xfc\n", "line 3"),
    ],
)
def test_a_damaged_file_fails_with_the_place(copy, content, place):
    assert place in copy.error(copy.file(content), {"path": "out.csv"})
    assert not (copy.directory / "out.csv").exists()


@pytest.mark.parametrize(
    "values",
    [
        ["007", "12"],
        ["+4930123456"],
        ["12E3", "5"],
        ["192.168.100.200"],
        ["1.2.10"],
        ["0x1F"],
        ["NA", "DE"],
        ["Nan"],
        ["12345678901234567890123"],
        ["555 123 456"],
        ["=1+1"],
        ['5" disk', "x"],
    ],
)
def test_text_that_resembles_a_value_stays_text(copy, values):
    assert [
        record["b"]
        for record in copy.records(copy.file("a,b\n" + "".join(f"x,{value}\n" for value in values)))
    ] == values


def test_an_index_column_without_a_name_is_kept(copy):
    assert copy.records(copy.file(",a,b\n0,x,1.5\n1,y,2.5\n"))[0] == {
        "column_1": 0,
        "a": "x",
        "b": 1.5,
    }


def save_table(copy, lines, form):
    """`lines` are separated by slashes. `form` is a delimiter or `xlsx`."""
    if form != "xlsx":
        return copy.file(lines.replace("/", "\n").replace(",", form))
    workbook = openpyxl.Workbook()
    for line in lines.split("/"):
        workbook.active.append(
            [int(cell) if cell.isdigit() else cell or None for cell in line.split(",")]
        )
    workbook.save(copy.directory / "in.xlsx")
    return {"path": "in.xlsx"}


@pytest.mark.parametrize("form", [",", ";", "\t", "xlsx"])
@pytest.mark.parametrize(
    ("lines", "column"),
    [
        ("sku,city,/K1,Oslo,new/K2,Rome,4/K3,Bern,5", 3),
        ("Name,City/Ana,Oslo,new/Bo,Rome,4", 3),
        ("name,,city/Ana,new,Oslo/Bo,4,Rome", 2),
        (",name,city/new,Ana,Oslo/4,Bo,Rome", 1),
        ("name,year,/Ana,2024,new/Bo,2025,4", 3),
        ("name,city,/Cy,Bern,/Ana,Oslo,new/Bo,Rome,4", 3),
        ("Stock//name,city,/Ana,Oslo,new/Bo,Rome,4", 3),
        ("sku,/K1,new/K2,4", 2),
        ("City,/Oslo,new/Rome,4/Oslo,5", 2),
        ("Day,/15.1.26,new/16.1.26,4", 2),
        ("Month,/2026-01,new/2026-02,4", 2),
        ("name,score,/Ana,NA,Ill/Bo,4,", 3),
        ("name,/Ana,none/Bo,4/Cy,5", 2),
        (",Ozone,Solar/Mon,NA,NA/Tue,36,118", 1),
        (",price/apple,2000/pear,1500", 1),
        ("name,score,/Ana,absent,ill/Bo,4,/Cy,5,", 3),
        ("product,city,/iPad,Oslo,new/Kindle,Rome,4", 3),
        ("sku,city,,//K9,Oslo,new,old/K10,Rome,4,5", 3),
    ],
)
def test_a_row_of_data_does_not_replace_a_header_that_lacks_a_name(copy, lines, column, form):
    assert f"column {column} has no name" in copy.error(save_table(copy, lines, form), preview=True)


@pytest.mark.parametrize("form", [",", "xlsx"])
@pytest.mark.parametrize(
    "lines",
    [
        "Author,Ana,/SKU,City,Count/K1,Oslo,4",
        "Author,Ana,/name,city,count/Bo,Oslo,4",
        "Author:,Ana,/Name,City,Count/Bo,Oslo,4",
        "Author,Ana,//Name,City,Count/Bo,Oslo,4",
        "Customer,,Order/Name,City,Count/Bo,Oslo,4",
        "Customer,,Order,/Name,Age,Item,Count/Bo,30,Tea,4",
        ",Plan,Sales/Region,2024,2025/North,1500,4",
        "Stock,/Name,Count/Bo,4",
        "stock/Day,Count/2026-01-15,4",
        "stock,/Month,Count/2026-01,4",
        "source,shop,/Name,Count,City/Bo,4,Oslo",
    ],
)
def test_details_and_group_names_above_a_narrow_table_are_skipped(copy, lines, form):
    [record] = copy.records(save_table(copy, lines, form))
    assert list(record) == lines.split("/")[-2].split(",")


def test_a_title_with_a_comma_is_skipped(copy):
    assert copy.records(copy.file("Sales report,January\nName,City,Total\nAna,Oslo,4\n")) == [
        {"Name": "Ana", "City": "Oslo", "Total": 4}
    ]


def test_late_rows_decide_types_and_conventions(copy, monkeypatch):
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", 256)
    records = copy.records(
        copy.file("code;total;day\n" + "12;1.234;03/04/2026\n" * 300 + "012;0,5;13/04/2026\n")
    )
    assert records[0] == {"code": "12", "total": 1234, "day": "2026-04-03"}


def test_declared_types_and_new_names(copy):
    source = copy.file("Order ID,Day,Paid,Note\n7,46037,yes,x\n", date_format="serial")
    records = copy.records(
        source,
        rename={"order_id": "id"},
        columns={"id": "text", "day": "date", "paid": "boolean", "note": "skip"},
    )
    assert records == [{"id": "7", "Day": "2026-01-15", "Paid": True}]
    assert '"nope"' in copy.error(source, preview=True, columns={"nope": "text"})


def test_an_option_without_an_effect_is_rejected(copy):
    assert "copy.from.sheet" in copy.error(copy.file(CLEAN, sheet="A"), preview=True)
    assert "copy.key" in copy.error(copy.file(CLEAN), {"path": "out.csv"}, key=["id"])


def test_a_preview_reads_only_the_first_rows(copy):
    result = copy(copy.file("n,m\n" + "1,x\n" * 300_000 + "too,many,fields\n"), preview=True)
    assert result["preview"] == {
        "columns": [{"name": "n", "type": "integer"}, {"name": "m", "type": "string"}],
        "rows": [["1", "x"]] * 20,
        "truncated": True,
    }


@pytest.mark.parametrize(
    "content",
    [
        '{"a": 1, "b": {"c": [1.5]}}\r\n\r\n{"b": null, "a": 2, "d": "007"}',
        '\ufeff[\n {"a": 1,\n  "b": {"c": [1.5]}},\n {"a": "2", "d": "007"}\n]\n',
    ],
)
def test_json_objects_in_lines_or_in_an_array(copy, content, monkeypatch):
    monkeypatch.setattr(jsonl_file, "BATCH_BYTES", 7)
    assert copy.records(copy.file(content, "in.json")) == [
        {"a": 1, "b": {"c": [1.5]}, "d": None},
        {"a": 2, "b": None, "d": "007"},
    ]


@pytest.mark.parametrize(
    "rest", ['{"a": 2', '{"a": 2, "a": 3}', "7", '{"a": "\\ud83d"}', '{"a": "x"}']
)
def test_bad_json_fails_with_the_line(copy, rest):
    assert "line 3" in copy.error(
        copy.file('{"a": 1}\n\n' + rest, "in.jsonl"), preview=True, columns={"a": "integer"}
    )


def test_a_workbook_as_people_keep_it(copy):
    with xlsxwriter.Workbook(copy.directory / "in.xlsx") as workbook:
        workbook.add_worksheet("Notes").write("A1", "Ask Ana")
        sheet = workbook.add_worksheet("Orders")
        sheet.merge_range("B1:F1", "Orders")
        sheet.write_row("B3", ["id", "name ", "zip", "total", "day"])
        sheet.write_row("B4", [1, "Müller"])
        sheet.write("D4", 1234, workbook.add_format({"num_format": "00000"}))
        sheet.write_formula("E4", "=1234+0.5", None, 1234.5)
        sheet.write("F4", datetime.date(2026, 1, 15), workbook.add_format({"num_format": 14}))
        sheet.write_row("B6", ["2", " Smith, J", "98765", "-3,75", "4 Mar 2026"])
    assert copy.records({"path": "in.xlsx"}) == EXPECTED
    assert "Notes, Orders" in copy.error({"path": "in.xlsx", "sheet": "Other"}, preview=True)


@pytest.mark.parametrize("cell", ["=1+1", "#DIV/0!"])
def test_a_cell_without_a_result_is_not_read_as_empty(copy, cell):
    workbook = openpyxl.Workbook()
    for row in (["a", "b"], [1, 2], [3, cell]):
        workbook.active.append(row)
    workbook.save(copy.directory / "in.xlsx")
    assert "row 3, column" in copy.error({"path": "in.xlsx"}, preview=True)


def random_text(generator):
    pieces = ["a", "é", "語", "😀", " ", ",", ";", "\t", '"', "\n", "\r\n", "\\", "'", "|", "0"]
    return "x" + "".join(generator.choices(pieces, k=generator.randrange(6))) + "y"


@pytest.mark.parametrize("seed", range(30))
@pytest.mark.sample(seed=range(10))
def test_any_dialect_of_csv_gives_the_same_rows(copy, monkeypatch, seed):
    generator = random.Random(seed)
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", generator.choice([16, 200, 1 << 20]))
    delimiter, point = generator.choice([(",", "."), (";", ","), ("\t", "."), ("|", ",")])
    date_format = generator.choice(["%Y-%m-%d", "%d/%m/%Y", "%m/%d/%Y", "%d.%m.%Y", "%d %b %Y"])
    days = [
        datetime.date(2026, 1, 1) + datetime.timedelta(generator.randrange(700))
        for _ in range(generator.randrange(1, 25))
    ]
    expected = [
        {
            "n": generator.randrange(-(10**12), 10**12),
            "text": generator.choice([None, random_text(generator), random_text(generator)]),
            "total": generator.randrange(-(10**8), 10**8) / 100,
            "day": day,
        }
        for day in [*days, datetime.date(2026, 1, 31)]
    ]
    text = io.StringIO()
    writer = csv.writer(
        text,
        delimiter=delimiter,
        lineterminator="\r\n",
        quoting=generator.choice([csv.QUOTE_ALL, csv.QUOTE_MINIMAL]),
    )
    writer.writerows(generator.choice([[], [["Report"], []]]) + [list(expected[0])])
    for record in expected:
        total = format(record["total"], generator.choice([".2f", ",.2f"])).translate(
            str.maketrans(".,", ",." if point == "," else ".,")
        )
        writer.writerows(
            [[record["n"], record["text"], total, record["day"].strftime(date_format)]]
            + [[]] * (generator.random() < 0.1)
        )
    source = copy.file(text.getvalue().encode(generator.choice(["utf-8", "utf-8-sig", "utf-16"])))
    assert copy.records(source) == [record | {"day": str(record["day"])} for record in expected]


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.sample(seed=range(3))
def test_random_damage_gives_rows_or_a_message(copy, seed):
    generator = random.Random(seed)
    for name, original in [
        ("in.csv", GERMAN),
        ("in.csv", CLEAN),
        ("in.jsonl", '{"a": 1.5, "b": "2026-01-15"}\n{"a": [2], "b": true}\n'),
    ] * 8:
        content = bytearray(original.encode())
        for _ in range(generator.randrange(1, 5)):
            start = generator.randrange(len(content) + 1)
            content[start : start + generator.choice([0, 1, 20])] = generator.choice(
                [b"", b'"', b"\n", b";", b",", b"\0", b"\xff", b"e9", b" "]
            )
        try:
            assert (
                copy(copy.file(bytes(content), name), preview=True)["row_count"]
                <= content.count(b"\n") + content.count(b"\r") + 2
            )
        except DataError as error:
            assert name in str(error), content


def test_a_duration_in_a_workbook_keeps_its_length(copy):
    cells = [
        (83.456 / 86_400, "[mm]:ss.000", "0:01:23.456"),
        (1.5, "[h]:mm", "36:00:00"),
        (1, "hh:mm", "24:00:00"),
        (-0.25, "h:mm", "-6:00:00"),
    ]
    with xlsxwriter.Workbook("in.xlsx") as workbook:
        sheet = workbook.add_worksheet()
        sheet.write(0, 0, "time")
        for row, (days, pattern, _) in enumerate(cells, 1):
            sheet.write(row, 0, days, workbook.add_format({"num_format": pattern}))
    assert copy.records({"path": "in.xlsx"}) == [{"time": text} for *_, text in cells]


def test_a_sheet_of_export_details_is_not_taken_for_the_table(copy):
    with xlsxwriter.Workbook("in.xlsx") as workbook:
        workbook.add_worksheet("Addresses").write_column(
            0, 0, ["email", "a@example.com", "b@example.com"]
        )
        details = workbook.add_worksheet("Details")
        details.write_row(0, 0, ["Exported by", "Ana"])
        details.write_row(1, 0, ["Source", "CRM"])
    assert "from.sheet" in copy.error({"path": "in.xlsx"}, preview=True)


def test_a_whole_null_value_matches_floats_and_decimals(copy):
    pyarrow.parquet.write_table(
        pa.table(
            {"a": [-999.0, -9990.0], "b": [decimal.Decimal("-999.00"), decimal.Decimal("1.50")]}
        ),
        "in.parquet",
    )
    assert copy.records({"path": "in.parquet", "null_values": ["-999"]}) == [
        {"a": None, "b": None},
        {"a": -9990.0, "b": 1.5},
    ]
