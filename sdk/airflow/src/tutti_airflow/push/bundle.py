"""Packs Airflow's directories, and the tracked files of the repository around them. All DAGs of a
folder share the bundle.

Each task parses its DAG file again from the bundle, so the bundle needs all that the file imports
or reads. But everyone who can view a workflow can download it, so it must not have the credentials
and personal files that often lie beside a DAG folder. So it follows the rule of
`tutti._project.file_selection`, and also leaves out Airflow's configuration and database. A warning
lists the untracked files that are missing. Outside Git, only `dags`, `plugins`, `include` and
`config` can have undecided files, because the directory around them may be a home directory. For a
server that runs in place, the bundle has only the code.

The bundle also gets a copy of this package, the project's lock if it has Airflow, and the list of
libraries that a *warm parent* imports in advance (`_libraries`). That is a process on the node from
which tasks are forked, so that they need not import Airflow again.
"""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import importlib.util
import json
import os
import re
from collections.abc import Collection, Iterable
from pathlib import Path

import tutti_airflow
from tutti._project.archive import entry_name
from tutti._project.bundle import LIBRARY_DIRECTORY, Bundle, build_bundle
from tutti._project.file_selection import Modules, select_tracked
from tutti._project.ignore import IgnoreRules
from tutti._project.in_place import is_local_push
from tutti._project.layout import SETTINGS_FILES, ProjectFiles, list_files
from tutti._project.lock import LOCK_NAME
from tutti._project.tracking import Tracking, summarized, untracked_notice
from tutti._values.project_directory import LAYOUT_FILE
from tutti.errors import TuttiError
from tutti_airflow.push.folder import SETTINGS_FILE, Folder
from tutti_airflow.push.isolation import ParsedFile, loaded_modules
from tutti_airflow.push.packages import lock_of
from tutti_airflow.spec import (
    BUNDLE_MARKER,
    ENTRY_PACKAGE,
    FOLDER_FILE,
    OWN_IMPORT_PATH_FILE,
    PARENT_FILE,
    FolderSpec,
    ParentSpec,
)

# Patterns, as in .gitignore, for files with credentials. The first list applies everywhere, and the
# second at the top of the repository.
_PRIVATE = (
    "airflow.cfg",
    "airflow.db*",
    "airflow_settings.yaml",
    "webserver_config.py",
    "*password.txt",
    "*passwords.txt",
    "*.json.generated",
)
_PRIVATE_BESIDE_DAGS = (
    "/logs/",
    "/*variables*.json",
    "/*connections*.json",
    "/*connections*.y*ml",
    "/*compose*.y*ml",
    "/airflow.cfg*",
)
# Only the push reads these, so it is no loss if the bundle lacks them.
_READ_BY_PUSH = SETTINGS_FILES | {SETTINGS_FILE}
# Such as the "Icon\r" of macOS. A node cannot unpack it.
_INVALID_NAME = re.compile(r"[\0-\x1f\x7f\ud800-\udfff]")
_CHANGES_VARIABLES = re.compile(rb"Variable\.(set|update|delete)")
_CHANGES_STATE = re.compile(rb"asset_state_store")
# Finds code that sets environment variables. A library may read such a variable when it is
# imported, so preloading it would change its behavior.
_SETS_VARIABLES = re.compile(
    rb"environ\[[^\]]*\]\s*=[^=]|environ\.(update|setdefault)|putenv|load_dotenv"
)
_NEVER_PRELOADED = {"__future__", "__main__", "antigravity", "this", "tutti", "tutti_airflow"}
# The generated package `ENTRY_PACKAGE`, which the steps call. It forwards to the bundled copy of
# `tutti_airflow` in its directory `lib`.
_ENTRY_MODULES = {
    "__init__.py": b"import sys\nsys.path.insert(0, __path__[0] + '/lib')\n",
    "step.py": b"from tutti_airflow.step import expand, gate, on_crash, on_result, run\n",
    "asset_join.py": b"from tutti_airflow.run.asset_join import evaluate\n",
}


