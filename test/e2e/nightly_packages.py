"""Installations of the build tree from the tarball, and as Debian packages."""

import concurrent.futures
import os
import re
import shutil

import pytest
import skips
from first_steps import write_locked_workflow
from harness import BIN, eventually
from scratch_machine import ScratchMachine
from test_packages import EXAMPLES, UNIT, run

PACKAGES = "tutti-server tutti-client libtutti-dev"


def files_below(folder):
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if not path.is_dir()}


@pytest.fixture(scope="module", autouse=True)
def lintian(packages):
    """It is slow, so it works beside the other tests."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        yield pool.submit(
            run,
            "lintian",
            "--allow-root",
            "--fail-on",
            "error,warning",
            "--dont-check-part",
            "binaries/spelling",
            *packages.glob("*.deb"),
        )


@pytest.fixture
def machine(packages):
    if any(map(os.path.exists, ("/etc/tutti", "/var/lib/tutti"))):
        skips.unsupported("Tutti is installed on this machine")
    made = ScratchMachine()
    shutil.copytree(packages, made.root / "tmp/packages")
    yield made
    made.stop()


def test_tarball_and_packages_have_the_files_of_a_prefix(packages, tmp_path, tmp_path_factory):
    prefix = tmp_path_factory.mktemp("prefix")
    run("cmake", "--install", BIN.parent, "--prefix", prefix)
    [tarball] = packages.glob("*.tar.gz")
    run("tar", "-xf", tarball, "--strip-components=1", "-C", tmp_path)
    assert files_below(tmp_path) == files_below(prefix)
    assert "'/usr/local/bin/tuttid'" in (tmp_path / UNIT).read_text()
    assert run(tmp_path / "bin/tuttid", "--version").split()[1] in tarball.name
    listed = "".join(run("dpkg-deb", "--contents", deb) for deb in packages.glob("*.deb"))
    assert files_below(prefix) <= set(re.findall(r" \./(?:usr/)?(\S+?)(?:\.gz)?\s", listed))


def start_service(machine):
    """Runs the unit's command as the unit's user, since there is no systemd in there."""
    unit = dict(re.findall(r"^(\w+)=(.*)", machine.run(f"cat /{UNIT}"), re.MULTILINE))
    pid = machine.start(
        f"setpriv --reuid {unit['User']} --regid {unit['Group']} --init-groups --no-new-privs "
        f"env -C / {unit['ExecStart']}",
        "node.log",
    )
    eventually(lambda: "\nready http=" in machine.run(f"cat node.log; kill -0 {pid}"))
    return pid


def test_packages_are_installed_used_upgraded_and_removed(machine, example_service):
    machine.run("dpkg --install packages/*.deb")
    assert (
        machine.run("stat -c '%U:%G %a' /var/lib/tutti /etc/tutti")
        == "tutti:tutti 700\nroot:tutti 750\n"
    )
    assert "tutti backfill" in machine.run("man tutti")
    assert "--process-slots" in machine.run("man tutti-step")
    assert "_tutti" in machine.run(
        "source /usr/share/bash-completion/completions/tutti; complete -p tutti"
    )
    if shutil.which("systemd-analyze"):
        assert "tutti" not in machine.run("systemd-analyze verify tutti.service 2>&1")

    options = '[auth]\nlogin = "required"\n[cluster]\nservice-listen = "127.0.0.1:7071"\n'
    machine.run(f"printf '{options}' >>/etc/tutti/tutti.toml")
    node = start_service(machine)
    machine.run(
        "tutti token create --data /var/lib/tutti --for ana --admin --purpose setup -o text >token"
    )
    ana = "env TUTTI_SERVER=http://127.0.0.1:8080 TUTTI_TOKEN=$(<token)"
    assert "leader" in machine.run("tutti admin shell -e shards")
    assert "tutti_ready 1" in machine.run(f"""
        {ana} tutti role grant view user:prometheus --on metrics
        scraper=$({ana} tutti token create --for prometheus --valid 365d --purpose scraping -o text)
        curl --silent --oauth2-bearer $scraper http://127.0.0.1:8080/metrics""")

    worker = machine.start(f"{ana} python3 /usr/{EXAMPLES}/enrich_worker.py", "worker.log")
    machine.run(f"{ana} tutti run /usr/{EXAMPLES}/enrich.yaml")
    assert "found Ada" in machine.run(
        f"{ana} tutti logs enrich-customer latest report; kill {worker}"
    )

    write_locked_workflow(machine.root / "tmp")
    assert "hello from the lock" in machine.run(
        f"{ana} tutti run locked.yaml; {ana} tutti logs locked latest greet"
    )
    assert "Astral" in machine.run("cat /usr/share/tutti/uv/LICENSE-MIT")

    shutil.copy(example_service, machine.root / "tmp/service")
    assert (
        "SUCCEEDED"
        in machine.run(f"""
        {ana} tutti role grant edit user:billing --on namespace:billing
        {ana} tutti role grant run user:billing --on step-type:enrich
        TUTTI_CLIENT_TOKEN=$({ana} tutti client token --for billing) ./service credential 127.0.0.1:7071""")
    )

    # As if the user had been made by hand, without a group of its own.
    machine.run(
        "usermod --gid nogroup tutti; groupdel tutti; /var/lib/dpkg/info/tutti-server.postinst configure"
    )
    machine.run("getent group tutti; dpkg --install packages/tutti-server_*.deb")
    machine.run(f"kill {node}; dpkg --remove {PACKAGES}")
    assert machine.run("cat /etc/tutti/tutti.toml").endswith(options)
    assert "kept in /var/lib/tutti" in machine.run(f"dpkg --purge {PACKAGES}")
    assert (
        machine.run("cd /run/upper; find . -name '*tutti*' ! -path './var/cache/*' -prune")
        == "./var/lib/tutti\n"
    )


@pytest.mark.parametrize(
    ("restricts", "abi", "parser_exit_code"),
    [(True, "4.0", 0), (True, "4.0", 1), (True, "3.0", 0), (False, "4.0", 0)],
    ids=["Ubuntu 24.04", "loading fails", "Debian 12 on Ubuntu's kernel", "Debian 13"],
)
def test_the_apparmor_profile_is_loaded_only_where_it_is_needed_and_understood(
    machine, restricts, abi, parser_exit_code
):
    machine.run(f"""
        mount -t tmpfs tmpfs /proc/sys/kernel
        rm -rf /etc/apparmor.d
        install -D /dev/null /etc/apparmor.d/abi/{abi}
        printf '#!/bin/sh\\necho parser "$@"; exit {parser_exit_code}' >parser
        install parser /usr/sbin/apparmor_parser""")
    if restricts:
        machine.run("echo 1 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns")
    output = machine.run("dpkg --install packages/tutti-{server,client}_*.deb 2>&1")
    profile = "/etc/apparmor.d/tutti-step"
    needed = restricts and abi == "4.0"
    assert bool(re.search(f"^parser --replace .*{profile}$", output, re.MULTILINE)) == needed
    assert ("Cannot load" in output) == (parser_exit_code != 0)
    machine.run(f"grep userns, {profile}" if needed else f"test ! -e {profile}")
    machine.run(f"dpkg --remove tutti-server; test ! -e {profile}")


def test_lintian_has_no_warning(lintian):
    assert not re.search("^[EW]:", lintian.result(), re.MULTILINE)
