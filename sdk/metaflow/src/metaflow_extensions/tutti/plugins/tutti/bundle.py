"""Packs Metaflow's code package, and the settings with which `task.py` runs it, as a Tutti bundle."""

from __future__ import annotations

import io
import json
import os
import pathlib
import sys
import tarfile
from typing import Any

from metaflow import metaflow_config
from metaflow.decorators import flow_decorators
from metaflow.package import MetaflowPackage
from metaflow.plugins.datastores.local_storage import LocalStorage
from metaflow.user_configs.config_options import ConfigInput
from metaflow.util import get_username

from tutti._project.bundle import LIBRARY_DIRECTORY, Bundle, build_bundle
from tutti._project.layout import find_root
from tutti._project.lock import LOCK_NAME, export_lock

from .steps import BOOTSTRAP_MODULE, Json, retry_counts

# Everyone who can view the workflow can download the bundle, so no setting that holds a credential is in this list.
_FORWARDED_SETTINGS = ("DATASTORE_SYSROOT_S3", "DATASTORE_SYSROOT_AZURE", "DATASTORE_SYSROOT_GS", "DATATOOLS_S3ROOT", "DATATOOLS_AZUREROOT",
                       "DATATOOLS_GSROOT", "CARD_S3ROOT", "CARD_AZUREROOT", "CARD_GSROOT", "S3_ENDPOINT_URL", "SERVICE_URL",
                       "AZURE_STORAGE_BLOB_SERVICE_ENDPOINT", "DEFAULT_SECRETS_BACKEND_TYPE", "DEFAULT_SECRETS_ROLE",
                       "AWS_SECRETS_MANAGER_DEFAULT_REGION", "GCP_SECRET_MANAGER_PREFIX", "AZURE_KEY_VAULT_PREFIX", "S3_SERVER_SIDE_ENCRYPTION")


def project_lock() -> bytes | None:
    flow_file = os.path.abspath(sys.argv[0])
    return export_lock(find_root(flow_file), flow_file)


def _common_options(state: Any) -> list[str]:
    options = ["--quiet", "--no-pylint", f"--metadata={state.metadata.TYPE}", f"--environment={state.environment.TYPE}",
               f"--datastore={state.flow_datastore.TYPE}", f"--datastore-root={state.flow_datastore.datastore_root}",
               f"--event-logger={state.event_logger.TYPE}", f"--monitor={state.monitor.TYPE}"]
    for decorator in flow_decorators(state.flow):
        options += [f"--{name}" if value is True else f"--{name}={value}" for name, value in decorator.get_top_level_options() if value]
    return options


def _step_settings(graph: Any, node: Any) -> Json:
    user_retries, retries = retry_counts(node)
    return {"user_retries": user_retries, "attempts": retries + 1,
            "foreach_step": next((name for name in node.in_funcs if graph[name].type == "foreach"), None),
            "has_cards": any(decorator.name == "card" for decorator in node.decorators),
            "options": [f"--with={decorator.make_decorator_spec()}" for decorator in node.decorators
                        if not decorator.statically_defined and decorator.inserted_by is None]}


def _variables(state: Any, package: Any, production_token: str) -> dict[str, str]:
    code_url, code_sha = state.flow_datastore.save_data([package.blob], len_hint=1)[0]
    settings = {"DEFAULT_SECRETS_BACKEND_TYPE": "tutti", "USER": "tutti", "OWNER": get_username(), "RUNTIME_NAME": "tutti",
                "PRODUCTION_TOKEN": production_token, "DEFAULT_DATASTORE": state.flow_datastore.TYPE, "DEFAULT_METADATA": state.metadata.TYPE,
                "CODE_URL": code_url, "CODE_SHA": code_sha, "CODE_DS": state.flow_datastore.TYPE, "CODE_METADATA": package.package_metadata}
    # The default is the directory in which Metaflow was imported, but a warm parent imports it once for many tasks.
    settings["ARTIFACT_LOCALROOT"] = "."
    if "local" in (state.flow_datastore.TYPE, state.metadata.TYPE):
        root = os.path.abspath(LocalStorage.datastore_root or LocalStorage.get_datastore_root_from_config(state.echo))
        settings["DATASTORE_SYSROOT_LOCAL"] = os.path.dirname(root)
    configs = {parameter.name: ConfigInput.make_key_name(parameter.name) for _, parameter in state.flow._get_parameters()
               if parameter.IS_CONFIG_PARAMETER}
    if configs:
        settings["FLOW_CONFIG_VALUE"] = json.dumps(configs)
    settings |= {name: value for name in _FORWARDED_SETTINGS if (value := getattr(metaflow_config, name, None))}
    return {f"METAFLOW_{name}": value for name, value in settings.items()}


def build(state: Any, settings: Json, production_token: str, lock: bytes | None) -> Bundle:
    """`state` is the object that Metaflow passes to its commands."""
    package = MetaflowPackage(state.flow, state.environment, state.echo, suffixes=state.package_suffixes)
    with tarfile.open(fileobj=io.BytesIO(package.blob)) as archive:
        files = {os.path.normpath(member.name): file.read() for member in archive if (file := archive.extractfile(member))}
    settings = settings | {"flow_name": state.flow.name, "flow_file": os.path.basename(sys.argv[0]), "options": _common_options(state),
                           "variables": _variables(state, package, production_token),
                           "steps": {node.name: _step_settings(state.graph, node) for node in state.graph}}
    files[".tutti/metaflow.json"] = json.dumps(settings).encode()
    files[f"{LIBRARY_DIRECTORY}/{BOOTSTRAP_MODULE}.py"] = pathlib.Path(__file__).with_name("bootstrap.py").read_bytes()
    files.pop(LOCK_NAME, None)
    return build_bundle(os.getcwd(), [], files | ({LOCK_NAME: lock} if lock else {}), whole_project=False)
