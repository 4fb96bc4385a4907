"""Directories, globs and partitioned Parquet on the node, in S3 and on an SFTP server."""

import datetime
import decimal
import gzip
import os

import duckdb
import paramiko
import pyarrow as pa
import pyarrow.parquet
import pytest
from harness import free_address
from minio_harness import ACCESS_KEY, SECRET_KEY
from sftp_harness import Sftp, key_pair
from source_harness import Poller

from tutti._data import s3
from tutti._data.connection import Connection
from tutti._data.copy import sftp as sftp_store
from tutti._data.copy import storage
from tutti._data.errors import DataError
from tutti._data.sources import files as files_source

DAYS = "day,id,total\n2026-01-01,1,1.5\n2026-01-02,2,2.5\n2026-01-02,3,3.5\n"


@pytest.fixture(scope="module")
def sftp():
    started = Sftp()
    yield started
    started.stop()


@pytest.fixture(params=["local", "s3", "sftp"])
def at(request, tmp_path):
    """Makes a location from a path."""
    if request.param == "local":
        return lambda path, **options: {"path": f"{tmp_path}/store/{path}", **options}
    if request.param == "sftp":
        link = request.getfixturevalue("sftp").connection()
    else:
        minio, bucket = request.getfixturevalue("minio"), tmp_path.name.replace("_", "-").lower()
        minio.make_bucket(bucket)
        link = {
            "name": "lake",
            "kind": "s3",
            "url": f"s3://{bucket}",
            "options": {"endpoint": minio.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY},
        }
    return lambda path, **options: {
        "connection": link,
        "path": f"{tmp_path.name}/{path}",
        **options,
    }


def write(directory, files):
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        if isinstance(content, pa.Table):
            pyarrow.parquet.write_table(
                content, directory / name, use_deprecated_int96_timestamps=True, store_schema=False
            )
        else:
            (directory / name).write_bytes(
                content.encode() if isinstance(content, str) else content
            )


def ids(copy, source):
    return sorted(record["id"] for record in copy.records(source))


def test_globs_and_directories(copy, at):
    for name, number in {
        "in/a.csv": 1,
        "in/b [1].csv": 2,
        "in/old/c.csv": 3,
        "in/_hidden.csv": 4,
        "inbox/d.csv": 5,
    }.items():
        copy(copy.file(f"id\n{number}\n"), at(name))
    assert [
        ids(copy, at(path))
        for path in ("in/*.csv", "in", "in/", "in/**/c.csv", "in*/*.csv", "in/b [*")
    ] == [[1, 2], [1, 2, 3], [1, 2, 3], [3], [1, 2, 5], [2]]
    assert "matches no file" in copy.error(at("in/*.jsonl"), preview=True)
    assert 'b [1].csv, row 2, column "id"' in copy.error(
        at("in/b*"), preview=True, columns={"id": "date"}
    )
    copy(copy.file("id\n6\n"), at("in/e.jsonl"))
    assert "several formats" in copy.error(at("in"), preview=True)


def test_partitions_are_replaced_and_appended(copy, at):
    target, day = (
        at("sales", partition_by=["day"]),
        {"where": "day = :day", "params": {"day": "2026-01-02"}},
    )
    copy(copy.file(DAYS), target)
    copy(copy.file("day,id\n2026-01-02,4\n2026-01-03,5\n"), target, mode="append")
    copy({"path": "in.csv"}, target, mode="append", earlier=copy.external_ids[-1])
    assert ids(copy, at("sales")) == [1, 2, 3, 4, 5]
    assert "row 2: the row does not match" in copy.error(copy.file(DAYS), target, **day)
    assert 'column "total"' in copy.error(
        copy.file("day,id,total\n2026-01-02,6,x\n"), target, **day
    )
    copy(copy.file("day,id,total\n2026-01-02,6,7\n"), target, **day)
    assert copy.records(at("sales")) == [
        {"id": 1, "total": 1.5, "day": "2026-01-01"},
        {"id": 6, "total": 7.0, "day": "2026-01-02"},
        {"id": 5, "total": None, "day": "2026-01-03"},
    ]
    copy(copy.file(""), target, allow_empty=True, **day)
    assert ids(copy, at("sales")) == [1, 5]
    copy(copy.file(DAYS), target)
    assert ids(copy, at("sales")) == [1, 2, 3]


