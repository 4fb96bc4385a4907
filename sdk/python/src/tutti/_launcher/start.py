"""The program of a Python job: `start.py cold|warm MODULE:FUNCTION [MODULE_TO_PRELOAD...]`."""

from __future__ import annotations

import os
import sys
import types

_PACKAGE = "_tutti_launcher"


def _search_path(launcher_directory: str) -> list[str]:
    """The bundle comes first, so that its copy of `tutti` is used instead of the server's."""
    bundle = os.environ.get("TUTTI_BUNDLE")
    candidates = [bundle, os.path.join(bundle, "src"), os.path.join(bundle, ".tutti", "lib")] if bundle else []
    return [*filter(os.path.isdir, candidates), os.path.dirname(os.path.dirname(launcher_directory))]


def _main() -> None:
    if sys.hexversion < 0x030A0000:
        sys.exit(f"Python steps require Python 3.10 or newer, but {sys.executable} is {sys.version.split()[0]}")
    mode, entry, *preload = sys.argv[1:]
    del sys.argv[1:]
    directory = os.path.dirname(os.path.abspath(__file__))
    if os.path.realpath(sys.path[0]) == os.path.realpath(directory):
        del sys.path[0]
    # Under a name of its own, this package does not decide which `tutti` the job imports.
    package = sys.modules[_PACKAGE] = types.ModuleType(_PACKAGE)
    package.__path__ = [directory]
    # The launcher's imports come before the user's files can shadow the standard library.
    module = __import__(f"{_PACKAGE}.{'parent' if mode == 'warm' else 'job'}", fromlist=["*"])
    sys.path[:0] = _search_path(directory)
    if mode == "warm":
        module.serve(entry, preload)
    else:
        sys.exit(module.run(entry))


if __name__ == "__main__":
    _main()