class Contents:
    """The files of a DAG folder, and what their code shows. `pack` builds the bundle from them.

    `folder.dags` is the DAG folder, and `folder.home` the root of the bundle: the repository around
    the DAG folder, or the DAG folder itself.
    """

    def __init__(
        self,
        folder: Folder,
        dag_files: list[str],
        omitted: Collection[str],
        parsed: Iterable[ParsedFile],
    ) -> None:
        self._folder = folder
        # The name and the file of each module that the push has loaded, here or while parsing a
        # file.
        self._modules = {
            *loaded_modules().items(),
            *(module for file in parsed for module in file.modules.items()),
        }
        self._omitted, self._required = set(omitted), {*dag_files, *self._imported_files()}
        self._listings = {
            str(directory): list_files(str(directory), _PRIVATE, project=str(folder.home))
            for directory in folder.directories()
        }
        # The tests and scripts of the repository do not count.
        code = (
            self._required
            | {file for listing in self._listings.values() for file in listing.included}
            - self._omitted
        )
        self._sources = {file: Path(file).read_bytes() for file in code if file.endswith(".py")}
        self._tracking = Tracking()
        self.lock = lock_of(folder)

    def changes_variables(self) -> bool:
        """Whether the code appears to write Airflow Variables."""
        return any(map(_CHANGES_VARIABLES.search, self._sources.values()))

    def changes_shared_state(self) -> bool:
        """Whether tasks write the state of assets, by the setting `shared_state` or else by their
        code.
        """
        return bool(
            self._folder.settings.get(
                "shared_state", any(map(_CHANGES_STATE.search, self._sources.values()))
            )
        )

    def pack(self, version: str, spec: FolderSpec, warnings: list[str]) -> Bundle:
        folder, package = self._folder, Path(tutti_airflow.__file__).parent
        preload = folder.settings["preload"] if "preload" in folder.settings else self._libraries()
        has_plugins = any(Path(file).is_relative_to(folder.plugins) for file in self._sources)
        code = _ENTRY_MODULES | {
            f"lib/{file.relative_to(package.parent).as_posix()}": file.read_bytes()
            for file in package.rglob("*.py")
        }
        code[f"lib/{package.name}/{PARENT_FILE}"] = json.dumps(
            vars(ParentSpec(version, preload, has_plugins))
        ).encode()
        generated = {
            f"{LIBRARY_DIRECTORY}/{ENTRY_PACKAGE.replace('.', '/')}/{name}": content
            for name, content in code.items()
        }
        generated[f"{LIBRARY_DIRECTORY}/{BUNDLE_MARKER}.py"] = generated[OWN_IMPORT_PATH_FILE] = b""
        generated[FOLDER_FILE] = json.dumps(vars(spec), sort_keys=True).encode()
        if self.lock:
            generated[LOCK_NAME] = self.lock.content
        if folder.runs_in_place:
            # Tasks start in the repository, and `environment.locate` sets their import path.
            generated[LAYOUT_FILE] = os.fsencode(f'{folder.home}\0{folder.home}\0{{"first": []}}')
            return self._build([ProjectFiles(included=list(self._sources))], generated, warnings)
        try:
            return self._build(self._select_repository(warnings), generated, warnings)
        except (TuttiError, OSError) as error:  # The repository is too large or unreadable.
            if folder.home == folder.dags:
                raise
            warnings.append(
                f"tasks get only dags, plugins, include, config and the modules that DAG files import: {error}"
            )
        return self._build(self._select_directories(), generated, warnings)

    def other_entries(self, bundle: Bundle) -> set[str]:
        """The top-level entries of the bundle that have files outside Airflow's directories."""
        directories = tuple(os.path.join(one, "") for one in self._listings)
        return {
            Path(os.path.relpath(file, self._folder.home)).parts[0]
            for file in bundle.files
            if not file.startswith(directories)
        }

    def _select(self, directory: str, listed: ProjectFiles) -> ProjectFiles:
        home = str(self._folder.home)
        settings = {os.path.join(one, SETTINGS_FILE) for one in (home, self._folder.dags)}
        named = Modules({*self._required, *settings}, [*self._listings, home], [home])
        return select_tracked(directory, listed, None if is_local_push() else self._tracking, named)

    def _select_directories(self) -> list[ProjectFiles]:
        """Returns the files of Airflow's own directories."""
        return [self._select(directory, listed) for directory, listed in self._listings.items()]

    def _select_repository(self, warnings: list[str]) -> list[ProjectFiles]:
        """Returns the files of the whole repository. If Git cannot be relied on, that has only
        Airflow's directories and what .tuttiignore names, with a warning about the rest.
        """
        root = self._folder.home
        if root == self._folder.dags or not (reason := _reason_against_git(root, self._tracking)):
            return [self._select(str(root), self._list_repository())]
        listings = self._select_directories()
        if any((root / name).exists() for name in (".tuttiignore", SETTINGS_FILE)):
            listed = self._list_repository()
            own = {file for listing in self._listings.values() for file in listing.included}
            others = set(listed.included).difference(listed.chosen, own)
            # The rules at the top can exclude files of Airflow's directories.
            kept = set(listed.chosen).union(*(listing.included for listing in listings))
            listings = [
                dataclasses.replace(
                    listed,
                    included=[file for file in listed.included if file in kept],
                    untracked=[file for listing in listings for file in listing.untracked],
                    undecided=[file for listing in listings for file in listing.undecided],
                )
            ]
        else:
            # Nothing else can be included, and a directory such as ~/Documents is too large to list.
            others = self._entries_beside_dags()
        if names := self._missing_names(others):
            warnings.append(
                f"{reason}, so the bundle lacks {summarized(names)}. To include a file or directory, "
                f"add the line !NAME to {root / '.tuttiignore'}"
            )
        return listings

    def _missing_names(self, files: Iterable[str]) -> list[str]:
        return [
            entry_name(file, str(self._folder.home))
            for file in set(files) - self._required - self._omitted
            if os.path.basename(file) not in _READ_BY_PUSH
        ]

    def _entries_beside_dags(self) -> set[str]:
        """Returns the other top-level entries of the repository, for the warning about what is left
        out.
        """
        root = self._folder.home
        unneeded = IgnoreRules().extended(
            str(root), (".*", "__pycache__/", *_PRIVATE, *_PRIVATE_BESIDE_DAGS)
        )
        return {
            str(entry)
            for entry in root.iterdir()
            if str(entry) not in self._listings and not unneeded.ignores(str(entry), entry.is_dir())
        }

    def _list_repository(self) -> ProjectFiles:
        root = self._folder.home
        if root == self._folder.dags:
            return _with_python_pins(self._listings[str(root)])
        listed = _with_python_pins(list_files(str(root), (*_PRIVATE, *_PRIVATE_BESIDE_DAGS)))
        # A build may generate files in Airflow's directories, and a .gitignore above them applies only in a Git checkout.
        ignored = set(map(Path, listed.git_ignored))
        for listing in self._listings.values():
            for kind, files in vars(listing).items():
                vars(listed)[kind] += [
                    file
                    for file in files
                    if not ignored.isdisjoint((Path(file), *Path(file).parents))
                ]
        listed.included = [
            file
            for file in listed.included
            if not _INVALID_NAME.search(file.removeprefix(str(root)))
        ]
        return listed

    def _build(
        self, listings: list[ProjectFiles], generated: dict[str, bytes], warnings: list[str]
    ) -> Bundle:
        listed = ProjectFiles(
            **{
                kind: [file for listing in listings for file in vars(listing)[kind]]
                for kind in vars(listings[0])
            }
        )
        bundle = build_bundle(
            str(self._folder.home),
            self._required,
            generated,
            whole_project=True,
            omitted=self._omitted,
            listed=listed,
        )
        if names := self._missing_names(listed.untracked):
            warnings.append(untracked_notice(names))
        return bundle

    def _imported_files(self) -> list[str]:
        return [
            file
            for name, file in self._modules
            if name.partition(".")[0] not in _NEVER_PRELOADED
            and self._folder.is_own(file)
            and Path(file).is_file()
        ]

    def _libraries(self) -> list[str]:
        """Returns the installed modules to preload: those that the files import, also inside
        functions.
        """
        # `prepared` collects the packages that must not be preloaded, because the code may first
        # set a variable or `sys.path` for them.
        imported, prepared, loaded = set(), set(), {name for name, _ in self._modules}
        sets_variables = any(map(_SETS_VARIABLES.search, self._sources.values()))
        for source in self._sources.values():
            imported |= (found := _imports(source, loaded))
            if sets_variables or b"sys.path.insert" in source:
                prepared |= {name.partition(".")[0] for name in found} - {"airflow"}
        packages = {
            name
            for name in {name.partition(".")[0] for name in imported} - prepared - _NEVER_PRELOADED
            if self._is_library(name)
        }
        # Decorators such as `@task.bash` import their providers on demand.
        imported |= {
            name for name in loaded if re.fullmatch(r"airflow\.providers\..*\.decorators\..*", name)
        }
        return sorted(
            name
            for name in imported
            if name.partition(".")[0] in packages and "example_dags" not in name
        )

    def _is_library(self, name: str) -> bool:
        with contextlib.suppress(ImportError, ValueError):
            if spec := importlib.util.find_spec(name):
                return not any(
                    map(
                        self._folder.is_own,
                        [spec.origin or "", *(spec.submodule_search_locations or ())],
                    )
                )
        return False


