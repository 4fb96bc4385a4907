"""The checks of the built-in source types, against real systems and without a node."""

import datetime as dt
import os
import random
import shutil
import sqlite3
import time

import confluent_kafka
import deltalake
import psycopg
import pyarrow as pa
import pytest
from harness import PATIENCE, eventually
from minio_harness import ACCESS_KEY, SECRET_KEY
from pyiceberg.catalog import load_catalog
from source_harness import Poller

from tutti._data import s3
from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._data.sources import delta, files, iceberg, kafka, sql
from tutti._data.sources.check import Check, Findings


def column(events, name):
    return sorted(event[name] for event in events)


def orders(*days):
    return pa.table({"day": [dt.date(2026, 1, day) for day in days], "shop": [7] * len(days), "amount": [1.5] * len(days)})


def later_than_all_commits():
    time.sleep(0.002)
    now = time.time_ns() // 1_000_000
    time.sleep(0.002)
    return now


def bucket_connection(minio, bucket):
    minio.make_bucket(bucket)
    options = {"endpoint": minio.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY}
    return {"name": "bucket", "kind": "s3", "url": f"s3://{bucket}/root", "options": options}


@pytest.mark.parametrize("seed", range(20))
def test_every_file_is_reported_whenever_it_appears_within_the_lookback(seed):
    dice, lookback = random.Random(seed), 300_000
    now, present, expected, reported = 10**9, [], set(), set()
    cursor = {"floor": 0, "slots": {}}

    def check(limit):
        findings = Findings(Check({}, cursor, limit=limit), "", "")
        files.report_new_files(iter(present), findings, now, lookback)
        reported.update(event["id"] for event in findings.events)
        return findings

    for _ in range(60):
        for _ in range(dice.choice([0, 1, 9])):
            present.append(files.File(now - dice.choice([0, 1, dice.randrange(lookback)]), f"file{len(expected)}", {}))
            expected.add(present[-1].identity)
        present = [file for file in present if file.identity not in reported or dice.random() > 0.05]
        cursor = check(limit=4).cursor
        now += dice.choice([0, 500, 40_000, 2 * lookback])
    cursor = check(limit=1000).cursor
    assert reported == expected
    assert check(limit=1000).events == []
    now += 2 * lookback
    assert check(limit=1000).cursor["slots"] == {}


def test_files_in_a_directory(tmp_path):
    root = tmp_path / "in"
    (root / "1").mkdir(parents=True)
    for name in ("1/a.csv", "1/.b.csv", "1/a.txt", "a.csv"):
        (root / name).write_text("x")
    settings = {"path": str(root), "pattern": "{day}/*.csv", "settle_ms": 0}
    assert Poller(files.run, settings | {"settle_ms": 3_600_000}).drain() == []
    assert Poller(files.run, settings, from_beginning=False, create_time=later_than_all_commits() + 20).drain() == []
    poller = Poller(files.run, settings)
    assert [(event["day"], event["key"], event["size"]) for event in poller.drain()] == [("1", "1/a.csv", 1)]
    (root / "1/a.csv").chmod(0o600)
    (tmp_path / "old.csv").write_text("y")
    os.utime(tmp_path / "old.csv", (0, 0))
    (tmp_path / "old.csv").rename(root / "1/moved.csv")
    assert column(poller.drain(), "key") == ["1/moved.csv"]
    (root / "1/a.csv").write_text("longer")
    assert column(poller.drain(), "size") == [6]
    (root / os.fsdecode(b"1/\xff.csv")).write_text("x")
    assert "UTF-8" in poller.check()["unreadable"][0]["error"]
    shutil.rmtree(root)
    with pytest.raises(DataError, match="does not exist"):
        poller.check()