@pytest.mark.sample(at=["local", "sftp"])
def test_a_column_that_a_backfill_has_added_keeps_its_type(copy, at):
    target = at("sales", partition_by=["day"])
    copy(copy.file("day,id\n3,3\n"), target)
    copy(copy.file("day,id,zip\n1,1,01067\n"), target, where="day = 1", new_columns="add")
    copy(copy.file("day,id,zip\n2,2,80331\n"), target, where="day = 2", new_columns="add")
    assert [record["zip"] for record in copy.records(at("sales"))] == ["01067", "80331", None]
    copy(copy.file("day,id\n3,3\n"), target)
    assert "copy.new_columns" in copy.error(copy.file("day,id,zip\n1,1,x\n"), target, mode="append")


def test_duckdb_reads_the_partitions(copy):
    values = ["a/b", "50%", "x=y z", "é", "01067", None]
    pyarrow.parquet.write_table(
        pa.table({"key": values, "year": [2026] * 6, "id": range(6)}), "in.parquet"
    )
    copy({"path": "in.parquet"}, {"path": "lake", "partition_by": ["year", "key"]})
    assert duckdb.sql(
        "select key, year from read_parquet('lake/**/*.parquet', hive_partitioning = true) order by id"
    ).fetchall() == [(value, 2026) for value in values]
    assert {record["key"] for record in copy.records({"path": "lake"})} == set(values)


def test_a_partitioned_target_deletes_no_other_files(copy):
    write(copy.directory, {"lake/notes.txt": "mine"})
    assert "notes.txt" in copy.error(copy.file(DAYS), {"path": "lake", "partition_by": ["day"]})
    assert "only the partition columns" in copy.error(
        copy.file(DAYS), {"path": "new", "partition_by": ["day"]}, where="id = 1"
    )
    assert not (copy.directory / "new").exists()


def test_a_retry_completes_an_interrupted_append(copy, monkeypatch):
    target, publish = {"path": "lake", "partition_by": ["day"]}, storage.LocalFile.publish
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(storage.LocalFile, "publish", lambda file, path: (publish(file, path), 1 / 0))
        copy(copy.file(DAYS), target, mode="append")
    copy({"path": "in.csv"}, target, mode="append", earlier=copy.external_ids[-1])
    assert ids(copy, {"path": "lake"}) == [1, 2, 3]


def test_directories_as_spark_writes_them(copy):
    far = pa.array([datetime.datetime(9999, 12, 31)], pa.timestamp("us"))
    write(
        copy.directory,
        {
            "out/_SUCCESS": "",
            "out/._SUCCESS.crc": "x",
            "out/zip=01067/.part-0.snappy.parquet.crc": "x",
            "out/zip=01067/part-0.snappy.parquet": pa.table(
                {"id": pa.array([1], pa.int32()), "until": far}
            ),
            "out/zip=__HIVE_DEFAULT_PARTITION__/part-1.snappy.parquet": pa.table(
                {"id": [2**40], "total": [decimal.Decimal("19.99")]}
            ),
            "text/part-0.csv.gz": gzip.compress(b'1,"a \\"b\\""\n'),
            "text/part-1.csv": "",
            "text/part-2.csv": "2,c:\\\\d\n",
            "text/_SUCCESS": "",
        },
    )
    assert copy.records({"path": "out"}) == [
        {"id": 1, "until": "9999-12-31T00:00:00", "zip": "01067", "total": None},
        {"id": 2**40, "until": None, "zip": None, "total": 19.99},
    ]
    assert [
        record["column_2"]
        for record in copy.records({"path": "text", "header_row": 0, "escape": "\\"})
    ] == ['a "b"', "c:\\\\d"]
    write(copy.directory, {"out/_temporary/0/part-2.parquet": "", "text/_delta_log/0.json": "{}"})
    assert "still writing" in copy.error({"path": "out"}, preview=True)
    assert "Delta" in copy.error({"path": "text"}, preview=True)


