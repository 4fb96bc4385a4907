"""Defaults, conditions, dates, waits and hooks of pipelines, and the examples that use them."""

import datetime as dt
import json
import zoneinfo

import pytest
from harness import ROOT, eventually
from yaml_format import maestro_format

EXAMPLES = ROOT / "examples/pipelines"


def workflow(workflow_id, keys):
    return f"workflow:\n  id: {workflow_id}\n  owner: ana\n" + "".join(
        f"  {line}\n" for line in keys.strip().splitlines()
    )


def run_ts(local_time, zone="UTC"):
    return f"RUN_TS={int(dt.datetime.fromisoformat(local_time).replace(tzinfo=zoneinfo.ZoneInfo(zone)).timestamp()) * 1000}"


def step(node, workflow_id, instance, step_id):
    return eventually(
        lambda: node.get(f"/workflows/{workflow_id}/instances/{instance}/steps/{step_id}")
    )


def await_step(node, workflow_id, instance, step_id, status):
    eventually(
        lambda: step(node, workflow_id, instance, step_id)["runtime_state"]["status"] == status
    )


def await_run(node, workflow_id, instance, status):
    eventually(
        lambda: node.get(f"/workflows/{workflow_id}/instances/{instance}")["status"] == status
    )


def log(node, workflow_id, instance, step_id):
    await_step(node, workflow_id, instance, step_id, "SUCCEEDED")
    return eventually(lambda: node.tutti("logs", workflow_id, instance, step_id).stdout).strip()


def reason(node, workflow_id, instance, step_id):
    reasons = node.get(f"/workflows/{workflow_id}/instances/{instance}/runs/latest/why")["reasons"]
    return next((x for x in reasons if x.get("step_id") == step_id), {})


def stored(node, yaml):
    """The workflow in its JSON form."""
    return json.loads(node.tutti("workflow", "convert", node.file(yaml)).stdout)["workflow"]


def warnings(node, yaml):
    return node.tutti("validate", node.file(yaml)).stderr


# -- examples ----------------------------------------------------------------------------------------


def test_the_examples_validate_without_warnings(node):
    assert len(json.loads(node.tutti("validate", "--strict", EXAMPLES).stdout)) == 7


def run_example(node, name, *words):
    node.tutti("push", EXAMPLES / f"{name}.yaml")
    return node.tutti("run", name, *words)


def test_example_sessions(node):
    node.tutti("signal", "send", "web/clicks", "-p", "day=2026-03-01")
    run_example(node, "sessions", "-p", run_ts("2026-03-02T01:00"))
    assert (
        log(node, "sessions", 1, "build")
        == "sessions from 2026-03-01T01:00:00+00:00 to 2026-03-02T01:00:00+00:00"
    )
    assert log(node, "sessions", 1, "totals") == "adding 420 sessions of 2026-03-01 to the totals"


def test_example_meter_readings(node):
    run_example(node, "meter-readings", "-p", run_ts("2026-03-02T00:30", "Australia/Sydney"))
    await_step(node, "meter-readings", 1, "new_year", "SKIPPED")
    assert log(node, "meter-readings", 1, "new_month") == "monthly partition for 2026-03-01"
    assert log(node, "meter-readings", 1, "load") == "readings of 2026-03-01"


def test_example_store_sales_backfills_each_trigger_with_its_params(node):
    node.tutti("push", EXAMPLES / "store-sales.yaml")
    node.tutti("backfill", "store-sales", "--from", "2026-03-01", "--to", "2026-03-01", "--wait")
    assert [log(node, "store-sales", instance, "import") for instance in (1, 2)] == [
        "north,2026-02,1250",
        "south,2026-02,1250",
    ]
    await_step(node, "store-sales", 1, "audit", "SKIPPED")
    await_step(node, "store-sales", 2, "audit", "SUCCEEDED")


def test_example_warehouse_load(node):
    run_example(node, "warehouse-load", "-p", run_ts("2026-03-02T04:00"))
    await_step(node, "warehouse-load", 1, "convert", "SKIPPED")
    assert log(node, "warehouse-load", 1, "load") == "info: loading /srv/staging/2026-03-02"
    assert log(node, "warehouse-load", 1, "on_exit") == "releasing /srv/staging"


