"""Which directory is the project, and which of its files belong in a bundle."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from tutti._project.ignore import IgnoreRules
from tutti._project.lock import script_metadata
from tutti._values.names import module_of_file

_NEVER = IgnoreRules().extended("", [".git", ".hg", ".tutti", "__pycache__/", "*.pyc", ".ipynb_checkpoints/", ".pytest_cache/", ".mypy_cache/",
                                     ".ruff_cache/", ".hypothesis/", ".tox/", ".nox/", "node_modules/", "*.egg-info/", ".DS_Store"])
_PRIVATE = IgnoreRules().extended("", [".env", ".env.*", "*.env", "!.env.example", ".envrc", "*.pem", "*.key", "*.p12", "*.pfx", "*.jks",
                                       "*.keytab", "id_rsa", "id_ecdsa", "id_ed25519", ".netrc", ".pgpass", ".pypirc", ".git-credentials",
                                       ".ssh/", ".aws/", ".kube/", ".gnupg/", ".docker/", ".config/"])


def _ancestors(directory: str) -> Iterator[str]:
    """The directory and those above it, up to the top of its repository."""
    while True:
        yield directory
        if os.path.exists(os.path.join(directory, ".git")) or directory == os.path.dirname(directory):
            return
        directory = os.path.dirname(directory)


def find_root(path: str) -> str:
    """The nearest directory with a pyproject.toml. For a script with inline metadata, or without a project, the file's own."""
    directory = module_of_file(path)[0]
    if script_metadata(path) is not None:
        return directory
    return next((above for above in _ancestors(directory) if os.path.isfile(os.path.join(above, "pyproject.toml"))), directory)


def import_directories(root: str, path: str) -> list[str]:
    return [directory for directory in dict.fromkeys([module_of_file(path)[0], root, os.path.join(root, "src")]) if os.path.isdir(directory)]


class _Rules(NamedTuple):
    git: IgnoreRules = IgnoreRules()
    own: IgnoreRules = IgnoreRules()


def _with_ignore_files(rules: _Rules, directory: str) -> _Rules:
    def read(name: str) -> list[str]:
        if not os.path.isfile(path := os.path.join(directory, name)):
            return []
        with open(path, encoding="utf-8-sig", errors="replace") as file:
            return file.read().splitlines()

    return _Rules(rules.git.extended(directory, read(".gitignore")), rules.own.extended(directory, read(".tuttiignore")))


def _is_installation(directory: str) -> bool:
    """A virtual or conda environment, or the data directory of a Tutti node."""
    markers = (["pyvenv.cfg"], ["conda-meta"], ["format", "store", "runs"])
    return any(all(os.path.exists(os.path.join(directory, name)) for name in names) for names in markers)


@dataclass
class ProjectFiles:
    included: list[str] = field(default_factory=list)
    private: list[str] = field(default_factory=list)  # Left out because they look like credentials.


def list_files(root: str) -> ProjectFiles:
    """Links to files are followed. Links to directories are followed unless they lead to a directory that is being listed."""
    files = ProjectFiles()

    def visit(directory: str, rules: _Rules, enclosing: tuple[str, ...]) -> None:
        rules = _with_ignore_files(rules, directory)
        for name in sorted(os.listdir(directory)):
            path = os.path.join(directory, name)
            is_directory = os.path.isdir(path)
            own_verdict = rules.own.verdict(path, is_directory)
            if _NEVER.ignores(path, is_directory) or own_verdict or (own_verdict is None and rules.git.ignores(path, is_directory)):
                continue
            if own_verdict is None and _PRIVATE.ignores(path, is_directory):
                files.private.append(path)
            elif os.path.isfile(path):
                files.included.append(path)
            elif is_directory and not _is_installation(path):
                target = os.path.realpath(path)
                if not any(os.path.commonpath([target, listed]) == target for listed in enclosing):
                    visit(path, rules, (*enclosing, target))

    above = list(_ancestors(root))
    rules = _Rules()
    for directory in reversed(above[1:]) if os.path.exists(os.path.join(above[-1], ".git")) else ():
        rules = _with_ignore_files(rules, directory)
    visit(root, rules, (os.path.realpath(root),))
    return files
