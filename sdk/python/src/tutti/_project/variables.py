"""tutti-env.toml lists the secrets that all steps of a project get. Unlike .env it is committed, so
every push gives the same steps.

`tutti secret import` stores the values of a .env file on the server, and appends their names here.
`with_project_secrets` adds the entries to each step of a workflow. `looks_confidential` chooses
which values are masked in logs and outputs. The user can change that choice in the file.
"""

from __future__ import annotations

import contextlib
import copy
import os
import pathlib
import re
from collections.abc import Mapping
from typing import Any

from tutti._api.workflow import DeclaredWorkflow
from tutti._project.env_file import parse_env_file
from tutti._project.layout import find_project, repository_ancestors
from tutti._project.project_file import has_project_file
from tutti._project.settings import source_file
from tutti._project.text_files import read_text
from tutti._project.workspace import parse_toml
from tutti.errors import TuttiError

VARIABLES_FILE = "tutti-env.toml"
VARIABLES_MAX = 100  # A step can have 128 secrets, including its own.
MASKED_BYTES_MIN = 4
References = dict[str, dict[str, Any]]  # The field `secrets` of a step.

_HEADER = "# The secrets that the steps of Python workflows and DAGs get as variables. Commit this file: it has no values.\n"
_OF_THIS_MACHINE = re.compile(r"(TUTTI|MAESTRO)_.*|PATH|HOME|PYTHONPATH|PYTHONHOME|VIRTUAL_ENV")
_CREDENTIAL_NAME = re.compile(
    r"PASS|PWD|SECRET|CRED|PRIVATE|WEBHOOK|COOKIE|BEARER|AUTHORIZATION|(TOKEN|KEYS?)(?![A-Z])|"
    r"(?<![A-Z])(AUTH|DSN|JWT|PAT|PIN|PW|SALT|SAS)(?![A-Z])"
)
# A URL with a login, a query, a connection string, JSON, several lines, or a long word that looks random.
_CREDENTIAL_VALUE = re.compile(r"[:/].*@|[={\n]|(?=[A-Za-z]*\d)[A-Za-z\d]{12}|[A-Za-z]{20}")
# The default passwords of these systems are also parts of ordinary paths and URLs.
_PUBLIC_VALUES = ("true", "false", "airflow", "postgres", "mysql")


def reason_to_skip(name: str) -> str:
    """Returns why steps must not get this variable from a .env file, or "" if they may."""
    if not re.fullmatch(r"[A-Za-z_]\w{0,99}", name, re.ASCII):
        return "the name of a step's variable has only letters, digits and _"
    return "it configures this machine or Tutti" if _OF_THIS_MACHINE.fullmatch(name) else ""


def looks_confidential(name: str, value: str) -> bool:
    """Whether the value should be masked. Masking every value would fail each step whose result
    contains an ordinary setting such as `prod`.
    """
    return value.lower() not in _PUBLIC_VALUES and bool(
        _CREDENTIAL_NAME.search(name.upper()) or _CREDENTIAL_VALUE.search(value)
    )


def _existing_file(directory: str) -> str | None:
    """Returns the nearest tutti-env.toml at or above the directory, within its project."""
    for above in repository_ancestors(directory):
        if os.path.isfile(path := os.path.join(above, VARIABLES_FILE)):
            return path
        if has_project_file(above):
            break
    return None


def variables_file_for(env_file: str) -> str:
    """Returns the tutti-env.toml that should list the secrets of a .env file.

    That is in the project around the .env file, or else in the project around the current
    directory, or else beside the .env file.
    """
    beside = os.path.dirname(os.path.abspath(env_file))
    for directory in (beside, os.getcwd()):
        roots = (
            above
            for above in repository_ancestors(directory)
            if has_project_file(above)
            or any(
                os.path.exists(os.path.join(above, name))
                for name in (VARIABLES_FILE, "pyproject.toml", ".git")
            )
        )
        if root := next(roots, None):
            return _existing_file(root) or os.path.join(root, VARIABLES_FILE)
    return os.path.join(beside, VARIABLES_FILE)