@pytest.mark.parametrize(
    ("name", "step_id", "line"),
    [
        ("mirror-check", "on_exit", "the check has finished as SUCCEEDED"),
        ("nightly-cleanup", "cleanup", "keeping 30 days in /usr"),
        ("batch-size", "single", "inserting 800 rows"),
    ],
)
def test_example_without_inputs(node, name, step_id, line):
    instance = json.loads(run_example(node, name).stdout)["workflow_instance_id"]
    assert log(node, name, instance, step_id) == line


# -- defaults ----------------------------------------------------------------------------------------


def test_a_job_wins_over_its_loop_and_the_loop_over_the_workflow(node):
    (loop, request, hook) = stored(
        node,
        workflow(
            "layers",
            """
defaults:
  env: {A: workflow, B: workflow, C: workflow, TOKEN: {secret: token}, OWN: {secret: own}}
  retry: {errors: 4, backoff: 7s}
  timeout: 1h
on_exit: {mail: data@example.com}
jobs:
  - foreach:
      id: loop
      ranges: {i: {to: 1}}
      defaults: {env: {B: loop, C: loop}, timeout: 2h}
      jobs: [job: {id: inner, type: shell, script: "true", env: {C: job, OWN: plain}, retry: {errors: 0}}]
  - job: {id: request, http: {url: "https://example.com"}}
""",
        ),
    )["steps"]
    inner = loop["foreach"]["steps"][0]["step"]
    assert inner["params"]["env"]["value"] == {
        "A": "workflow",
        "B": "loop",
        "C": "job",
        "OWN": "plain",
    }
    assert inner["secrets"] == {"TOKEN": {"secret": "token"}}
    assert (inner["timeout"], inner["retry_policy"]["error_retry_limit"]) == ("2h", 0)
    assert inner["retry_policy"]["backoff"]["error_retry_backoff_in_secs"] == 7
    assert "timeout" not in loop["foreach"]
    # An HTTP step would send a secret to its host as a header.
    assert ("secrets" not in request["step"], request["step"]["timeout"]) == (True, "1h")
    assert "secrets" not in hook["step"] and hook["step"]["timeout"] == "1min"


def test_defaults_in_json(node):
    script = {"script": {"type": "STRING", "value": "[[ -n $$WHO ]] && echo $$WHO"}}
    defaults = {
        "shell": "bash",
        "params": {"env": {"type": "STRING_MAP", "value": {"WHO": "json"}}},
    }
    definition = {
        "id": "json-defaults",
        "defaults": defaults,
        "steps": [{"step": {"id": "a", "type": "Shell", "params": script}}],
    }
    node.tutti(
        "run",
        node.file(
            json.dumps({"properties": {"owner": "ana"}, "workflow": definition}), "defaults.json"
        ),
    )
    assert log(node, "json-defaults", 1, "a") == "json"
    defaults["params"]["table"] = {"type": "STRING", "value": "orders"}
    rejected = node.call("POST", "/workflows", {"workflow": definition})
    assert rejected.status == 400 and b"[table] cannot have a default" in rejected.body


@pytest.mark.parametrize(
    ("workflow_keys", "job_keys", "name"),
    [
        ("defaults: {env: prod}", "", "defaults"),
        ("defaults: {timeout: 30}\nx: $defaults", "", "defaults"),
        ('schedule: "@daily"\ncatchup: none\nx: $catchup', "", "catchup"),
        ('schedule: {cron: "0 9 * * *", catchup: false}', "", "schedule"),
        ("", ", if: /dev/zero", "if"),
        ("", ", if: data/in.csv", "if"),
        ("", ", if: eth0", "if"),
        ("", ", if: eth0, x: $if", "if"),
        ("", ", wait_timeout: 30", "wait_timeout"),
        ("", ", depends_on_past: true, x: $depends_on_past", "depends_on_past"),
    ],
)
@maestro_format()
def test_a_new_key_stays_a_param_in_maestros_format(node, workflow_keys, job_keys, name):
    definition = stored(
        node, workflow("older", f"jobs: [job: {{id: a, type: noop{job_keys}}}]\n{workflow_keys}")
    )
    job = definition["steps"][0]["step"]
    assert name in (job if job_keys else definition)["params"]
    assert not job.keys() & {"if", "wait_timeout", "depends_on_past", "timeout"}
    assert not any("catchup" in trigger for trigger in definition.get("time_triggers", []))