def test_files_in_a_bucket(minio):
    connection = bucket_connection(minio, "source-files")
    client = s3.client(Connection(**connection))
    for key in ("root/in/1/a.csv", "root/in/2/ä b.csv", "root/in/2/b.txt", "root/inbox/3/a.csv"):
        client.put_object(Bucket="source-files", Key=key, Body=b"x")
    poller = Poller(files.run, {"path": "in", "pattern": "{day}/*.csv"}, connection, limit=1)
    assert column(poller.drain(), "path") == ["s3://source-files/root/in/1/a.csv", "s3://source-files/root/in/2/ä b.csv"]
    client.put_object(Bucket="source-files", Key="root/in/1/a.csv", Body=b"changed")
    assert column(poller.drain(), "day") == ["1"]


def test_a_marker_that_is_written_again_is_a_new_event(minio):
    connection = bucket_connection(minio, "source-markers")
    client = s3.client(Connection(**connection))
    poller = Poller(files.run, {"pattern": "{day}/_SUCCESS"}, connection)

    def write_and_check():
        client.put_object(Bucket="source-markers", Key="root/1/_SUCCESS", Body=b"")
        return poller.drain()

    first = write_and_check()
    assert (len(first), poller.drain()) == (1, [])
    assert eventually(write_and_check) == first


def test_a_kafka_topic_that_is_created_again_has_new_ids():
    def first_id(timestamp):
        # Each producer has its own in-process broker. The nightly tests use a real one.
        producer = confluent_kafka.Producer({"test.mock.num.brokers": 1})
        producer.produce("batches", b"{}", partition=0, timestamp=timestamp)
        assert producer.flush(PATIENCE) == 0
        (broker,) = producer.list_topics(timeout=PATIENCE).brokers.values()
        connection = {"name": "events", "kind": "kafka", "url": f"kafka://{broker.host}:{broker.port}", "options": {}}
        poller = Poller(kafka.run, {"topic": "batches"}, connection)
        return eventually(lambda: poller.check()["messages"])[0]["id"]

    assert first_id(1000) == first_id(1000) != first_id(2000)


def test_a_numeric_cursor_has_a_lookback(postgres):
    settings = {"query": "select n::numeric as id from generate_series(1, 3) n where n > :cursor", "cursor": "id", "start": 0, "lookback": 1}
    poller = Poller(sql.run, settings, postgres.connection())
    assert (len(poller.drain()), poller.drain(), poller.cursor["value"]) == (3, [], 3)


def test_a_row_that_commits_late_is_found_within_the_lookback(postgres):
    postgres.psql("create table loads (id serial, day date, note text); insert into loads (day) values ('2026-01-01')")
    settings = {"query": "select * from loads where id > :cursor", "cursor": "id", "start": 0, "lookback": 10}
    poller = Poller(sql.run, settings, postgres.connection(), from_beginning=False)
    assert poller.drain() == []
    with psycopg.connect(postgres.url, password=postgres.password) as slow:
        slow.execute("insert into loads (day) values ('2026-01-02')")
        postgres.psql("insert into loads (day, note) values ('2026-01-03', 'x')")
        assert poller.drain() == [{"id": 3, "day": "20260103", "note": "x"}]
    assert poller.drain() == [{"id": 2, "day": "20260102"}]
    assert (poller.drain(), poller.repeats) == ([], 0)


@pytest.mark.parametrize("lookback", [{}, {"lookback_ms": 60_000}])
def test_pages_lose_no_rows_with_equal_cursor_values(postgres, lookback):
    query = "select * from (select n, timestamptz '2026-01-01' + n / 5 * interval '1 min' as at from generate_series(1, 22) n) t where at > :cursor"
    poller = Poller(sql.run, {"query": query, "cursor": "at", "start": "2025-01-01"} | lookback, postgres.connection(), limit=3)
    assert (column(poller.drain(), "n"), poller.repeats) == (list(range(1, 23)), 0)


def test_without_a_cursor_each_distinct_row_is_one_event(tmp_path):
    database = sqlite3.connect(tmp_path / "shop.db", isolation_level=None)
    database.executescript("create table days (day); insert into days values (1)")
    connection = {"name": "shop", "kind": "sqlite", "url": f"sqlite:///{tmp_path}/shop.db", "options": {}}
    poller = Poller(sql.run, {"query": "select day from days"}, connection, from_beginning=False, limit=2)
    assert poller.drain() == []
    database.execute("insert into days values (1), (2), (2), (3), (4)")
    database.close()
    assert column(poller.drain(), "day") == [2, 3, 4]
    for settings, message in [({"query": "delete from days"}, "only reads"), ({"query": "select day from days", "cursor": "day"}, ":cursor"),
                              ({"query": "select :cursor as n", "cursor": "day", "start": 0}, "cursor column")]:
        with pytest.raises(DataError, match=message):
            Poller(sql.run, settings, connection).check()