def _with_python_pins(listed: ProjectFiles) -> ProjectFiles:
    """Many a .gitignore names .python-version, which tasks that start uv or pyenv still need."""
    pins = [file for file in listed.git_ignored if Path(file).name == ".python-version"]
    return dataclasses.replace(listed, included=[*listed.included, *pins])


def _reason_against_git(root: Path, tracking: Tracking) -> str:
    """Returns why the files that Git tracks here should not go into the bundle, or "" if they
    should.
    """
    if not tracking.covers(str(root)):
        return f"Git tracks no file in {root}"
    if Path.home().resolve().is_relative_to(root.resolve()) and not (root / SETTINGS_FILE).exists():
        return f"{root} has your personal files, and no {SETTINGS_FILE}"
    return ""


def _imports(source: bytes, loaded: set[str]) -> set[str]:
    """Returns the modules that the source imports. `from a import b` gives `a.b` if that is a
    module in `loaded`, and otherwise `a`.
    """
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except (SyntaxError, ValueError):
        return set()
    plain = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    froms = [
        (node.module, alias.name)
        for node in nodes
        if isinstance(node, ast.ImportFrom) and node.module and not node.level
        for alias in node.names
    ]
    return plain | {
        f"{module}.{name}" if f"{module}.{name}" in loaded else module for module, name in froms
    }