@pytest.mark.parametrize(
    ("keys", "timeouts"),
    [
        (
            "defaults: &d {timeout: 5min}\njobs: [job: {<<: *d, id: a, type: noop}, job: {id: b, type: noop}]",
            [True, False],
        ),
        (
            "x: &d {timeout: 5min}\ndefaults: *d\njobs: [job: {<<: *d, id: a, type: noop}, job: {id: b, type: noop}]",
            [True, True],
        ),
    ],
)
@maestro_format()
def test_defaults_that_only_hold_an_anchor_reach_no_other_job(node, keys, timeouts):
    assert [
        "timeout" in job["step"] for job in stored(node, workflow("anchored", keys))["steps"]
    ] == timeouts


@maestro_format()
def test_a_single_name_is_a_condition_only_if_it_is_a_param(node):
    conditions = ["enabled", "computed", '"${given}"', "eth0"]
    jobs = ", ".join(
        f"job: {{id: j{index}, type: noop, if: {condition}}}"
        for index, condition in enumerate(conditions)
    )
    text = workflow("named", f'enabled: true\n"!computed<boolean>": 1 > 0\njobs: [{jobs}]')
    assert [job["step"].get("if") is not None for job in stored(node, text)["steps"]] == [
        True,
        True,
        True,
        False,
    ]
    assert "ALWAYS runs" in warnings(node, text)


def test_a_condition_orders_a_job_that_also_waits_for_a_signal(node):
    jobs = "jobs: [job: {id: a, type: noop, params: {rows: 1}}, job: {id: b, type: noop, if: a__rows > 0, wait_for: {ready: {}}}]"
    assert (
        "b"
        in stored(node, workflow("ordered", jobs))["steps"][0]["step"]["transition"]["successors"]
    )


@pytest.mark.parametrize(
    "job",
    [
        "job: {id: a, type: shell, script: ./deploy, GATE}",
        "subworkflow: {id: a, subworkflow_id: deploy, GATE}",
    ],
)
@maestro_format()
def test_an_approval_on_another_kind_of_job_gets_a_warning(node, job):
    assert "NOBODY is asked" in warnings(
        node, workflow("ungated", f"jobs: [{job.replace('GATE', 'approval: {prompt: Deploy}')}]")
    )


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("defaults: {env: {A: b}, retries: 3}", "applies to NO job"),
        ('schedule: "0 0 30 2 *"', "never fires"),
        ('schedule: "@daily"\ncatchup: false', "takes catchup: latest"),
    ],
)
@maestro_format()
def test_a_setting_without_effect_gets_a_warning(node, keys, message):
    assert message in warnings(
        node, workflow("warned", f"{keys}\njobs: [job: {{id: a, type: noop}}]")
    )


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("jobs: [job: {id: a, type: noop, if: rows >}]", "syntax error"),
        ('schedule: "0 0 30 2 *"\njobs: [job: {id: a, type: noop}]', "no date matches"),
        ("on_late: {job: {type: noop}}\njobs: [job: {id: a, type: noop}]", "without a deadline"),
        (
            "dag: {a: [c]}\njobs: [job: {id: a, type: noop, transition: [b]}, job: {id: b, type: noop}, job: {id: c, type: noop}]",
            "in one of the two",
        ),
        ("jobs: [job: {id: a, type: noop, tags: [$owner]}]", "a tag is not evaluated"),
        ("jobs: [job: {id: a, type: noop, if: owner == '$owner'}]", "between quotes"),
        ("jobs: [job: {id: a, type: noop, wait_for: {s: {}}, timeout: 1h}]", "write wait_timeout"),
        (
            "jobs: [foreach: {id: f, loop_params: {n: [1]}, failure_mode: IGNORE_FAILURE, jobs: [job: {id: a, type: noop}]}]",
            "set max_failures: all",
        ),
        (
            "jobs: [foreach: {id: l, ranges: {i: {to: 1}}, jobs: [job: {id: a, type: noop, depends_on_past: true}]}]",
            "set it on the loop",
        ),
        (
            'schedule: {cron: "@daily", catchup: 3}\njobs: [job: {id: a, type: noop}]',
            "a duration with a unit",
        ),
        (
            'params: {n: 1}\nschedule: {cron: "@daily", params: {n: many}}\njobs: [job: {id: a, type: noop}]',
            "time trigger 1",
        ),
        (
            'schedule: {cron: "@daily", params: {RUN_TS: 1767245400000}}\njobs: [job: {id: a, type: noop}]',
            "cannot set RUN_TS",
        ),
        (
            'schedule: "0 0 1,L * *"\njobs: [job: {id: a, type: noop}]',
            "not a valid cron expression",
        ),
    ],
)
def test_invalid_settings_are_rejected(node, keys, message):
    assert message in node.tutti("validate", node.file(workflow("invalid", keys)), code=4).stderr


