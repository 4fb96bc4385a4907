"""What a push, a plan and `why` advise, and whether that advice works."""

import json

from harness import Node, eventually


def definition(name: str, keys: str) -> str:
    return f"{{tutti: 2, workflow: {{id: {name}, owner: ana, {keys}}}}}"


def shell_job(script: str) -> str:
    return f"jobs: [job: {{id: a, type: shell, retry: {{errors: 0}}, script: '{script}'}}]"


def finished_run(node: Node, name: str, attempt: int = 1) -> dict:
    path = f"/workflows/{name}/instances/1/runs/{attempt}"
    eventually(lambda: "end_time" in node.get(path))
    return node.get(path)


def test_the_fix_of_a_subworkflow_is_offered_on_its_top_level_run(node: Node) -> None:
    node.push(definition("fixed_kid", shell_job("exit 1")))
    node.run(
        definition("fixed_top", "jobs: [subworkflow: {id: s, workflow_id: fixed_kid}]"), code=1
    )
    assert "version_offer" not in json.loads(
        node.tutti("restart", "fixed_top", 1, "--dry-run").stdout
    )
    node.push(definition("fixed_kid", shell_job("exit 0")))

    plan = json.loads(node.tutti("restart", "fixed_top", 1, "--dry-run").stdout)
    assert plan["version_offer"] == {
        "version_id": 1,
        "label": "Use version 2 of subworkflow fixed_kid",
    }
    plan = json.loads(node.tutti("restart", "fixed_kid", 1, "--dry-run").stdout)
    assert "version_offer" not in plan
    assert "restart [fixed_top][1]" in plan["warnings"][0]
    command = "tutti restart fixed_top 1 --version latest"
    for name in ("fixed_top", "fixed_kid"):
        why = node.tutti("why", name, 1, "-o", "text").stdout
        assert f"version 2 of subworkflow fixed_kid. To use it: {command}" in why
    node.tutti(*command.split()[1:])
    assert finished_run(node, "fixed_top", 2)["status"] == "SUCCEEDED"


def test_a_restart_that_fails_again_offers_to_run_the_kept_steps(node: Node, tmp_path) -> None:
    (source := tmp_path / "source").write_text("broken")
    jobs = f"""dag: sequential, jobs: [
      job: {{id: read, type: shell, script: 'cp {source} {tmp_path}/copy'}},
      job: {{id: check, type: shell, retry: {{errors: 0}}, script: 'grep fixed {tmp_path}/copy'}}]"""

    def hints() -> str:
        result = node.tutti("run", "watch", "reread", 1, "-o", "text", code=1)
        return result.stdout + result.stderr

    node.run(definition("reread", jobs), code=1)
    assert "--from-beginning" not in hints()
    source.write_text("fixed")
    node.tutti("restart", "reread", 1)
    command = "tutti restart reread 1 --from-beginning"
    assert command in hints()
    node.tutti(*command.split()[1:])
    assert finished_run(node, "reread", 3)["status"] == "SUCCEEDED"


def test_a_restart_that_the_run_strategy_stops_says_why(node: Node) -> None:
    node.run(definition("single", "run_strategy: first_only, " + shell_job("exit 1")), code=1)
    waiting = "jobs: [job: {id: a, type: sleep, sleep_seconds: 600}]"
    node.push(definition("single", "run_strategy: first_only, " + waiting))
    node.ok(
        "POST", "/workflows/single/versions/active/actions/start", {"initiator": {"type": "MANUAL"}}
    )
    assert "run strategy has stopped this run" in node.tutti("restart", "single", 1, code=1).stderr
    finished_run(node, "single", 2)
    assert "run strategy FIRST_ONLY" in node.tutti("why", "single", 1, "-o", "text").stdout


def test_no_hint_leads_back_to_a_version_that_was_rolled_back(node: Node) -> None:
    def hints(instance: int) -> str:
        commands = (["why"], ["run", "watch"])
        results = [
            node.tutti(*words, "rolled", instance, "-o", "text", code=None) for words in commands
        ]
        return "".join(result.stdout + result.stderr for result in results)

    for version in (1, 2, 3):
        node.run(definition("rolled", shell_job(f"exit {version}")), code=1)
    node.tutti("workflow", "rollback", "rolled")

    assert "--version latest" not in hints(1)
    assert hints(1).count("tutti restart rolled 1 --version active") == 2
    assert "--version" not in hints(2)
    assert "version 2 is active. To use it: tutti restart rolled 3 --version active" in hints(3)
    assert "newer" not in node.tutti("restart", "rolled", 2).stderr
    assert "rolled 1 --version active" in node.tutti("restart", "rolled", 1).stderr


def test_a_plan_marks_generated_steps_and_does_not_count_them(node: Node) -> None:
    jobs = "jobs: [job: {id: work, type: noop}, job: {id: result, type: noop, generated: true}]"
    node.run(definition("with_result", jobs))
    restart = ("restart", "with_result", 1, "--from-beginning", "--dry-run")
    plan = json.loads(node.tutti(*restart).stdout)
    assert [step.get("is_hidden") for step in plan["run"]["steps"]] == [None, True]
    assert plan["summary"].endswith("runs 1 step.")
    assert "\nresult " not in node.tutti(*restart, "-o", "text").stdout


def test_a_follower_names_the_run_that_it_follows(node: Node) -> None:
    noop = "jobs: [job: {id: a, type: noop}]"
    node.push(definition("hourly_up", f"schedule: {{cron: 0 * * * *, end: 2026-01-02}}, {noop}"))
    pushed = node.push(
        definition("daily_down", f"start_on: {{'workflow:hourly_up': {{day: $day}}}}, {noop}")
    )
    assert "the key day drops the hour" in pushed.stdout + pushed.stderr
    node.push(definition("hourly_down", f"start_on: {{'workflow:hourly_up': {{}}}}, {noop}"))
    node.tutti(
        "backfill", "hourly_up", "--from", "2026-01-01T20:00", "--to", "2026-01-01T20:00", "--wait"
    )
    for name in ("daily_down", "hourly_down"):
        finished_run(node, name)
        assert "SIGNAL (the end of hourly_up/1)" in node.tutti("get", name, 1, "-o", "text").stdout
    entry = node.get("/catalog/entry?focus=signal:workflow:hourly_up")
    assert [producer["workflow_id"] for producer in entry["producers"]] == ["hourly_up"]


def test_a_past_start_names_the_backfill_that_runs_its_times(node: Node) -> None:
    schedule = "catchup: all, schedule: [{cron: '@daily', start: 2026-01-01, end: 2026-01-03}]"
    pushed = node.push(definition("past_start", f"{schedule}, jobs: [job: {{id: a, type: noop}}]"))
    command = "tutti backfill past_start --from 2026-01-01 --to 2026-01-03"
    assert command in pushed.stdout + pushed.stderr
    eventually(lambda: command in node.tutti("why", "past_start").stdout)
    node.tutti(*command.split()[1:], "--wait")
    assert node.get("/workflows/past_start/instances/3/runs/1")["status"] == "SUCCEEDED"
