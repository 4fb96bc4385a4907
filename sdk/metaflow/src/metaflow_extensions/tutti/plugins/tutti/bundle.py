"""Packs Metaflow's code package, and the settings with which `task.py` runs it, as a Tutti bundle.

A task must call Metaflow as the user would have: with the same datastore, metadata service, options
and decorators. The node has none of the user's configuration, so `build` records these in
`.tutti/metaflow.json`. Only the settings in an explicit list are copied. For those that may hold a
credential, `create` tells the user to pass a secret.

The code package is also saved in Metaflow's datastore, where Metaflow's client looks for it.
"""

from __future__ import annotations

import io
import json
import os
import pathlib
import posixpath
import re
import sys
import tarfile
from collections.abc import Iterator
from typing import Any

from metaflow.decorators import flow_decorators
from metaflow.exception import MetaflowException
from metaflow.metaflow_config_funcs import config_values
from metaflow.package import MetaflowPackage
from metaflow.plugins.datastores.local_storage import LocalStorage
from metaflow.user_configs.config_options import ConfigInput
from metaflow.util import get_username

from tutti._project.bundle import LIBRARY_DIRECTORY, Bundle, build_bundle
from tutti._project.file_selection import Modules, select_files
from tutti._project.layout import find_root
from tutti._project.lock import LOCK_NAME, export_lock
from tutti._project.tracking import Tracking, summarized

from . import compute
from .steps import BOOTSTRAP_MODULE, Json, retry_counts

# Everyone who can view the workflow can download the bundle, so no setting that holds a credential is in this list.
_FORWARDED_SETTINGS = (
    "DATASTORE_SYSROOT_S3",
    "DATASTORE_SYSROOT_AZURE",
    "DATASTORE_SYSROOT_GS",
    "DATATOOLS_S3ROOT",
    "DATATOOLS_AZUREROOT",
    "DATATOOLS_GSROOT",
    "CARD_S3ROOT",
    "CARD_AZUREROOT",
    "CARD_GSROOT",
    "S3_ENDPOINT_URL",
    "SERVICE_URL",
    "AZURE_STORAGE_BLOB_SERVICE_ENDPOINT",
    "DEFAULT_SECRETS_BACKEND_TYPE",
    "DEFAULT_SECRETS_ROLE",
    "AWS_SECRETS_MANAGER_DEFAULT_REGION",
    "GCP_SECRET_MANAGER_PREFIX",
    "AZURE_KEY_VAULT_PREFIX",
    "S3_SERVER_SIDE_ENCRYPTION",
    "S3_RETRY_COUNT",
    "S3_TRANSIENT_RETRY_COUNT",
    "SERVICE_RETRY_COUNT",
    "DATATOOLS_SUFFIX",
    "NAMESPACED_EVENTS_PREFIX",
    "INCLUDE_FOREACH_STACK",
    "MAXIMUM_FOREACH_VALUE_CHARS",
)
_FORWARDED_PREFIXES = ("CONDA_", "DEBUG_")
# Tasks use these too, but they can hold a credential or a path on this machine.
_PRIVATE_SETTINGS = (
    "SERVICE_AUTH_KEY",
    "SERVICE_HEADERS",
    "DATATOOLS_CLIENT_PARAMS",
    "DATATOOLS_SESSION_VARS",
    "S3_VERIFY_CERTIFICATE",
    "AWS_SECRETS_MANAGER_DEFAULT_ROLE",
)


class _SelectedPackage(MetaflowPackage):  # type: ignore[misc]
    """Of the files that Metaflow takes from the flow's directory by their suffix, it has those that
    any bundle would have. Outside Git, the suffix counts as naming them.
    """

    def __init__(self, state: Any) -> None:
        flow_file = os.path.abspath(sys.argv[0])
        self._directory = os.path.join(os.path.dirname(flow_file), "")
        loaded = {getattr(module, "__file__", None) or "" for module in list(sys.modules.values())}
        sources = {flow_file, *(file for file in loaded if file.startswith(self._directory))}
        root = os.path.dirname(flow_file)
        self._modules = Modules(sources, [root, *sys.path], [root])
        listed = select_files(root, Tracking(), self._modules, project=find_root(flow_file))
        self._included = set(listed.included)
        self.left_out: set[str] = set()
        # This starts the thread that packs the files.
        super().__init__(state.flow, state.environment, state.echo, suffixes=state.package_suffixes)

    def _user_code_tuples(self) -> Iterator[tuple[str, str]]:
        for path, name in super()._user_code_tuples():
            if (
                path in self._included
                or path in self._modules
                or name in getattr(self, "_user_content_from_addl", ())  # A decorator names it.
                or not path.startswith(self._directory)
            ):
                yield path, name
            else:
                self.left_out.add(name)


def _configured_settings() -> dict[str, str]:
    """Those that differ from Metaflow's defaults."""
    return {name.removeprefix("METAFLOW_"): value for name, value in config_values()}


def withheld_variables() -> list[str]:
    return [f"METAFLOW_{name}" for name in _configured_settings() if name in _PRIVATE_SETTINGS]


def project_lock() -> bytes | None:
    flow_file = os.path.abspath(sys.argv[0])
    return export_lock(find_root(flow_file), flow_file)


