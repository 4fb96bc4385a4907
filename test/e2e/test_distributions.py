"""What the build selects on Debian and Ubuntu, with stand-ins for their package managers and Rust."""

import os
import pathlib
import re
import subprocess

import pytest
import skips
from harness import ROOT

DEBIAN = "ID=debian\n"
UBUNTU = "ID=ubuntu\nID_LIKE=debian\n"
MINT = 'ID=linuxmint\nID_LIKE="ubuntu debian"\n'
NOT_IN_UBUNTU_24_04 = re.compile(
    r"(rustc|cargo)(-web| \(>= 1\.8.*)|.*-22(-dev)?|chromium.*|.*1\.81-dev|libicu7[26]|tzdata-bookworm"
)


def write_program(path: pathlib.Path, script: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def requested_packages(directory: pathlib.Path, os_release: str, installed: str = "") -> list[str]:
    """The dependencies that tools/dev/setup passes to apt. `installed` is a shell pattern."""
    namespace = ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*namespace, "true"], check=False).returncode != 0:
        skips.unsupported("replacing /etc/os-release needs a mount namespace")
    request = directory / "request"
    request.write_text("")
    (directory / "os-release").write_text(os_release)
    write_program(directory / "cargo", "echo cargo 1.75.0")
    write_program(directory / "apt-get", f'for last; do :; done; printf %s "$last" >{request}')
    write_program(
        directory / "dpkg-query", f"case $4 in {installed or '-'}) echo installed 1.85;; esac"
    )
    script = 'mount --bind "$0" /etc/os-release && "$1" --apt-only --tests --tsan --fuzz'
    subprocess.run(
        [*namespace, "sh", "-c", script, directory / "os-release", ROOT / "tools/dev/setup"],
        env={"PATH": f"{directory}:/usr/bin:/bin"},
        check=True,
    )
    return request.read_text().split(", ")


@pytest.mark.parametrize("os_release", [UBUNTU, MINT])
def test_ubuntu_has_an_alternative_of_each_dependency(tmp_path, os_release):
    dependencies = requested_packages(tmp_path, os_release)
    assert any("cargo" in dependency for dependency in dependencies)
    assert not [
        dependency
        for dependency in dependencies
        if all(map(NOT_IN_UBUNTU_24_04.fullmatch, dependency.split(" | ")))
    ]


def test_debian_also_gets_the_browser_and_the_linters(tmp_path):
    only_debian = {*requested_packages(tmp_path, DEBIAN)} - {*requested_packages(tmp_path, UBUNTU)}
    assert only_debian == {
        "chromium",
        "chromium-headless-shell",
        "clang-tidy-22",
        "rust-clippy (>= 1.81) | rust-web-clippy",
        "rustfmt (>= 1.81) | rustfmt-web",
    }


def test_versioned_rust_packages_are_installed_only_once(tmp_path):
    dependencies = requested_packages(tmp_path, UBUNTU, installed="cargo-1.85|rustc-1.85")
    assert "cmake" in dependencies
    assert not [name for name in dependencies if "cargo" in name or "rustc" in name]


def install_rust(directory: pathlib.Path, version: str) -> pathlib.Path:
    """Its cargo writes the version of the compiler that it would run into the archive."""
    write_program(directory / "rustc", f"echo rustc {version}")
    write_program(
        directory / "cargo",
        f"""case $1 in
          --version) echo cargo {version} ;;
          build) ${{RUSTC:-rustc}} >"$CARGO_TARGET_DIR/release/libtutti_raft_core.a" ;;
        esac""",
    )
    return directory / "cargo"


def run_cmake(root: pathlib.Path, script: str, **variables: object) -> str:
    """Finds programs only below `root`. Returns the messages."""
    variables |= {
        "CMAKE_SYSTEM_PREFIX_PATH": root / "usr",
        "CMAKE_FIND_ROOT_PATH": root,
        "CMAKE_FIND_ROOT_PATH_MODE_PROGRAM": "ONLY",
    }
    (root / "script.cmake").write_text(f"cmake_minimum_required(VERSION 3.25)\n{script}\n")
    return subprocess.run(
        [
            "cmake",
            *(f"-D{name}={value}" for name, value in variables.items()),
            "-P",
            root / "script.cmake",
        ],
        env={"PATH": f"{root}/usr/bin:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    ).stderr


FIND_CARGO = f"include({ROOT}/cmake/SelectCargo.cmake)\nmessage(${{CARGO}})"


@pytest.mark.parametrize(
    ("default", "versioned", "selected"),
    [
        ("1.85.0", ["1.91"], "usr/bin"),
        ("1.75.0", ["1.75", "1.85"], "usr/lib/rust-1.85/bin"),
        (None, ["1.80", "1.82"], "usr/lib/rust-1.82/bin"),
    ],
)
def test_cmake_selects_a_cargo_that_is_new_enough(tmp_path, default, versioned, selected):
    if default:
        install_rust(tmp_path / "usr/bin", default)
    for version in versioned:
        install_rust(tmp_path / f"usr/lib/rust-{version}/bin", f"{version}.1")
    assert run_cmake(tmp_path, FIND_CARGO) == f"{tmp_path / selected}/cargo\n"


def test_an_old_cargo_from_an_earlier_configuration_is_replaced(tmp_path):
    old = install_rust(tmp_path / "usr/bin", "1.75.0")
    assert "tools/dev/setup" in run_cmake(tmp_path, FIND_CARGO, CARGO=old)
    new = install_rust(tmp_path / "usr/lib/rust-1.85/bin", "1.85.1")
    assert run_cmake(tmp_path, FIND_CARGO, CARGO=old) == f"{new}\n"


def test_a_versioned_cargo_uses_its_own_compiler(tmp_path):
    install_rust(tmp_path / "usr/bin", "1.75.0")
    (tmp_path / "release").mkdir()
    messages = run_cmake(
        tmp_path,
        f"include({ROOT}/cmake/BuildRaftCore.cmake)",
        CARGO=install_rust(tmp_path / "usr/lib/rust-1.85/bin", "1.85.1"),
        SOURCE_DIR=tmp_path,
        TARGET_DIR=tmp_path,
        ARCHIVE=tmp_path / "archive",
    )
    assert (messages, (tmp_path / "archive").read_text()) == ("", "rustc 1.85.1\n")