def test_iceberg_partitions(tmp_path):
    options = {"type": "sql", "uri": f"sqlite:///{tmp_path}/catalog.db", "warehouse": f"file://{tmp_path}"}
    connection = {"name": "lake", "kind": "iceberg", "url": "iceberg://lake", "options": options}
    catalog = load_catalog("lake", **options)
    catalog.create_namespace("sales")
    table = catalog.create_table("sales.orders", orders(1).schema)
    with table.update_spec() as spec:
        spec.add_identity("day").add_identity("shop")
    everything = Poller(iceberg.run, {"table": "sales.orders"}, connection, limit=2)
    assert everything.drain() == []
    table.append(orders(1, 2, 3))
    first = table.current_snapshot().snapshot_id
    poller = Poller(iceberg.run, {"table": "sales.orders"}, connection, from_beginning=False, create_time=later_than_all_commits())
    assert (len(everything.check()["events"]), poller.drain()) == (2, [])

    table.overwrite(orders(2), "day = '2026-01-02'")
    second = table.current_snapshot().snapshot_id
    assert poller.drain() == [{"day": "20260102", "shop": 7, "snapshot": str(second), "previous": str(first), "reset": 0}]
    assert column(everything.drain(), "day") == ["20260102", "20260103"]
    table.delete("day = '2026-01-01'")
    table.append(orders(4))
    assert column(poller.drain(), "day") == ["20260101", "20260104"]
    table.manage_snapshots().rollback_to_snapshot(first).commit()
    assert [(event["day"], event["reset"]) for event in poller.drain()] == [("20260101", 1), ("20260102", 1), ("20260103", 1)]
    assert (poller.drain(), poller.repeats) == ([], 0)
    (event,) = Poller(iceberg.run, {"table": "sales.orders", "per": "commit"}, connection).check()["events"]
    assert event["payload"]["partition_count"] == 3
    with pytest.raises(DataError, match="has no table"):
        Poller(iceberg.run, {"table": "sales.other"}, connection).check()


def test_delta_partitions(tmp_path):
    path = tmp_path / "orders"
    deltalake.write_deltalake(path, orders(1, 2), partition_by=["day", "shop"])
    poller = Poller(delta.run, {"path": str(path)}, from_beginning=False, create_time=later_than_all_commits(), limit=1)
    deltalake.write_deltalake(path, orders(2), mode="append")
    assert poller.drain() == [{"day": "20260102", "shop": 7, "snapshot": "1", "previous": "0", "reset": 0}]
    assert deltalake.DeltaTable(path).optimize.compact()["numFilesRemoved"] == 2
    assert poller.drain() == []
    deltalake.DeltaTable(path).delete("day = '2026-01-01'")
    deltalake.write_deltalake(path, orders(3), mode="append")
    assert column(poller.drain(), "day") == ["20260101", "20260103"]
    shutil.rmtree(path)
    deltalake.write_deltalake(path, orders(5, 6), partition_by=["day"])
    assert [(event["day"], event["reset"]) for event in poller.drain()] == [("20260105", 1), ("20260106", 1)]
    assert poller.repeats == 0


def test_a_delta_table_without_partitions_in_a_bucket(minio):
    connection = bucket_connection(minio, "source-delta")
    storage = {"aws_endpoint_url": minio.url, "aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET_KEY, "aws_allow_http": "true",
               "aws_region": "us-east-1"}
    poller = Poller(delta.run, {"path": "orders"}, connection)
    for version in ("0", "1"):
        deltalake.write_deltalake("s3://source-delta/root/orders", orders(1, 2), mode="append", storage_options=storage)
        assert column(poller.drain(), "snapshot") == [version]