def _common_options(state: Any) -> list[str]:
    options = [
        "--quiet",
        "--no-pylint",
        f"--metadata={state.metadata.TYPE}",
        f"--environment={state.environment.TYPE}",
        f"--datastore={state.flow_datastore.TYPE}",
        f"--datastore-root={state.flow_datastore.datastore_root}",
        f"--event-logger={state.event_logger.TYPE}",
        f"--monitor={state.monitor.TYPE}",
    ]
    for decorator in flow_decorators(state.flow):
        options += [
            f"--{name}" if value is True else f"--{name}={value}"
            for name, value in decorator.get_top_level_options()
            if value
        ]
    return options


def _environment_id(state: Any, step_name: str) -> str | None:
    """Returns the ID of the `@conda` or `@pypi` environment that a task installs from a remote
    datastore, or None if it installs none.
    """
    if state.environment.TYPE == "local" or state.flow_datastore.TYPE == "local":
        return None
    environment = state.environment.get_environment(
        next(step for step in state.flow if step.name == step_name)
    )
    if environment and tuple(map(int, re.findall(r"\d+", environment["conda"]["python"])[:2])) < (
        3,
        10,
    ):
        raise MetaflowException(
            f"The step *{step_name}* asks for Python {environment['conda']['python']}, but Tutti needs 3.10 or newer."
        )
    return str(environment["id_"]) if environment else None


def _step_settings(state: Any, node: Any) -> Json:
    """Returns what `task.py` needs to know about one step. `options` repeats the decorators that
    were given on the command line, because the flow's file does not have them.
    """
    graph, (user_retries, retries) = state.graph, retry_counts(node)
    return {
        "user_retries": user_retries,
        "retries": retries,
        "environment_id": _environment_id(state, node.name),
        "foreach_step": next(
            (name for name in node.in_funcs if graph[name].type == "foreach"), None
        ),
        "has_cards": any(decorator.name == "card" for decorator in node.decorators),
        "options": [
            f"--with={decorator.make_decorator_spec()}"
            for decorator in node.decorators
            if not decorator.statically_defined
            and decorator.inserted_by is None
            and decorator.name not in compute.REMOTE_DECORATORS
        ],
    }


def _variables(state: Any, package: Any, production_token: str) -> dict[str, str]:
    """Returns the environment variables that configure Metaflow in a task. It also saves the code
    package in the datastore, to learn its URL.
    """
    code_url, code_sha = state.flow_datastore.save_data([package.blob], len_hint=1)[0]
    settings = {
        "DEFAULT_SECRETS_BACKEND_TYPE": "tutti",
        "USER": "tutti",
        "OWNER": get_username(),
        "RUNTIME_NAME": "tutti",
        "PRODUCTION_TOKEN": production_token,
        "DEFAULT_DATASTORE": state.flow_datastore.TYPE,
        "DEFAULT_METADATA": state.metadata.TYPE,
        "CODE_URL": code_url,
        "CODE_SHA": code_sha,
        "CODE_DS": state.flow_datastore.TYPE,
        "CODE_METADATA": package.package_metadata,
    }
    # The default is the directory in which Metaflow was imported, but a warm parent imports it once for many tasks.
    settings["ARTIFACT_LOCALROOT"] = "."
    if "local" in (state.flow_datastore.TYPE, state.metadata.TYPE):
        root = os.path.abspath(
            LocalStorage.datastore_root or LocalStorage.get_datastore_root_from_config(state.echo)
        )
        settings["DATASTORE_SYSROOT_LOCAL"] = os.path.dirname(root)
    configs = {
        parameter.name: ConfigInput.make_key_name(parameter.name)
        for _, parameter in state.flow._get_parameters()
        if parameter.IS_CONFIG_PARAMETER
    }
    if configs:
        settings["FLOW_CONFIG_VALUE"] = json.dumps(configs)
    settings |= {
        name: value
        for name, value in _configured_settings().items()
        if value and (name in _FORWARDED_SETTINGS or name.startswith(_FORWARDED_PREFIXES))
    }
    return {f"METAFLOW_{name}": value for name, value in settings.items()}


def build(state: Any, settings: Json, production_token: str, lock: bytes | None) -> Bundle:
    """`state` is the object that Metaflow passes to its commands."""
    steps = {node.name: _step_settings(state, node) for node in state.graph}
    compute.skip_client_checks(state.flow)
    package = _SelectedPackage(state)
    with tarfile.open(fileobj=io.BytesIO(package.blob)) as archive:
        files = {
            posixpath.normpath(member.name): file.read()
            for member in archive
            if (file := archive.extractfile(member))
        }
    if package.left_out:
        state.echo(
            f"The code package lacks {summarized(package.left_out)}, which are untracked or ignored, or may hold "
            "credentials. To include one, add the line !NAME to .tuttiignore.",
            indent=True,
        )
    settings = settings | {
        "flow_name": state.flow.name,
        "flow_file": os.path.basename(sys.argv[0]),
        "options": _common_options(state),
        "variables": _variables(state, package, production_token),
        "steps": steps,
        "datastore": {
            "type": state.flow_datastore.TYPE,
            "root": state.flow_datastore.datastore_root,
        },
        "required_modules": ["requests", *(["boto3"] if state.flow_datastore.TYPE == "s3" else [])],
    }
    files[".tutti/metaflow.json"] = json.dumps(settings).encode()
    files[f"{LIBRARY_DIRECTORY}/{BOOTSTRAP_MODULE}.py"] = (
        pathlib.Path(__file__).with_name("bootstrap.py").read_bytes()
    )
    files.pop(LOCK_NAME, None)
    return build_bundle(
        os.getcwd(), [], files | ({LOCK_NAME: lock} if lock else {}), whole_project=False
    )
