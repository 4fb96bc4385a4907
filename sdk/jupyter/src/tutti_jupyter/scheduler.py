"""jupyter-scheduler's operations, as calls of Tutti's REST API.

The scheduler has no database: Tutti has all the state. A single job is a workflow with one
instance, and a job definition is a workflow with an instance for each of its jobs. A workflow's ID
is the user's prefix and a key, `job-...` or `schedule-...`. The submitted form is stored in the
metadata of the workflow's version, so a job is described by its run and by that form.

A job's key and request ID are made from the form's idempotency token, so that a repeated submission
does not run the notebook twice. Lists are filtered by name and sorted only within one page.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import hashlib
import os
import pathlib
import re
import time
import urllib.parse
import uuid
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from jupyter_scheduler import models
from jupyter_scheduler.exceptions import InputUriError, SchedulerError
from jupyter_scheduler.scheduler import BaseScheduler
from traitlets import Unicode

import tutti
from tutti._project.bundle import Bundle
from tutti._project.shared_server import check_undecided
from tutti.client._display import warning_lines
from tutti.errors import NotFound, PermissionDenied, TuttiError
from tutti_jupyter.definition import (
    STORED_NAMES,
    TAG,
    Form,
    definition,
    notebook_defaults,
    pack,
    workflow_params,
)
from tutti_jupyter.results import fetch_files

P = ParamSpec("P")
R = TypeVar("R")

_STATUSES = {
    "CREATED": "QUEUED",
    "PAUSED": "IN_PROGRESS",
    "SUCCEEDED": "COMPLETED",
    "TIMED_OUT": "FAILED",
}
_STATUS_FILTERS = {
    "CREATED": "queued",
    "QUEUED": "queued",
    "IN_PROGRESS": "running",
    "STOPPING": "running",
    "COMPLETED": "succeeded",
    "FAILED": "failed,timed_out",
    "STOPPED": "stopped",
}
_PAGE_SIZE_MAX = 200
_STOP_SECONDS = 60


def _in_thread(operation: Callable[P, R]) -> Callable[P, Coroutine[Any, Any, R]]:
    """Keeps the Jupyter server responsive, and shows Tutti's errors in the form."""

    @functools.wraps(operation)
    async def call(*args: P.args, **kwargs: P.kwargs) -> R:
        try:
            return await asyncio.to_thread(operation, *args, **kwargs)
        except TuttiError as error:
            raise SchedulerError(str(error)) from error

    return call


def _matches(described: Any, query: Any) -> bool:
    return described.name.startswith(query.name or "") and set(query.tags or []) <= set(
        described.tags or []
    )


def _sorted(entries: list[Any], query: Any) -> list[Any]:
    for field in reversed(query.sort_by):
        entries.sort(
            key=lambda entry: (getattr(entry, field.name) is not None, getattr(entry, field.name)),
            reverse=field.direction == models.SortDirection.desc,
        )
    return entries


