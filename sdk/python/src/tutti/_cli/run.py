"""`python -m tutti run`: starts a workflow from a file or by its ID, and waits for the result.

A file is pushed first, but running it must not change what is deployed. So a file of a project runs
as a trial unless an environment is selected, and any other file is pushed in the way that
`Client.start` does, which keeps the deployed triggers.
"""

from __future__ import annotations

import contextlib
import os
import re
from argparse import Namespace
from typing import Any

from tutti._cli.exit_codes import FAILED, UsageError
from tutti._cli.files import project_files
from tutti._cli.invocation import connect, show, wants_json
from tutti._cli.sources import export_source
from tutti._http.protocol import api_path
from tutti._http.settings import is_production_alias
from tutti._project.layout import find_project
from tutti._project.loader import split_source
from tutti._workflow import Workflow
from tutti.client._deployments import notify
from tutti.client._param_text import ParamFile, ParamLiteral, ParamText
from tutti.client._runs import RunOperations
from tutti.client._trials import start_trial, store_for_start
from tutti.client._workflows import start
from tutti.client.sync_client import Client
from tutti.client.sync_run import Run
from tutti.errors import StepNotFound, TuttiError

_OUTAGE_SECONDS = 60  # A wait outlasts a restart of the server.


def _params(options: Namespace) -> dict[str, str]:
    params: dict[str, str] = {}
    for flag, kind, texts in (
        ("-p", ParamText, options.param),
        ("--literal", ParamLiteral, options.literal),
        ("--file", ParamFile, options.file),
    ):
        for text in texts:
            name, equals, value = text.partition("=")
            if not name or not equals or name in params:
                raise UsageError(f"{flag} {text}: must be NAME=VALUE, with each name only once")
            if kind is ParamFile and not os.path.isfile(value):
                raise UsageError(f"{flag} {text}: there is no such file")
            params[name] = kind(value)
    return params


def _start(client: Client, options: Namespace) -> Run[Any]:
    source, params, connection, is_trial = (
        options.source,
        _params(options),
        client._connection,
        options.trial or options.only,
    )
    if bool(options.only) != bool(options.from_instance):
        raise UsageError("--only STEP and --from INSTANCE must be specified together")
    if not os.path.isfile(source) and not re.search(r"[/\\:]", source):
        if is_trial:
            raise UsageError("--trial and --only need a file")
        return client.submit(
            source, params, version=options.version or "default", bypass_cache=options.bypass_cache
        )
    if options.version:
        raise UsageError("--version needs the ID of a workflow instead of a file")
    project = find_project(os.path.dirname(split_source(source)[0]))
    if project and (not connection.settings.env or is_production_alias(connection.settings.env)):
        if not is_trial:
            notify(
                f"{source} is in a project, so it runs as a trial, which deploys nothing and sends no signals"
            )
        is_trial = True
        # The file may read the variable while it is loaded.
        os.environ["TUTTI_ENV"] = connection.run(
            client._api.call("PUT", api_path("environments", f"{project.name}@~"), {})
        )["name"]
    exported = export_source(source, needs_one=True, settings=connection.settings)
    workflow = exported[-1].compiled.workflow
    assert isinstance(workflow, Workflow)
    if is_trial:
        trial = start_trial(
            client._api,
            workflow,
            exported,
            params,
            options.only,
            options.from_instance,
            options.bypass_cache,
        )
        return Run(connection, connection.run(trial))
    api, settings = client._api, connection.settings
    stored_id, version = connection.run(
        store_for_start(api, workflow, exported, settings.user, settings.is_local)
    )
    workflow_id, instance_id, run_id = connection.run(
        start(api, workflow, version, params, None, None, options.bypass_cache, stored_id)
    )
    return Run(connection, RunOperations(api, workflow, instance_id, run_id, workflow_id))


def main(options: Namespace) -> int:
    with connect(options) as client:
        run = _start(client, options)
        summary = {
            "workflow_id": run.workflow_id,
            "workflow_instance_id": run.instance_id,
            "workflow_run_id": run.run_id,
        }
        if options.detach:
            show(options, summary, f"started {run._operations}")
            return 0
        client._api.retry_timeout = _OUTAGE_SECONDS
        summary["status"] = status = (
            run.wait() if options.wait or wants_json(options) else run.watch()
        )
        run._operations.show_warnings(
            progress := client._connection.run(run._operations.get("progress"))
        )
        summary |= {"warnings": progress["warnings"]} if "warnings" in progress else {}
        with contextlib.suppress(TuttiError):  # The outcome matters more.
            if not wants_json(options) and project_files(run):
                notify(
                    f"To save the files that the run has written: python -m tutti files {run.workflow_id} {run.instance_id} --download ."
                )
        if status != "SUCCEEDED":
            failure = client._connection.run(run._operations.failure(status))
            show(
                options,
                summary
                | {
                    "failed_steps": [
                        {"step_id": step, "message": text}
                        for step, text in failure.failures.items()
                    ]
                },
                str(failure),
            )
            return FAILED
        with contextlib.suppress(StepNotFound, KeyError):  # The workflow returns nothing.
            summary["result"] = client._connection.run(run._operations.result_step())["params"][
                "value"
            ]["evaluated_result"]
        show(
            options,
            summary,
            f"{run._operations} is {status}"
            + (f"\nresult: {summary['result']}" if "result" in summary else ""),
        )
    return 0