@pytest.mark.sample(at=["local", "sftp"])
def test_the_files_of_a_hudi_or_iceberg_table_are_neither_read_nor_replaced(copy, at):
    for name in (
        "hudi/2026/01/a.parquet",
        "hudi/day=1/a.parquet",
        "ice/data/0101/day=1/a.parquet",
        "plain/data/a.parquet",
    ):
        copy(copy.file("id\n1\n"), at(name))
    for name in (
        "hudi/.hoodie/hoodie.properties",
        "ice/metadata/00001-a.metadata.json",
        "plain/metadata/notes.json",
    ):
        copy({"path": "in.csv"}, at(name, format="csv"))
    for path in (
        "hudi",
        "hudi/2026/01",
        "h*/day=1/*.parquet",
        "ice",
        "ice/data",
        "ice/data/0101/day=1",
        "i*/**/*.parquet",
    ):
        assert ("Hudi" if path[0] == "h" else "Iceberg") in copy.error(at(path), preview=True)
    for path, kind in (("hudi", "Hudi"), ("ice/data/0101", "Iceberg")):
        assert kind in copy.error(copy.file(DAYS), at(path, partition_by=["day"]))
    assert ids(copy, at("plain/data")) == [1]


@pytest.mark.parametrize("is_remote", [False, True])
def test_a_file_is_read_once_whatever_links_lead_to_it(copy, sftp, is_remote):
    root = sftp.root / "links" if is_remote else copy.directory / "links"
    source = (
        {"connection": sftp.connection(), "path": "links/in"} if is_remote else {"path": "links/in"}
    )
    write(
        root,
        {
            "in/day=1/a.csv": "id\n1\n",
            "in/day=2/a.csv": "id\n2\n",
            "other/b.csv": "id\n3\n",
            "content": "id\n4\n",
        },
    )
    links = {
        "current": "day=2",
        "a.csv": "day=1/a.csv",
        "day=1/up": "..",
        "day=2/up": "..",
        "day=1/next": "../day=2",
        "day=2/previous": "../day=1",
        "x": "../other",
        "y": "../other",
        "c.csv": "../content",
        "d.csv": "../content",
    }
    for name, target in links.items():
        (root / "in" / name).symlink_to(target)
    assert "another partition" in copy.error(source, preview=True)
    for name in ("day=1/next", "day=2/previous"):
        (root / "in" / name).unlink()
    assert [(record["id"], record["day"]) for record in copy.records(source)] == [
        (4, None),
        (4, None),
        (1, 1),
        (2, 2),
        (3, None),
    ]
    assert ids(copy, source | {"path": "links/in/cur*/*.csv"}) == [2]


def test_files_without_a_header_lose_no_first_row(copy):
    write(copy.directory, {"in/1.csv": "ana,rome\nbo,oslo\n", "in/2.csv": "cy,bern\ndi,riga\n"})
    assert "from.header_row" in copy.error({"path": "in"}, preview=True)


def test_sftp_replaces_and_appends(copy, sftp):
    target = {"connection": sftp.connection(), "path": "out/a b.csv"}
    assert copy(copy.file("id\n1\n"), target)["location"].endswith(
        f":{sftp.port}{sftp.root}/out/a b.csv"
    )
    copy(copy.file("id\n2\n"), target, mode="append")
    copy({"path": "gone.csv"}, target, mode="append", earlier=copy.external_ids[-1])
    copy.error(copy.file("id\n3\nn/a\n"), target)
    assert {path.name: path.read_text() for path in (sftp.root / "out").iterdir()} == {
        "a b.csv": "id\n1\n2\n"
    }
    assert "below the connection" in copy.error(target | {"path": "../config.csv"}, preview=True)
    assert "does not exist" in copy.error(target | {"path": "missing.csv"}, preview=True)


def test_sftp_uses_sha1_only_if_the_connection_allows_it(request):
    old = Sftp(
        "KexAlgorithms diffie-hellman-group14-sha1",
        "HostKeyAlgorithms ssh-rsa",
        "PubkeyAcceptedAlgorithms ssh-rsa",
        has_rsa_keys=True,
    )
    request.addfinalizer(old.stop)
    assert (
        sftp_store.check(
            Connection(**old.connection(host_key=old.host_keys["rsa"], allow_sha1=True))
        )
        == f"listed {old.url}"
    )
    with pytest.raises(DataError, match="is not in host_key"):
        sftp_store.check(Connection(**old.connection(host_key=old.fingerprint, allow_sha1=True)))
    with pytest.raises(DataError, match="set allow_sha1"):
        sftp_store.check(Connection(**old.connection(host_key=old.host_keys["rsa"])))


