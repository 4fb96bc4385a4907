"""Everything that a push needs: the definitions of workflows and their subworkflows, with their
bundles.

A *bundle* is the archive of the code and files that the steps of a workflow need. A *lock* pins the
packages to install. A *workspace* is a set of projects that share a lock.

`compile_all` compiles the workflows and the subworkflows that they call. `Bundler.link` then
completes each definition:

1. It follows the imports of the steps, to find the required files and the libraries to preload.
2. It selects the project's other files, and generates those in `.tutti`: the import paths, the
   pickled functions, and the lists that describe the project's directory. It also adds the lock.
3. It builds the bundle, and writes its digest into the steps.
4. It adds what depends on the bundle's content, such as the code in cache keys, and collects the
   notices for the user.

A `Bundler` caches listings, locks and bundles, because the workflows of a project mostly share
them. It has two modes: pushing single workflows, and, after `prepare`, deploying a whole project.
Only the second fills `_listings`, so `if self._listings` tests for that mode.
"""

from __future__ import annotations

import contextlib
import importlib.util
import inspect
import json
import os
import pathlib
import sys
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from types import ModuleType
from typing import Any

from tutti._api.step import Step
from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.node_imports import PUSHED_PACKAGES_FILE, distributions_in
from tutti._compile.definition import Compiled, PushedFiles, compile_workflow
from tutti._compile.dynamic import reachable
from tutti._compile.entry_module import EntryModule
from tutti._compile.plan import plan_text
from tutti._project.advice import (
    named_in_code,
    omitted_variables,
    stays_behind_notice,
    warn_about_omitted_code,
    warn_about_steps,
)
from tutti._project.archive import entry_name
from tutti._project.bundle import (
    LIBRARY_DIRECTORY,
    Bundle,
    Precompressed,
    build_bundle,
    has_data_step_code,
    package_archive,
    precompress,
)
from tutti._project.env_fallback import with_env_fallback
from tutti._project.environment import describe_environment, without_step_packages
from tutti._project.file_selection import Modules, select_files
from tutti._project.imports import Imports, scan_imports
from tutti._project.in_place import added_packages, bundle_root, layout_file, pushing_in_place
from tutti._project.layout import ProjectFiles, import_directories
from tutti._project.loader import load_workflows, split_source
from tutti._project.local_modules import LOCAL_DIRECTORY, local_modules
from tutti._project.lock import LOCK_NAME, Lock, find_lock, script_metadata
from tutti._project.metadata import metadata_files
from tutti._project.pickled import pickled_files, pickled_objects
from tutti._project.relocation import relocate_paths
from tutti._project.reporting import take_warnings
from tutti._project.requirements import complete_lock
from tutti._project.settings import project_root, source_file
from tutti._project.surroundings import empty_names, searchable_names, start_directory
from tutti._project.tracking import Tracking, untracked_notice
from tutti._project.workspace import Workspace, find_workspace, source_directory
from tutti._runtime.loading import IMPORT_PATHS_FILE, NAMESPACES_FILE
from tutti._trace.frames import function_location, is_user_file
from tutti._values import project_directory
from tutti._values.names import module_of_file, resolve
from tutti._values.project_copy import EMPTY_DIRECTORIES_FILE, IGNORED_FILE, START_DIRECTORY_FILE
from tutti._values.project_directory import ACTIVE_ENVIRONMENT_FILE, LAYOUT_FILE
from tutti.errors import DefinitionError, TuttiError


@dataclass
class Exported:
    compiled: Compiled
    bundle: Bundle | None = None
    notices: list[str] = field(default_factory=list)  # Lines for the person who pushes.
    untracked: list[str] = field(default_factory=list)  # The files that the bundle lacks.