class TuttiScheduler(BaseScheduler):  # type: ignore[misc]
    """A job's ID is its workflow's key and its instance number, such as `job-1f2e3d4c5b6a-1` or `schedule-1f2e3d4c5b6a-17`."""

    task_runner = None
    workflow_prefix = Unicode(
        config=True,
        help="The start of the workflow IDs. The default is jupyter.USER. with the Tutti user's name.",
    )

    def __init__(
        self, root_dir: str, environments_manager: Any, db_url: str, **kwargs: Any
    ) -> None:
        super().__init__(root_dir, environments_manager, **kwargs)
        self._client = tutti.Client()
        self._versions = functools.lru_cache(maxsize=1000)(self._read_version)

    @functools.cached_property
    def _prefix(self) -> str:
        return str(self.workflow_prefix) or "jupyter.{}.".format(
            re.sub(r"[^\w-]", "_", self._client.get("whoami")["user"], flags=re.ASCII)
        )

    def _read_version(self, key: str, version: int | str) -> dict[str, Any]:
        return dict(
            self._client.get(f"workflows/{self._prefix}{key}/versions/{version}")["metadata"]
        )

    def _form(self, key: str) -> Form:
        return dict(self._read_version(key, "latest")["jupyter"])

    def _check_undecided(self, bundle: Bundle) -> None:
        node = {}
        if bundle.undecided:
            with contextlib.suppress(PermissionDenied):
                node = self._client.get("node")
        check_undecided(bundle, node)

    def _push(self, key: str, form: Form, input_uri: str | None) -> None:
        archive = None
        if input_uri:
            if not self.file_exists(input_uri):
                raise InputUriError(input_uri)
            path = os.path.abspath(os.path.join(self.root_dir, input_uri))
            bundle = pack(path, form)
            self._check_undecided(bundle)
            for notice in bundle.notices():
                self.log.warning("%s: %s", input_uri, notice)
            archive, form = (
                bundle.data,
                form
                | {
                    "bundle": bundle.sha256,
                    "input_filename": os.path.basename(path),
                    "input_uri": os.path.relpath(path, self.root_dir),
                    "notebook_defaults": notebook_defaults(path),
                },
            )
        try:
            self._client.push_definition(
                definition(self._prefix + key, {"create_time": round(time.time() * 1000)} | form),
                archive,
            )
        except PermissionDenied as denial:
            self._require_namespace(denial)
            raise

    def _require_namespace(self, denial: PermissionDenied) -> None:
        """Each job has a new ID, so the grant on one workflow that a denial suggests cannot help."""
        query = urllib.parse.urlencode({"role": "edit", "scope": f"namespace:{self._prefix}"})
        check = self._client.get(f"grants/check?{query}")
        if not check["allowed"]:
            raise SchedulerError(check["message"]) from denial

    def _keeps_notebook(self, form: Form, changes: Form, input_uri: str | None) -> bool:
        """Whether an edit keeps the stored copy of the notebook, and does not pack `input_uri`.

        Unless the user chooses a notebook, the edit form sends the stored file name with the
        schedule. That name looks like the path of a notebook in the root directory, so the intent
        has to be inferred. The first case that applies decides:

        - Another name, or no schedule or time zone in the request: `input_uri` is a real choice.
        - The notebook did not come from the root directory, or is no longer there: keep the copy.
        - The schedule or time zone has changed: that is the purpose of the edit, so keep the copy.
        - Neither has changed: the purpose can only be to pack the notebook again.
        """
        time_fields = changes.keys() & {"schedule", "timezone"}
        if input_uri != form["input_filename"] or not time_fields:
            return False
        # 0.4.0 did not store the path.
        is_in_root = form.get("input_uri", input_uri) == input_uri and self.file_exists(input_uri)
        return not is_in_root or any(changes[name] != form.get(name) for name in time_fields)

    def _start(self, key: str, request_id: uuid.UUID, parameters: dict[str, str] | None) -> str:
        body = {
            "initiator": {"type": "manual"},
            "request_id": str(request_id),
            "run_params": workflow_params(parameters),
        }
        started = self._client.request(
            "POST",
            f"workflows/{self._prefix}{key}/versions/active/actions/start?existing_ids=true",
            body,
        )
        return f"{key}-{started['workflow_instance_id']}"

    def _page(
        self, route: str, query: Any, **filters: Any
    ) -> tuple[list[dict[str, Any]], str | None]:
        size = min(query.max_items or _PAGE_SIZE_MAX, _PAGE_SIZE_MAX)
        filters = {
            "tag": TAG,
            "q": self._prefix,
            "first": size,
            "cursor": query.next_token,
        } | filters
        page = self._client.get(
            f"{route}?{urllib.parse.urlencode({name: value for name, value in filters.items() if value})}"
        )
        own = [entry for entry in page["elements"] if entry["workflow_id"].startswith(self._prefix)]
        return own, page["page_info"]["end_cursor"] if page["page_info"]["has_next_page"] else None

    def _describe_job(self, run: dict[str, Any], with_files: bool = True) -> models.DescribeJob:
        key = run["workflow_id"].removeprefix(self._prefix)
        job_id = f"{key}-{run['workflow_instance_id']}"
        job = models.DescribeJob(
            **self._versions(key, run["workflow_version_id"])["jupyter"]
            | {
                "job_id": job_id,
                "job_definition_id": key if key.startswith("schedule-") else None,
                "url": f"/jobs/{job_id}",
                "status": _STATUSES.get(run["status"], run["status"]),
                "status_message": run.get("message"),
                "create_time": run["create_time"],
                "start_time": run.get("start_time"),
                "end_time": run.get("end_time"),
                "update_time": run.get("end_time") or run.get("start_time") or run["create_time"],
            }
        )
        if with_files:
            self.add_job_files(job)
        return job

    def _describe_definition(self, key: str) -> models.DescribeJobDefinition:
        metadata = self._read_version(key, "latest")
        return models.DescribeJobDefinition(
            **metadata["jupyter"], job_definition_id=key, update_time=metadata["create_time"]
        )

    def _delete_workflow(self, key: str) -> None:
        """A workflow can be deleted only when it has no runs in progress."""
        self._client.request("PUT", f"workflows/{self._prefix}{key}/actions/deactivate")
        self._client.request("PUT", f"workflows/{self._prefix}{key}/actions/stop")
        deadline = time.monotonic() + _STOP_SECONDS
        while (
            self._client.get(f"runs?workflow={self._prefix}{key}&status=running,queued")["elements"]
            and time.monotonic() < deadline
        ):
            time.sleep(0.2)
        self._client.request("DELETE", f"workflows/{self._prefix}{key}")

    @_in_thread
    def create_job(self, model: models.CreateJob) -> str:
        token = model.idempotency_token or uuid.uuid4().hex
        digest = hashlib.sha256(token.encode()).hexdigest()
        key = f"job-{digest[:12]}"
        self._push(key, model.dict(exclude_none=True, exclude={"input_uri"}), model.input_uri)
        return self._start(key, uuid.UUID(digest[:32]), None)

    @_in_thread
    def create_job_from_definition(
        self, job_definition_id: str, model: models.CreateJobFromDefinition
    ) -> str:
        return self._start(job_definition_id, uuid.uuid4(), model.parameters)

    @_in_thread
    def get_job(self, job_id: str, job_files: bool = True) -> models.DescribeJob:
        key, _, instance_id = job_id.rpartition("-")
        path = f"workflows/{self._prefix}{key}/instances/{instance_id}/runs/latest"
        job = self._describe_job(self._client.get(f"{path}/summary"), job_files)
        run = self._client.get(path)
        # A job that was started from a definition can override the form's parameters, so show the
        # values of the run. The form holds Python literals, hence `repr`. `STORED_NAMES` maps the
        # names that a workflow's params cannot have to those under which they are stored.
        evaluated = {
            name: param["evaluated_result"]
            for name, param in (run.get("params") or {}).items()
            if name in (run.get("run_params") or {}) and "evaluated_result" in param
        }
        if overrides := {
            name: repr(evaluated[stored])
            for name in job.parameters or {}
            if (stored := STORED_NAMES.get(name, name)) in evaluated
        }:
            job.parameters |= overrides
        if job.status == "COMPLETED":
            job.status_message = (
                "\n".join(warning_lines(self._client.get(f"{path}/progress"))) or job.status_message
            )
        return job

    @_in_thread
    def list_jobs(self, query: models.ListJobsQuery) -> models.ListJobsResponse:
        runs, next_token = self._page(
            "runs",
            query,
            status=query.status and _STATUS_FILTERS[query.status.value],
            workflow=query.job_definition_id and self._prefix + query.job_definition_id,
        )
        jobs = []
        for run in runs:
            with contextlib.suppress(NotFound):  # The runs of a deleted workflow are removed later.
                jobs.append(self._describe_job(run))
        jobs = [
            job
            for job in jobs
            if _matches(job, query) and (job.start_time or 0) >= (query.start_time or 0)
        ]
        # -1 tells the front end that the total is unknown.
        total = -1 if next_token or query.next_token else len(jobs)
        return models.ListJobsResponse(
            jobs=_sorted(jobs, query), next_token=next_token, total_count=total
        )

    @_in_thread
    def count_jobs(self, query: models.CountJobsQuery) -> int:
        """Counts up to one page."""
        return len(
            self._page("runs", models.ListJobsQuery(), status=_STATUS_FILTERS[query.status.value])[
                0
            ]
        )

    @_in_thread
    def stop_job(self, job_id: str) -> None:
        key, _, instance_id = job_id.rpartition("-")
        self._client.get_run(self._prefix + key, instance_id).stop()

    @_in_thread
    def update_job(self, job_id: str, model: models.UpdateJob) -> None:
        raise SchedulerError("A job cannot be changed after it has been created.")

    @_in_thread
    def delete_job(self, job_id: str) -> None:
        key = job_id.rpartition("-")[0]
        if key.startswith("schedule-"):
            raise SchedulerError(
                "Tutti keeps the jobs of a job definition until they expire, or until you delete the definition."
            )
        self._delete_workflow(key)
        self._versions.cache_clear()

    @_in_thread
    def create_job_definition(self, model: models.CreateJobDefinition) -> str:
        key = f"schedule-{uuid.uuid4().hex[:12]}"
        self._push(
            key,
            model.dict(exclude_none=True, exclude={"input_uri"}) | {"active": True},
            model.input_uri,
        )
        return key

    @_in_thread
    def update_job_definition(
        self, job_definition_id: str, model: models.UpdateJobDefinition
    ) -> None:
        form, changes = (
            self._form(job_definition_id),
            model.dict(exclude_none=True, exclude_unset=True, exclude={"input_uri"}),
        )
        changes_environment = (
            changes.get("runtime_environment_name", form["runtime_environment_name"])
            != form["runtime_environment_name"]
        )
        if changes_environment and not model.input_uri:
            raise SchedulerError("To change the environment, also choose the notebook again.")
        keeps_notebook = not changes_environment and self._keeps_notebook(
            form, changes, model.input_uri
        )
        self._push(job_definition_id, form | changes, None if keeps_notebook else model.input_uri)

    @_in_thread
    def get_job_definition(self, job_definition_id: str) -> models.DescribeJobDefinition:
        return self._describe_definition(job_definition_id)

    @_in_thread
    def list_job_definitions(
        self, query: models.ListJobDefinitionsQuery
    ) -> models.ListJobDefinitionsResponse:
        workflows, next_token = self._page("workflows", query, q=f"{self._prefix}schedule-")
        definitions = [
            self._describe_definition(workflow["workflow_id"].removeprefix(self._prefix))
            for workflow in workflows
        ]
        definitions = [
            entry
            for entry in definitions
            if _matches(entry, query) and entry.create_time >= (query.create_time or 0)
        ]
        total = -1 if next_token or query.next_token else len(definitions)
        return models.ListJobDefinitionsResponse(
            job_definitions=_sorted(definitions, query), next_token=next_token, total_count=total
        )

    @_in_thread
    def delete_job_definition(self, job_definition_id: str) -> None:
        self._delete_workflow(job_definition_id)
        self._versions.cache_clear()

    @_in_thread
    def get_staging_paths(self, model: models.DescribeJob) -> dict[str, str]:
        key, _, instance_id = model.job_id.rpartition("-")
        run = self._client.get(
            f"workflows/{self._prefix}{key}/instances/{instance_id}/runs/latest/summary"
        )
        form = self._versions(key, run["workflow_version_id"])["jupyter"]
        return fetch_files(
            self._client,
            self._prefix + key,
            int(instance_id),
            form,
            pathlib.Path(self.staging_path, model.job_id),
        )

    def get_job_filenames(self, model: models.DescribeJob) -> dict[str, Any]:
        """The packaged folder is not downloaded again."""
        return {"files": [], **super().get_job_filenames(model)}
