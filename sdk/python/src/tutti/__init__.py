"""Write Tutti workflows as Python functions. See docs/guide/python.md."""

from __future__ import annotations

import importlib

__version__ = "0.7.0.dev0"

# Every step imports this package, so a name loads its module only when it is used.
_EXPORTS = {
    "ActionPlan": "client.plans",
    "Approval": "steps.approval",
    "AsyncClient": "client.async_client",
    "AsyncRun": "client.async_client",
    "CallFailed": "errors",
    "Client": "client.sync_client",
    "Context": "_api.context",
    "CopyResult": "steps.copy",
    "DbtResult": "steps.dbt",
    "DefinitionError": "errors",
    "Fatal": "errors",
    "Future": "_api.futures",
    "HttpResponse": "steps.http",
    "Job": "_api.job",
    "ProbeResult": "client.responses",
    "PushPlan": "client.plans",
    "Reason": "client.responses",
    "Reschedule": "_api.endings",
    "Run": "client.sync_run",
    "RunFailed": "errors",
    "RunStatus": "client.responses",
    "RunWarning": "client.responses",
    "SignalEvent": "_api.signal_event",
    "Skip": "_api.endings",
    "Source": "_api.source",
    "SourceCheck": "_api.source",
    "SourceEvent": "_api.source",
    "SparkResult": "steps.spark",
    "Step": "_api.step",
    "StepOptions": "_api.options",
    "StepStatus": "client.responses",
    "Stored": "_values.stored",
    "Summary": "client.responses",
    "TuttiError": "errors",
    "Window": "_api.signals",
    "Worker": "_api.worker",
    "Workflow": "_workflow",
    "announce": "_api.signals",
    "approval": "steps.approval",
    "as_completed": "_api.futures",
    "chat": "steps.messages",
    "copy": "steps.copy",
    "current": "_api.context",
    "data_interval": "_api.control",
    "dbt": "steps.dbt",
    "each": "_api.control",
    "events": "_api.events",
    "http": "steps.http",
    "is_none": "_api.control",
    "jar": "steps.jar",
    "job": "steps.generic",
    "mail": "steps.messages",
    "notebook": "steps.notebook",
    "now": "_api.recorded",
    "previous_business_date": "_api.control",
    "random": "_api.recorded",
    "repeat": "_api.control",
    "run_date": "_api.control",
    "run_time": "_api.control",
    "savepoint": "_api.recorded",
    "serve": "workers.serve",
    "shell": "steps.shell",
    "sleep": "_api.recorded",
    "source": "_api.source",
    "sql": "steps.sql",
    "spark": "steps.spark",
    "step": "_api.step",
    "template": "steps.generic",
    "uuid": "_api.recorded",
    "wait": "_api.futures",
    "wait_for": "_api.signals",
    "webhook": "steps.messages",
    "worker": "_api.worker",
    "workflow": "_workflow",
}

TYPE_CHECKING = False
if TYPE_CHECKING:
    from tutti import errors as errors
    from tutti._api.context import Context as Context
    from tutti._api.context import current as current
    from tutti._api.control import data_interval as data_interval
    from tutti._api.control import each as each
    from tutti._api.control import is_none as is_none
    from tutti._api.control import previous_business_date as previous_business_date
    from tutti._api.control import repeat as repeat
    from tutti._api.control import run_date as run_date
    from tutti._api.control import run_time as run_time
    from tutti._api.endings import Reschedule as Reschedule
    from tutti._api.endings import Skip as Skip
    from tutti._api.events import events as events
    from tutti._api.futures import Future as Future
    from tutti._api.futures import as_completed as as_completed
    from tutti._api.futures import wait as wait
    from tutti._api.job import Job as Job
    from tutti._api.options import StepOptions as StepOptions
    from tutti._api.recorded import now as now
    from tutti._api.recorded import random as random
    from tutti._api.recorded import savepoint as savepoint
    from tutti._api.recorded import sleep as sleep
    from tutti._api.recorded import uuid as uuid
    from tutti._api.signal_event import SignalEvent as SignalEvent
    from tutti._api.signals import Window as Window
    from tutti._api.signals import announce as announce
    from tutti._api.signals import wait_for as wait_for
    from tutti._api.source import Source as Source
    from tutti._api.source import SourceCheck as SourceCheck
    from tutti._api.source import SourceEvent as SourceEvent
    from tutti._api.source import source as source
    from tutti._api.step import Step as Step
    from tutti._api.step import step as step
    from tutti._api.worker import Worker as Worker
    from tutti._api.worker import worker as worker
    from tutti._values.stored import Stored as Stored
    from tutti._workflow import Workflow as Workflow
    from tutti._workflow import workflow as workflow
    from tutti.client.async_client import AsyncClient as AsyncClient
    from tutti.client.async_client import AsyncRun as AsyncRun
    from tutti.client.plans import ActionPlan as ActionPlan
    from tutti.client.plans import PushPlan as PushPlan
    from tutti.client.responses import ProbeResult as ProbeResult
    from tutti.client.responses import Reason as Reason
    from tutti.client.responses import RunStatus as RunStatus
    from tutti.client.responses import RunWarning as RunWarning
    from tutti.client.responses import StepStatus as StepStatus
    from tutti.client.responses import Summary as Summary
    from tutti.client.sync_client import Client as Client
    from tutti.client.sync_run import Run as Run
    from tutti.errors import CallFailed as CallFailed
    from tutti.errors import DefinitionError as DefinitionError
    from tutti.errors import Fatal as Fatal
    from tutti.errors import RunFailed as RunFailed
    from tutti.errors import TuttiError as TuttiError
    from tutti.steps.approval import Approval as Approval
    from tutti.steps.approval import approval as approval
    from tutti.steps.copy import CopyResult as CopyResult
    from tutti.steps.copy import copy as copy
    from tutti.steps.dbt import DbtResult as DbtResult
    from tutti.steps.dbt import dbt as dbt
    from tutti.steps.generic import job as job
    from tutti.steps.generic import template as template
    from tutti.steps.http import HttpResponse as HttpResponse
    from tutti.steps.http import http as http
    from tutti.steps.jar import jar as jar
    from tutti.steps.messages import chat as chat
    from tutti.steps.messages import mail as mail
    from tutti.steps.messages import webhook as webhook
    from tutti.steps.notebook import notebook as notebook
    from tutti.steps.shell import shell as shell
    from tutti.steps.spark import SparkResult as SparkResult
    from tutti.steps.spark import spark as spark
    from tutti.steps.sql import sql as sql
    from tutti.workers.serve import serve as serve
else:
    __all__ = list(_EXPORTS)

    def __getattr__(name):
        if name == "errors":
            return importlib.import_module("tutti.errors")
        if name not in _EXPORTS:
            raise AttributeError(f"module 'tutti' has no attribute {name!r}")
        globals()[name] = getattr(importlib.import_module(f"tutti.{_EXPORTS[name]}"), name)
        return globals()[name]

    def __dir__():
        return __all__