# -- conditions and ignored failures -----------------------------------------------------------------


def test_a_condition_reads_the_outputs_and_exit_code_of_an_ignored_failure(node):
    node.run(
        workflow(
            "ignored",
            """
defaults: {retry: {errors: 0}}
jobs:
  - job:
      id: probe
      type: shell
      failure_mode: IGNORE_FAILURE
      script: |
        echo '{"bad_rows": 7}' > "$TUTTI_OUTPUT"
        exit 4
  - job: {id: repair, if: "${exit_code@probe} == 4", type: shell, script: "echo $probe__bad_rows"}
  - job: {id: never, if: probe__bad_rows == 0, type: noop, wait_for: {never/sent: {}}}
  - job: {id: fine, type: shell, failure_mode: IGNORE_FAILURE, script: "true"}
  - job: {id: after, type: shell, script: "echo $fine__exit_code"}
dag: {probe: [repair, never], never: [after], fine: [after]}
""",
        )
    )
    assert log(node, "ignored", 1, "repair") == "7"
    await_step(node, "ignored", 1, "never", "SKIPPED")
    assert log(node, "ignored", 1, "after") == "0"


def test_a_condition_that_cannot_be_evaluated_fails_its_step(node):
    node.run(workflow("unknown-name", "jobs: [job: {id: a, if: missing > 0, type: noop}]"), code=1)
    await_step(node, "unknown-name", 1, "a", "INTERNALLY_FAILED")


# -- schedules and dates -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("written", "trigger"),
    [
        ("@annually", {"expression": "@yearly"}),
        ("0 18 L * *", {"cron": "0 0 18 L * ?"}),
        ("0 9 * * 5L", {"cron": "0 0 9 ? * FRIL"}),
        ("0 9 * * 1#2", {"cron": "0 0 9 ? * MON#2"}),
        ("0 9 * JUL WED", {"cron": "0 9 * JUL WED"}),
    ],
)
def test_cron_forms(node, written, trigger):
    found = stored(
        node, workflow("forms", f'schedule: "{written}"\njobs: [job: {{id: a, type: noop}}]')
    )["time_triggers"][0]
    assert trigger.items() <= found.items()


