"""`tutti import crontab`. The import of DAGs needs Airflow: see sdk/python/tests/nightly_airflow.py."""

import json
import pathlib

import pytest
from harness import eventually


@pytest.fixture
def convert(node, tmp_path):
    def call(text, *flags):
        (tmp_path / "crontab").write_bytes(text if isinstance(text, bytes) else text.encode())
        return node.tutti("import", "crontab", tmp_path / "crontab", "--out", tmp_path / "out", "--timezone", "Europe/Berlin", *flags,
                          code=None)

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
        f"[costs $HOME ] /usr/bin:/bin Europe/Berlin {tmp_path} 100%\n", "first\nit's second\n", "continued\n", "b\n"]


def test_a_workflow_neither_retries_nor_catches_up(convert):
    files = written(convert("MAILTO=ops@example.com\nCRON_TZ=Asia/Tokyo\n# Copy it\n15 2 * * Sunday cd /srv && flock -n a.lock ./backup.sh\n"))
    assert files[4].name == "cron-backup.yaml"
    text = files[4].read_text()
    for part in ("15 2 * * SUN", "timezone: Asia/Tokyo", "catchup: none", "PARALLEL", "retry: {errors: 0, platform: 0}", "mail: ", "Copy it"):
        assert part in text


def test_a_step_as_large_as_its_field_leaves_the_first_value(convert):
    assert "0 0 * * *" in written(convert("*/60 */24 * * * report\n"))[1].read_text()


def test_a_system_crontab_names_the_user(convert):
    line = "17 * * * * root run-parts /etc/cron.hourly\n"
    assert "add --system" in convert(line).stderr
    assert "run_as: root" in written(convert(line, "--system"))[1].read_text()


@pytest.mark.parametrize(("line", "message"), [
    ("@reboot start", "systemd"), ("0 6 */2 * MON report", "match both"), ("61 * * * * report", "61"), ("0~30 * * * * report", "0~30"),
    ("0 6 * * *", "a command"), ("report", "NAME=VALUE"), ("@weekdays report", "weekdays"),
])
def test_a_line_that_is_not_converted_is_reported_and_the_others_are_written(convert, line, message):
    done = convert(f"@daily first\n{line}\n@daily first\n")
    assert done.returncode == 4
    assert "crontab:2:" in done.stderr
    assert message in done.stderr
    assert {number: path.stem for number, path in written(done).items()} == {1: "cron-first", 3: "cron-first-2"}


def test_line_endings_and_encodings(convert):
    assert list(written(convert(b"\xef\xbb\xbf@daily a\r\n# caf\xe9\r\n@daily b"))) == [1, 3]
    assert "UTF-16" in convert("@daily c\n".encode("utf-16")).stderr


def test_files_are_replaced_only_with_force(convert):
    path = written(convert("@daily report old\n"))[1]
    assert convert("@daily other\n@daily report new\n").returncode == 2
    assert list(path.parent.iterdir()) == [path]
    assert "report new" in written(convert("@daily report new\n", "--force"))[1].read_text()
