"""Which directory is the project, and which of its files belong in a bundle.

A *bundle* is the archive of the project that a push uploads. `list_files` applies three kinds of
rules. .tuttiignore overrides .gitignore. Generated files, such as caches and virtual environments,
are left out. So are likely credentials, because everyone who can view a workflow can download its
bundle. Only a rule of .tuttiignore can include those again, and a broad one such as `!*/` does not.
`ProjectFiles` also keeps what was left out and why, for the notices of the push.
"""

from __future__ import annotations

import codecs
import json
import os
import pathlib
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from tutti._project.ignore import IgnoreRules
from tutti._project.lock import script_metadata
from tutti._project.project_file import ProjectSettings, has_project_file, read_project
from tutti._values.names import module_of_file
from tutti.errors import TuttiError

# A copy of config/bundle_exclusions.json.
_EXCLUSIONS = json.loads(pathlib.Path(__file__).with_name("bundle_exclusions.json").read_bytes())
_GENERATED = IgnoreRules().extended(
    "", _EXCLUSIONS["generated"] + _EXCLUSIONS["generated_in_python_projects"]
)
_PRIVATE = IgnoreRules().extended("", _EXCLUSIONS["credentials"])
_SENSITIVE = _PRIVATE.extended("", _EXCLUSIONS["sensitive"])
# Tutti reads these, on a node too, so they need not be tracked.
SETTINGS_FILES = frozenset(_EXCLUSIONS["settings"])


def may_hold_credentials(name: str) -> bool:
    """Whether the name of the file, or of one of its directories, suggests credentials."""
    path = pathlib.PurePosixPath("/", name.lower())
    return _SENSITIVE.ignores(str(path), False) or any(
        _SENSITIVE.ignores(str(parent), True) for parent in path.parents
    )


def repository_ancestors(directory: str) -> Iterator[str]:
    """The directory and those above it, up to the top of its repository."""
    while True:
        yield directory
        if os.path.exists(os.path.join(directory, ".git")) or directory == os.path.dirname(
            directory
        ):
            return
        directory = os.path.dirname(directory)


def find_project(directory: str) -> ProjectSettings | None:
    """Returns the settings of the nearest project file at or above the directory, as the CLI finds
    it.
    """
    candidates = pathlib.Path(os.path.abspath(directory), "tutti.yaml").parents
    return next(
        (
            read_project(above / "tutti.yaml")
            for above in candidates
            if has_project_file(str(above))
        ),
        None,
    )


def find_root(path: str) -> str:
    """Returns the root of the project that a Python file belongs to.

    That is the nearest directory with a pyproject.toml, or else with a project file. Without
    either, and for a script with inline metadata, it is the directory from which the file is
    imported.
    """
    directory = module_of_file(path)[0]
    return directory if script_metadata(path) is not None else root_above(directory)


def root_above(directory: str) -> str:
    ancestors = list(repository_ancestors(directory))
    roots = [above for above in ancestors if os.path.isfile(os.path.join(above, "pyproject.toml"))]
    return next(iter(roots or filter(has_project_file, ancestors)), directory)


def import_directories(root: str, path: str) -> list[str]:
    return [
        directory
        for directory in dict.fromkeys([module_of_file(path)[0], root, os.path.join(root, "src")])
        if os.path.isdir(directory)
    ]


class _Rules(NamedTuple):
    """The rules so far from .gitignore files (`git`) and from .tuttiignore files (`own`)."""

    git: IgnoreRules = IgnoreRules()
    own: IgnoreRules = IgnoreRules()


def _lines(directory: str, name: str) -> list[str]:
    if not os.path.isfile(path := os.path.join(directory, name)):
        return []
    data = pathlib.Path(path).read_bytes().removeprefix(codecs.BOM_UTF8)
    # PowerShell writes UTF-16. No rule would match, so the files that it lists would be uploaded.
    if name == ".tuttiignore" and b"\0" in data:
        raise TuttiError(f"cannot read {path}: it is not UTF-8 text; save it as UTF-8")
    # As in Git, rules match the bytes of names, whatever the locale. On Windows, os.fsdecode would
    # fail for a comment that is not UTF-8.
    encoding = sys.getfilesystemencoding()
    return [line.decode(encoding, "surrogateescape") for line in data.splitlines()]


def _with_ignore_files(rules: _Rules, directory: str) -> _Rules:
    return _Rules(
        rules.git.extended(directory, _lines(directory, ".gitignore")),
        rules.own.extended(directory, _lines(directory, ".tuttiignore")),
    )