def default_prefix(path: str, listed: References) -> str:
    """Returns the prefix for the names of new secrets: that of the last listed entry, or else the
    name of the project, or else the name of its directory.
    """
    if listed and (prefix := str([*listed.values()][-1]["secret"]).rpartition("/")[0]):
        return prefix
    project = find_project(directory := os.path.dirname(path))
    return (
        project.name
        if project
        else re.sub(r"[^a-z0-9_]+", "-", os.path.basename(directory).lower()).strip("-") or "env"
    )


def read_references(path: str) -> References:
    return checked_references(
        parse_toml(read_text(path), path) if os.path.exists(path) else {}, path
    )


def project_references(directory: str) -> References:
    return read_references(path) if (path := _existing_file(directory)) else {}


def checked_references(entries: dict[str, Any], path: str) -> References:
    for name, entry in entries.items():
        if (
            not isinstance(entry, dict)
            or not isinstance(entry.get("secret"), str)
            or entry.keys() - {"secret", "as", "prefix", "mask"}
        ):
            raise TuttiError(
                f'{path}: write {name} = {{secret = "NAME"}}, optionally with the keys mask, as and prefix'
            )
    return entries


def with_project_secrets(workflow: DeclaredWorkflow) -> DeclaredWorkflow:
    """Adds the internal step option `project_secrets`. Unlike a default for `secrets`, it is merged with the secrets of a step."""
    source = source_file(workflow.function)
    if not (path := _existing_file(os.path.dirname(source) if source else os.getcwd())):
        return workflow
    completed = copy.copy(workflow)
    defaults: Any = {
        **workflow.settings.get("step_defaults", {}),
        "project_secrets": read_references(path),
    }
    completed.settings = workflow.settings | {"step_defaults": defaults}
    return completed


def find_env_file(directory: str) -> pathlib.Path | None:
    """Returns the nearest .env file at or above the directory, which is the one that `load_dotenv`
    finds.
    """
    return next(
        (
            file
            for above in pathlib.Path(directory, ".env").parents
            if (file := above / ".env").is_file()
        ),
        None,
    )


def env_file_values(directory: str) -> dict[str, str]:
    """Returns the variables of the nearest .env file that steps may get."""
    values: dict[str, str] = {}
    # A push that does not need the file must not fail for it.
    with contextlib.suppress(TuttiError, OSError):
        if file := find_env_file(directory):
            values = parse_env_file(read_text(str(file)), str(file), os.environ)
    return {name: value for name, value in values.items() if not reason_to_skip(name)}


def project_variables(directory: str) -> dict[str, bool]:
    """Returns the names in .env and tutti-env.toml, each with whether its value is confidential."""
    return {
        name: looks_confidential(name, value) for name, value in env_file_values(directory).items()
    } | {name: entry.get("mask", True) for name, entry in project_references(directory).items()}


def local_values(directory: str) -> dict[str, str]:
    """Returns this machine's value for each listed secret, by the name of the secret. As with
    `load_dotenv`, the environment takes precedence over .env.
    """
    if not (path := _existing_file(directory)):
        return {}
    values = (
        parse_env_file(read_text(str(file)), str(file), os.environ)
        if (file := find_env_file(directory))
        else {}
    )
    values |= os.environ
    return {
        entry["secret"]: values[name]
        for name, entry in read_references(path).items()
        if name in values and not entry.keys() & {"as", "prefix"}
    }


def append_references(path: str, added: Mapping[str, Mapping[str, Any]]) -> None:
    """Keeps the existing entries and comments."""
    text = read_text(path).rstrip("\n") + "\n" if os.path.exists(path) else _HEADER
    lines = "".join(
        f'{name} = {{secret = "{entry["secret"]}", mask = {str(entry["mask"]).lower()}}}\n'
        for name, entry in added.items()
    )
    # Insert before the first TOML table, because lines after it would belong to that table.
    end = table.start() if (table := re.search(r"(?m)^[ \t]*\[", text)) else len(text)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text[:end] + lines + text[end:])
