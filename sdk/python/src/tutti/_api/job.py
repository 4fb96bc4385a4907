"""Steps that are not Python functions. The modules of `tutti.steps` build on this."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast

from tutti._api.active import active_tracer
from tutti._api.configurable import Configurable
from tutti._api.options import StepOptions
from tutti._values.project_paths import with_bundle_paths
from tutti.errors import TuttiError

if TYPE_CHECKING:
    from tutti._api.futures import Future

R_co = TypeVar("R_co", covariant=True)


class Reference(str):
    """A string in which the engine substitutes `${name}`. In all other strings, `$` is an ordinary character."""


class ProjectFile(str):
    """An absolute path that the definition gets as a path relative to the bundle."""

    def __new__(cls, path: object) -> ProjectFile:
        return super().__new__(cls, with_bundle_paths(str(path)))


class Job(Configurable, Generic[R_co]):
    """A step of any type. Calling it in a workflow adds the step, with the keyword arguments as further parameters.

    It has the methods `named`, `after` and `options` of a `Step`. Functions such as `tutti.shell` create it with these arguments:
    `params` may hold results of other steps. `outputs` is a record class whose fields are the step's outputs. `fields` are added to the
    step's JSON. With `bundle`, the project's files are shipped with the step. `notify` are the hooks of an approval. `ordered` has no effect."""

    def __init__(
        self,
        *,
        type: str,
        name: str,
        params: Mapping[str, Any],
        outputs: type[R_co] | None = None,
        options: StepOptions | None = None,
        fields: Mapping[str, Any] | None = None,
        bundle: bool = False,
        ordered: bool = False,
        notify: Sequence[Any] = (),
    ) -> None:
        super().__init__(name, options or {})
        self.type = type
        self.params = {key: value for key, value in params.items() if value is not None}
        self.outputs: Any = outputs
        self.fields = dict(fields or {})
        self.bundle = bundle
        self.notify = list(notify)
        tracer = active_tracer.get()
        self._created_at = tracer.note_created_job() if tracer else ""

    def __repr__(self) -> str:
        """The same in each trace of a workflow, because those compare the options of a call, which can have hooks."""
        return f"<{self.type} step {self._name} {self._created_at or id(self)}>"

    def __call__(self, /, **inputs: Any) -> R_co:
        """Adds the step to the workflow, and returns its outputs or None.

        Raises DefinitionError if an argument has the name of a setting, and TuttiError in a plain call."""
        if tracer := active_tracer.get():
            return cast(R_co, tracer.call_job(*self._bind(inputs)))
        raise TuttiError(
            f"the {self.type} step {self._name} runs only on a server. In a test, use the fixture tutti_node, or mock the step"
        )

    def submit(self, /, **inputs: Any) -> Future[R_co]:
        """Starts the step with `inputs` as further parameters, and returns without waiting."""
        from tutti._api.futures import submit

        job, bound = self._bind(inputs)
        return submit(job, (), bound, lambda: self(**inputs))

    def _bind(self, inputs: dict[str, Any]) -> tuple[Job[R_co], dict[str, Any]]:
        """The step and the parameters for a call with these arguments."""
        return self, inputs
