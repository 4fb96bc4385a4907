"""What Iceberg and Delta tables need beyond test_copy_conformance.py."""

import base64
import json
import random
import uuid

import deltalake
import duckdb
import pyarrow as pa
import pyarrow.parquet
import pytest
from database_clients import client_of
from harness import PATIENCE, eventually
from lake_clients import LAKES, DeltaClient, IcebergClient, lake_client
from minio_harness import ACCESS_KEY, SECRET_KEY, Minio
from test_copy_types import copy_what_fits, differences, fill

from tutti._data import external_id, lakes, s3
from tutti._data.connection import Connection
from tutti._data.copy import storage
from tutti._data.copy.lakes import definition, iceberg_files
from tutti._data.errors import DataError

APPEND, MERGE = {"mode": "append"}, {"mode": "merge", "key": ["id"]}
CONDITIONS = [
    "day = '2026-01-02'",
    "day between date '2026-01-02' and '2026-01-03' and (id >= 4)",
    "\"Shop No.\" in ('a/b', 'it''s')",
    "day is null",
    "\"Shop No.\" <> 'é' and total < 0.02",
    "seen > '2026-01-01 23:59:59.000001'",
    "total is not null and id in (1, 2, 9)",
]
VALUES = {
    "day": ["2026-01-01", "2026-01-02", "2026-01-03"],
    "Shop No.": ["a/b", "it's", "é"],
    "total": ["-1.50", "0.01", "0.02"],
    "seen": ["2026-01-01 23:59:59.000001", "2026-01-01 23:59:59.000002", "2026-01-02 00:00:00"],
}


@pytest.fixture(params=LAKES)
def lake(request, tmp_path):
    return lake_client(request.param, tmp_path)


def check_loads(copy, lake, seed):
    """Every condition and some other loads, in random order. The reference is SQL in DuckDB."""
    dice, model = random.Random(seed), duckdb.connect(config={"threads": 1})
    model.execute(
        'create table t (id bigint, day date, "Shop No." text, total decimal(9, 2), seen timestamp)'
    )
    partitions = [["Shop No.", "day(seen)" if lake.kind == "iceberg" else "day"], [], ["day"]][
        seed % 3
    ]
    target = lake.place("t") | ({"partition_by": partitions} if partitions else {})
    loads = [
        *({"mode": "replace", "where": where} for where in CONDITIONS),
        {"mode": "replace"},
        APPEND,
        MERGE,
        MERGE,
        MERGE,
    ]
    for count, settings in enumerate([APPEND, *dice.sample(loads, len(loads))], 1):
        model.execute("create or replace table s as from t limit 0")
        model.executemany(
            "insert into s values (?, ?, ?, ?, ?)",
            [
                [key, *(dice.choice([*values, None]) for values in VALUES.values())]
                for key in dice.sample(range(12), 6)
            ],
        )
        names = [
            f'"{name}"' for name in (dice.sample(list(VALUES), 2) if settings is MERGE else VALUES)
        ]
        where = settings.get("where", "true")
        source = f"select id, {', '.join(names)} from s where {where}"
        model.execute(f"copy ({source}) to 'in.parquet'")
        if settings is MERGE:
            model.execute(
                f"update t set {', '.join(f'{name} = s.{name}' for name in names)} from s where s.id = t.id;"
                "delete from s where id in (select id from t)"
            )
        model.execute(
            f"delete from t where {where if settings['mode'] == 'replace' else 'false'}; insert into t by name {source}"
        )
        copy({"path": "in.parquet"}, target, allow_empty=True, **settings)
        stored = [tuple(row.values()) for row in lake.read("t").to_pylist()]
        assert sorted(stored, key=repr) == sorted(model.sql("from t").fetchall(), key=repr), (
            seed,
            settings,
        )
        assert lake.commit_count("t") == count


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.sample(seed=[1])
def test_each_load_is_one_commit_with_the_result_of_sql(copy, lake, seed):
    check_loads(copy, lake, seed)


def test_values_survive_in_both_directions(copy, lake, request, tmp_path):
    source, back = (
        client_of("parquet", request, tmp_path / "from"),
        client_of("duckdb", request, tmp_path / "to"),
    )
    kinds, natives = fill(source, "types", 0)
    refused = copy_what_fits(copy, source, "types", lake, "t", kinds)
    assert sorted(refused) == ["-infinity", "2026-01-01 00:00:00.123456789", "infinity"]
    assert differences(source, "types", lake, "t", kinds, natives) == []
    copy(source.place("types"), lake.place("t"), **MERGE)
    copy(lake.place("t"), back.place("t"), **APPEND)
    assert differences(source, "types", back, "t", kinds, natives) == []