@pytest.mark.parametrize(
    ("schedule", "time", "start", "end"),
    [
        (
            '"0 6 * * MON-FRI"',
            "2026-03-02T06:00",
            "2026-02-27T06:00:00+01:00",
            "2026-03-02T06:00:00+01:00",
        ),
        (
            '"0 6 * * *"',
            "2026-03-29T17:20",
            "2026-03-28T06:00:00+01:00",
            "2026-03-29T06:00:00+02:00",
        ),
        (
            '"30 2 * * *"',
            "2026-10-26T02:30",
            "2026-10-25T02:30:00+02:00",
            "2026-10-26T02:30:00+01:00",
        ),
        (
            '"30 2 * * *"',
            "2026-03-30T02:30",
            "2026-03-29T03:00:00+02:00",
            "2026-03-30T02:30:00+02:00",
        ),
        (
            '{cron: "0 0 L * *", fuzzy_max_delay: 1h}',
            "2026-02-28T00:59",
            "2026-01-31T00:00:00+01:00",
            "2026-02-28T00:00:00+01:00",
        ),
        (
            "{every: 6h}",
            "2026-03-02T07:00",
            "2026-03-02T01:00:00+01:00",
            "2026-03-02T07:00:00+01:00",
        ),
    ],
)
def test_the_data_interval_lies_between_two_scheduled_times(node, schedule, time, start, end):
    done = node.deploy_and_run(
        workflow(
            "interval",
            f"""
schedule: {schedule}
timezone: Europe/Berlin
time_trigger_disabled: true
params: {{period: $DATA_INTERVAL_START $DATA_INTERVAL_END}}
jobs: [job: {{id: a, type: noop}}]
""",
        ),
        "-p",
        run_ts(time, "Europe/Berlin"),
    )
    instance = node.get(
        f"/workflows/interval/instances/{json.loads(done.stdout)['workflow_instance_id']}"
    )
    assert instance["params"]["period"]["evaluated_result"] == f"{start} {end}"


def test_without_a_schedule_the_data_interval_is_the_previous_day(node):
    keys = "params: {period: $DATA_INTERVAL_START $DATA_INTERVAL_END}\njobs: [job: {id: a, type: noop}]"
    node.run(workflow("unscheduled", keys), "-p", run_ts("2026-03-02T07:00"))
    period = node.get("/workflows/unscheduled/instances/1")["params"]["period"]
    assert period["evaluated_result"] == "2026-03-01T00:00:00+00:00 2026-03-02T00:00:00+00:00"


def test_loops_and_subworkflows_have_the_interval_of_the_trigger_that_fired(node):
    node.push(
        workflow(
            "interval-child",
            "jobs: [job: {id: show, type: shell, script: echo $DATA_INTERVAL_START_DATE}]",
        )
    )
    node.push(
        workflow(
            "interval-parent",
            """
schedule: ["0 0 1 1 *", "0 0 1 * *"]
jobs:
  - foreach:
      id: loop
      ranges: {i: {to: 1}}
      jobs: [subworkflow: {id: interval-child, explicit_params: true}]
time_trigger_disabled: true
""",
        )
    )
    node.tutti(
        "backfill", "interval-parent", "--from", "2026-03-01", "--to", "2026-03-01", "--wait"
    )
    assert log(node, "interval-child", 1, "show") == "20260201"


# -- waits -------------------------------------------------------------------------------------------


def test_a_wait_for_a_signal_fails_at_its_limit(node):
    node.push(
        workflow(
            "limited",
            """
params: {limit: 1h}
jobs:
  - job: {id: wait, type: noop, wait_for: {late/data: {run: $workflow_instance_id}}, wait_timeout: $limit}
""",
        )
    )
    node.tutti("run", "limited", "-p", "limit=1s", code=1)
    assert "signal [late/data]" in eventually(lambda: reason(node, "limited", 1, "wait"))["message"]
    assert reason(node, "limited", 1, "wait")["reason"] == "wait_timeout"
    node.tutti("run", "limited", "--detach")
    await_step(node, "limited", 2, "wait", "WAITING_FOR_SIGNALS")
    waiting = reason(node, "limited", 2, "wait")
    assert waiting["until"] - waiting["since"] == 3_600_000
    node.tutti("stop", "limited", "2")


PAST = """
run_strategy: PARALLEL
params: {ok: true, go: now}
jobs:
  - job: {id: gate, type: noop, wait_for: {$workflow_id: {go: $go}}, transition: [totals]}
  - job: {id: totals, type: shell, retry: {errors: 0}, depends_on_past: true, script: $ok}
"""


