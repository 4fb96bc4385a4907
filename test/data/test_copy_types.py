"""Every native type survives a copy between any two databases or Parquet, or fails with its row and column."""

import random
import re

import pytest
from database_clients import DATABASES, client_of
from native_values import TYPES, meaning

from tutti._data.errors import DataError

PLACES = [*DATABASES, "parquet"]
ROWS = 8
# How many values each target refuses, by source: NaN and infinities, dates and times out of range, nanoseconds, and decimals of 50 digits.
REFUSALS = {
    "postgresql": {"mariadb": 7, "duckdb": 7, "parquet": 6},
    "mariadb": {"postgresql": 3, "duckdb": 9, "parquet": 3},
    "duckdb": {"postgresql": 1, "mariadb": 6, "parquet": 4},
    "parquet": {"postgresql": 1, "mariadb": 5},
}


def fill(client, table, seed):
    """Returns the kind and the native type of each column."""
    generator = random.Random(seed)
    types = {f"c{index}": entry for index, entry in enumerate(TYPES[client.kind].items())}
    columns = [
        [*edges, *(make(generator) for _ in range(ROWS - 1 - len(edges))), "null"]
        for _, (_, edges, make) in types.values()
    ]
    definition = f"(id integer primary key, {', '.join(f'{name} {native}' for name, (native, _) in types.items())})"
    inserts = "".join(
        f"insert into {table} values ({number}, {', '.join(row)});"
        for number, row in enumerate(zip(*columns, strict=True), 1)
    )
    client.run(
        f"begin; create table {table} {definition}; create table {table}_twin {definition}; {inserts} commit"
    )
    return {name: kind for name, (_, (kind, _, _)) in types.items()}, {
        name: native for name, (native, _) in types.items()
    }


def copy_what_fits(copy, source, table, target, target_table, kinds):
    """Empties each cell that is refused, and tries again. Returns these cells."""
    refused = []
    while True:
        place = source.place(table)
        if "table" in place:
            place = {
                "connection": place["connection"],
                "query": f"select * from {table} order by id",
            }
        try:
            copy(place, target.place(target_table), mode="replace")
            return refused
        except DataError as error:
            found = re.search(r'row (\d+), column "(c\d+)"', str(error))
            assert found, error
            refused.append(source.texts(table, {found[2]: kinds[found[2]]})[int(found[1]) - 1][0])
            assert refused[-1] is not None, error
            source.run(f"update {table} set {found[2]} = null where id = {found[1]}")


def without_decimal_quotes(native, text):
    """The decimals inside a map are strings in JSON."""
    return (
        re.sub(r'"([\d.]+)"', r"\1", text)
        if text and native.startswith("map(varchar, decimal")
        else text
    )


def differences(source, table, target, target_table, kinds, natives):
    rows = zip(source.texts(table, kinds), target.texts(target_table, kinds), strict=True)
    return [
        (natives[name], before, after)
        for row in rows
        for (name, kind), before, after in zip(kinds.items(), *row, strict=True)
        if meaning(kind, before) != meaning(kind, without_decimal_quotes(natives[name], after))
    ]


def check_pair(copy, request, tmp_path, source_kind, target_kind, seed):
    source, target = (
        client_of(source_kind, request, tmp_path / "from"),
        client_of(target_kind, request, tmp_path / "to"),
    )
    table = f"types_{source_kind}_{target_kind}_{seed}"
    kinds, natives = fill(source, table, seed)
    refused = copy_what_fits(copy, source, table, target, f"{table}_new", kinds)
    assert differences(source, table, target, f"{table}_new", kinds, natives) == []
    return refused


@pytest.mark.parametrize("target", PLACES)
@pytest.mark.parametrize("source", PLACES)
@pytest.mark.sample(source=["postgresql", "parquet"])
def test_values_survive_in_a_new_table(copy, request, tmp_path, source, target):
    refused = check_pair(copy, request, tmp_path, source, target, 0)
    assert len(refused) == REFUSALS.get(source, {}).get(target, 0), refused


@pytest.mark.parametrize("kind", PLACES)
def test_values_survive_in_an_identical_table(copy, request, tmp_path, kind):
    client = client_of(kind, request, tmp_path)
    kinds, natives = fill(client, "types", 1)
    refused = copy_what_fits(copy, client, "types", client, "types_twin", kinds)
    assert differences(client, "types", client, "types_twin", kinds, natives) == []
    assert set(refused) == ({"n/a"} if kind == "sqlite" else set())