@pytest.mark.parametrize(
    "settings",
    [APPEND, MERGE, {"mode": "replace", "where": "id = :id"}],
    ids=["append", "merge", "where"],
)
def test_columns_change_in_the_commit_of_the_rows(copy, lake, settings):
    files = [
        "id,n,late,note\n1,10,,\n",
        "id,n,late,note,a.b\n2,11,,x,\n",
        "id,n,late,note,a.b\n3,12,9.5,7,\n",
        "id,n,late,note,a.b\n4,10.5,,,5\n",
    ]
    for number, content in enumerate(files, 1):
        assert copy(
            copy.file(content),
            lake.place("t"),
            params={"id": number},
            preview=True,
            **settings,
        )["plan"]
        copy(copy.file(content), lake.place("t"), params={"id": number}, **settings)
    assert lake.fetch("select * from t order by id") == [
        (1, 10, None, None, None),
        (2, 11, None, "x", None),
        (3, 12, 9.5, "7", None),
        (4, 10.5, None, None, 5),
    ]
    assert lake.commit_count("t") == 4


def test_a_load_can_add_the_columns_that_it_compares(copy, lake):
    copy(copy.file("id\n1\n"), lake.place("t"), **APPEND)
    for content, settings in (
        ("id,day\n2,5\n", {"mode": "replace", "where": "day = 5"}),
        ("id,k\n1,7\n", MERGE | {"key": ["id", "k"]}),
        ("id,seen\n2,2026-01-01 10:00:00\n", MERGE),
    ):
        copy(copy.file(content), lake.place("t"), new_columns="add", **settings)
    assert lake.rows("t") == ["1||7|", "1|||", "2|5||2026-01-01 10:00:00"]


def test_null_and_empty_collections_stay_apart(copy, lake):
    rows = pa.table(
        {
            "id": [1, 2, 3],
            "l": [None, [], [{"a": 1}, None]],
            "ll": [[None, []], None, [[{"a": 2}]]],
            "m": pa.array(
                [None, [], [("k", {"a": 3})]], pa.map_(pa.string(), pa.struct([("a", pa.int64())]))
            ),
        }
    )
    for part in (rows, rows[1:]):
        pyarrow.parquet.write_table(part, "in.parquet")
        copy({"path": "in.parquet"}, lake.place("t"), **MERGE)
    copy(lake.place("t"), {"path": "out.parquet"})
    assert pyarrow.parquet.read_table("out.parquet").sort_by("id").to_pylist() == rows.to_pylist()


def test_widening_rounds_no_stored_value_and_is_bounded(copy, lake, monkeypatch):
    copy(copy.file("id,n\n1,9007199254740993\n"), lake.place("t"), **APPEND)
    copy(copy.file("id,n\n2,0.5\n"), lake.place("t"), **APPEND)
    assert lake.rows("t") == ["1|9007199254740993.0", "2|0.5"]
    monkeypatch.setattr(definition, "_REWRITE_BYTES_MAX", 1)
    assert "would rewrite" in copy.error(copy.file("id,n\n3,0.25\n"), lake.place("t"), **APPEND)
    copy({"path": "in.csv"}, lake.place("t"), mode="replace")
    assert lake.rows("t") == ["3|0.25"]


def test_a_merge_checks_keys_and_required_columns(copy, lake):
    lake.write(
        "t",
        pa.table(
            [[1, 2], [5, 5], ["a", "b"]],
            pa.schema(
                [("id", pa.int64()), ("v", pa.int64()), pa.field("name", pa.string(), False)]
            ),
        ),
    )
    assert "rows 2 and 4 have the same key" in copy.error(
        copy.file("id,v\n1,1\n2,1\n1,2\n"), lake.place("t"), **MERGE
    )
    assert "name" in copy.error(copy.file("id,v\n3,1\n"), lake.place("t"), **MERGE)
    copy(copy.file("id,v\n1,7\n2,4\n1,6\n"), lake.place("t"), newest="v", **MERGE)
    assert lake.rows("t") == ["1|7|a", "2|5|b"]


