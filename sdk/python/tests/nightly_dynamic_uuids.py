"""Idempotency keys in the restarts of dynamic workflows."""

import re

from dynamic_runs import failure, journal_fixture, run_version_fixture  # noqa: F401
from harness import PATIENCE


def test_a_restart_can_leave_out_a_failed_item_whose_uuid_it_still_reads(run_version, journal):
    body = "for item in '!b':\n        key = tutti.uuid()\n        if item != '{}': do(item + str(key))".format
    failure(run_version(body("")))
    key = journal()[1:]
    run_version(body("!")).result(PATIENCE)
    assert re.fullmatch(rf"b(?!{key})\S+", journal())


def test_a_uuid_in_a_cleanup_does_not_block_a_restart(run_version):
    failure(run := run_version("try: do('flaky')\n    finally: do(str(tutti.uuid()))"))
    run.restart().result(PATIENCE)


def test_a_restart_repeats_a_subworkflow_that_reads_uuids_only_if_it_is_renamed(run_version):
    body = "{}()\n@tutti.workflow(dynamic=True)\ndef keyed() -> None:\n    tutti.uuid(); do('flaky')".format
    failure(run := run_version(body("keyed")))
    assert "repeat the subworkflow keyed" in failure(run.restart())
    run_version(body("keyed.named('again')")).result(PATIENCE)


def test_a_new_first_call_does_not_replace_the_uuid_of_later_calls(run_version, journal):
    body = "{}\n    key = tutti.uuid()\n    {}".format
    failure(run_version(body("", "do(str(key)); 1 / 0")))
    problem = f"The earlier value was {journal()}"
    assert problem in failure(run := run_version(body("do('check')", "do(str(key))")))
    assert problem in failure(run.restart())
    assert journal() == "check"
    run_version(body("do('check')", "do.named('again')(str(key))")).result(PATIENCE)


def test_a_new_call_does_not_get_the_uuid_of_another_from_a_helper(run_version):
    body = "def key(): return str(tutti.uuid())\n    do.named('{0}')('{0}' + key())\n    {1}".format
    failure(run_version(body("charge", "do('!' + key())")))
    assert "the UUID that charge had" in failure(run_version(body("refund", "")))
