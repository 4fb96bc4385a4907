"""What a push and `tutti source seek` do to the cursor of a source."""

import json
import sqlite3

import pytest
from harness import eventually
from source_harness import Source

BEGINNING = {"from": "beginning"}


def directory(path, **settings):
    return {"files": {"path": str(path), "settle": "0s"} | settings}


def after_next_check(source):
    """The check that is running now may have started before a change, so it waits for two."""
    for _ in range(2):
        last = source.when(health="ok")["last_success_time"]
        eventually(lambda last=last: source.node.get(source.path)["last_success_time"] > last)
    return source


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    root = tmp_path_factory.mktemp("archive")
    for number in range(5):
        (root / f"{number}.csv").touch()
    return root


@pytest.fixture
def database(node, tmp_path):
    node.ok(
        "POST",
        "/connections",
        {"connection": {"name": "cursors", "url": f"sqlite:///{tmp_path}/d.db"}},
    )
    opened = sqlite3.connect(tmp_path / "d.db", isolation_level=None, timeout=30)
    opened.executescript(
        "create table t(id, state); insert into t values (1, 'done'), (2, 'done'), (3, 'loading')"
    )
    yield opened
    opened.close()


def test_a_corrected_pattern_finds_the_old_files(node, archive):
    source = Source(node, "typo", **directory(archive, pattern="*.cvs"), **BEGINNING)
    source.when(health="ok")
    source.push(**directory(archive, pattern="*.csv"), **BEGINNING)
    assert len(source.events(5)) == 5
    source.delete()


def test_a_replay_starts_a_workflow_that_was_pushed_late(node, archive):
    source = Source(node, "late", **directory(archive))
    assert source.when(health="ok").get("last_event_time") is None
    source.push(**directory(archive), **BEGINNING)
    source.events(5)
    node.push(
        "workflow: {id: late, owner: ana, params: {file: x}, start_on: {late: {key: $file}}, jobs: [job: {id: a, type: noop}]}"
    )
    source.delete()
    source.push(**directory(archive), **BEGINNING)
    source.when(health="ok")
    node.tutti("source", "seek", "late", "--to", "beginning")
    after_next_check(source).events(5)
    node.tutti("source", "seek", "late", "--to", "beginning", "--replay")
    assert sorted(event["key"] for event in source.events(10)[5:]) == [
        f"{number}.csv" for number in range(5)
    ]
    eventually(
        lambda: (
            [run["status"] for run in node.get("/runs?workflow=late")["elements"]]
            == ["SUCCEEDED"] * 5
        )
    )
    assert "last seek: to beginning" in node.tutti("source", "show", "late", "-o", "text").stdout
    source.delete()


def test_a_query_continues_after_a_new_column_and_from_a_position(node, database):
    settings = {
        "connection": "cursors",
        "query": "select id from t where id > :cursor",
        "cursor": "id",
        "start": 0,
        "lookback": 10,
    }
    source = Source(node, "rows", sql=settings)
    source.when(health="ok")
    database.execute("insert into t values (4, 'done')")
    source.push(sql=settings | {"query": "select id, state from t where id > :cursor"})
    assert [event["id"] for event in source.events(1)] == [4]
    assert (
        "its cursor is unchanged"
        in node.tutti("source", "seek", "rows", "--to", "yesterday", code=None).stderr
    )
    node.tutti("source", "seek", "rows", "--to", "2")
    assert {"id": 3, "state": "loading"} in eventually(
        lambda: [
            event["params"]
            for event in node.get("/signals?name=rows&first=9")["elements"]
            if event["params"]["id"] < 4
        ]
    )
    source.push(
        sql=settings | {"query": "select id, state from t where state > :cursor", "cursor": "state"}
    )
    assert "tutti source seek rows --to now" in source.when(health="failing")["error"]
    source.delete()


def test_rows_that_a_limit_skips_need_attention_and_can_be_sent_later(node, database):
    settings = {
        "connection": "cursors",
        "query": "select id from t where id > :cursor order by id desc limit 1",
        "cursor": "id",
        "start": 0,
    }
    source = Source(node, "newest", sql=settings, **BEGINNING)
    intended = Source(node, "intended", sql=settings | {"limited_rows": "skip"}, **BEGINNING)
    assert source.events(1) == intended.events(1) == [{"id": 3}]
    after_next_check(source)
    messages = {item.get("source"): item["message"] for item in node.get("/attention")["elements"]}
    assert "tutti source seek newest --to 0" in messages["newest"]
    assert "intended" not in messages
    assert "has skipped rows" in node.tutti("source", "test", "newest").stderr
    source.push(sql=settings | {"query": settings["query"].replace("desc", "asc")}, **BEGINNING)
    node.tutti("source", "seek", "newest", "--to", "0")
    assert source.events(3) == [{"id": 3}, {"id": 1}, {"id": 2}]
    assert "message" not in source.when(health="ok")
    for each in (source, intended):
        each.delete()


def test_a_returning_row_is_sent_again_only_on_request(node, database):
    settings = {
        "connection": "cursors",
        "query": "select id from t where id = 3 and state = 'done'",
    }
    pushed = node.ok("POST", "/sources", {"source": {"signal": "once", "sql": settings}})
    assert "set returning_rows" in pushed["warnings"][0]
    once, twice = (
        Source(node, "once", sql=settings),
        Source(node, "twice", sql=settings | {"returning_rows": "send"}),
    )
    for state in ("loading", "done", "loading", "done"):
        database.execute("update t set state = ?", (state,))
        after_next_check(twice)
    assert (after_next_check(once).events(1), twice.events(2)) == ([{"id": 3}], [{"id": 3}] * 2)
    for source in (once, twice):
        source.delete()


def test_a_worker_gets_the_position_as_its_cursor(node):
    source = Source(node, "paged", type="paged")
    node.tutti("source", "seek", "paged", "--to", '{"page": 7}')
    (check,) = eventually(
        lambda: node.ok("POST", "/source-workers/paged/poll", {"take": 1})["checks"]
    )
    assert check["cursor"] == {"page": 7}
    source.delete()


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ({}, "to: expected"),
        ({"to": 5}, "a string"),
        ({"to": "now", "replay": True}, "no effect"),
        ({"to": "now", "repeat": True}, "repeat"),
        ([], "expected an object"),
    ],
)
def test_an_invalid_seek_is_rejected(node, body, message):
    source = Source(node, "unmoved", type="unmoved")
    response = node.call("POST", f"{source.path}/actions/seek", json.dumps(body))
    assert (
        response.status,
        message in response.json["message"],
        "seek" in node.get(source.path),
    ) == (400, True, False)
    source.delete()


def test_a_webhook_cannot_seek(node):
    Source(node, "hooked", webhook={"secret": "hook"})
    assert (
        "cannot read a message again"
        in node.tutti("source", "seek", "hooked", "--to", "beginning", code=None).stderr
    )


def test_a_pattern_with_other_wildcards_gets_a_warning(node, archive):
    done = node.push(
        f"source: {{signal: literal, files: {{path: {archive}, pattern: '[0-9].csv'}}}}"
    )
    assert "match only themselves" in done.stderr
    node.tutti("source", "delete", "literal")
