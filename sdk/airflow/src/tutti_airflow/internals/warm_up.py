"""Fills Airflow's caches in a warm parent. No DAG file or plugin of the user is imported: its top level must run for each task."""

from __future__ import annotations

import contextlib
import importlib
import os

from airflow import settings
from airflow.sdk import plugins_manager, task
from airflow.sdk.listener import get_listener_manager

_MODULES = ("airflow.providers.standard.operators.bash", "airflow.providers.standard.operators.empty", "tutti._values.handler")


def warm_up() -> None:
    for name in _MODULES:
        with contextlib.suppress(ImportError):
            importlib.import_module(name)
    task.python(warm_up)
    if not os.path.isdir(settings.PLUGINS_FOLDER):
        get_listener_manager()
        plugins_manager.integrate_macros_plugins()
