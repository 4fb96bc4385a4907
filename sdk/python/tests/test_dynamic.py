"""Dynamic workflows: replays, waits, failures and restarts."""

import inspect
import os
import re
import subprocess
import sys
from pathlib import Path

import dynamic_flows as flows
import dynamic_globals
import pytest
from dynamic_runs import calls, failure, journal_fixture, run_version_fixture  # noqa: F401
from harness import BIN, PATIENCE, ROOT, eventually
from isolation_harness import need_namespaces
from login_harness import LoginNode

import tutti
from tutti._dynamic.identity import Identity, Origins
from tutti._dynamic.values import ArgumentCodec
from tutti._values.codec import Codec
from tutti._values.schema import ANY
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore
from tutti.testing import Node


@pytest.fixture(scope="module")
def version(node):
    return node.push(flows.cases)


@pytest.fixture
def start(node, version, tmp_path):
    return lambda name: node.submit(
        flows.cases, {"name": name, "directory": tmp_path}, version=version
    )


@pytest.mark.parametrize(
    "name",
    [
        "exceptions",
        "values",
        "local_code",
        "changed_globals",
        "subworkflows",
        "skipped_subworkflows",
        "skipped_step",
        "native_exceptions",
        "aliases",
        "rescheduled",
        "generator_states",
    ],
)
def test_a_run_returns_what_the_plain_call_returns(start, name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert start(name).result(PATIENCE) == flows.cases(name, tmp_path)


def test_a_subworkflow_returns_its_value_only_if_it_handles_its_skips(start):
    assert start("skips_before_a_value").result(PATIENCE) == [True, True, 7]


def test_a_step_sees_changes_to_globals_that_it_reads_indirectly(node, tmp_path, monkeypatch):
    monkeypatch.setattr("late_settings.TABLE", "restored after the test")
    assert node.start(dynamic_globals.indirect, tmp_path).result(
        PATIENCE
    ) == dynamic_globals.indirect(tmp_path)


def test_calls_can_be_of_any_type_and_have_their_own_options(node, start, journal):
    with node.serving(flows.shout):
        assert start("other_steps").result(PATIENCE) == (3, "FATALLY_FAILED", "A", 2, None)
    assert journal() == "hook"


def test_a_replay_sees_the_same_order_time_and_random_numbers(start, journal):
    assert start("recorded").result(PATIENCE) == (True, ["fast", False, 0])
    assert journal() == "fast go slow go"


def test_a_replay_runs_asyncio_tasks_in_the_same_order(start, journal):
    assert start("races").result(PATIENCE) == ["saw-a", "saw-b", "saw-c", "timeout"]
    assert journal() == "a saw-a b saw-b c saw-c"


def test_timeouts_apply_in_each_event_loop_and_to_steps_in_to_thread(start):
    assert start("other_asyncio").result(PATIENCE) == [True, True]


def test_after_waits_for_the_futures_in_a_collection(start, journal):
    assert start("nested_after").result(PATIENCE) and not journal()


@pytest.mark.nightly
def test_a_function_beyond_the_memory_limit_exits_without_its_handlers_and_warns(journal, tmp_path):
    with Node("--driver-memory", "1MB") as node:
        run, pid = node.start(flows.cases, "long_wait", tmp_path), eventually(journal)
        eventually(lambda: not os.path.exists(f"/proc/{pid}"))
        node.signal("dynamic/resume", directory=str(tmp_path))
        run.result(PATIENCE)
        assert "driver-memory" in str(run.warnings())
    assert [word for word in journal().split() if not word.isdigit()] == ["finally"]


def test_a_sleeping_function_has_no_process(start, journal):
    run, pid = start("long_sleep"), eventually(journal)
    eventually(lambda: "sleeps at dynamic_flows.py" in str(run.why()))
    assert not os.path.exists(f"/proc/{pid}")
    run.stop()


def test_a_stop_reaches_the_calls_and_a_restart_continues(node, start, journal, tmp_path):
    run = start("stopped")
    eventually(lambda: run.steps().get("result") == "RUNNING" and calls(node, run))
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    assert [call["status"] for call in calls(node, run)] == ["STOPPED"]
    (tmp_path / "never").touch()
    run.restart().result(PATIENCE)
    assert journal() == "late cleanup"


@pytest.mark.parametrize(
    ("name", "problem"),
    [
        ("diverging", "earlier it had other arguments"),
        ("returning_early", "it reaches its end"),
        ("threads", "Use .submit()"),
        ("not_awaited", "nothing awaits it"),
        ("future_as_argument", ".result()"),
        ("secret_argument", "contains a secret"),
        ("gather_not_awaited", "Add `await`"),
        ("own_event_loop", "Use asyncio.run"),
        ("after_task", "Await the task"),
        ("change_not_awaited", "Add .result()"),
    ],
)
def test_what_would_differ_from_the_plain_call_fails_with_its_line(start, journal, name, problem):
    line = next(
        number
        for number, text in enumerate(inspect.getsourcelines(flows)[0], 1)
        if text.endswith(f"# fails: {name}\n")
    )
    message = failure(start(name))
    assert f"dynamic_flows.py:{line}: error: " in message and problem in message, message
    assert not journal()


@pytest.mark.parametrize(
    ("name", "warning"),
    [
        ("global_of_step", "changed SEEN"),
        ("environment", "TARGET"),
        ("environment_of_program", "PGDATABASE"),
        ("working_directory", "the working directory"),
        ("context_variable", "variable tenant"),
        ("precision", "decimal context"),
        ("output_directory", "changed out/journal only in its own copy"),
        ("rescheduled_global", "count_polls has changed"),
    ],
)
def test_a_lost_effect_is_a_warning_on_the_run(start, name, warning):
    assert (run := start(name)).wait(PATIENCE) == "SUCCEEDED"
    assert warning in str(run.warnings())


def test_an_exception_arrives_without_the_secret_in_it(start):
    assert start("secret_exception").result(PATIENCE) == "PermissionError('*** has expired')"


def test_an_ignored_failure_also_fails_the_plain_call():
    with pytest.raises(KeyError):
        tutti.workflow(lambda: bool(flows.fail.submit("key")), dynamic=True)()


@pytest.mark.parametrize(
    ("name", "broken", "first", "second"),
    [
        ("chain", "optional load", "optional fallback load", "load publish"),
        ("fan_out", "load", "a saw-a load b", "load saw-load saw-b"),
        ("ignored_future", "load", "publish load", "load"),
        ("ignored_gather", "load", "load", "load"),
        ("ignored_task", "load", "load", "load"),
        ("staging", "load", "create load drop", "load drop"),
        ("staging", "drop", "create load drop", "drop"),
    ],
)
@pytest.mark.sample(name=["chain", "fan_out", "ignored_future", "staging"])
def test_a_restart_repeats_what_failed_or_was_undone(
    start, journal, tmp_path, name, broken, first, second
):
    for step in broken.split():
        (tmp_path / f"break-{step}").touch()
    message = failure(run := start(name))
    assert "is broken" in message, message
    assert journal() == first
    for path in tmp_path.glob("break-*"):
        path.unlink()
    run.restart().result(PATIENCE)
    assert journal() == second


@pytest.mark.parametrize(
    "versions",
    [
        [
            ("do('a'); do('b'); do('c'); 1 / 0", "a b c"),
            ("1 / 0", ""),
            ("do('a'); do('x'); do('c'); 1 / 0", "x c"),
            ("do('a'); do('c'); do('x')", "x"),
        ],
        [
            (
                "do('create')\n    try: do('load')\n    finally: do('drop')\n    1 / 0",
                "create load drop",
            ),
            (
                "do('create')\n    try: do('load'); do('check')\n    finally: do('drop')",
                "load check drop",
            ),
        ],
    ],
    ids=["edits", "cleanup"],
)
def test_a_restart_with_new_code_keeps_only_calls_with_the_same_arguments_and_order(
    run_version, journal, versions
):
    for body, expected in versions:
        run = run_version(body)
        assert (
            "ZeroDivisionError" in failure(run) if "1 / 0" in body else run.result(PATIENCE) is None
        )
        assert journal() == expected


def test_a_restart_repeats_calls_whose_default_env_has_changed(run_version, journal):
    failure(run_version("do('a'); 1 / 0", "step_defaults={'env': {'SUFFIX': '-test'}}"))
    run_version("do('a')", "step_defaults={'env': {'SUFFIX': '-live'}}").result(PATIENCE)
    assert journal() == "a-test a-live"


@pytest.mark.parametrize(
    ("loop", "first", "edit"),
    [
        (
            "for item, key in [(item, tutti.uuid()) for item in items]: do(f'{item}:{key}')",
            "ab",
            ("abc", "bc"),
        ),
        ("for item in items: do.named(item)(f'{item}:{tutti.uuid().hex[:8]}')", "a", ("ac", "c")),
        (
            "for item in items: do(f'{item}:{tutti.uuid()}')",
            "ab",
            ("do(", "do.options(retries=1)("),
        ),
    ],
    ids=["in advance", "first item", "edited line"],
)
def test_a_restart_keeps_each_uuid_with_its_item_or_fails(run_version, journal, loop, first, edit):
    body = "items = 'ITEMS'\n    " + loop
    failure(run_version(body.replace("ITEMS", first) + "\n    1 / 0"))
    assert len(journal().split()) == len(first)
    extended = body.replace("ITEMS", first + "c")
    assert "could get the UUID of another" in failure(run_version(extended.replace(*edit)))
    run_version(extended).result(PATIENCE)
    assert re.fullmatch(r"c:\S+", journal())


def test_a_restart_gives_the_uuid_of_a_failed_item_only_to_a_renamed_call(run_version, journal):
    body = "for item in '{}':\n        {}(item + str(tutti.uuid()))".format
    failure(run_version(body("a!", "do")))
    key = journal().partition("!")[2]
    assert "replaces a failed call" in failure(run_version(body("ab", "do")))
    run_version(body("ab", "do.named('fixed')")).result(PATIENCE)
    assert journal() == f"b{key}"


def test_a_second_restart_does_not_repeat_items_with_new_uuids_unless_the_call_is_renamed(
    run_version, journal
):
    loop = "for item in 'a': do(f'{item}:{tutti.uuid()}')"
    failure(run_version(f"{loop}\n    1 / 0"))
    journal()
    body = f"do('check')\n    {loop}"
    assert "repeated with a new one" in failure(run := run_version(body))
    assert "repeated with a new one" in failure(run.restart())
    run_version(body.replace("do(f", "do.named('again')(f")).result(PATIENCE)
    assert re.fullmatch(r"check a:\S+", journal())


def test_a_restart_after_a_cleanup_does_not_replace_a_uuid_silently(run_version, journal):
    body = "try:\n        do('open'); key = tutti.uuid()\n        {}; do(str(key)); {}\n    finally: do('close')".format
    failure(run_version(body("pass", "1 / 0")))
    first = journal().split()[1]
    assert "a new value of tutti.uuid()" in failure(run_version(body("pass", "do('b')")))
    run_version(body("tutti.savepoint()", "do('b')")).result(PATIENCE)
    assert journal() == f"{first} b close"


def test_a_restart_warns_if_a_kept_uuid_goes_to_a_changed_call(run_version, journal):
    failure(run_version("key = tutti.uuid()\n    do(f'a:{key}'); 1 / 0"))
    key = journal().removeprefix("a:")
    (run := run_version("key = tutti.uuid()\n    do(f'b:{key}')")).result(PATIENCE)
    assert journal() == f"b:{key}"
    assert "A key from tutti.uuid()" in run.logs("result", "stderr")


def test_a_restart_repeats_a_call_whose_code_or_file_was_edited(run_version, journal, tmp_path):
    def effects(word, query, keep=()):
        (tmp_path / "project/query.sql").write_text(query)
        step = f"@tutti.step\ndef say():\n    os.system('echo {word} >> {tmp_path}/journal')"
        assert "ZeroDivision" in failure(run_version(f"do('a'); say(); 1 / 0\n{step}", keep=keep))
        return journal()

    assert effects("one", "select 1") == "a one"
    assert effects("two", "select 1") == "two"
    assert effects("three", "select 1", keep=["say"]) == ""
    assert effects("three", "select 2") == "a three"


@pytest.mark.parametrize("sleep", ["tutti.sleep(3600)", "asyncio.run(asyncio.sleep(3600))"])
def test_a_sleep_keeps_its_deadline_in_a_restart(node, run_version, sleep):
    def deadline(run):
        eventually(lambda: "sleeps at" in str(run.why()))
        path = f"/workflows/edited_dynamic/instances/{run.instance_id}/runs/{run.run_id}/steps/result/completions"
        events = [event for entry in node.get(path)["completions"] for event in entry["value"]]
        run.stop()
        run.wait(PATIENCE)
        return [value for kind, value, *_ in events if kind == "timer"][-1]

    run = run_version(sleep)
    assert deadline(run) == deadline(run.restart())


def test_a_restart_repeats_a_call_whose_kept_failure_has_failed_the_run(run_version, journal):
    failure(run_version("do.submit('flaky').exception(); do('b'); 1 / 0"))
    run = run_version("do('flaky'); do('b')")
    assert "AssertionError" in failure(run)
    run.restart().result(PATIENCE)
    assert journal() == "flaky b flaky b"


def test_a_path_in_the_bundle_is_the_same_argument_on_each_node(monkeypatch, tmp_path):
    monkeypatch.setenv("TUTTI_WORK_DIR", str(tmp_path))
    digests, trees = [], []
    for bundle, digest in (("/a/x", "one"), ("/b/y", "one"), ("/a/x", "two")):
        monkeypatch.setattr(tutti.current(), "params", {"bundle": digest})
        monkeypatch.setenv("TUTTI_BUNDLE", bundle)
        digests.append(Identity(None).digest(path := Path(bundle, "rows.csv")))
        trees.append(
            ArgumentCodec(store := BlobStore(), Origins(), Secrets(), for_steps=True).encode(
                path, ANY
            )
        )
        assert Codec(store, trust=True).decode(trees[0], ANY) == path
    assert digests[0] == digests[1] != digests[2] and trees[0] == trees[1] != trees[2]


def test_the_push_lists_what_the_calls_use():
    @tutti.workflow(dynamic=True, uses=["secret:computed"])
    def flow():
        tutti.sql("select 1", connection="warehouse")()
        tutti.shell("true", secrets={"URL": "db/url"})()
        flows.shout("a")

    uses = flow.definition()["workflow"]["steps"][0]["step"]["params"]["python"]["value"]["uses"][
        "value"
    ]
    assert uses == ["connection:warehouse", "secret:computed", "secret:db/url", "step_type:shout"]


def test_the_push_rejects_an_approval():
    with pytest.raises(tutti.DefinitionError, match="into a traced workflow"):
        tutti.workflow(
            lambda: tutti.approval("Ship?")().approved, id="asks", dynamic=True
        ).definition()


def test_the_guide_runs_with_one_slot(tmp_path):
    (tmp_path / "tuning.py").write_text(
        re.search(r"# tuning.py\n(.*?)```", (ROOT / "docs/guide/python.md").read_text(), re.DOTALL)[
            1
        ]
    )
    with Node("--process-slots", "1") as small:
        subprocess.run(
            [BIN / "tutti", "push", "tuning.py"],
            cwd=tmp_path,
            env=os.environ | {"TUTTI_SERVER": small.url},
            check=True,
        )
        assert small.start("tune").result(PATIENCE) == 0.25


def test_calls_have_caches_checkpoints_resources_and_secrets_with_authentication(tmp_path):
    need_namespaces()
    server = LoginNode(
        tmp_path,
        "--shards",
        2,
        "--python",
        f"{sys.base_prefix}/bin/python3",
        "--sandbox-read",
        sys.base_prefix,
    )
    try:
        server.ok("PUT", "/secrets?name=word", {"value": "swordfish"})
        with tutti.Client(server.url, token=server.admin_token) as client:
            first, hit, other = (
                client.start(flows.step_features, factor).result(PATIENCE) for factor in (1, 1, 2)
            )
            assert first == hit and len(other[0]) == 2 * len(first[0])
            assert other[1] == [["a", "1", "sw"], ["b", "1", "sw"], "c"]
    finally:
        server.stop()
