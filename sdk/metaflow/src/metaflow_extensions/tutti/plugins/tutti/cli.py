"""The commands of `python flow.py tutti`. Metaflow also loads this module where the package `tutti`
is missing, so it is imported late.

The commands follow those of Metaflow's other schedulers. Each only parses its options and prints:
`create.py` builds the push, and `deployment.py` calls the server. The `Deployer` API runs these
commands in a subprocess, and reads their result from `--deployer-attribute-file`.
"""

from __future__ import annotations

import functools
import json
import pathlib
import re
from collections.abc import Callable
from typing import Any

from metaflow import current
from metaflow._vendor import click
from metaflow.exception import MetaflowException
from metaflow.parameters import add_custom_parameters
from metaflow.tagging_util import validate_tags

from . import parameters

_attribute_file = click.option(
    "--deployer-attribute-file", hidden=True, type=str, help="Used by the Deployer API."
)


def _with_state(command: Callable[..., None]) -> Any:
    """Passes Metaflow's state, and reports Tutti's errors without a traceback."""

    @functools.wraps(command)
    def call(state: Any, /, **options: Any) -> None:
        from tutti.errors import TuttiError

        try:
            command(state, **options)
        except TuttiError as error:
            raise MetaflowException(str(error)) from None

    return click.pass_obj(call)


def _write_attributes(state: Any, path: str | None, **attributes: str) -> None:
    if path:
        pathlib.Path(path).write_text(
            json.dumps(
                {"name": state.workflow_id, "metadata": state.metadata.metadata_str(), **attributes}
            )
        )


def _deployment(state: Any) -> Any:
    from tutti import Client

    from .deployment import Deployment

    return Deployment(Client(), state.workflow_id)


@click.group()
def cli() -> None:
    pass


@cli.group(name="tutti", help="Commands related to Tutti.")
@click.option(
    "--name",
    type=str,
    help="The workflow ID. The default is the flow's name, with its project and branch.",
)
@_with_state
def group(state: Any, name: str | None = None) -> None:
    state.check(state.graph, state.flow, state.environment, pylint=state.pylint)
    if name and not re.fullmatch(r"[\w.-]+", name, re.ASCII):
        raise MetaflowException(
            f"The name *{name}* may contain only letters, digits and the characters _ . -"
        )
    state.workflow_id = name or re.sub(
        r"[^\w.-]", "_", current.get("project_flow_name", state.flow.name), flags=re.ASCII
    )


@group.command(help="Deploy a new version of the flow.")
@click.option(
    "--tag", "tags", multiple=True, help="Tag all objects that the runs produce. Can be repeated."
)
@click.option(
    "--namespace", "user_namespace", help="Use this namespace instead of the production token."
)
@click.option("--generate-new-token", is_flag=True, help="Move the flow to a new namespace.")
@click.option(
    "--new-token", "given_token", help="Move the flow to the namespace of this production token."
)
@click.option(
    "--max-workers",
    default=100,
    show_default=True,
    help="The maximum number of parallel tasks in a run.",
)
@click.option("--workflow-timeout", type=int, help="The timeout of a run, in seconds.")
@click.option("--python", help="The path of the Python program on the nodes.")
@click.option(
    "--secret",
    "secrets",
    multiple=True,
    help="VARIABLE=NAME: pass a Tutti secret to all steps. Can be repeated.",
)
@click.option(
    "--pods",
    "use_pods",
    is_flag=True,
    help="Run the steps that have @kubernetes in pods, instead of on the nodes.",
)
@click.option(
    "--ignore-attribute",
    "ignored_attributes",
    multiple=True,
    help="Deploy although @kubernetes or @batch sets this attribute, such as image. Can be repeated.",
)
@click.option(
    "--finish-signal/--no-finish-signal",
    default=True,
    help="Send the signal that @trigger_on_finish waits for.",
)
@click.option(
    "--only-json", is_flag=True, help="Print the workflow definition, and deploy nothing."
)
@_attribute_file
@_with_state
def create(
    state: Any, only_json: bool = False, deployer_attribute_file: str | None = None, **options: Any
) -> None:
    from tutti import Client

    from .create import Options, build_push
    from .deployment import read_info

    validate_tags(options["tags"])
    if not 1 <= options["max_workers"] <= 1000:
        raise MetaflowException("--max-workers must be between 1 and 1000.")
    _write_attributes(state, deployer_attribute_file, flow_name=state.flow.name)
    if only_json:
        click.echo(json.dumps(build_push(state, {}, Options(**options))[0], indent=2))
        return
    client = Client()
    definition, code = build_push(
        state, read_info(client, state.workflow_id) or {}, Options(**options)
    )
    version = client.push_definition(definition, code)
    state.echo(
        f"Deployed *{state.workflow_id}* to Tutti as version {version}. To read its results, call:",
        bold=True,
    )
    state.echo(f'namespace("production:{definition["metaflow"]["production_token"]}")', indent=True)