def test_a_step_waits_for_its_previous_run(node):
    node.push(workflow("past-waits", PAST))
    node.tutti("signal", "send", "past-waits", "-p", "go=now")
    node.tutti("run", "past-waits", "-p", "go=later", "--detach")
    node.tutti("run", "past-waits", "--detach")
    node.tutti("run", "past-waits", "--detach")
    for instance in (2, 3):
        await_step(node, "past-waits", instance, "totals", "WAITING_FOR_SIGNALS")
        waiting = reason(node, "past-waits", instance, "totals")
        assert waiting["reason"] == "previous_run" and f"run {instance - 1} " in waiting["message"]
    node.ok("PUT", "/workflows/past-waits/instances/3/steps/totals/actions/bypass", {})
    await_run(node, "past-waits", 3, "SUCCEEDED")
    node.tutti("signal", "send", "past-waits", "-p", "go=later")
    await_run(node, "past-waits", 2, "SUCCEEDED")
    first, second = (
        step(node, "past-waits", instance, "totals")["runtime_state"] for instance in (1, 2)
    )
    assert first["end_time"] <= second["start_time"]


def test_a_step_waits_until_its_previous_run_is_repaired(node):
    node.push(workflow("past-fails", PAST))
    node.tutti("signal", "send", "past-fails", "-p", "go=now")
    node.tutti("run", "past-fails", "-p", "ok=false", code=1)
    node.tutti("run", "past-fails", "--detach")
    await_step(node, "past-fails", 2, "totals", "WAITING_FOR_SIGNALS")
    # Runs with a date do not depend on those without one.
    node.tutti("backfill", "past-fails", "--from", "2026-01-01", "--to", "2026-01-02", "--wait")
    node.tutti("step", "skip", "past-fails", "1", "totals")
    await_run(node, "past-fails", 1, "SUCCEEDED")
    await_run(node, "past-fails", 2, "SUCCEEDED")


HIDDEN_PAST = """
result_from: leaves
jobs:
  - job: {id: extract, type: shell, retry: {errors: 0}, script: "EXTRACT", transition: [totals]}
  - job: {id: totals, type: shell, retry: {errors: 0}, depends_on_past: true, script: "TOTALS", transition: [end]}
  - job: {id: end, type: noop, trigger_rule: all_done}
"""


@pytest.mark.parametrize(
    ("failing", "other", "is_dated"), [("TOTALS", "EXTRACT", True), ("EXTRACT", "TOTALS", False)]
)
def test_a_previous_run_that_succeeds_by_its_leaves_does_not_complete_a_step(
    node, tmp_path, failing, other, is_dated
):
    name, repaired = f"past-hidden-{failing}", tmp_path / "repaired"
    node.push(
        workflow(name, HIDDEN_PAST.replace(failing, f"test -e {repaired}").replace(other, "true"))
    )
    for day, options in (("2026-01-01", []), ("2026-01-02", ["--detach"])):
        node.tutti("run", name, *options, *(["-p", run_ts(day)] if is_dated else []))
        repaired.touch()
    await_step(node, name, 2, "totals", "WAITING_FOR_SIGNALS")
    node.tutti("restart", name, 1)
    for instance in (1, 2):
        await_step(node, name, instance, "totals", "SUCCEEDED")
        await_run(node, name, instance, "SUCCEEDED")


QUEUED_PAST = """
params: {go: now, ok: true}
jobs:
  - job: {id: gate, type: noop, wait_for: {$workflow_id: {go: $go}}, transition: [totals]}
  - job: {id: totals, type: noop, depends_on_past: true, transition: [publish]}
  - job: {id: publish, type: shell, retry: {errors: 0}, script: $ok}
"""


def test_a_queued_restart_keeps_the_step_that_it_has_completed(node):
    node.push(workflow("past-kept", QUEUED_PAST))
    node.tutti("signal", "send", "past-kept", "-p", "go=now")
    node.tutti("run", "past-kept", "-p", "ok=false", code=1)
    node.tutti("run", "past-kept", "-p", "go=later", "--detach")
    await_step(node, "past-kept", 2, "gate", "WAITING_FOR_SIGNALS")
    node.tutti("restart", "past-kept", "1")
    node.tutti("signal", "send", "past-kept", "-p", "go=later")
    await_run(node, "past-kept", 2, "SUCCEEDED")


