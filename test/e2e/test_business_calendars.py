"""Calendars in a project file, and the definitions that name them."""

import pytest
from manifest_harness import Project, actions, flow

DAILY = "calendar: bank\n  schedule: 0 6 * * *\n  time_trigger_disabled: true"
FILES = {
    "w.yaml": "tutti: 2\n" + flow("w", DAILY),
    "other.yaml": flow("other"),
    "s.yaml": "signal: {name: PROJECT/s, calendar: bank, partitions: {day: daily}}",
}


def bank(holidays):
    return f"calendars: {{bank: {{holidays: [{holidays}]}}}}"


def plan(project, name, environment=None):
    return project.node.get(
        f"{project.workflow(name, environment)}/backfill?from=2024-12-31&to=2025-01-02"
    )


def test_one_edit_updates_all_users_of_a_calendar(node, tmp_path):
    project = Project(node, settings=bank("2024-12-31"))
    assert "lists no holidays" in str(project.deploy(FILES)["warnings"])
    assert len(plan(project, "w")["runs"]) == 2
    assert "[bank] lists no holidays for 2025" in str(plan(project, "w")["warnings"])
    refused = node.tutti("run", f"{project.name}.w", "--date", "2025-01-02", code=None)
    assert refused.returncode != 0 and "[bank] lists no holidays" in refused.stderr
    project.run("w")
    (alone := tmp_path / "alone.yaml").write_text(
        "tutti: 2\n" + flow("alone", DAILY).replace("PROJECT", project.name)
    )
    node.tutti("push", alone)

    project.settings = bank("2024-12-31, 2025-01-01")
    project.deploy(FILES, environment="preview")
    assert [len(plan(project, "w", environment)["runs"]) for environment in (None, "preview")] == [
        2,
        1,
    ]
    deployed = project.deploy(FILES)
    assert actions(deployed) == {"w.yaml": "UPDATE", "s.yaml": "UPDATE"}
    assert f"outdated calendar until you push them again: {project.name}.alone" in str(
        deployed["warnings"]
    )
    partitions = node.get(f"/partitions?signal={project.name}/s&from=2024-12-31&to=2025-01-02")[
        "partitions"
    ]
    assert [partition["value"] for partition in partitions] == ["20250102"]

    alone.write_text(node.get(project.workflow("alone") + "/versions/latest/source")["text"])
    node.tutti("push", alone)
    assert [len(plan(project, name)["runs"]) for name in ("w", "alone")] == [1, 1]
    project.act("rollback")
    assert len(plan(project, "w")["runs"]) == 2


def test_a_trial_uses_the_local_project_file_also_in_a_loop(node, tmp_path):
    (tmp_path / "tutti.yaml").write_text(
        f"project: {{name: local, {bank('2024-12-25, 2025-01-01, 2025-01-03')}}}"
    )
    job = f"job: {{id: a, type: shell, script: echo $TARGET_BUSINESS_DATE_MINUS_1 $TARGET_BUSINESS_DATE_PLUS_1_ISO > {tmp_path}/out}}"
    text = flow(
        "w", "calendar: 'bank'", f"foreach: {{id: each, loop_params: {{n: [1]}}, jobs: [{job}]}}"
    )
    (tmp_path / "w.yaml").write_text("tutti: 2\n" + text.replace("PROJECT", "local"))
    node.tutti("run", tmp_path / "w.yaml", "-p", "TARGET_RUN_DATE=20250102")
    assert (tmp_path / "out").read_text() == "20241231 2025-01-06\n"


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("calendar: bnk", "unknown calendar [bnk]"),
        ("calendar: {holidays: [2025-02-30]}", "expected a date"),
        ("calendar: {weekdays: []}", "expected weekdays"),
        ("calendar: {holidays: [2025-01-04], extra_days: [20250104]}", "is also a holiday"),
        ("calendar: {from: 2026-01-01, until: 2025-01-01}", "before 'from'"),
        ("params: {day: $TARGET_BUSINESS_DATE_MINUS_1}", "needs a calendar"),
        ("schedule: {cron: 0 6 * * *, business_day: 1}", "needs a calendar"),
        ("calendar: bank\n  schedule: {every: 1h}", "is an interval"),
        ("calendar: bank\n  schedule: {cron: '@monthly', business_day: 1}", "must have * there"),
        ("calendar: bank\n  schedule: {cron: 0 6 * * *, business_day: 0}", "must be 1 to 31"),
        ("calendar: bank\n  schedule: {cron: 0 6 * * *, on_holiday: later}", "must be skip, next"),
    ],
)
def test_an_invalid_use_is_rejected(node, keys, message):
    [error] = Project(node, settings=bank("2025-01-01")).errors(
        {"w.yaml": "tutti: 2\n" + flow("w", keys)}
    )
    assert message in error


def test_the_new_keys_stay_params_in_maestros_format(node):
    project = Project(node)
    project.deploy(
        {
            "w.yaml": flow(
                "w", "calendar: fiscal\n  schedule: {cron: 0 6 * * *, business_days: true}"
            )
        }
    )
    assert project.version("w")["workflow"]["params"].keys() == {"calendar", "schedule"}