def test_a_source_finds_the_files_on_sftp_for_a_copy(copy, sftp):
    root, settings = sftp.root / "watched", {"path": "watched", "pattern": "**/{day}.csv"}
    with pytest.raises(DataError, match="does not exist"):
        Poller(files_source.run, settings, sftp.connection()).drain()
    write(root, {"a/1.csv": "id\n1\n", "a/.2.csv": "", "a/3.txt": ""})
    (root / "a/up").symlink_to("..")
    (root / "a/broken.csv").symlink_to("nothing")
    poller = Poller(files_source.run, settings, sftp.connection())
    assert poller.drain() == []  # The upload may not be complete.
    for number in (1, 22):
        write(root, {"a/1.csv": f"id\n{number}\n"})
        os.utime(root / "a/1.csv", (1000, 1000))  # Clients can keep the time of the original.
        (event,) = poller.drain()
        assert (
            event["day"],
            ids(copy, {"connection": sftp.connection(), "path": event["path"]}),
        ) == ("1", [number])
    assert poller.drain() == []


def test_sftp_verifies_the_host_key_and_classifies_errors(sftp):
    def failure(link):
        with pytest.raises(DataError) as raised:
            sftp_store.check(Connection(**link))
        return str(raised.value), raised.value.tutti_retryable

    for host_key in (
        sftp.fingerprint,
        f"# from known_hosts\n[127.0.0.1]:{sftp.port} {sftp.host_keys['ecdsa']}",
    ):
        assert (
            sftp_store.check(Connection(**sftp.connection(host_key=host_key)))
            == f"listed {sftp.url}"
        )
    private_key, public_key = key_pair()
    for options, expected in (
        ({"host_key": public_key}, sftp.fingerprint),
        ({"host_key": ""}, "set host_key"),
        ({"private_key": private_key}, "Authentication failed"),
        ({"private_key": "x"}, "private_key is not"),
    ):
        message, is_retried = failure(sftp.connection(**options))
        assert expected in message and not is_retried
    assert failure(sftp.connection() | {"url": f"sftp://etl@{free_address()}/"})[1]


@pytest.mark.sample(at=["local", "sftp"])
def test_the_target_is_no_part_of_the_source(copy, at):
    copy(copy.file(DAYS), at("in/a.csv"))
    copy(at("in/*.csv"), at("in/all.csv"))
    assert "both the source and the target" in copy.error(at("in/*.csv"), at("in/all.csv"))
    copy(at("in/a.*"), at("i", partition_by=["day"]), mode="append")
    assert "both the source and the target" in copy.error(at("i"), at("i", partition_by=["day"]))


@pytest.mark.parametrize("at", ["s3"], indirect=True)
def test_a_lost_response_does_not_append_twice(copy, at, monkeypatch):
    def repeating_client(link, make=s3.client):
        client = make(link)
        client.meta.events.register_first(
            "needs-retry.s3.PutObject", lambda attempts, **_: 0 if attempts == 1 else None
        )
        return client

    with monkeypatch.context() as patch:
        patch.setattr(s3, "client", repeating_client)
        assert "PreconditionFailed" in copy.error(copy.file("id\n1\n"), at("a.csv"), mode="append")
    retry = {"mode": "append", "earlier": copy.external_ids[-1]}
    copy({"path": "in.csv"}, at("a.csv"), **retry)
    copy(copy.file("id\n2\n", "other.csv"), at("a.csv"), mode="append")
    assert "may have appended" in copy.error({"path": "in.csv"}, at("a.csv"), **retry)
    assert ids(copy, at("a.csv")) == [1, 2]


@pytest.mark.parametrize("at", ["sftp"], indirect=True)
@pytest.mark.parametrize("moment", ["put", "posix_rename"])
def test_overlapping_writers_on_sftp_keep_both_changes(copy, at, sftp, monkeypatch, moment):
    target, merge, original = (
        at("a.csv"),
        {"mode": "merge", "key": ["id"]},
        getattr(paramiko.SFTPClient, moment),
    )
    copy(copy.file("id,v\n1,a\n2,a\n"), target)

    def overtaken(*arguments, **options):
        monkeypatch.setattr(paramiko.SFTPClient, moment, original)
        copy(copy.file("id,v\n2,c\n", "other.csv"), target, **merge)
        return original(*arguments, **options)

    monkeypatch.setattr(paramiko.SFTPClient, moment, overtaken)
    with pytest.raises(DataError, match="another") as raised:
        copy(copy.file("id,v\n1,b\n"), target, **merge)
    assert raised.value.tutti_retryable
    copy({"path": "in.csv"}, target, **merge)
    assert [path.read_text() for path in (sftp.root / target["path"]).parent.iterdir()] == [
        "id,v\n1,b\n2,c\n"
    ]
