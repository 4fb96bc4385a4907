"""Explains why a step lacks a file that a plain call finds."""

from __future__ import annotations

import os
import re
import sys
import traceback

from tutti._values import project_directory
from tutti._values.project_copy import ProjectCopy
from tutti._values.project_directory import IN_PLACE_HINT, is_below


def explain_missing_file(error: Exception) -> None:
    if project_directory.of_step() or not (bundle := os.environ.get("TUTTI_BUNDLE")):
        return
    if (project := ProjectCopy.current) and re.search(
        r"(?i)git ?repo|rev-parse", "".join(traceback.format_exception_only(error))
    ):
        print(
            "a step's copy of the project has no .git. Find the root relative to Path(__file__), and pass a commit as an "
            f"argument. {IN_PLACE_HINT}",
            file=sys.stderr,
        )
    if not isinstance(error, FileNotFoundError):
        return
    name = error.filename if isinstance(error.filename, str) else "."
    if not (cause := _cause(name, project, bundle)):
        return
    if error.strerror:
        error.strerror = f"{error.strerror}. {cause}. {IN_PLACE_HINT}"
    else:
        error.args = (f"{error}. {cause}. {IN_PLACE_HINT}",)


def _cause(name: str, project: ProjectCopy | None, bundle: str) -> str:
    """Says why the step lacks the file, and what to do. That depends on where the path leads."""
    # The parent of the working directory is where `Path(__file__).parents[1]` leads.
    attempt = os.path.dirname(os.path.realpath(os.environ["TUTTI_WORK_DIR"]))
    is_near = is_below(path := os.path.abspath(name), attempt) or is_below(path, bundle)
    if not project:
        cause = "The step starts in an empty directory. Set python.copy_bundle to true, or open the file relative to Path(__file__).parent"
        return cause if is_near else ""
    start = f"The step starts in {project.start_name or 'the root'} of a copy of the project"
    if is_below(path, project.root) or is_below(path, bundle):
        return (
            f"{start}. A push leaves out ignored files and those that Git does not track. To include one, run "
            "`git add NAME`, or add !NAME to .tuttiignore"
        )
    if not project.has_files:  # The step has chosen its own working directory.
        return ""
    if is_near or not os.path.isabs(name):
        return (
            "The path leads out of the project, so a push does not upload the file. Move it into the project, or put the "
            "project's pyproject.toml, which may be empty, in a directory that contains both the file and the workflow"
        )
    return f"{start}, and not in your directory. For a file of the project, use a relative path"