def overtake(monkeypatch, other):
    """Calls `other` with the external ID of the next load, just before that commits."""
    report = external_id.report
    monkeypatch.setattr(
        external_id,
        "report",
        lambda text: (monkeypatch.setattr(external_id, "report", report), other(text)),
    )


@pytest.mark.parametrize(
    "settings", [MERGE, {"mode": "replace", "where": "id = :id"}], ids=["merge", "where"]
)
def test_overlapping_loads_take_effect_one_after_the_other(copy, lake, monkeypatch, settings):
    for number in (1, 2):  # The first two both create the table.
        other = copy.file(f"id,v\n{number},lost\n{number}0,other\n", "other.csv")
        overtake(monkeypatch, lambda _, other=other: copy(other, lake.place("t"), **APPEND))
        copy(copy.file(f"id,v\n{number},own\n"), lake.place("t"), params={"id": number}, **settings)
    assert lake.rows("t") == ["10|other", "1|own", "20|other", "2|own"]


def test_two_live_attempts_or_cursor_loads_append_once(copy, lake, monkeypatch):
    for number in (1, 2):
        overtake(
            monkeypatch,
            lambda text: copy({"path": "in.csv"}, lake.place("t"), earlier=text, **APPEND),
        )
        result = copy(copy.file(f"id\n{number}\n"), lake.place("t"), **APPEND)
        assert (result["row_count"], len(result["writes"])) == (1, 1)
    overtake(
        monkeypatch,
        lambda _: copy({"path": "in.csv"}, lake.place("t"), cursor={"column": "id"}, **APPEND),
    )
    assert "another load" in copy.error(
        copy.file("id\n3\n"), lake.place("t"), cursor={"column": "id"}, **APPEND
    )
    assert lake.rows("t") == ["1", "2", "3"]


def test_a_cursor_outlives_the_history_and_a_retry_does_not_guess(copy, lake):
    copy(copy.file("id\n1\n"), lake.place("t"), cursor={"column": "id"}, **APPEND)
    earlier = copy.external_ids[-1]
    lake.run("insert into t values (0)")
    lake.expire_history("t")
    assert "may have committed" in copy.error(
        {"path": "in.csv"}, lake.place("t"), earlier=earlier, **APPEND
    )
    copy(copy.file("id\n1\n2\n"), lake.place("t"), cursor={"column": "id"}, **APPEND)
    assert lake.rows("t") == ["0", "1", "2"]


def test_conditions_and_partitions_are_checked(copy, lake):
    source, target = copy.file("day,code,x\n2026-01-05,09,1.5\n"), lake.place("t")
    assert "needs one of the types" in copy.error(
        source, target | {"partition_by": ["x"]}, **APPEND
    )
    assert "does not exist" in copy.error(target, preview=True)
    assert "copy.mode is required" in copy.error(source, target)
    for day in (20260105, "20260105", "2026-01-05"):
        copy(
            source,
            target | {"partition_by": ["Day"]},
            mode="replace",
            where="day = :day and code in (:all)",
            params={"day": day, "all": ["09"]},
        )
    assert "partitioned by day" in copy.error(source, target | {"partition_by": ["code"]}, **APPEND)
    for where in (
        "day = 'x'",
        "code < 10",
        "x = 1.5",
        "dya = 1",
        "year(day) = 2026",
        "code = '09' or x is null",
        "code = '",
        "(x is null",
        "day =",
    ):
        assert "copy.where" in copy.error(source, target, mode="replace", where=where)
    assert lake.rows("t") == ["2026-01-05|09|1.5"]


def test_iceberg_follows_the_changes_of_other_engines(copy, tmp_path):
    lake, keys = IcebergClient(tmp_path), [uuid.UUID(int=number) for number in range(3)]
    rows = pa.table({"id": pa.array([key.bytes for key in keys[:2]], pa.uuid()), "old": [1, 2]})
    lake.catalog.create_namespace("sales")
    lake.catalog.create_table("sales.t", rows.schema, properties={"format-version": "1"}).append(
        rows
    )
    lake.table("t").update_schema().rename_column("old", "n").commit()
    lake.table("t").update_spec().add_field("n", "bucket[4]", "bucket").commit()
    copy(copy.file(f"id,n\n{keys[1]},5\n{keys[2]},6\n"), lake.place("t"), **MERGE)
    assert {row["id"]: row["n"] for row in copy.records(lake.place("t"))} == dict(
        zip(map(str, keys), [1, 5, 6], strict=True)
    )
    assert lake.table("t").scan("n = 5").count() == 1
    assert "listed" in lakes.check_iceberg(Connection(**lake.connection))


