"""Passes the files that steps write in the project's directory from one step to the next.

Each step has its own copy of the project. It gets a *state*, a string that refers to the *changes*
of all earlier steps, and reports a new state with its own changes added. A state has the form
`BEFORE|OWN`. OWN has the changes of the step's *scope*, which is its run, iteration or call, and
BEFORE has those that the scope has started with. An *item* is one stored set of changes, and ends
with a semicolon (see `state`).

`receive` loads the state from the step's input, and applies it to the directory. After the
function, `outputs` finds and uploads the step's own changes, and reports the next state. The driver
of a dynamic workflow uses `capture` and `add_from_call` around each call.

Wherever a run differs from calling the same functions in one process, it gets a warning: for
parallel changes to one file, for files that cannot travel, and for files that the next run will not
have.
"""

from __future__ import annotations

import contextlib
import os
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, ClassVar

from tutti._api.endings import Ending
from tutti._files import state
from tutti._files.changes import (
    Changes,
    enforce_limits,
    listed,
    merge,
    merged,
    overwritten_names,
    state_names,
)
from tutti._files.directory import Directory
from tutti._files.lookup import resolved
from tutti._files.searches import Searches
from tutti._runtime.run_warnings import warn
from tutti._runtime.server import StepServer
from tutti._values.params import Param
from tutti._values.project_copy import IGNORED_FILE, ProjectCopy, is_among, output_paths
from tutti._values.project_directory import IN_PLACE_HINT, KEEP_STATE_HINT
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore, file_states
from tutti.errors import Fatal, TuttiError


def warn_about_conflicts(names: Collection[str]) -> None:
    if names:
        warn(
            "files_conflict",
            f"parallel steps have each changed {listed(names)}, and only one version is kept. Give each its own file, or "
            "use a plain `for`. For scratch files, use tempfile",
        )


def _warn_about_losses(losses: Mapping[str, str]) -> None:
    for cause in dict.fromkeys(losses.values()):
        warn(
            "files_discarded",
            f"later steps do not get {listed(name for name in losses if losses[name] == cause)}, because {cause}. Use "
            f"object storage or a secret. For scratch files, use tempfile. {IN_PLACE_HINT}",
        )


@contextlib.contextmanager
def observed_searches() -> Iterator[None]:
    """Fails a step whose search for files would have found some that the push has left out."""
    if not (project := ProjectCopy.current) or not (ignored := project.names_in(IGNORED_FILE)):
        yield
        return
    searches = Searches(project.root, ignored)
    try:
        yield
    except Exception:
        # The files may explain the step's own error.
        if names := searches.finish():
            print(_missed_files_text(names), file=sys.stderr)
        raise
    except Ending:
        _reject_missed_files(searches)
        raise
    _reject_missed_files(searches)


def _missed_files_text(names: Collection[str]) -> str:
    return (
        f"a search for files misses {listed(names)}, because a push leaves out what Git ignores or does not "
        "track. Add the line !NAME to .tuttiignore to include a file or directory, or NAME if steps do not need it. "
        + IN_PLACE_HINT
    )


def _reject_missed_files(searches: Searches) -> None:
    if names := searches.finish():
        raise Fatal(_missed_files_text(names))