def compile_all(
    workflows: list[DeclaredWorkflow], pushed_files: PushedFiles | None = None
) -> list[Compiled]:
    """Compiles the workflows and all their subworkflows. In the result, subworkflows come before
    their parents.
    """
    compiled: dict[str, Compiled] = {}

    def visit(workflow: DeclaredWorkflow, callers: tuple[Any, ...]) -> None:
        location = function_location(workflow.function)
        if workflow.function in callers:
            raise DefinitionError(
                f"the workflow {workflow.id} calls itself. Use tutti.repeat, or dynamic=True, with which a workflow can "
                "call itself directly or through plain functions",
                location,
            )
        if workflow.id not in compiled:
            result = compile_workflow(workflow, pushed_files)
            functions, entry = (
                list(filter(inspect.isfunction, map(resolve, sorted(result.code.names)))),
                EntryModule.of(result.workflow),
            )
            warn_about_steps(workflow.function, workflow.settings.get("step_defaults", {}))
            warn_about_omitted_code(
                entry,
                [function.__module__ for function in (*callers, workflow.function)],
                functions,
            )
            result = replace(result, warnings=take_warnings())
            for child in result.subworkflows:
                visit(child, (*callers, workflow.function))
            compiled.setdefault(workflow.id, result)
        if compiled[workflow.id].workflow.function is not workflow.function:
            raise DefinitionError(
                f"two workflows have the ID {workflow.id}; give one another with id=", location
            )

    for workflow in workflows:
        visit(workflow, ())
    return list(compiled.values())


def _check_inside(path: str, root: str, workflow: DeclaredWorkflow) -> None:
    if not project_directory.is_below(path, root):
        raise DefinitionError(
            f"{path} is outside the project {root}, so it cannot be bundled. Put a pyproject.toml in a directory that "
            "contains both",
            function_location(workflow.function),
        )


def _cell_libraries(objects: dict[str, Any]) -> list[ModuleType]:
    """Returns the modules that pickled functions, such as those from the cells of a notebook, refer
    to through their globals.
    """
    functions = [target for target in objects.values() if hasattr(target, "__code__")]
    used = [
        function.__globals__.get(name)
        for function in functions
        for name in function.__code__.co_names
    ]
    modules = [
        value
        if isinstance(value, ModuleType)
        else sys.modules.get(getattr(value, "__module__", None) or "")
        for value in used
    ]
    return [
        module
        for module in modules
        if module is not None and module.__name__.partition(".")[0] not in ("__main__", "tutti")
    ]


def _import_paths(root: str, path: str | None, files: set[str]) -> str:
    """The directories from which the project's modules were imported, also those that the user has added to `sys.path`."""
    added = [
        directory
        for directory in map(os.path.abspath, sys.path)
        if directory.startswith(os.path.join(root, ""))
        and any(module_of_file(file)[0] == directory for file in files)
    ]
    directories = dict.fromkeys(
        [*(import_directories(root, path) if path else [root]), *sorted(added)]
    )
    return "\n".join(entry_name(directory, root) for directory in directories)


class _NamedFiles:
    """Lists the files and directories that a workflow names or imports, and collects what it leaves out."""

    def __init__(self, root: str, tracking: Tracking | None, modules: Modules) -> None:
        self._root, self._tracking, self._modules = root, tracking, modules
        self.left_out: list[str] = []
        self.untracked: list[str] = []
        self.undecided: list[str] = []

    def at(self, path: str, *, needs_data: bool = False) -> list[str]:
        if not os.path.isdir(path):
            return [path]
        listed = select_files(
            path, self._tracking, self._modules, needs_data=needs_data, project=self._root
        )
        self.left_out += listed.left_out
        self.untracked += listed.untracked
        self.undecided += listed.undecided
        return listed.included


def _workspace_files(
    workspace: Workspace, imported: set[str], lock: Lock | None, named: _NamedFiles
) -> dict[str, str]:
    """Returns the files that a project needs from the other members of its workspace, as a map from
    the name in the bundle to the path.
    """

    def own_files(member: str) -> list[str]:
        nested = tuple(
            os.path.join(other, "")
            for other in workspace.members
            if other.startswith(os.path.join(member, ""))
        )
        return [path for path in named.at(member) if not path.startswith(nested)]

    packages = lock.local_packages.values() if lock else ()
    paths = [
        *imported,
        *(path for member in workspace.siblings for path in own_files(member)),
        *(path for package in packages for path in named.at(package)),
    ]
    return {workspace.bundled_name(path): path for path in paths}


