"""The five steps of docs/operate/production.md, and `tutti admin doctor`."""

import contextlib
import json
import os
import pwd
import re
import shutil
import subprocess
import textwrap

import pytest
from harness import BIN, PATIENCE, ROOT, Node, eventually, free_address
from test_login_tls import Certificate

PAGE = (ROOT / "docs/operate/production.md").read_text()


class Machine:
    """A directory that stands for /etc/tutti and /var/lib/tutti. The test takes the place of systemd."""

    def __init__(self, directory, links, index, stack):
        self.etc, self.stack, api = directory / f"etc{index}", stack, free_address()
        self.etc.mkdir()
        self.log = self.etc / "log"
        self.replacements = {
            'listen = "10.0.0.1:7070"': f'listen = "{links[index]}"',
            "10.0.0.1:8443": api,
            "tutti.example.com:8443": api,
            **{f"10.0.0.{number}:7070": link for number, link in enumerate(links, 1)},
            "/mnt": directory,
            "/etc/tutti": self.etc,
            "/var/lib/tutti": directory / f"data{index}",
            "runuser -u tutti -- ": "",
            "-o tutti": f"-o {pwd.getpwuid(os.getuid()).pw_name}",
        }
        self.variables = {
            "PATH": f"{BIN}:{os.environ['PATH']}",
            "HOME": str(self.etc),
            "TUTTI_SHARDS": "4",
            "TUTTI_CA_FILE": str(directory / "ca.pem"),
            "TUTTI_LINK_SILENCE": "10s",
            "TUTTI_RAFT_ELECTION_TIMEOUT": "5s",
        }

    def adapt(self, text):
        for old, new in self.replacements.items():
            text = text.replace(old, str(new))
        return text

    def start(self):
        with self.log.open("a") as log:
            process = self.stack.enter_context(
                subprocess.Popen(
                    [BIN / "tuttid", "--config", self.etc / "tutti.toml"],
                    stdout=subprocess.PIPE,
                    stderr=log,
                    env=self.variables,
                )
            )
        self.stack.callback(process.kill)
        is_ready = process.stdout.readline().startswith(b"ready")
        if not is_ready and "which this machine does not allow" in self.log.read_text():
            pytest.skip("this machine has no sandboxes with limits")
        assert is_ready, self.log.read_text()

    def shell(self, line):
        return subprocess.run(
            ["bash", "-o", "pipefail", "-c", self.adapt(line)],
            env=self.variables,
            cwd=self.etc,
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )

    def follow(self, block):
        for line in block.splitlines():
            if line == "systemctl start tutti":
                self.start()
            else:
                done = self.shell(line)
                assert done.returncode == 0, line + done.stdout + done.stderr


def test_the_five_steps_give_a_clean_cluster_until_a_certificate_expires(tmp_path):
    key, configuration, create, join, check = map(
        textwrap.dedent, re.findall(r"^    ```\w+\n(.*?)^    ```", PAGE, re.DOTALL | re.MULTILINE)
    )
    authority, links = (
        Certificate(tmp_path / "ca", "CN=authority", days=90),
        [free_address() for _ in range(3)],
    )
    with contextlib.ExitStack() as stack:
        first, *others = machines = [Machine(tmp_path, links, index, stack) for index in range(3)]
        first.follow(key)
        for machine in machines:
            Certificate(machine.etc / "api", "CN=api", authority, days=90)
            (machine.etc / "tutti.toml").write_text(machine.adapt(configuration))
        first.follow(create)
        for machine in others:
            shutil.copy(first.etc / "secret.key", machine.etc)
            shutil.copy(first.etc / "join.token", machine.etc)
            machine.follow(join)
        first.follow(check)
        assert first.shell("tutti admin doctor -o text").stdout == (
            "The cluster can tolerate the failure of any one node.\nNo problems found.\n"
        )

        Certificate(others[0].etc / "api", "CN=api", authority, days=-1)
        (finding,) = eventually(
            lambda: json.loads(first.shell("tutti admin doctor -o json").stdout)["findings"]
        )
        assert (finding["subject"], finding["message"]) == (
            "node 2",
            "the certificate of the API has expired",
        )
        eventually(lambda: finding["message"] in first.shell("tutti status -o json").stdout)
        assert "credential-expires" in others[0].log.read_text()


def test_the_doctor_lists_unsafe_defaults_and_its_remedies_work(tmp_path):
    expired = Certificate(tmp_path / "ca", "CN=authority", days=-1)
    node = Node(tmp_path, "--shards", 1, "--smtp-ca-file", expired.file)
    try:
        remedies = {
            found["check"]: found["remedy"]
            for found in json.loads(node.tutti("admin", "doctor", "-o", "json", code=1).stdout)[
                "findings"
            ]
        }
        assert set(remedies) == {
            "expiry",
            "login",
            "secret-key-file",
            "backup-to",
            "sandbox-memory",
            "sandbox-pids",
            "smtp-hosts",
            "environment",
        }
        assert (
            b'tutti_credentials_expiring{kind="smtp-ca-file"} 1'
            in node.call("GET", "/metrics", base="").body
        )
        for check in ("smtp-hosts", "environment"):
            node.tutti(*remedies.pop(check).split("'")[1].split()[1:])
        node.stop()
        node = Node(tmp_path, *node.options)
        eventually(
            lambda: (
                node.tutti("admin", "doctor", "--ignore", ",".join(remedies), code=None).returncode
                == 0
            )
        )
        node.tutti("admin", "doctor", *(f"--ignore={check}" for check in remedies))
        assert (
            "unknown check 'backups'"
            in node.tutti("admin", "doctor", "--ignore", "backups", code=4).stderr
        )
    finally:
        node.stop()


def test_an_option_overrides_the_profile_and_its_settings_outlast_it(tmp_path):
    for options in (
        ("--profile", "production", "--environment", "test"),
        ("--environment", "test"),
    ):
        node = Node(tmp_path, "--shards", 1, "--login", "none", "--sandbox", "off", *options)
        try:
            checks = {found["check"] for found in node.get("/cluster/doctor")["findings"]}
            assert checks & {"login", "environment", "smtp-hosts"} == {"login", "environment"}
        finally:
            node.stop()