def _outer_rules(root: str, project: str) -> _Rules:
    """Returns the rules of the ignore files above the root: those of the repository around it, or
    else the .tuttiignore files up to `project`.
    """
    _, *above = ancestors = list(repository_ancestors(root))
    is_in_repository = os.path.exists(os.path.join(ancestors[-1], ".git"))
    if not is_in_repository:
        above = above[: above.index(project) + 1] if project in above else []
    rules = _Rules()
    for directory in reversed(above):
        rules = _with_ignore_files(rules, directory)
    return rules if is_in_repository else _Rules(own=rules.own)


def _local_rules(root: str) -> IgnoreRules:
    """Returns the rules in .git/info/exclude. Any rule of a .gitignore file overrides them."""
    *_, top = repository_ancestors(root)
    return IgnoreRules().extended(top, _lines(top, ".git/info/exclude"))


def _is_generated(path: str, is_directory: bool) -> bool:
    """A cache, a virtual or conda environment, or the data directory of a Tutti node."""
    return _GENERATED.ignores(path, is_directory) or (
        is_directory
        and any(
            all(os.path.exists(os.path.join(path, name)) for name in names)
            for names in _EXCLUSIONS["installation_markers"]
        )
    )


@dataclass
class ProjectFiles:
    included: list[str] = field(default_factory=list)
    # Possible credentials, and what only .git/info/exclude names.
    left_out: list[str] = field(default_factory=list)
    # Files and directories, except generated ones.
    git_ignored: list[str] = field(default_factory=list)
    empty_directories: list[str] = field(default_factory=list)  # Without an included file.
    chosen: list[str] = field(default_factory=list)  # Included by a `!` rule of .tuttiignore.
    # For these two, see tutti._project.file_selection.
    untracked: list[str] = field(default_factory=list)
    undecided: list[str] = field(default_factory=list)


def list_files(
    root: str, private: Iterable[str] = (), only_code: bool = False, project: str = ""
) -> ProjectFiles:
    """Lists the files of the project, and what is left out. `private` are further patterns of files
    with credentials. `project` is the root of the project, if `root` is only a part of it.

    Links to files are followed. So are links to directories, unless that would be a cycle.
    """
    files = ProjectFiles()
    local, credentials = _local_rules(root), _PRIVATE.extended(root, list(private))

    def visit(
        directory: str, rules: _Rules, enclosing: tuple[str, ...], is_all_chosen: bool
    ) -> None:
        """`enclosing` has the real paths of the directories around this one. `is_all_chosen` says
        that a `!` rule has chosen one of them.
        """
        rules = _with_ignore_files(rules, directory)
        count, names = len(files.included), sorted(os.listdir(directory))
        for name in names:
            path = os.path.join(directory, name)
            is_directory = os.path.isdir(path)
            if only_code and not (
                os.access(path, os.R_OK) and (is_directory or name.endswith(".py"))
            ):
                continue
            own = rules.own.last_match(path, is_directory)
            rule = own or rules.git.last_match(path, is_directory)
            is_named = own is not None and own.is_name
            # Skip what is ignored, and what is generated unless a rule names it. A broad rule such
            # as `!*/` does not ask for the virtual environment.
            if (rule and not rule.is_negated) or (
                not is_named and _is_generated(path, is_directory)
            ):
                files.git_ignored += [] if own or _is_generated(path, is_directory) else [path]
                continue
            # Only a chosen entry overrides the patterns of credentials, so `!*/` does not include
            # `.ssh`.
            is_chosen = is_named or (own is not None and not is_directory)
            if (not rule and local.ignores(path, is_directory)) or (
                not is_chosen and credentials.ignores(path, is_directory)
            ):
                files.left_out.append(path)
                continue
            if os.path.isfile(path):
                files.included.append(path)
                files.chosen += [path] if is_chosen or is_all_chosen else []
            elif is_directory:
                target = os.path.realpath(path)
                if not any(os.path.commonpath([target, listed]) == target for listed in enclosing):
                    visit(path, rules, (*enclosing, target), is_chosen or is_all_chosen)
        # A directory with only `__pycache__` is the remnant of a deleted package, and is not
        # recreated.
        if len(files.included) == count and names != ["__pycache__"]:
            files.empty_directories.append(directory)

    outer = _outer_rules(root, project)
    matches = (outer.own.last_match(above, True) for above in repository_ancestors(root))
    is_root_chosen = any(rule and rule.is_negated and rule.is_name for rule in matches)
    visit(root, outer, (os.path.realpath(root),), is_root_chosen)
    return files