def _local_files(modules: dict[str, str], imported: set[str], named: _NamedFiles) -> dict[str, str]:
    """Returns the files of the modules from outside the project, as a map from the name in the
    bundle to the path. `modules` maps the path of each module or package to its name in the bundle.
    """
    return {
        name if file == path else f"{name}/{entry_name(file, path)}": file
        for path, name in modules.items()
        for file in (
            *named.at(path),
            *(file for file in imported if file.startswith(os.path.join(path, ""))),
        )
    }


def _images(compiled: Compiled, has_lock: bool) -> list[str | None]:
    """Returns the image that provides the packages of each Python step, or None if there is none.

    A pod installs the lock if there is one, so its image counts only without a lock. The image of a
    container always counts.
    """

    def image(params: dict[str, Any]) -> str | None:
        setting = "container" if has_lock or "container" in params else "kubernetes"
        entry = params.get(setting, {}).get("value", {}).get("image")
        return entry.get("value") if isinstance(entry, dict) else entry

    return [image(params) for params in compiled.code.bundled_params if "python" in params]


def _may_run_data_steps(compiled: Compiled) -> bool:
    """Whether the bundle needs the code of data steps.

    A job template can supply the settings of a data step, so only Python steps are known not to be
    one.
    """
    found = any(
        params.keys() & {"sql", "copy", "dbt", "spark"} for params in compiled.code.bundled_params
    )
    if found and not has_data_step_code():
        raise DefinitionError(
            "a step of a deployed project cannot push a workflow whose data steps use files. Deploy that workflow with the "
            "project, and start it by its ID",
            function_location(compiled.workflow.function),
        )
    return (
        found
        or bool(compiled.code.driver_module)
        or any("python" not in params for params in compiled.code.bundled_params)
    )


def _unlocked_environment_files(compiled: Compiled) -> dict[str, bytes]:
    """Returns the files for a bundle without a lock: the marker that selects the node's environment
    and, if a step is cached, the list of the packages at the push.
    """
    files = {ACTIVE_ENVIRONMENT_FILE: b""}
    called = reachable(compiled.workflow.function) if compiled.code.driver_module else ()
    if compiled.code.cached or any(
        isinstance(step, Step) and step._options.get("cache") for step in called
    ):
        files[PUSHED_PACKAGES_FILE] = "\n".join(
            sorted(name for directory in map(str, sys.path) for name in distributions_in(directory))
        ).encode()
    return files


def _describe_cached_code(compiled: Compiled, bundle: Bundle) -> list[str]:
    """Completes the cache keys of Python steps. Returns warnings."""
    if not compiled.code.cached:
        return []
    from tutti._cache.code import UNLOCKED_LABEL, BundledCode

    code = BundledCode.of_archive(bundle.data, compiled.code.workflow_module)
    for policy, call in compiled.code.cached:
        policy["code"] = code.describe(call)
    for params, call in compiled.code.calls:
        # The key covers the whole project, so the step cannot use code outside it. Without "cached"
        # in its plan, the step skips that check, and need not parse the project.
        if call in code.fully_covered:
            runner = params["python"]["value"]["runner"]
            runner["value"] = plan_text(
                {
                    name: entry
                    for name, entry in json.loads(runner["value"]).items()
                    if name != "cached"
                }
            )
    unlocked = sorted(
        {
            policy["name"]
            for policy, _ in compiled.code.cached
            if UNLOCKED_LABEL in policy["code"] and "version" in policy
        }
    )
    return (
        [
            f"without a lock, the cached results of {', '.join(unlocked)} stay valid when the packages of a node change. Lock the "
            "dependencies with `uv lock`, or change cache_version after an upgrade"
        ]
        if unlocked
        else []
    )


def _describe_checkpoint_code(compiled: Compiled, bundle: Bundle, sources: Collection[str]) -> None:
    """Gives each step a digest of its code, so that an unrelated edit does not discard its
    checkpoint.
    """
    if not any(b"load_checkpoint" in pathlib.Path(source).read_bytes() for source in sources):
        return
    from tutti._cache.checkpoint_code import CheckpointCode, add_code_param

    code = CheckpointCode.of_archive(bundle.data, compiled.code.workflow_module)
    for params, call in compiled.code.calls:
        add_code_param(params, call, code)


