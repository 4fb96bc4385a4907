"""Parses each DAG file in a process of its own, as Airflow does. Otherwise a file could change the
modules or defaults of the next one.

The parent has imported Airflow and forks for each file, which is cheap. A file that crashes or
exits becomes an error of that file. The child sends back plain data, and what the file has used:
its modules, the files that it has opened, and the environment variables that it has read. From
these, the push fills the bundle and warns about what a task will lack.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import os
import pickle
import sys
import tempfile
import traceback
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from importlib.machinery import PathFinder
from typing import IO, Any, NoReturn

from tutti_airflow import environment
from tutti_airflow.model import Findings, Inspection, Parsed
from tutti_airflow.push.folder import Folder
from tutti_airflow.push.import_errors import HomeFinder
from tutti_airflow.push.parse_values import ParseValues

# These are slow to import, so the parent imports them after the first file that needs them.
_SHARED_LIBRARIES = ("airflow", "numpy", "pandas")
_SHOWN_BYTES_MAX = 1000


@dataclass
class ParsedFile:
    dags: list[Parsed]
    # The files of the modules that it has imported.
    modules: dict[str, str] = field(default_factory=dict)
    read: set[str] = field(default_factory=set)  # The other files that it has opened to read.
    # The environment variables that the code of the repository has read.
    variables: set[str] = field(default_factory=set)
    variables_without_default: set[str] = field(default_factory=set)


class _PlainPickler(pickle.Pickler):
    """Pickles subclasses of str and int as plain values. A setting can be a member of the file's
    own enum, which the parent cannot import.
    """

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, str):
            return str, (str.__str__(value),)
        return (int, (int(value),)) if isinstance(value, int) else NotImplemented


def loaded_modules() -> dict[str, str]:
    return {
        name: str(getattr(module, "__dict__", {}).get("__file__") or "")
        for name, module in list(sys.modules.items())
    }


def start_parser(
    folder: Folder, values: ParseValues, findings: Findings, inspect: Inspection
) -> Parser:
    """Imports Airflow for the folder, which a process can do once. `findings` gets those about its
    plugins. `inspect` is called with each of Airflow's DAG objects, and can add findings.
    """
    os.environ["AIRFLOW__LOGGING__LOGGING_LEVEL"] = "CRITICAL"
    environment.prepare()
    environment.locate(str(folder.home), str(folder.dags))
    # Collecting garbage would only slow down Airflow's import. Freezing keeps the forked
    # children from scanning its objects.
    gc.disable()
    from tutti_airflow.internals import code_uses, context_keys, describe  # noqa: F401 - Each child needs code_uses.

    gc.freeze()
    gc.enable()
    sys.dont_write_bytecode = True
    if folder.settings.get("airflow2"):
        context_keys.declare_removed_keys()
    if "home" in folder.settings and not folder.runs_in_place:
        finder = HomeFinder(folder.settings["home"], folder.home)
        sys.meta_path.insert(sys.meta_path.index(PathFinder), finder)
    describe.check_plugins(values, findings)
    describe.fill_caches()
    gc.freeze()

    def parse_in_child(file: str) -> Iterable[Parsed]:
        os.chdir(folder.home)
        return describe.parse(file, values, inspect)

    return Parser(parse_in_child, describe.dag_files(str(folder.dags)), folder.is_own)


class Parser:
    def __init__(
        self,
        parse: Callable[[str], Iterable[Parsed]],
        dag_files: Collection[str],
        is_own: Callable[[str], bool],
    ) -> None:
        """`dag_files` are all that Airflow would parse in the folder."""
        self._parse, self.dag_files, self._is_own = parse, dag_files, is_own
        self.files: dict[str, ParsedFile] = {}

    def dags_in(self, files: list[str]) -> list[Parsed]:
        found = [
            one for file in files for one in self.file(file).dags if not self._is_imported(one)
        ]
        first_files: dict[str, str] = {}
        for one in found:
            if one.dag_id and (first := first_files.setdefault(one.dag_id, one.file)) != one.file:
                one.findings.errors.append(f"{os.path.relpath(first)} also defines this DAG")
        return found

    def _is_imported(self, one: Parsed) -> bool:
        """Whether a DAG really belongs to another file. Importing a name from a DAG file also
        registers that file's DAGs, which must not count as defined twice.
        """
        others = map(
            self.file,
            sorted(
                set(self.file(one.file).modules.values()).intersection(self.dag_files) - {one.file}
            ),
        )
        return bool(one.dag_id) and any(
            _identity(one) in map(_identity, other.dags)
            for other in others
            if one.file not in other.modules.values()
        )

    def file(self, file: str) -> ParsedFile:
        if file not in self.files:
            for name in next(reversed(self.files.values())).modules if self.files else ():
                if name.partition(".")[0] in _SHARED_LIBRARIES and "example_dags" not in name:
                    # The file that needs the module reports the error.
                    with contextlib.suppress(Exception):
                        importlib.import_module(name)
            self.files[file] = self._in_child(file)
        return self.files[file]

    def _in_child(self, file: str) -> ParsedFile:
        """Parses a file in a forked process. Its output is shown only if it is short or the file
        has errors, because long output, such as that of `dbt ls`, would hide the findings.
        """
        sys.stdout.flush()
        with tempfile.TemporaryFile() as channel, tempfile.TemporaryFile() as output:
            if (child := os.fork()) == 0:
                os.dup2(output.fileno(), 1)
                os.dup2(output.fileno(), 2)
                self._report(file, channel)
            code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
            channel.seek(0)
            result: ParsedFile = (
                pickle.loads(data)
                if code == 0 and (data := channel.read())
                else ParsedFile(
                    [
                        Parsed(
                            file,
                            None,
                            Findings([f"the process that parsed the file exited with code {code}"]),
                        )
                    ]
                )
            )
            if output.seek(0, os.SEEK_END) <= _SHOWN_BYTES_MAX or any(
                one.findings.errors for one in result.dags
            ):
                output.seek(0)
                sys.stderr.writelines(line.decode(errors="replace") for line in output)
        return result

    def _report(self, file: str, channel: IO[bytes]) -> NoReturn:
        """Runs in the child: parses the file, writes the result to `channel`, and exits."""
        known, opened = set(sys.modules), set()

        def record(event: str, arguments: tuple[Any, ...]) -> None:
            if (
                event == "open"
                and isinstance(arguments[0], (str, os.PathLike))
                and not str(arguments[0]).endswith(".pyc")
                and not arguments[2] & os.O_WRONLY
            ):
                opened.add(os.path.abspath(arguments[0]))

        try:
            sys.addaudithook(record)
            variables = _record_variables(self._is_own)
            dags = list(self._parse(file))
            modules = {
                name: path and os.path.abspath(path)
                for name, path in loaded_modules().items()
                if name not in known
            }
            _PlainPickler(channel).dump(
                ParsedFile(dags, modules, opened - set(modules.values()), *variables)
            )
            channel.flush()
            sys.stdout.flush()
            os._exit(0)
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(1)


def _record_variables(is_own: Callable[[str], bool]) -> tuple[set[str], set[str]]:
    """Patches `os.environ`, and returns two sets that gain the name of each variable that the user's
    own code reads from then on: all of them, and those that it reads without a default.
    """
    names: set[str] = set()
    without_default: set[str] = set()
    mapping: Any = type(os.environ)
    get = mapping.__getitem__

    def record(variables: Any, name: Any) -> Any:
        frame, default = sys._getframe(1), None
        # Step out of the library's wrappers, such as `os.getenv`, to the code that has asked. A
        # copy of all variables passes through other functions, and so does not count.
        while (
            frame.f_back
            and frame.f_code.co_name in ("get", "getenv", "__contains__", "expandvars")
            and not is_own(frame.f_code.co_filename)
        ):
            default = frame.f_locals.get("default")
            frame = frame.f_back
        if is_own(frame.f_code.co_filename) and id(name) not in listed:
            names.add(os.fsdecode(name))
            if default is None:
                without_default.add(os.fsdecode(name))
        return get(variables, name)

    # `dict(os.environ)` has no frame, but looks up the very strings that the iteration has returned.
    listed: dict[int, Any] = {}
    iterate = mapping.__iter__
    mapping.__getitem__ = record
    mapping.__iter__ = lambda variables: (
        listed.setdefault(id(name), name) for name in iterate(variables)
    )
    return names, without_default


def _identity(one: Parsed) -> tuple[object, ...]:
    return one.dag_id, one.dag and (
        one.dag.graph_digest,
        one.dag.schedule.timetable,
        one.dag.schedule.asset_condition,
    )