def test_a_step_waits_for_a_queued_restart_that_will_get_a_slot(node):
    node.push(workflow("past-queued", PAST))
    node.tutti("signal", "send", "past-queued", "-p", "go=now")
    node.tutti("run", "past-queued", "-p", "ok=false", code=1)
    node.tutti("run", "past-queued", "-p", "go=later", "--detach")
    await_step(node, "past-queued", 2, "gate", "WAITING_FOR_SIGNALS")
    node.tutti("workflow", "pause", "past-queued")
    node.tutti("step", "skip", "past-queued", "1", "totals")
    node.tutti("signal", "send", "past-queued", "-p", "go=later")
    await_step(node, "past-queued", 2, "totals", "WAITING_FOR_SIGNALS")
    node.tutti("workflow", "resume", "past-queued")
    await_run(node, "past-queued", 2, "SUCCEEDED")


# -- hooks -------------------------------------------------------------------------------------------


def test_hooks_run_after_a_stop(node):
    node.run(
        workflow(
            "stopped",
            """
on_exit: {job: {type: shell, script: echo exit $run_status}}
on_stop: {job: {type: shell, script: echo stop}}
on_failure: {job: {type: shell, script: echo failure}}
jobs:
  - job: {id: wait, type: noop, wait_for: {never/sent: {}}, on_exit: {job: {type: shell, script: echo "$run_message"}}}
""",
        ),
        "--detach",
    )
    await_step(node, "stopped", 1, "wait", "WAITING_FOR_SIGNALS")
    node.tutti("stop", "stopped", "1")
    await_run(node, "stopped", 1, "STOPPED")
    assert [log(node, "stopped", 1, hook) for hook in ("on_exit", "on_stop")] == [
        "exit STOPPED",
        "stop",
    ]
    assert log(node, "stopped", 1, "wait_on_exit").startswith("stopped/1 step wait STOPPED")
    assert node.call("GET", "/workflows/stopped/instances/1/steps/on_failure").status == 404


def test_the_hook_of_a_job_runs_while_other_jobs_continue(node):
    node.tutti(
        "secret", "set", "pipelines/password", "--file", node.file("hunter2-hunter2", "password")
    )
    node.run(
        workflow(
            "job-hook",
            """
jobs:
  - job: {id: other, type: noop, wait_for: {job-hook/go: {}}}
  - job:
      id: load
      type: shell
      failure_mode: IGNORE_FAILURE
      retry: {errors: 0}
      secrets: {PASSWORD: {secret: pipelines/password}}
      script: echo "login $PASSWORD" >&2; echo 'disk "full"' >&2; exit 1
      on_failure: [job: {type: shell, script: 'echo "$failed_step: $failure_log"'}, job: {type: shell, script: exit 1}]
      on_success: {job: {type: shell, script: echo success}}
""",
        ),
        "--detach",
    )
    assert log(node, "job-hook", 1, "load_on_failure") == "load: login ***\ndisk \u2019full\u2019"
    await_step(node, "job-hook", 1, "load_on_failure_2", "FATALLY_FAILED")
    node.tutti("signal", "send", "job-hook/go")
    await_run(node, "job-hook", 1, "SUCCEEDED")
    assert node.call("GET", "/workflows/job-hook/instances/1/steps/load_on_success").status == 404


def test_a_failure_that_stops_the_run_does_not_stop_the_hook_of_its_job(node):
    node.run(
        workflow(
            "fail-fast",
            """
on_failure: {job: {type: shell, script: echo "$failure_log"}}
jobs:
  - job: {id: other, type: noop, wait_for: {never/sent: {}}}
  - job:
      id: load
      type: shell
      failure_mode: FAIL_IMMEDIATELY
      retry: {errors: 0}
      script: echo broken >&2; exit 1
      on_failure: {job: {type: shell, script: echo reported}}
""",
        ),
        code=1,
    )
    assert [log(node, "fail-fast", 1, hook) for hook in ("load_on_failure", "on_failure")] == [
        "reported",
        "broken",
    ]