class Bundler:
    """With `is_local`, the bundles are for a local server that Tutti has started, so they also have the files that Git does not track."""

    def __init__(self, is_local: bool = False) -> None:
        self._tracking = None if is_local else Tracking()
        # The files of the workflows that are pushed together. They need not be tracked.
        self.definitions: set[str] = set()
        # The selected files of each project root. Empty unless `prepare` was called.
        self._listings: dict[str, ProjectFiles] = {}
        self._precompressed: Precompressed = {}
        self._imports: dict[object, Imports] = {}
        self._bundles: dict[object, Bundle] = {}
        self._locks: dict[tuple[str, str | None], Lock | None] = {}

    def prepare(self, paths: Sequence[str], definitions: Collection[str]) -> list[str]:
        """Does the work that the bundles of a project's workflow files share, without loading any. Returns the files that they can have."""
        roots = {path: bundle_root(path) for path in paths}
        directories = [one for path in paths for one in import_directories(roots[path], path)]
        modules = Modules({*paths, *definitions}, directories, list(set(roots.values())))
        self._listings = {
            root: select_files(root, self._tracking, modules) for root in set(roots.values())
        }
        files = [
            (root, file) for root, listed in self._listings.items() for file in listed.included
        ]
        self._precompressed = precompress(
            (root, file) for root, file in files if file not in definitions
        )
        for for_data_steps in (False, True):
            package_archive(for_data_steps)
        for root in {root for path, root in roots.items() if script_metadata(path) is None}:
            # Only a workflow that needs the lock fails.
            with contextlib.suppress(TuttiError, OSError):
                self._lock(root, None, find_workspace(root))
        return [file for _, file in files]

    def pushed_files(self, workflow: DeclaredWorkflow) -> list[str]:
        """The project's files that `link` packs whatever the steps name. A traced function may read these."""
        if not source_file(workflow.function):
            return []
        root = project_root(workflow.function)
        return (
            self._listings.get(root) or select_files(root, self._tracking, Modules((), (), ()))
        ).included

    def _lock(self, root: str, path: str | None, workspace: Workspace | None) -> Lock | None:
        """Returns the lock for the workflow in the file `path`."""
        if project_directory.push:  # Steps use the active Python, and `declared_packages`.
            return None
        # Only a script with inline metadata has a lock of its own. Other files share the project's.
        path = path if path and script_metadata(path) is not None else None
        if (key := (root, path)) not in self._locks:
            lock = find_lock(root, path, workspace)
            self._locks[key] = lock if path else complete_lock(lock, root)
        return self._locks[key]

    def _scan(
        self, compiled: Compiled, roots: list[str], objects: dict[str, Any]
    ) -> tuple[Imports, dict[str, str]]:
        """Returns the imports of the steps, and the local modules outside the project, whose own
        imports count too.
        """
        code = compiled.code
        modules = [
            sys.modules[module]
            for name in code.names
            if (module := resolve(name).__module__) in sys.modules
        ]
        modules += [sys.modules[code.entry_module]] if code.entry_module else []
        cell_modules = _cell_libraries(objects)
        cell_libraries = {
            module.__name__
            for module in cell_modules
            if not is_user_file(getattr(module, "__file__", None) or "<frozen")
        }
        used = {module.__name__.partition(".")[0] for module in modules + cell_modules} - {
            "__main__"
        }
        # A local module can import further ones, so scan again until no new one appears.
        local: dict[str, str] = {}
        while True:
            if (
                scanned := (
                    *roots,
                    *local,
                    frozenset(modules),
                    frozenset(cell_modules),
                    frozenset(code.kinds),
                )
            ) not in self._imports:
                self._imports[scanned] = scan_imports(
                    modules + cell_modules, [*roots, *local], code.kinds, cell_libraries
                )
            local |= (
                found := local_modules(used | self._imports[scanned].foreign, [*roots, *local])
            )
            if not found:
                return self._imports[scanned], local

    def _context_files(
        self, root: str, listed: ProjectFiles, sources: set[str]
    ) -> dict[str, bytes]:
        """Returns the generated files that describe the project's directory: empty directories,
        ignored files, and where steps start.

        The bundle of a project's deployment must be the same from any checkout. It therefore
        depends neither on the current directory nor on ignored files that its code does not name.
        """
        omitted = {*listed.git_ignored, *listed.untracked} - sources
        ignored = searchable_names(root, omitted, sources)
        empty = named_in_code(empty_names(root, listed.git_ignored), sources)
        lists = {
            EMPTY_DIRECTORIES_FILE: [
                *(entry_name(path, root) for path in listed.empty_directories),
                *empty,
            ],
            IGNORED_FILE: named_in_code(ignored, sources) if self._listings else ignored,
            START_DIRECTORY_FILE: [] if self._listings else [start_directory(root)],
        }
        return {file: os.fsencode("\0".join(names)) for file, names in lists.items() if any(names)}

    def link(self, compiled: Compiled, omitted: frozenset[str] = frozenset()) -> Exported:
        """Builds the workflow's bundle, and links the definition to it. The bundle has `omitted`
        files only if steps require them.
        """
        code, workflow = compiled.code, compiled.workflow
        if not code.bundled_params:
            return Exported(compiled, notices=compiled.notice.splitlines())
        # 1. Find the required files: what the steps import, and what their parameters name. `path`
        #    is None in a notebook. `shipped` are the modules from outside the project.
        path, root = source_file(workflow.function), project_root(workflow.function)
        if in_place := project_directory.push:
            root = bundle_root(path)
        workspace = None if in_place else find_workspace(root)
        roots = [root, *(workspace.siblings if workspace else ())]
        objects = pickled_objects(code.names)
        imports, shipped = self._scan(compiled, roots, objects)
        files = {file for file in imports.files if file.startswith(os.path.join(root, ""))}
        packages = {
            module_of_file(file)[1].partition(".")[0]
            for file in imports.files
            if os.path.basename(file) == "__init__.py"
        }
        directories = [*(import_directories(root, path) if path else ()), *map(str, sys.path)]
        modules = Modules(imports.files | self.definitions, directories, [*roots, *shipped])
        named = _NamedFiles(root, self._tracking, modules)
        for _, file in code.file_params:
            _check_inside(file, root, workflow)
            files.update(named.at(file, needs_data=True))
        # 2. Generate the files in `.tutti`. A dynamic workflow pickles its local functions on the
        #    node, so it needs the support for pickles even without `objects`.
        has_pickles = objects or (code.driver_module and importlib.util.find_spec("cloudpickle"))
        library = (pickled_files(objects) if has_pickles else {}) | metadata_files(roots, packages)
        generated = {
            f"{LIBRARY_DIRECTORY}/{name}": content for name, content in library.items()
        } | code.files
        siblings = (
            [workspace.bundled_name(source_directory(member)) for member in workspace.siblings]
            if workspace
            else []
        )
        generated[IMPORT_PATHS_FILE] = "\n".join(
            [_import_paths(root, path, files), *siblings, *([LOCAL_DIRECTORY] if shipped else [])]
        ).encode()
        if imports.namespaces:
            generated[NAMESPACES_FILE] = "\n".join(sorted(imports.namespaces)).encode()
        lock = self._lock(root, path, workspace)
        if lock:
            generated[LOCK_NAME] = lock.content
        else:
            generated |= _unlocked_environment_files(compiled)
        listed = self._listings.get(root) or (
            select_files(root, self._tracking, modules) if path else ProjectFiles()
        )
        # A project's listing lacks the modules in directories that this file adds to `sys.path`.
        files.update(file for file in listed.untracked if file in modules)
        if in_place:
            generated[LAYOUT_FILE] = layout_file(root, path, shipped)
        else:
            generated |= self._context_files(root, listed, files)
        outside = _local_files(shipped, imports.files, named)
        outside |= (
            _workspace_files(workspace, imports.files - files - {*outside.values()}, lock, named)
            if workspace
            else {}
        )
        # 3. Build the bundle, unless one with the same contents exists. Only a project has so many
        #    bundles that leaving out the code of data steps is worth it.
        for_data_steps = _may_run_data_steps(compiled) or not self._listings
        contents = (
            path,
            frozenset(files),
            frozenset(generated.items()),
            frozenset(outside),
            frozenset(named.left_out),
            frozenset(named.undecided),
            omitted,
            for_data_steps,
        )
        if contents not in self._bundles:
            # The working directory of a notebook is often a home directory, so only the files that it uses are taken from there.
            self._bundles[contents] = build_bundle(
                root,
                files,
                generated,
                whole_project=path is not None,
                outside=outside,
                left_out=named.left_out,
                omitted=omitted,
                listed=listed,
                for_data_steps=for_data_steps,
                precompressed=self._precompressed,
                undecided=named.undecided,
            )
        bundle = self._bundles[contents]
        # A warm parent would import the installed version of a package that the script replaces.
        code.link(root, bundle.sha256, [] if in_place and added_packages(path) else imports.preload)
        # 4. Complete the cache keys, and collect the notices.
        if in_place:
            warnings = [
                f"warning: {warning}" for warning in _describe_cached_code(compiled, bundle)
            ]
            _describe_checkpoint_code(compiled, bundle, imports.files)
            return Exported(compiled, bundle, compiled.notice.splitlines() + warnings)
        has_imported_env = "project_secrets" in compiled.workflow.settings.get("step_defaults", {})
        omissions = bundle.notices(has_imported_env)
        # The bundle needs no requirements.txt, because it has the lock that was made from it.
        locked = {os.path.join(root, lock.source)} if lock else set()
        untracked = sorted({*listed.untracked, *named.untracked} - bundle.files - locked)
        if untracked and not self._listings:  # A project has one notice for all its bundles.
            names = [entry_name(file, root) for file in untracked]
            omissions.append(untracked_notice(names))
        if not code.python_settings:
            return Exported(compiled, bundle, compiled.notice.splitlines() + omissions, untracked)
        required = without_step_packages(imports.required, code.python_settings)
        environment, warnings = describe_environment(
            lock,
            required,
            [*roots, *shipped],
            _images(compiled, lock is not None),
        )
        warnings += omitted_variables(
            root, path, imports.files, bundle.files, compiled, not self._tracking
        )
        warnings += relocate_paths(compiled, root, imports.files, bundle.files)
        warnings += _describe_cached_code(compiled, bundle)
        _describe_checkpoint_code(compiled, bundle, imports.files)
        ignored = stays_behind_notice(
            compiled,
            root,
            set(listed.git_ignored) - bundle.files,
            bundle.files,
            is_local=not self._tracking,
            is_deployed=bool(self._listings),
        )
        start = os.fsdecode(generated.get(START_DIRECTORY_FILE, b""))
        start = (
            start
            and f"Python steps start in {start}, the current directory. In a project's deployment, they start in the root"
        )
        notices = filter(None, [compiled.notice, start, *omissions, ignored, environment])
        return Exported(
            compiled,
            bundle,
            [*notices, *(f"warning: {warning}" for warning in warnings)],
            untracked,
        )


def export(
    workflows: list[DeclaredWorkflow], is_local: bool = False, in_place: str = ""
) -> list[Exported]:
    """Returns the workflows with their bundles, in the order in which they must be pushed. See
    `Bundler` for `is_local`. `in_place` is the directory of a server that runs steps there.
    """
    bundler = Bundler(is_local)
    with pushing_in_place(in_place):
        all_compiled = compile_all(workflows, bundler.pushed_files)
        bundler.definitions = {
            file for one in all_compiled if (file := source_file(one.workflow.function))
        }
        return [bundler.link(compiled) for compiled in all_compiled]


def export_file(source: str, is_local: bool) -> tuple[dict[str, DeclaredWorkflow], list[Exported]]:
    """Loads `FILE[:NAME]`. Returns its workflows by their names in the file, and their `export`."""

    def load() -> tuple[dict[str, DeclaredWorkflow], list[Exported]]:
        named = load_workflows(source)
        return named, export(list(named.values()), is_local)

    return with_env_fallback(split_source(source)[0], load)