class StepFiles:
    """The files of the run in the process of one step. Without `roles`, it does nothing.

    The roles come from `wiring`: the step "gets" the files, "reports" the next state, is "cached",
    or is the "last" one of its workflow. `output_patterns` are its `output_files`.
    """

    current: ClassVar[StepFiles | None] = None  # If the running step has the run's files.

    def __init__(
        self,
        roles: Collection[str],
        server: StepServer,
        secrets: Secrets,
        output_patterns: Collection[str] = (),
        *,
        is_driver: bool = False,
    ) -> None:
        self.server, self._is_driver = server, is_driver
        self.directory: Directory | None = None
        self._roles, self._secrets, self._patterns, self._pid = (
            roles,
            secrets,
            output_patterns,
            os.getpid(),
        )
        self._before: str | None = None  # None unless `receive` has succeeded.
        # By file name: the changes of both parts of the state, and those of OWN alone.
        self._all: Changes = {}
        self._own: Changes = {}
        # The item for `_own`, or None if `_own` must be stored again.
        self._saved: str | None = ""
        self._captured: Changes = {}  # The changes that this process has made itself.
        StepFiles.current = None

    def receive(self, inputs: Mapping[str, Any], carried: dict[str, Param]) -> None:
        """Loads the state from the step's `inputs`, and applies it to the directory.

        `carried` has the step's own output from before a reschedule, whose changes are added.
        """
        if not self._roles or not (project := ProjectCopy.current):
            return
        if "TUTTI_NO_NETWORK" in os.environ:
            if re.search(r"\w ", inputs[state.FILES]):  # A digest.
                warn(
                    "files_discarded",
                    "the step does not get the files of earlier steps, because its sandbox has no network. Use input_files",
                )
            return
        text = resolved(inputs[state.FILES], self.server)
        # A cached step is a scope of its own, so that its output is valid in any run.
        text = state.entered(text) if "cached" in self._roles else text
        before, _, own = state.followed_by(
            text, carried.pop(state.FILES, {}).get("value", "")
        ).partition("|")
        self._all = merged(state.load(before, self.server))
        # Store several items as one, so that the state stays short.
        if before.count(";") > 1 and "reports" in self._roles and "cached" not in self._roles:
            before = state.save(self._all, self.server)
        self._join(state.load(own, self.server))
        self._saved = own if own.count(";") <= 1 else None
        if "gets" in self._roles and project.has_files:
            self.directory = Directory(project)
            self.directory.apply(self._without_uncached(self._all), self.server)
            StepFiles.current, project.is_shared, project.reports_changes = (
                self,
                self._is_shared,
                "reports" in self._roles,
            )
            project.provided |= {} if project.reports_changes else file_states(project.root)
        self._before = before

    def _join(self, parts: Iterable[Changes]) -> None:
        """Merges the items of OWN. Those of parallel steps can conflict, or together exceed the
        limit.
        """
        warn_about_conflicts({name for part in parts for name in merge(self._own, part)})
        if self._own:
            enforce_limits(self._all, self._own)
            merge(self._all, self._own)

    def _without_uncached(self, changes: Changes) -> Changes:
        """Removes log files for a cached step. A log differs in each run, so no cache key covers
        it.
        """
        return (
            {name: change for name, change in changes.items() if not change.is_log}
            if "cached" in self._roles
            else changes
        )

    def _is_shared(self, name: str) -> bool:
        """Whether the state carries this file, or changes in this directory of which none
        was lost.
        """
        # Such a name is not in the project, and would match the patterns of the kind `read`.
        if not name or os.path.isabs(name):
            return False
        if name in self._all and self._all[name].kind != "directory":
            return self._all[name].kind != "lost"
        kinds = {
            change.kind for other, change in self._all.items() if f"{other}/".startswith(f"{name}/")
        }
        return bool(kinds) and "lost" not in kinds

    def passes_on(self, name: str) -> bool:
        """Whether a file under this name reaches later steps through the state. That is not so for
        one that has arrived only as the content of a Path argument.
        """
        assert self.directory and ProjectCopy.current
        return name == "." or (
            self.directory.covers(name) and not ProjectCopy.current.is_restored(name)
        )

    def check_imports(self) -> None:
        """Warns if importing the step's module has truncated a file of an earlier step.

        In one process, top-level code runs only once, before all steps. Here it runs in each step.
        """
        assert self.directory
        if names := [
            name
            for name, change in self._all.items()
            if change.blob
            and not change.is_log
            and not name.endswith(("wal", "-shm", ".log"))
            and self.directory.has_shrunk(name, change)
        ]:
            warn(
                "files_discarded",
                f"top-level code, which runs in each step, has reset {listed(names)} of an earlier step. Move it into a step",
            )

    def _is_written_here(self, name: str) -> bool:
        """Whether the file's current content is from this process, and not from another step."""
        return name in self._captured and self._captured[name].content == self._all[name].content

    def add(self, changes: Changes) -> None:
        if changes:
            warn_about_conflicts(merge(self._own, changes))
            merge(self._all, changes)
            self._saved = None

    def add_from_call(self, changes: Changes) -> list[str]:
        """Applies the changes of a finished call in the driver. Returns the files that have new
        content.
        """
        assert self.directory
        enforce_limits(self._all, changes)
        written = [
            name
            for name, new in changes.items()
            if new.blob and (name not in self._all or self._all[name].content != new.content)
        ]
        self.add(changes)
        self.directory.apply(changes, self.server)
        return [name for name in written if not changes[name].is_log]

    def _warn_about_stored_paths(self, root: str, read: list[str], changes: Changes) -> None:
        """For the files of earlier steps that name the directory of their writer. A step that
        changes a database has read it too, although that cannot be observed.
        """
        updated = [
            name
            for name, change in changes.items()
            if name in self._all
            and change.kind == "file"
            and (change.is_update or self._all[name].is_database)
        ]
        if names := [
            name
            for name in (*read, *updated)
            if (found := self._all[name]).names_directory
            and not (found.is_log or found.text_root or self._is_written_here(name))
        ]:
            warn(
                "files_discarded",
                f"{listed(names)} has absolute paths into the working directory of an earlier step, which is deleted. Files "
                "that this step writes there are lost. Store relative paths, or keep those files in object storage or on "
                f"a tracking server. {IN_PLACE_HINT}",
            )
        if names := [name for name in read if self._all[name].text_root not in ("", root)]:
            warn(
                "files_rewritten",
                f"the absolute paths in {listed(names)} were changed to lead into this step's copy of the project, so "
                f"checksums and offsets differ from those in earlier steps. Store relative paths. {IN_PLACE_HINT}",
            )

    def capture(self, store: BlobStore, returned: Collection[str] = ()) -> None:
        """Uploads what this process has changed since the last capture, and adds it to the state.

        `returned` are the paths whose content is in the step's result, so losing them needs no
        warning.
        """
        if not self.directory:
            return
        root, (changes, read) = self.directory.root, self.directory.collect(self._all)
        # Also record the files that the step has looked for. The name of such a mark is a slash
        # followed by the file's name or pattern.
        marks = self.directory.accesses.sought.marks()
        self.add(
            {
                name: marks[name]
                for name in marks
                if name not in self._all
                and name[1:] not in changes
                and name[1:] not in self._all
                and not self._secrets.occur_in(name.encode())
            }
        )
        self._warn_about_stored_paths(root, read, changes)
        if not (changes := self._without_uncached(changes)):
            return
        from tutti._files.upload import upload

        declared = set(output_paths(self._patterns, self.directory.start))
        kept = declared.union(returned)
        losses = upload(
            changes,
            self._all,
            root,
            store,
            self._secrets,
            lambda name: is_among(f"{root}/{name}", kept),
        )
        _warn_about_losses(
            {name: cause for name, cause in losses.items() if not is_among(f"{root}/{name}", kept)}
        )
        for name, change in changes.items():
            self.directory.settle(name, change)
        self._captured |= changes
        self.add(
            {
                name: change._replace(is_declared=is_among(f"{root}/{name}", declared))
                for name, change in changes.items()
            }
        )

    def saved_state(self, store: BlobStore) -> str:
        """Stores the own changes if necessary, and returns the state. A cached step reports only
        its item.
        """
        if self._saved is None:
            self._saved = state.save(self._own, store)
        return self._saved if "cached" in self._roles else f"{self._before}|{self._saved}"

    def outputs(
        self, store: BlobStore, returned: Collection[str] = (), status: str = "succeeded"
    ) -> dict[str, Param]:
        """Returns the output with the next state, or {} if the step reports none."""
        # The last test excludes a process that the step has forked.
        if self._before is None or "reports" not in self._roles or os.getpid() != self._pid:
            return {}
        # The node stores pending blobs only for a success.
        store = store if status == "succeeded" else self.server
        if self.directory:
            self.directory.accesses.flush()
        self.capture(store, returned)
        is_last = status == "skipped" or (status == "succeeded" and "last" in self._roles)
        # No caller takes the changes of the outermost scope, so they end with this run.
        if is_last and self._before == state.OUTERMOST:
            self._warn_about_state()
        text = self.saved_state(store)
        self.server.close()
        return (
            {state.FILES: {"type": "STRING", "value": text}}
            if state.own_part(text) or (text and status == "succeeded")
            else {}
        )

    def _warn_about_state(self) -> None:
        assert ProjectCopy.current
        used = state_names(self._all)
        if not (names := {*used, *overwritten_names(self._all, ProjectCopy.current.pushed_digest)}):
            return
        # Neither a workflow function nor its local calls can have `output_files`.
        can_declare = not (self._is_driver and any(map(self._is_written_here, names)))
        remedy = "If each run may start afresh, list the files in the step's output_files. "
        message = (
            f"the run has changed {listed(names)} only in its own copy of the project, so the next run starts "
            f"without these changes. {KEEP_STATE_HINT}. {remedy if can_declare else ''}{IN_PLACE_HINT}"
        )
        # A file that was only overwritten may be a report that no run reads, so it must fail no step.
        warn("files_kept_with_run" if used else "files_overwritten", message)

    def expose_outputs(self) -> None:
        if ProjectCopy.current and os.getpid() == self._pid:
            ProjectCopy.current.expose_outputs(self._patterns)

    def outputs_of_failure(self) -> dict[str, Param]:
        """Returns the state of a failed step, so that `except` and `finally` in the workflow see
        what it has written. A retry does not get these files.
        """
        with contextlib.suppress(TuttiError, OSError):  # The step's own exception matters more.
            return self.outputs(self.server, status="failed")
        return {}