@add_custom_parameters(deploy_mode=True)
@group.command(help="Start a run of the deployed flow.")
@click.option("--run-id-file", type=str, help="Write the ID of the run to this file.")
@_attribute_file
@_with_state
def trigger(
    state: Any,
    run_id_file: str | None = None,
    deployer_attribute_file: str | None = None,
    **values: Any,
) -> None:
    params = {}
    for parameter in parameters.flow_parameters(state.flow).values():
        if (value := values.get(parameter.name.lower().replace("-", "_"))) is not None:
            params[parameters.workflow_param_name(parameter.name)] = parameters.as_text(
                parameter, value, is_parsed=True
            )
    run_id = _deployment(state).trigger(params)
    if run_id_file:
        pathlib.Path(run_id_file).write_text(run_id)
    _write_attributes(state, deployer_attribute_file, pathspec=f"{state.flow.name}/{run_id}")
    state.echo(f"Started the run *{run_id}* of *{state.workflow_id}*.", bold=True)


@group.command(help="Print the status of a run.")
@click.argument("run-id")
@_with_state
def status(state: Any, run_id: str) -> None:
    click.echo(_deployment(state).status(run_id))


@group.command(
    name="list-runs", help="List the newest runs. Flags keep only those with one of their statuses."
)
@click.option("--running", is_flag=True)
@click.option("--succeeded", is_flag=True)
@click.option("--failed", is_flag=True)
@click.option("--timed-out", is_flag=True)
@click.option("--aborted", is_flag=True)
@click.option("--limit", default=100, show_default=True, help="The number of runs to examine.")
@_with_state
def list_runs(state: Any, limit: int = 100, **flags: bool) -> None:
    statuses = {name.upper() for name, is_set in flags.items() if is_set} | (
        {"PENDING"} if flags["running"] else set()
    )
    for run_id, run_status in _deployment(state).runs(limit):
        if not statuses or run_status in statuses:
            click.echo(f"{run_id} {run_status}")


@group.command(help="Stop a run.")
@click.argument("run-id")
@_with_state
def terminate(state: Any, run_id: str) -> None:
    _deployment(state).run(run_id).stop()
    state.echo(f"Stopping the run *{run_id}*.", bold=True)


@group.command(help="Restart a failed or stopped run from the tasks that did not succeed.")
@click.argument("run-id")
@click.option(
    "--latest",
    is_flag=True,
    help="Use the newest deployment instead of the one that the run started with.",
)
@_with_state
def resume(state: Any, run_id: str, latest: bool = False) -> None:
    _deployment(state).restart(run_id, latest)
    state.echo(f"Restarted the run *{run_id}*.", bold=True)


@group.command(help="Delete the workflow. Metaflow's datastore keeps the results.")
@_with_state
def delete(state: Any) -> None:
    _deployment(state).delete()
    state.echo(f"Deleted *{state.workflow_id}*.", bold=True)


@group.command(hidden=True)
@click.argument("run-id")
def suspend(run_id: str) -> None:
    raise MetaflowException(
        f"Suspending a run is not supported on Tutti. Use terminate {run_id}, and later resume {run_id}."
    )