def test_an_iceberg_partition_gets_one_file_until_that_is_full(copy, tmp_path, monkeypatch):
    monkeypatch.setattr(iceberg_files, "_ROW_GROUP_BYTES", 1)
    lake = IcebergClient(tmp_path)
    for name in ("a.csv", "b.csv"):
        copy.file("day,n\n1,1\n2,2\n", name)
    for file_count in (2, 4):
        copy({"path": "*.csv"}, lake.place("t") | {"partition_by": ["day"]}, mode="replace")
        assert (len(lake.table("t").scan().plan_files()), len(lake.read("t"))) == (file_count, 4)
        lake.table("t").transaction().set_properties(
            {"write.target-file-size-bytes": "1"}
        ).commit_transaction()


def test_delta_keeps_the_rules_of_a_table(copy, tmp_path):
    lake = DeltaClient(tmp_path)
    copy(copy.file("id,n\n1,1\n"), lake.place("t"), **APPEND)
    lake.table("t").alter.add_constraint({"positive": "n > 0"})
    copy(copy.file("id,n\n2,1.5\n"), lake.place("t"), **APPEND)
    copy(copy.file("id,seen\n2,2026-01-01 10:00:00\n"), lake.place("t"), new_columns="add", **MERGE)
    for settings in (APPEND, MERGE):
        assert "cannot write" in copy.error(copy.file("id,n\n3,-1\n"), lake.place("t"), **settings)
    double = pa.field("b", pa.int64(), metadata={"delta.generationExpression": "id * 2"})
    deltalake.DeltaTable.create(lake.root / "g", pa.schema([("id", pa.int64()), double]))
    for number, settings in enumerate((APPEND, MERGE), 1):
        copy(copy.file(f"id,b\n{number},0\n"), lake.place("g"), **settings)
    assert lake.rows("g") == ["1|2", "2|4"]
    assert "means NULL" in copy.error(
        copy.file('p,n\n"",1\na,2\n', exact=True),
        lake.place("p") | {"partition_by": ["p"]},
        **APPEND,
    )
    assert "has other files" in copy.error(
        {"path": "in.csv"}, {"path": str(tmp_path), "format": "delta"}, **APPEND
    )
    assert "must be absolute" in copy.error(
        {"path": "in.csv"}, {"path": "t", "format": "delta"}, **APPEND
    )


@pytest.fixture(scope="module")
def bucket(tmp_path_factory):
    server = Minio(
        tmp_path_factory.mktemp("minio"),
        MINIO_DOMAIN="localhost",
        MINIO_KMS_SECRET_KEY=f"reports:{base64.b64encode(bytes(32)).decode()}",
    )
    server.make_bucket("lake")
    yield {
        "name": "lake",
        "kind": "s3",
        "url": "s3://lake",
        "options": {"endpoint": server.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY},
    }
    server.stop()


@pytest.mark.parametrize("kind", LAKES)
def test_a_table_in_s3(copy, tmp_path, bucket, kind):
    def place(secret):
        if kind == "delta":
            return {
                "connection": bucket | {"options": bucket["options"] | {"secret_key": secret}},
                "path": "sales.t",
                "format": "delta",
            }
        return IcebergClient(
            tmp_path,
            warehouse="s3://lake/iceberg",
            **{
                "s3.endpoint": bucket["options"]["endpoint"],
                "s3.region": "us-east-1",
                "s3.access-key-id": ACCESS_KEY,
                "s3.secret-access-key": secret,
            },
        ).place("t")

    for content in ("id,v\n1,1\n2,2\n", "id,v\n1,0\n2,3\n"):
        result = copy(copy.file(content), place(SECRET_KEY), cursor={"column": "v"}, **MERGE)
    assert result["writes"][0]["table"] == "lake/sales.t"
    assert (
        copy({"path": "gone.csv"}, place(SECRET_KEY), earlier=copy.external_ids[-1], **MERGE)[
            "cursor"
        ]
        == "3"
    )
    assert sorted(record["v"] for record in copy.records(place(SECRET_KEY))) == [1, 3]
    with pytest.raises(DataError) as raised:
        copy.records(place("wrong-secret"))
    assert not raised.value.tutti_retryable and "wrong-secret" not in str(raised.value)


