"""Finds or fetches the directory of a dbt project.

A project from a repository or a bundle gets a temporary copy, where `dbt deps` can write. A relative
path in its profile then leads into that copy, so the step reports what dbt has written there.
"""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import stat
from collections.abc import Mapping
from typing import Any

from tutti._data.errors import DataError
from tutti._data.programs import exit_text, find_path, find_program, run_program
from tutti._files.changes import listed
from tutti._runtime.run_warnings import warn
from tutti._values import project_directory
from tutti._values.store import file_states

# The copy is one level below this directory, so that `../shop.duckdb` is also inside it.
_COPY_PARENT = "copy"
# Such as dbt's `.user.yml`, a wrapper's `.venv`, and the bytecode of a plugin.
_TOOL_FILE = re.compile(r"/(\.|__pycache__/)")


def prepare_project(settings: Mapping[str, Any], scratch: str) -> str:
    """Returns the project's directory. A copy is placed in `scratch`."""
    copy = os.path.join(scratch, _COPY_PARENT, "source")
    if "git_repo" in settings:
        _clone(settings, copy)
        project = os.path.normpath(os.path.join(copy, settings["project"].lstrip("/")))
        if not os.path.isfile(os.path.join(project, "dbt_project.yml")):
            raise DataError(
                f"dbt.project: the repository has no dbt_project.yml in {settings['project']}"
            )
    else:
        project = os.path.dirname(
            find_path(os.path.join(settings["project"], "dbt_project.yml"), "dbt.project")
        )
        bundle = os.environ.get("TUTTI_BUNDLE")
        if bundle and is_inside(project, bundle):
            _copy_writable(bundle, copy)
            project = os.path.normpath(os.path.join(copy, os.path.relpath(project, bundle)))
    return project


def is_inside(path: str, directory: str) -> bool:
    return os.path.commonpath([path, os.path.abspath(directory)]) == os.path.abspath(directory)


def needs_packages(project: str, scratch: str) -> bool:
    """Whether the step has to run `dbt deps`. It leaves a project alone that is installed on the node."""
    own_directories = filter(None, (scratch, project_directory.of_step()))
    names = os.listdir(project) if any(is_inside(project, own) for own in own_directories) else []
    return "dbt_packages" not in names and ("packages.yml" in names or "dependencies.yml" in names)


def files_of_copy(scratch: str) -> dict[str, tuple[int, int]]:
    """The size and modification time of each file, by path. Empty if the project was not copied."""
    return file_states(os.path.join(scratch, _COPY_PARENT))


def warn_about_lost_files(
    settings: Mapping[str, Any], project: str, scratch: str, before: Mapping[str, tuple[int, int]]
) -> None:
    """Names the files that dbt has written into the copy since `files_of_copy` returned `before`."""
    written = [
        os.path.relpath(path, project)
        for path, state in files_of_copy(scratch).items()
        if before.get(path) != state and not _TOOL_FILE.search(path.removeprefix(scratch))
    ]
    if not written:
        return
    hint = "" if "git_repo" in settings else f". {project_directory.IN_PLACE_HINT}"
    # A throwaway database may be intended, as in CI. This reason never fails a step.
    warn(
        "files_overwritten",
        f"dbt has written {listed(written)} only in a temporary copy of the project, which is deleted with the "
        f"step. To keep the result, use an absolute path in profiles.yml or in the model{hint}",
    )


def variables_text(project: str) -> str:
    """The section `vars` of the project file, which dbt's manifest does not contain."""
    text = pathlib.Path(project, "dbt_project.yml").read_text(
        encoding="utf-8-sig", errors="replace"
    )
    return "".join(re.findall(r"^vars\s*:.*?(?=^[^\s#]|\Z)", text, re.MULTILINE | re.DOTALL))


def _copy_writable(source: str, destination: str) -> None:
    shutil.copytree(source, destination, symlinks=True, copy_function=shutil.copyfile)
    for directory, _, _ in os.walk(destination):
        os.chmod(directory, stat.S_IRWXU)


def _clone(settings: Mapping[str, Any], destination: str) -> None:
    git = find_program("git", "install it to use dbt.git_repo")
    commit = settings.get("git_commit")
    if commit and commit.startswith("-"):
        raise DataError("dbt.git_commit must not start with a dash")
    options = [
        *([f"--branch={settings['git_branch']}"] if settings.get("git_branch") else []),
        *([] if commit else ["--depth=1"]),
    ]
    commands = [["clone", "--quiet", *options, "--", settings["git_repo"], destination]]
    if commit:
        commands.append(["-C", destination, "checkout", "--quiet", "--detach", commit, "--"])
    for arguments in commands:
        lines: list[str] = []
        if code := run_program(
            [git, *arguments], env={"GIT_TERMINAL_PROMPT": "0"}, on_line=lines.append
        ):
            raise DataError(
                f"git {exit_text(code)}: {' '.join(lines[-5:])[:1000]}",
                retryable=arguments[0] == "clone",
            )
