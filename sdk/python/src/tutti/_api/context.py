"""`tutti.current()`: what a running step knows about itself.

`Context` is both the public interface and its implementation for a plain call, which needs no
server. A step's process and a worker's job each have a subclass that overrides what must reach the
server. `current` finds the context: a worker runs many jobs in one process and sets a context
variable for each, whereas a step has one context for its whole process.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Mapping
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from tutti._api.active import active_tracer, dynamic_run
from tutti.errors import TuttiError

if TYPE_CHECKING:
    from tutti._api.signal_event import SignalEvent
    from tutti._values.checkpoint import Checkpoints

_IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".gif", ".webp", ".svg")


class Context:
    """The running attempt of a step. In a plain call, the IDs are empty and attachments are only kept in `attachments`.

    `workflow_id`, `instance_id`, `step_id` and `attempt` identify the attempt, and `uuid` is unique to it. `params` and `secrets` are
    mappings by name. `fence` is the fencing token of a worker's job. In a loop, `workflow_id` and `instance_id` name the enclosing run.

    `report`, `image` and `link` add attachments, and raise TuttiError in a worker."""

    def __init__(self) -> None:
        self.workflow_id = ""
        self.instance_id = 0
        self.step_id = ""
        self.attempt = 1
        self.uuid = ""
        self.params: Mapping[str, Any] = {}
        self.secrets: Mapping[str, str] = os.environ
        self.fence = 0
        self.attachments: dict[str, bytes] = {}
        self.written_partitions: dict[str, list[dict[str, str | int]]] = {}
        self._external_id = ""
        self._call: tuple[int, Any] = (1, None)
        self._skipped_steps: list[str] = []
        self._opened: dict[str, Checkpoints] = {}

    @property
    def call(self) -> int:
        """The number of this call, from 1. It rises with each `tutti.Reschedule`."""
        return (direct_call.get() or self._call)[0]

    @property
    def state(self) -> Any:
        """The `state` that the previous call has passed to `tutti.Reschedule`, or None."""
        return (direct_call.get() or self._call)[1]

    def skip_downstream(self, *step_ids: str) -> None:
        """Skips the steps with these IDs if this call succeeds, and with them the calls that follow them. In a plain call, they still run."""
        self._skipped_steps += step_ids

    def mask(self, value: str) -> None:
        """Masks `value` like a secret of the step, from now until this call ends. Raises TuttiError in a worker."""

    @property
    def stopping(self) -> bool:
        """In a worker: whether the job must end, because its step is being stopped or another worker has it."""
        return False

    @property
    def external_id(self) -> str:
        """The ID of work in another system that this or an earlier attempt has started. Setting it returns once it is stored.

        Tutti cannot cancel that work."""
        return self._external_id

    @external_id.setter
    def external_id(self, value: str) -> None:
        self._store_external_id(value)
        self._external_id = value

    def save_checkpoint(self, value: Any) -> None:
        """Replaces the step's checkpoint with `value`, and returns once it is durable. In a plain call, it lasts until the call returns.

        The value is pickled. A `Path`, also in a dict, list, tuple, set or dataclass, stands for the content of its file or directory.

        Raises:
            EncodingError: The value cannot be pickled, or a file is missing. The previous checkpoint stays.
            ApiError: This attempt is no longer running, or the checkpoint is too large.
            TuttiError: In a worker.
        """
        self._checkpoints().save(value)

    def load_checkpoint(self, default: Any = None) -> Any:
        """Returns the last checkpoint of this attempt or of an earlier one with the same inputs, or else `default`.

        Each `Path` that was saved leads to a new, writable copy. Raises TuttiError in a worker."""
        return self._checkpoints().load(default)

    def log(self, message: object) -> None:
        """Writes `message` to the step's log."""
        print(message, flush=True)

    def warn(self, message: str) -> None:
        """Adds a warning with this `message` to the run, and writes it to the step's log. In a plain call, it is only printed."""
        print(f"warning: {message}", file=sys.stderr)

    def progress(self, fraction: float, message: str = "") -> None:
        """Reports progress as a `fraction` from 0 to 1, with an optional `message`."""
        print(f"{fraction:.0%} {message}".rstrip(), file=sys.stderr)

    def report(self, markdown: str, name: str = "report") -> None:
        """Attaches `markdown` for the web UI. It replaces an earlier report with the same `name`, which is "report" by default."""
        self._attach(_file_name(name.removesuffix(".md")) + ".md", markdown.encode())

    def report_write(
        self, table: str, partitions: Mapping[str, Any] | Iterable[Mapping[str, Any]]
    ) -> None:
        """Announces the `partitions` that the step has changed in a `table`, such as "dwh/orders", when the step succeeds.

        A map has a value, a list or `{"from": …, "to": …}` for each parameter, as in `{"day": days}`. A list of maps names several
        combinations, `{}` the whole table, and `[]` no change. In a plain call, they are only kept in `written_partitions`.
        Raises ValueError for an invalid partition, and TuttiError in a worker."""
        from tutti._runtime.written_tables import add_write
        from tutti._values.references import yaml_references

        written = dict(self.written_partitions)
        add_write(written, table, partitions)
        for text, _ in yaml_references(written):
            raise ValueError(
                f'report_write of {table}: the string "{text}" is a reference only in YAML. Pass the value itself, as in '
                '{"day": day}'
            )
        self.written_partitions.update(written)

    def link(self, url: str, title: str = "link") -> None:
        """Attaches a link with a `title`, which is "link" by default. Raises ValueError unless `url` starts with http:// or https://."""
        if not url.startswith(("http://", "https://")):
            raise ValueError(f"a link must start with http:// or https://, found {url!r}")
        self._attach(_file_name(title) + ".url", url.encode())

    def image(self, image: Any, name: str = "") -> None:
        """Attaches an image: the path of a file, the bytes of a PNG, or a Matplotlib figure.

        The name defaults to that of the file, or "image". Raises ValueError for a file that is no PNG, JPEG, GIF, WebP or SVG."""
        suffix = ".png"
        if isinstance(image, (str, os.PathLike)):
            stem, suffix = os.path.splitext(os.path.basename(image))
            if suffix.lower() not in _IMAGE_SUFFIXES:
                raise ValueError(
                    f"{image} is not an image; the name must end with one of {', '.join(_IMAGE_SUFFIXES)}"
                )
            name = name or stem
            with open(image, "rb") as file:
                image = file.read()
        elif not isinstance(image, bytes):
            import io

            buffer = io.BytesIO()
            image.savefig(buffer, format="png")
            image = buffer.getvalue()
        self._attach(_file_name(name.removesuffix(suffix) or "image") + suffix.lower(), image)

    def _checkpoints(self) -> Checkpoints:
        """A step function that another step calls has other inputs, so it must not share the checkpoint."""
        if (direct := direct_checkpoints.get()) is not None:
            return direct.setdefault("checkpoints", Context._open_checkpoints(self))
        # An interpreter that a step has started.
        if type(self) is Context and "TUTTI_JOB" in os.environ:
            from tutti._runtime.checkpoints import ServerCheckpoints

            return self._opened.setdefault(
                "checkpoints", ServerCheckpoints(os.environ["TUTTI_STEP_UUID"])
            )
        # Outside a step, the context outlives the calls and so keeps nothing.
        return (
            self._open_checkpoints()
            if type(self) is Context
            else self._opened.setdefault("checkpoints", self._open_checkpoints())
        )

    def _open_checkpoints(self) -> Checkpoints:
        from tutti._values.checkpoint import Checkpoints

        return Checkpoints()

    def _note_nested_call(self, called: Any, options: dict[str, Any], has_failed: bool) -> None:
        """The attempt calls this step or workflow as a plain function."""

    def _attach(self, name: str, content: bytes) -> None:
        self.attachments[name] = content

    def _store_external_id(self, value: str) -> None:
        pass

    def _read_events(self, signal: str | None) -> list[SignalEvent]:
        return []


def _file_name(title: str) -> str:
    return (
        "".join(c if c.isprintable() and c not in "/\\" else "-" for c in title).lstrip(". ")[:60]
        or "untitled"
    )


# A worker sets the context of each job. A step's process has one context, which its threads see too.
job_context: ContextVar[Context | None] = ContextVar("tutti_context", default=None)
_process_context = Context()
# The number and the state of a call that no server has made.
direct_call: ContextVar[tuple[int, Any] | None] = ContextVar("tutti_direct_call", default=None)
# Filled on first use. `setdefault` gives all threads the same object.
direct_checkpoints: ContextVar[dict[str, Checkpoints] | None] = ContextVar(
    "tutti_direct_checkpoints", default=None
)


def set_process_context(context: Context) -> None:
    global _process_context  # noqa: PLW0603
    _process_context = context


def current() -> Context:
    """The context of the step or worker job that is running. Raises TuttiError in a workflow function that is being pushed."""
    if active_tracer.get() and not dynamic_run():
        raise TuttiError("tutti.current() describes a running step, so call it inside a step")
    return job_context.get() or _process_context