def test_a_virtual_hosted_endpoint(copy, bucket, monkeypatch):
    # MinIO also serves as the proxy, so that no name is resolved.
    for name, value in (("http_proxy", bucket["options"]["endpoint"]), ("no_proxy", "")):
        monkeypatch.setenv(name, value)
        monkeypatch.setenv(name.upper(), value)
    endpoint = bucket["options"]["endpoint"].replace("127.0.0.1", "localhost")
    link = bucket | {"options": bucket["options"] | {"endpoint": endpoint, "addressing": "virtual"}}
    assert (
        s3.client(Connection(**link))
        .generate_presigned_url("get_object", {"Bucket": "lake", "Key": "a"})
        .startswith("http://lake.localhost:")
    )
    for place in ({"path": "hosted/a.csv"}, {"path": "hosted/t", "format": "delta"}):
        copy(copy.file("id\n1\n"), place | {"connection": link}, **APPEND)
        assert len(copy.records(place | {"connection": bucket})) == 1


def test_s3_encrypts_what_a_step_writes(copy, bucket, monkeypatch):
    link = bucket | {
        "options": bucket["options"]
        | {"server_side_encryption": "aws:kms", "kms_key_id": "reports"}
    }
    copy(
        copy.file("id\n1\n"), {"connection": link, "path": "sealed/t", "format": "delta"}, **APPEND
    )
    monkeypatch.setattr(storage, "_PART_BYTES", 5 << 20)
    copy(
        copy.file(json.dumps({"text": "x" * (6 << 20)}), "in.jsonl"),
        {"connection": link, "path": "sealed/large.jsonl"},
    )
    client = s3.client(Connection(**bucket))
    heads = [
        client.head_object(Bucket="lake", Key=item["Key"])
        for item in client.list_objects_v2(Bucket="lake", Prefix="sealed/")["Contents"]
    ]
    assert [head.get("SSEKMSKeyId") for head in heads] == ["arn:aws:kms:reports"] * 4
    link["options"]["server_side_encryption"] = "AES256"
    assert "kms_key_id requires" in copy.error(
        {"path": "in.csv"}, {"connection": link, "path": "a.csv"}
    )


def test_a_node_loads_both_formats_and_starts_a_consumer(node, tmp_path):
    check_node(node, tmp_path)


def check_node(node, tmp_path):
    iceberg, delta = IcebergClient(tmp_path), DeltaClient(tmp_path)
    node.ok(
        "POST",
        "/connections",
        {"connection": {"name": "lake", "url": "iceberg://lake", **iceberg.connection["options"]}},
    )
    (tmp_path / "in.csv").write_text("id\n1\n2\n")
    node.tutti(
        "push",
        node.file(
            f"""tutti: 2
workflow:
  id: mirror
  owner: ana
  start_on: {{"table:lake/sales.t": {{day: $day}}}}
  params: {{day: ""}}
  jobs:
    - job:
        id: mirror
        copy: {{from: {{connection: lake, table: sales.t}}, to: {json.dumps(delta.place("t"))}, mode: replace, where: "day = :day"}}
""",
            "mirror.yaml",
        ),
    )
    node.run(f"""tutti: 2
workflow:
  id: load
  owner: ana
  params: {{day: "2026-01-05"}}
  jobs:
    - job:
        id: load
        copy:
          from: {{path: {tmp_path}/in.csv}}
          to: {{connection: lake, table: sales.t, partition_by: [day]}}
          add_columns: {{day: $day}}
          mode: replace
          where: day = :day
""")
    eventually(delta.names, PATIENCE)
    node.tutti("run", "watch", "mirror", 1)
    assert delta.rows("t") == iceberg.rows("t") == ["1|2026-01-05", "2|2026-01-05"]


def test_a_delta_merge_adds_columns_in_the_order_of_the_source(copy, tmp_path):
    target = {"path": str(tmp_path / "table"), "format": "delta"}
    copy(copy.file("id\n1\n2\n"), target, **APPEND)
    source = copy.file("id,f,B b,e,a,d,c\n2,1,2,3,4,5,6\n3,7,8,9,10,11,12\n")
    copy(source, target, new_columns="add", **MERGE)
    table = deltalake.DeltaTable(target["path"]).to_pyarrow_table(engine="datafusion").sort_by("id")
    assert table.column_names == ["id", "f", "B b", "e", "a", "d", "c"]
    assert table["B b"].to_pylist() == [None, 2, 8]
