"""`tutti import crontab`. The import of DAGs needs Airflow: see sdk/python/tests/nightly_airflow.py."""

import json
import pathlib

import pytest
from front_ends import TABLE, check_schedule
from harness import eventually


@pytest.fixture
def convert(node, tmp_path):
    def call(text, *flags):
        (tmp_path / "crontab").write_bytes(text if isinstance(text, bytes) else text.encode())
        return node.tutti(
            "import",
            "crontab",
            tmp_path / "crontab",
            "--out",
            tmp_path / "out",
            "--timezone",
            "Europe/Berlin",
            *flags,
            code=None,
        )

    return call


def written(done):
    return {entry["line"]: pathlib.Path(entry["file"]) for entry in json.loads(done.stdout)}


def output(node, path):
    node.tutti("run", path)
    return eventually(lambda: node.tutti("logs", path.stem, 1, "command").stdout)


def test_commands_run_as_they_did_in_cron(node, convert, tmp_path):
    done = convert(f"""HOME={tmp_path}
GREETING = "costs $HOME "
0 0 1 1 * echo "[$GREETING]" $PATH $TZ $(pwd) 100\\%
0 0 1 1 * cat%first%it's second
@yearly false; echo continued
SHELL=/bin/bash
0 0 1 jan * words=(a b); echo ${{words[1]}}
""")
    assert done.returncode == 0, done.stderr
    assert [output(node, path) for path in written(done).values()] == [
        f"[costs $HOME ] /usr/bin:/bin Europe/Berlin {tmp_path} 100%\n",
        "first\nit's second\n",
        "continued\n",
        "b\n",
    ]


def test_the_column_heads_of_a_crontab_are_no_description(convert):
    files = written(convert("# m h  dom mon dow   command\n@daily a\n# Copy it\n@daily b\n"))
    assert ["description" in file.read_text() for file in files.values()] == [False, True]


def test_a_workflow_neither_retries_nor_catches_up(convert):
    files = written(
        convert(
            "MAILTO=ops@example.com\nCRON_TZ=Asia/Tokyo\n# Copy it\n15 2 * * Sunday cd /srv && flock -n a.lock ./backup.sh\n"
        )
    )
    assert files[4].name == "cron-backup.yaml"
    text = files[4].read_text()
    assert text.startswith("tutti: 2\n")
    for part in (
        "15 2 * * Sunday",
        "timezone: Asia/Tokyo",
        "catchup: none",
        "PARALLEL",
        "retry: {errors: 0, platform: 0, timeouts: 0}",
        "workflow_concurrency: 20",
        "step_concurrency: 20",
        "mail: ",
        "Copy it",
    ):
        assert part in text


def test_the_server_gives_a_schedule_its_meaning(node, convert):
    done = convert("*/90 */24 */1 * sun-tue report\n")
    assert "larger than its field" in done.stderr
    assert "*/90 */24 */1 * sun-tue" in written(done)[1].read_text()
    assert (
        json.loads(node.tutti("workflow", "convert", written(done)[1]).stdout)["workflow"][
            "time_triggers"
        ][0]["cron"]
        == "0 0 */1 * 0-TUE"
    )


@pytest.mark.parametrize(
    "row",
    [row for row in TABLE["schedules"] if len(row["cron"].split()) in (1, 5)],
    ids=lambda row: row["name"],
)
def test_a_schedule_means_what_it_does_in_every_front_end(node, convert, row):
    path = written(
        convert(f"CRON_TZ={row['timezone']}\n{row['cron']} true\n", "--prefix", f"{row['name']}-")
    )[2]
    node.tutti("push", path)
    check_schedule(node, path.stem, row, catchup="none")
    node.ok("PUT", f"/workflows/{path.stem}/actions/deactivate")


@pytest.mark.parametrize("user", ["root", "ubuntu"])
def test_a_system_crontab_names_the_user(convert, user):
    line = f"17 * * * * {user} run-parts /etc/cron.hourly\n"
    refused = convert(line)
    assert (refused.returncode, "add --system" in refused.stderr) == (4, True)
    assert f"run_as: {user}" in written(convert(line, "--system"))[1].read_text()


def test_a_first_word_that_may_be_a_user_gets_a_warning(convert):
    done = convert(
        "@daily someone /opt/report\n@daily sync /srv\n@daily cd /srv\n@daily news fetch\n"
    )
    assert (done.returncode, done.stderr.count("add --system")) == (0, 2)


@pytest.mark.parametrize(
    ("name", "command", "code"),
    [
        ("last", "test -f up || nohup sh job.sh >/dev/null 2>&1 &", 0),
        ("comment", "sh job.sh& # it's slow", 0),
        ("first", "sh job.sh & exit 0", 0),
        ("redirect", "sh job.sh &> /dev/null", 0),
        ("input", "sh job.sh &%text", 0),
        ("fails", "sh job.sh 3 &", 1),
        ("child", "sh -c '(setsid sh job.sh)&'", 0),
        ("pipe", "echo 1 | while read a; do sh job.sh >/dev/null 2>&1 & done", 0),
        ("exec", "sh job.sh & exec true", 0),
    ],
)
def test_a_step_waits_for_its_background_process(node, convert, tmp_path, name, command, code):
    (tmp_path / "job.sh").write_text("sleep 0.2; touch done; exit ${1:-0}")
    done = convert(f"HOME={tmp_path}\n@yearly {command}\n", "--prefix", f"{name}-")
    node.tutti("run", written(done)[2], code=code)
    assert (tmp_path / "done").exists()


def test_a_command_stays_as_it_is(convert):
    command = "ssh host 'nohup job > /dev/null 2>&1 &'"
    assert command in written(convert(f"@daily {command}\n"))[1].read_text()


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("@reboot start", "systemd"),
        ("0 6 */2 * MON report", "match both"),
        ("61 * * * * report", "61"),
        ("0~30 * * * * report", "0~30"),
        ("0 6 * * *", "a command"),
        ("report", "NAME=VALUE"),
        ("@weekdays report", "weekdays"),
        ("0 25 * * * report", "the hour [25]"),
        ("0 0 * * fri-mon report", "the weekday ["),
        ("0 0 6 * * * report", "seconds"),
        ("0 0 6 ? * MON-FRI report", "seconds"),
    ],
)
def test_a_line_that_is_not_converted_is_reported_and_the_others_are_written(
    convert, line, message
):
    done = convert(f"@daily first\n{line}\n@daily first\n")
    assert done.returncode == 4
    assert "crontab:2:" in done.stderr
    assert message in done.stderr
    assert {number: path.stem for number, path in written(done).items()} == {
        1: "cron-first",
        3: "cron-first-2",
    }


def test_line_endings_and_encodings(convert):
    assert list(written(convert(b"\xef\xbb\xbf@daily a\r\n# caf\xe9\r\n@daily b"))) == [1, 3]
    assert "UTF-16" in convert("@daily c\n".encode("utf-16")).stderr


def test_files_are_replaced_only_with_force(convert):
    path = written(convert("@daily report old\n"))[1]
    assert convert("@daily other\n@daily report new\n").returncode == 2
    assert list(path.parent.iterdir()) == [path]
    assert "report new" in written(convert("@daily report new\n", "--force"))[1].read_text()
