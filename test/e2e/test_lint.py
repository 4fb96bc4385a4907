"""The lint and the path analysis find planted defects, also with a cache."""

import os
import shutil
import subprocess
import sys

import pytest
import skips
from harness import ROOT

USE_AFTER_FREE = (
    "int read_back() {\n  auto* value = new int{1};\n  delete value;\n  return *value;\n}\n"
)


class Checkout:
    def __init__(self, directory):
        self.directory = directory
        subprocess.run(["git", "init", "--quiet", directory], check=True)
        for name in (".clang-tidy", ".clang-format"):
            shutil.copy(ROOT / name, directory)
        self.write(".gitignore", "/build/\n")
        self.write("tools/dev/lint_exempt.txt", "runtime/old.cpp\n")
        self.write("build/dev/compile_commands.json", "[]")

    def write(self, name, content):
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / name).write_text(content)

    def lint(self, *args):
        return subprocess.run(
            [sys.executable, ROOT / "tools/dev/lint.py", *args],
            cwd=self.directory,
            capture_output=True,
            text=True,
            env=os.environ | {"TUTTI_LINT_CACHE": str(self.directory / "build/cache")},
            check=False,
        )


@pytest.fixture
def checkout(tmp_path):
    if not shutil.which("clang-tidy-22"):
        skips.unsupported("clang-tidy-22 is not installed, and Ubuntu 24.04 does not have it")
    return Checkout(tmp_path)


def test_the_analysis_finds_a_use_after_free_in_a_file_that_passed_the_lint(checkout):
    checkout.write("runtime/new.cpp", USE_AFTER_FREE)
    assert checkout.lint().returncode == 0
    result = checkout.lint("--analyze")
    assert result.returncode == 1
    assert "runtime/new.cpp:4:10: error: Use of memory after it is released" in result.stdout


@pytest.mark.parametrize(
    "name", ["sdk/cpp/src/new.cpp", "sdk/cpp/include/tutti/new.hpp", "examples/service/main.cpp"]
)
def test_findings_count_outside_the_server(checkout, name):
    checkout.write(name, "int badName();\n")
    result = checkout.lint()
    assert result.returncode == 1
    assert f"{name}:1:5: error: invalid case style" in result.stdout


def test_a_machine_without_clang_tidy_reports_a_skip(checkout, monkeypatch):
    checkout.write("runtime/new.cpp", "int good_name();\n")
    (checkout.directory / "build/git").symlink_to(shutil.which("git"))
    monkeypatch.setenv("PATH", str(checkout.directory / "build"))
    monkeypatch.delenv("TUTTI_STRICT_SKIPS", raising=False)
    result = checkout.lint("--linter", "tidy")
    assert (result.returncode, result.stdout) == (77, "skipped: clang-tidy-22 is not installed\n")


def test_exempt_files_stay_exempt(checkout):
    checkout.write("runtime/old.cpp", USE_AFTER_FREE + "int  badName();\n")
    checkout.write("runtime/new.cpp", "int good_name();\n")
    assert checkout.lint().returncode == checkout.lint("--analyze").returncode == 0


def test_python_must_be_formatted_unless_it_is_exempt(checkout):
    shutil.copy(ROOT / "ruff.toml", checkout.directory)
    (checkout.directory / "build/lint").symlink_to(ROOT / "build/lint")
    too_wide = f"values = {list(range(35))}\n"
    checkout.write("tools/dev/lint_exempt.txt", "test/old.py\n")
    checkout.write("test/old.py", too_wide)
    checkout.write("test/new.py", "values = [1, 2]\n")
    assert checkout.lint("--linter", "python").returncode == 0

    checkout.write("test/new.py", too_wide)
    result = checkout.lint("--linter", "python")
    assert result.returncode == 1
    assert "--- test/new.py" in result.stdout


def test_a_file_is_checked_again_only_if_it_or_something_that_it_includes_has_changed(checkout):
    checkout.write("config/handle.hpp", "#pragma once\n\nusing handle = int;\n")
    checkout.write(
        "runtime/user.cpp", '#include "config/handle.hpp"\n\nhandle none() {\n  return 0;\n}\n'
    )
    checkout.write("runtime/other.cpp", "int good_name();\n")
    assert checkout.lint().returncode == 0
    unit = checkout.directory / "build/dev/lint/lint_runtime.cpp"
    unit.unlink()
    assert checkout.lint().returncode == 0
    assert not unit.exists()

    checkout.write("config/handle.hpp", "#pragma once\n\nusing handle = int*;\n")
    for _ in range(2):
        assert "runtime/user.cpp:4:10: error: use nullptr" in checkout.lint().stdout
    assert "other.cpp" not in unit.read_text()


def test_the_analysis_checks_a_caller_again_after_a_change_in_another_file(checkout):
    checkout.write(
        "runtime/caller.cpp",
        "void finish(const int* value);\n\nint read_back() {\n  const auto* value = new int{1};\n"
        "  finish(value);\n  const auto copy = *value;\n  delete value;\n  return copy;\n}\n",
    )
    checkout.write("runtime/finish.cpp", "void finish(const int*) {}\n")
    assert checkout.lint("--analyze").returncode == 0
    checkout.write("runtime/finish.cpp", "void finish(const int* value) {\n  delete value;\n}\n")
    assert "runtime/caller.cpp:6:" in checkout.lint("--analyze").stdout


def test_a_check_of_one_file_does_not_hide_a_finding_in_a_template_that_it_uses(checkout):
    checkout.write(
        "runtime/ratio.hpp",
        "#pragma once\n\ntemplate <class T>\ndouble half(T x) {\n  return x / 2 * 1.5;\n}\n",
    )
    checkout.write(
        "runtime/user.cpp", '#include "runtime/ratio.hpp"\n\ndouble use() {\n  return half(3);\n}\n'
    )
    checkout.lint("--only", "runtime/user.cpp")
    assert "runtime/ratio.hpp:5:" in checkout.lint().stdout


def test_shell_scripts_are_checked_unless_they_are_exempt(tmp_path):
    checkout = Checkout(tmp_path)
    checkout.write("tools/dev/lint_exempt.txt", "tools/old\n")
    for name in ("tools/old", "tools/new"):
        checkout.write(name, "#!/usr/bin/env bash\nrm $1\n")
    result = checkout.lint("--linter", "shell")
    assert result.returncode == 1
    assert [x.partition(" ")[0] for x in result.stdout.strip().splitlines()] == ["tools/new:2:4:"]


def test_rust_files_are_checked_unless_they_are_exempt(tmp_path):
    if not shutil.which("cargo-clippy"):
        skips.unsupported("Clippy is not installed, and that of Ubuntu 24.04 is too old")
    checkout = Checkout(tmp_path)
    checkout.write("tools/dev/lint_exempt.txt", "core/src/lib.rs\n")
    checkout.write(
        "core/Cargo.toml", '[package]\nname = "a"\nversion = "0.1.0"\nedition = "2021"\n'
    )
    checkout.write("core/Cargo.lock", 'version = 3\n\n[[package]]\nname = "a"\nversion = "0.1.0"\n')
    checkout.write("core/src/lib.rs", "pub mod new;  pub fn one() -> u8 { return 1; }\n")
    for body, finding in (
        ("    2", None),
        ("    return 2;", "core/src/new.rs:2:5: warning: unneeded `return`"),
        ("2", "Diff in"),
    ):
        checkout.write("core/src/new.rs", f"pub fn two() -> u8 {{\n{body}\n}}\n")
        result = checkout.lint("--linter", "rust")
        assert result.returncode == (1 if finding else 0), result.stdout
        assert (finding or "nothing found") in result.stdout
